# What earlier releases wrote is read by this one: a folder each.
port_map = shared_library('port-map', 'port_map.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all', dependencies: cc.find_library('dl'))
foreach number : ['1', '2']
  test('released: ' + number, find_program('check'), args: number, suite: ['released', 'quick'], timeout: 900, priority: 50,
    depends: [port_map, craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root(), 'CRATON_SOFTHSM=' + softhsm])
endforeach
