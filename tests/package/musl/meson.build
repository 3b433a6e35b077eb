if has_portable
  foreach part : ['imports', 'conformance', 'names']
    test('musl: ' + part, find_program('run'), args: [part, musl_arguments], suite: ['musl', 'integration'], timeout: 600,
      depends: [conformance_suite, prime_pool, craton, cratond, craton_pkcs11, teller_program],
      env: package_environment + ['CRATON_SOFTHSM=' + softhsm])
  endforeach
endif
