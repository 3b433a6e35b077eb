# `cratond init` and `cratond join`. ../meson.build explains the tables.
needs = {
  'join': [keys_program, fault_token],
  'join-kills': [fault_token, kill_at_rename],
  'setup-again': kill_at_program,
  'setup-join-kills': kill_at_program,
  'setup-kills': kill_at_program,
  'wrong-address-cases': kill_at_rename,
}
runs = {
  'join': { 'waits': 25 },
  'join-code': {},
  'join-kills': { 'in': ['integration'] },
  'join-pki': { 'in': ['integration'] },
  'local-so-pin': { 'in': ['integration'] },
  'service': { 'env': plain_env },
  'setup': {},
  'state-volume': { 'in': ['integration'] },
  'wrong-address': { 'in': ['integration'], 'waits': 10 },
  'wrong-address-cases': { 'in': ['integration'], 'waits': 60 },
  'join-repeated': { 'in': ['integration'], 'waits': 30 },
  'setup-again': { 'in': ['integration'], 'waits': 30 },
  'setup-cases': { 'in': ['integration', 'manual'], 'waits': 30 },
}
soak_runs = {
  'join, at full load': ['join'],
  'setup, join killed': ['setup-join-kills', '5'],
  'setup, killed': ['setup-kills', '2'],
}
