# The commands, options, exit codes, JSON fields, metrics and settings of each release, compared with those of this build.
foreach release : ['0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0']
  test('interfaces: ' + release, find_program('compare'), args: release, suite: ['upgrade', 'integration'], timeout: 1200, priority: 50,
    depends: [prime_pool, craton, cratond, craton_pkcs11], env: pooled_env + ['CRATON_SOFTHSM=' + softhsm])
endforeach
