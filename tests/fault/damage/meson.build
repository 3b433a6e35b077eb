# Silent damage to one node of a real cluster (run). `scripts/soak damage` injects 1,000 faults.
damage_run_depends = [fault_token, fault_disk, prime_pool, craton, cratond, craton_pkcs11]
damage_run_env = ['CRATON_BUILD=' + meson.project_build_root()]
damage_short_run = ['--seed', '2', '--each',
  'older-page:directory.db:stopped',
  'flipped-bit:key:running',
  'wrong-key:C_WrapKey:running',
  'wrong-result:C_WrapKey:running',
  'read-error:snapshots/*.snapshot:stopped',
  'zeroed-page:state:stopped',
]
test('damage: short run', find_program('run'), args: damage_short_run, suite: ['damage', 'fault', 'sqlite'],
  depends: damage_run_depends, env: damage_run_env, timeout: 900)
