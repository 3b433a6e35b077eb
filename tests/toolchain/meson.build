test('toolchain: libraft', find_program('libraft'), suite: ['toolchain', 'soak'], timeout: 300)
