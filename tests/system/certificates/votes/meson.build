# Renewal beside approvals.
foreach name, about : {
  'renewal of members without votes': ['members', [], ['integration']],
  'renewal of a witness without votes': ['members', ['--witness'], ['integration']],
  'renewal of approvers': ['approvers', [], []],
}
  test('routine: ' + name, find_program(about[0]), args: about[1], suite: ['routine'] + about[2], env: paced_env, timeout: 600,
    depends: [prime_pool, craton, cratond, craton_pkcs11, clock_ahead])
endforeach
