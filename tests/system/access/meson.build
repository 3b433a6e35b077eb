# Clients, their rights, logins and approvals. ../meson.build explains the tables.
needs = {
  'clients': teller_program,
  'clients-issue': [teller_program, kill_at_program],
  'logins': teller_program,
  'pins': keys_program,
  'quota': [keys_program, fault_greedy],
  'rights': teller_program,
  'slots': [keys_program, hostile_program],
}
runs = {
  'approver-keys': { 'in': ['integration'] },
  'approvals-disasters': { 'in': ['integration'], 'waits': 10 },
  'clients': {},
  'client-rights': {},
  'pins': {},
  'group-secrets': {},
  'idle-connections': {},
  'logins': {},
  'quota': { 'in': ['integration'] },
  'rights': {},
  'slots': {},
  'clients-issue': { 'in': ['integration'] },
}

subdir('lists')
subdir('so-pins')
