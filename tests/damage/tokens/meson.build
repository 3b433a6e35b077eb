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
  'stopped': ['integration'],
  'resident': ['integration'],
  'libraries': ['upgrade', 'integration'],
  'makers': ['soak'],
}
  test('damage: token ' + part, find_program('run'), args: part, suite: ['system'] + suites, env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, fault_token, standin_token], timeout: 900)
endforeach

survey_faults = executable('test-token-survey', 'survey.c', dependencies: [backend_needs, cunit])
foreach tier, faults : {'integration': '2', 'soak': '20'}
  test('damage: token survey, ' + faults + ' faults', survey_faults, suite: ['damage', tier], depends: [prime_pool, fault_token], timeout: 1800,
    env: backend_env + pooled_env + ['SOFTHSM_MODULE=' + fault_token.full_path(), 'SURVEY_FAULTS=' + faults])
endforeach
