# What the user PIN can do on a node's token (search) and a client in the slot (slot), and the repair of the tokens that older releases set up.
foreach name, about : {
  'new token': { 'run': ['fresh'], 'in': [] },
  'no way through the slot': { 'run': ['slot', 'search'], 'in': [] },
  'keys of 0.5.0 are safe after the upgrade': { 'run': ['slot', 'upgrade'], 'in': [] },
  'revealing token is reported': { 'run': ['revealing'], 'in': [] },
  'set-up switches copying off': { 'run': ['no-copying'], 'in': [] },
  'tokens of 0.2.0 are repaired and searched': { 'run': ['repair', '2'], 'in': ['upgrade', 'integration'] },
  'tokens of 0.3.0 are repaired and searched': { 'run': ['repair', '3'], 'in': ['upgrade', 'integration'] },
  'tokens of 0.4.0 are repaired and searched': { 'run': ['repair', '4'], 'in': ['upgrade', 'integration'] },
  'repair is killed at each change, part 1': { 'run': ['repair-kills', '4', '1', '3'], 'in': ['upgrade', 'integration'] },
  'repair is killed at each change, part 2': { 'run': ['repair-kills', '4', '2', '3'], 'in': ['upgrade', 'integration'] },
  'repair is killed at each change, part 3': { 'run': ['repair-kills', '4', '3', '3'], 'in': ['upgrade', 'integration'] },
  'renewal on each token without a pair': { 'run': ['two-pairs'], 'in': ['integration'] },
  'profiles of the stand-in': { 'run': ['fresh', '--profiles'], 'in': ['soak'] },
}
  arguments = []
  foreach i : range(1, about['run'].length())
    arguments += about['run'][i]
  endforeach
  test('exposure: ' + name, find_program(about['run'][0]), args: arguments, suite: ['exposure'] + about['in'], env: paced_env, timeout: 900, priority: 30,
    depends: [prime_pool, craton, cratond, craton_kmip, craton_pkcs11, keys_program, kill_at_program, standin_token, port_map])
endforeach
