# What earlier releases wrote is read by this one: a folder each. The first tier has the latest.
port_map = shared_library('port-map', 'port_map.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all', dependencies: cc.find_library('dl'))
foreach number, tier : { '1': ['upgrade', 'integration'], '2': ['upgrade', 'integration'], '3': ['upgrade', 'integration'], '4': ['quick'] }
  test('released: ' + number, find_program('check'), args: number, suite: ['released'] + tier, timeout: 900, priority: 50,
    depends: [port_map, craton, cratond, craton_kmip, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root(), 'CRATON_SOFTHSM=' + softhsm])
endforeach
