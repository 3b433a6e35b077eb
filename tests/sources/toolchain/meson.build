test('toolchain: libraft', find_program('libraft'), suite: ['toolchain', 'soak'], timeout: 300)
test('toolchain: switches, gcc', find_program('switches'), args: [meson.project_build_root(), 'gcc'], depends: cratond, suite: 'toolchain', timeout: 300)
test('toolchain: switches, clang', find_program('switches'), args: [meson.project_build_root(), 'clang'], depends: cratond, suite: ['toolchain', 'soak'], timeout: 300)
