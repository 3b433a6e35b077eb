# Promises about master keys: following the manual loses no secret, and no command reports an outdated view as the truth.
master_key_scenes = 'killed-commands,destroy-earlier,destroy-newest,missed-rotation,backup-during-rotation,restore-nightly'
# Name: suites and arguments. A run of 0 seconds plays each scene once.
master_key_runs = {
  'master keys': [[], ['--seed', '1', '--seconds', '0', '--only', master_key_scenes]],
  'master keys, extractions': [[], ['--seed', '6', '--seconds', '0', '--only', 'extract-spare,extract-spare']],
  'master keys, new domain keys': [['integration'], ['--seed', '1', '--seconds', '0', '--only', 'replace-after-partition']],
  'master keys, new domain keys at work': [['integration'], ['--seed', '2', '--seconds', '0', '--only', 'replace-abandoned,replace-at-work,restore-nightly']],
  'master keys, going back': [['integration'], ['--seed', '7', '--seconds', '0', '--only', 'go-back-converted,go-back-rejoined,go-back-unfinished']],
  'master keys, advice about spares': [['integration'], ['--seed', '2', '--seconds', '0', '--only', 'replace-by-advice,extract-and-restore']],
  'master keys, every scene': [['soak'], ['--seed', '20261227', '--seconds', '0']],
}
foreach name, run : master_key_runs
  test('fault: ' + name, find_program('run'), args: run[1], suite: ['fault'] + run[0], priority: 25, timeout: 3600, env: pooled_env,
    depends: [prime_pool, fault_relay, kill_at_program, craton, cratond, craton_pkcs11])
endforeach
test('fault: checker of master keys', find_program('python3'), args: ['-B', files('promises_test.py')], suite: 'fault')
