# Members that fail, join, move or are cut off. ../meson.build explains the tables.
needs = {
  'balance': [bench, teller_program, fault_token],
  'duty': [bench, craton_load, fault_token],
  'leader-killed': keys_program,
  'member-changes': keys_program,
  'minority': [teller_program, fault_relay],
  'no-timeouts': teller_program,
  'rejoin': [keys_program, teller_program],
  'witness': keys_program,
  'witness-disasters': keys_program,
  '../../../scripts/scale': [bench, craton_objects],
}
runs = {
  'leader-killed': { 'in': ['quick', 'asan', 'tsan'], 'waits': 10 },
  'addresses': { 'waits': 20 },
  'duty': { 'in': ['integration'] },
  'out-of-date': {},
  'identity': {},
  'member-changes': { 'in': ['integration'], 'waits': 40 },
  'minority': { 'env': plain_env, 'waits': 50 },
  'no-timeouts': { 'in': ['integration'] },
  'rejoin': { 'in': ['integration'], 'waits': 20 },
  'witness': { 'waits': 10 },
  'witness-disasters': { 'in': ['integration'], 'waits': 20 },
}
soak_runs = {
  'balance': ['balance'],
  'leader-killed, often': ['leader-killed', '12'],
  'many-keys': ['../../../scripts/scale', '50000', '--originals', '16'],
  'member-changes, at full load': ['member-changes'],
  'rejoin, many keys': ['rejoin', '10000'],
}

subdir('replace')
