# Tokens that compute wrongly (docs/damage.md).
test('damage: token checks', executable('test-token-checks', 'checks.c', include_directories: top, dependencies: [node_health_dep, cunit]),
  suite: ['unit', 'node'])
test('damage: token results', executable('test-token-results', 'results.c', include_directories: top,
  dependencies: [node_helpers['asks'], node_helpers['key_asks']], link_args: '-Wl,--wrap=unwrap_key'),
  suite: ['unit', 'node', 'no-tsan'], timeout: 300, depends: fault_token,
  env: ['SOFTHSM_MODULE=' + fault_token.full_path()])
foreach part, suites : {
  'failover': [],
  'recovery': ['integration'],
  'resident': ['integration'],
  'libraries': ['upgrade', 'integration'],
  'makers': ['soak'],
}
  test('damage: token ' + part, find_program('run'), args: part, suite: ['system'] + suites, env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, fault_token, standin_token], timeout: 900)
endforeach
