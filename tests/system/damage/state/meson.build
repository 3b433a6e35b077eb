# Damage in a node's state folder (docs/damage.md), on real clusters.
foreach part, suites : {
  'alone': [],
  'rebuilt_waits': [],
  'older_leader': [],
  'deleted': ['integration'],
  'leader_snapshot': ['integration'],
  'without_leader': ['integration'],
  'renewed_certificate': ['integration'],
  'rare_files': ['integration'],
  'beyond_repair': ['integration'],
  'older_snapshot': ['upgrade', 'integration'],
}
  test('state: ' + part, find_program('run'), args: part, suite: ['system', 'damage', 'sqlite'] + suites, env: pooled_env,
    depends: [prime_pool, craton, cratond, craton_pkcs11, fault_token, port_map], timeout: 600)
endforeach
