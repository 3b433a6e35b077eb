# A PKCS#11 module that is SoftHSM with the habits of other makers' tokens (module.c). Without sanitizers, as it goes into other programs.
standin_apart = '-fno-sanitize=all'
standin_own_symbols = '-Wl,-Bsymbolic' # libp11-kit exports C_GetFunctionList too
standin_sources = files('attributes.c', 'keys.c', 'known.c', 'mechanisms.c', 'meter.c', 'objects.c', 'operations.c', 'rules.c', 'sessions.c', 'switches.c', 'wrap.c',
  'derivations.c', 'interface.c', 'options.c', 'pq_keys.c', 'pq_operations.c', 'pq_scheme.c')
standin_deps = [p11kit_header, crypto, threads, unoptimised, cc.find_library('dl')]
standin_softhsm = '-DSOFTHSM_MODULE="' + softhsm + '"'
standin_lib = static_library('standin', standin_sources, include_directories: top, dependencies: standin_deps, c_args: [standin_softhsm, standin_apart])
standin_token = shared_module('standin-token', 'module.c', link_whole: standin_lib, name_prefix: '', include_directories: top, dependencies: standin_deps,
  c_args: [standin_softhsm, standin_apart], link_args: [standin_apart, standin_own_symbols])
# The same, as the token of a report (replay.h).
replay_token = shared_module('replay-token', 'module.c', 'replay.c', 'replay_calls.c', 'replay_report.c', link_whole: standin_lib, name_prefix: '',
  include_directories: top, dependencies: [standin_deps, backend_dep, quick_link], c_args: [standin_softhsm, '-DSTANDIN_REPLAYS'], link_args: standin_own_symbols)
test('standin: settings', executable('test-standin', 'standin_test.c', include_directories: top,
  dependencies: [softhsm_support_dep, crypto, cunit, cc.find_library('dl')]), suite: ['standin', 'soak'], timeout: 300, depends: standin_token,
  env: ['STANDIN_TOKEN=' + standin_token.full_path()])
test('standin: post-quantum', executable('test-standin-pq', 'pq_test.c', 'pq_scheme.c', 'switches.c', include_directories: top,
  dependencies: [softhsm_support_dep, crypto, cunit, cc.find_library('dl')]), suite: ['standin', 'soak'], depends: standin_token,
  env: ['STANDIN_TOKEN=' + standin_token.full_path()])
standin_kinds = executable('kinds', 'kinds.c', link_with: bench_module_lib, include_directories: top, dependencies: [p11kit_header, cc.find_library('dl')])
