# The commands of the packaged timers.
foreach name, about : {
  'contested renewal': ['contest', [], []],
  'contested renewal beside 0.4.0': ['contest', ['0.4.0'], ['integration']],
  'rotation with a stale PIN': ['stale-pin', [], []],
  'first run of a timer': ['first-run', [], ['integration']],
  'requests for a company PKI': ['requests', [], ['integration']],
}
  test('routine: ' + name, find_program(about[0]), args: about[1], env: plain_env, depends: [prime_pool, craton, cratond, craton_pkcs11, clock_ahead],
    suite: ['routine'] + about[2], timeout: 600)
endforeach
