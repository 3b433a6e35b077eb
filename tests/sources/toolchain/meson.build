test('toolchain: compiler', find_program('compiler'), suite: ['toolchain', 'soak'], timeout: 600)
test('toolchain: libraft', find_program('libraft'), suite: ['toolchain', 'soak'], timeout: 300)
test('toolchain: switches', find_program('switches'), args: [meson.project_build_root(), cc.cmd_array()], depends: cratond, suite: 'toolchain', timeout: 300)
test('toolchain: switches, clang', find_program('switches'), args: [meson.project_build_root(), 'clang-22'], depends: cratond, suite: ['toolchain', 'soak'], timeout: 300)
