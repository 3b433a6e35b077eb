# With approvals on, each act happens at most once and never without its votes.
# Name: suites and arguments. A run of 0 seconds injects each fault once.
approval_runs = {
  'approvals': [[], ['--seed', '1', '--seconds', '0', '--only', 'kill-leader,stop-leader,partition-leader']],
  'approvals, every fault': [['soak'], ['--seed', '20261228', '--seconds', '0', '--required', '3']],
}
foreach name, run : approval_runs
  test('fault: ' + name, find_program('run'), args: run[1], suite: ['fault'] + run[0], priority: 20, timeout: 1800, env: pooled_env,
    depends: [prime_pool, fault_relay, craton, cratond, craton_pkcs11])
endforeach
test('fault: checker of approvals', find_program('python3'), args: ['-B', files('rules_test.py')], suite: 'fault')
