# What earlier releases wrote is read by this one: a folder each. The first tier starts the latest.
port_map = shared_library('port-map', 'port_map.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all', dependencies: cc.find_library('dl'))
released_needs = [port_map, craton, cratond, craton_kmip, craton_pkcs11]
released_env = ['CRATON_BUILD=' + meson.project_build_root(), 'CRATON_SOFTHSM=' + softhsm]
# Name: arguments.
foreach name, arguments : { '1': ['1'], '2': ['2'], '3': ['3'], '4': ['4'], '5': ['5'],
  '6': ['6', 'start'], '6, growth, recovery and its backup': ['6', 'others'],
  '1, new domain': ['1', 'domain'], '2, new domain': ['2', 'domain'], '3, new domain': ['3', 'domain'], '4, new domain': ['4', 'domain'],
  '5, new domain': ['5', 'domain'], '6, new domain': ['6', 'domain'],
  '1, dead member': ['1', 'dead'], '2, dead member': ['2', 'dead'], '3, dead member': ['3', 'dead'], '4, dead member': ['4', 'dead'],
  '5, dead member': ['5', 'dead'], '6, dead member': ['6', 'dead'] }
  tier = 'start' in arguments ? ['quick'] : ['upgrade', 'integration']
  test('released: ' + name, find_program('check'), args: arguments, suite: ['released'] + tier, timeout: 900, priority: 50,
    depends: released_needs, env: released_env)
endforeach
test('released: 6, standalone servers', find_program('standalone'), args: ['check', '6'], suite: ['released', 'standalone'], timeout: 900, priority: 50,
  depends: released_needs, env: released_env)

replay_log = executable('replay-log', 'replay_log.c', include_directories: top, dependencies: [unoptimised, node_state_dep, raft_dep, store_dep])
test('released: replay of the logs', find_program('replay'), suite: ['released', 'quick'], timeout: 300, depends: replay_log, env: released_env)

subdir('interfaces')
