foreach name : ['compose', 'kubernetes']
  test('container: ' + name, find_program(name), suite: ['container', 'integration'], timeout: 900, priority: 60,
    depends: [craton, cratond, craton_kmip, craton_pkcs11, teller_program] + (has_portable ? [portable_lib, musl_lib] : []), env: package_environment + ['LOAD_PAUSE_MS=5'])
endforeach
test('kubernetes: updates', find_program('updates'), suite: ['kubernetes', 'integration'], timeout: 900, priority: 60, env: package_environment)
