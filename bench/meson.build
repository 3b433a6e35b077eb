# Speed, through any module's public API; scripts/bench runs it beside others.
bench_module_lib = static_library('bench-module', 'module.c', build_by_default: false, include_directories: top, dependencies: p11kit_header)
bench = executable('bench', 'bench.c', 'floor.c', 'keys.c', 'samples.c', 'task.c', build_by_default: get_option('tests'), link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, threads, cc.find_library('dl')])
craton_load = executable('craton-load', 'load.c', build_by_default: get_option('tests'), link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, crypto, threads, cc.find_library('dl')])
# Directories of up to a million objects, for how cost grows with them.
craton_objects = executable('craton-objects', 'objects.c', build_by_default: get_option('tests'), include_directories: top, dependencies: node_dep)
# Queries of an audit trail of up to ten million records.
executable('craton-audit-bench', 'audit.c', build_by_default: get_option('tests'), include_directories: top, dependencies: store_dep)
