# scripts/soak plants the mistakes. This test only finds those that no longer fit the sources.
test('mistakes: each one applies', find_program('plant'), args: ['--check', meson.project_build_root()], suite: 'mistakes', timeout: 300)
