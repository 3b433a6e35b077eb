# Name: further suites, and arguments.
resident_failover_runs = {
  'failover': [[], ['calls_reach_only_the_holders', 'killed_holders_cause_no_error', 'key_without_a_holder_fails_alone_and_returns']],
  'failover, every case': [['integration'], []],
}
foreach name, run : resident_failover_runs
  test('resident: ' + name, find_program('run'), args: run[1], suite: ['resident'] + run[0], timeout: 1200, env: plain_env,
    depends: [fault_token, teller_program, prime_pool, craton, cratond, craton_pkcs11])
endforeach
