# Certificates, their renewal, and the authority. ../meson.build explains the tables.
needs = {
  'automatic-renewal': [keys_program, clock_ahead, kill_at_rename],
  'fips-host': approved_provider,
  'five-lifetimes': keys_program,
  'new-authority': keys_program,
  'authority-lost': keys_program,
  'recertified': teller_program,
  'renewal': keys_program,
  'revocation': teller_program,
  'revoked-node-replaced': keys_program,
}
runs = {
  'authority-key': {},
  'automatic-renewal': {},
  'fips-host': { 'in': ['integration'] },
  'five-lifetimes': { 'in': ['renewal', 'integration'], 'waits': 650 },
  'tls-groups': { 'in': ['integration'] },
  'recertified': {},
  'renewal': { 'in': ['integration'] },
  'revocation': {},
  'revocation, in every way': { 'run': ['revocation', '--all'], 'in': ['integration'], 'waits': 30 },
  'revoked-node-replaced': { 'in': ['integration'] },
  'new-authority': { 'in': ['integration'], 'waits': 30 },
  'authority-lost': { 'in': ['integration', 'manual'], 'waits': 10 },
}

test('routine: lifetimes', find_program('lifetimes'), suite: ['routine', 'integration'], env: pooled_env, timeout: 1800, priority: 400,
  depends: [prime_pool, craton, cratond, craton_pkcs11, craton_kmip, keys_program, teller_program])

subdir('timers')
subdir('votes')
