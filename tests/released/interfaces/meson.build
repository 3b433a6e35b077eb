# The commands, options, exit codes, JSON fields, metrics and settings of the previous release, compared with those of this build.
test('interfaces: 0.6.0', find_program('compare'), args: '0.6.0', suite: ['upgrade', 'integration'], timeout: 1200, priority: 50,
  depends: [prime_pool, craton, cratond, craton_kmip, craton_pkcs11], env: pooled_env + ['CRATON_SOFTHSM=' + softhsm])
