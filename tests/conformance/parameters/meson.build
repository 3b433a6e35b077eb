# Options in mechanisms' parameters (docs/mechanisms.md), on real clusters.
foreach part, suites : {
  'softhsm': [],
  'iv': [],
  'public_half': [],
  'iv_release': ['upgrade', 'integration'],
  'ignoring': ['integration'],
  'mixed': ['integration'],
  'resident': ['integration'],
  'resident_iv': ['integration'],
  'unsealed': ['integration'],
  'resident_release': ['upgrade', 'integration'],
  'release': ['upgrade', 'integration'],
}
  test('parameters: ' + part, find_program('run'), args: part, suite: ['system'] + suites, env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, standin_token, port_map], timeout: 600)
endforeach
