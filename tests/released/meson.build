# What earlier releases wrote is read by this one: a folder each. The first tier starts the latest.
port_map = shared_library('port-map', 'port_map.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all', dependencies: cc.find_library('dl'))
# Name: arguments.
foreach name, arguments : { '1': ['1'], '2': ['2'], '3': ['3'], '4': ['4'],
  '5': ['5', 'start'], '5, growth, recovery and its backup': ['5', 'others'],
  '1, new domain': ['1', 'domain'], '2, new domain': ['2', 'domain'], '3, new domain': ['3', 'domain'], '4, new domain': ['4', 'domain'],
  '5, new domain': ['5', 'domain'] }
  tier = 'start' in arguments ? ['quick'] : ['upgrade', 'integration']
  test('released: ' + name, find_program('check'), args: arguments, suite: ['released'] + tier, timeout: 900, priority: 50,
    depends: [port_map, craton, cratond, craton_kmip, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root(), 'CRATON_SOFTHSM=' + softhsm])
endforeach

subdir('interfaces')
