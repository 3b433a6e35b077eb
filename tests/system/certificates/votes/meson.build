# Renewal beside approvals.
foreach name, about : {
  'renewal of members without votes': ['members', [], ['integration']],
  'renewal of a witness without votes': ['members', ['--witness'], ['integration']],
  'renewal of approvers': ['approvers', [], []],
  'renewal with votes beside 0.4.0': ['before-gate', ['0.4.0'], ['integration']],
}
  test('routine: ' + name, find_program(about[0]), args: about[1], suite: ['routine'] + about[2], env: paced_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, clock_ahead])
endforeach
