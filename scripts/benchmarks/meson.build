# Speed, through any module's public API; scripts/bench runs it beside others.
bench_module_lib = static_library('bench-module', 'module.c', build_by_default: false, include_directories: top, dependencies: p11kit_header)
bench = executable('bench', 'bench.c', 'floor.c', 'keys.c', 'samples.c', 'task.c', build_by_default: get_option('tests'), link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, crypto, threads, cc.find_library('dl')])
craton_load = executable('craton-load', 'load.c', build_by_default: get_option('tests'), link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, crypto, threads, cc.find_library('dl')])
# Directories of up to a million objects, for how cost grows with them.
craton_objects = executable('craton-objects', 'objects.c', build_by_default: get_option('tests'), include_directories: top, dependencies: cratond_dep)
# Queries of an audit trail of up to ten million records.
executable('craton-audit-bench', 'audit.c', build_by_default: get_option('tests'), include_directories: top, dependencies: store_dep)
# For `scripts/bench instructions`, which builds it: it needs valgrind's headers.
shared_module('callgrind-control', 'callgrind_control.c', build_by_default: false, override_options: ['optimization=2'],
  dependencies: [threads, cc.find_library('dl')])
if get_option('tests')
  test('bench: instructions', find_program('python3'), args: files('instructions_test.py'), suite: 'unit')
  test('bench: figures', find_program('python3'), args: files('figures_test.py'), suite: 'unit')
endif
