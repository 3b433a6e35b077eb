# The commands of the packaged timers.
foreach name, about : {
  'contested renewal': ['contest', []],
  'rotation with a stale PIN': ['stale-pin', []],
  'first run of a timer': ['first-run', ['integration']],
  'requests for a company PKI': ['requests', ['integration']],
}
  test('routine: ' + name, find_program(about[0]), env: plain_env, depends: [prime_pool, craton, cratond, craton_pkcs11, clock_ahead],
    suite: ['routine'] + about[1], timeout: 600)
endforeach
