# `craton key`. ../meson.build explains the tables.
needs = {
  'key-commands': standin_token,
  'key-due': clock_ahead,
  'key-due-faults': kill_at_send,
  'key-faults': [kill_at_program, kill_at_send],
  'key-periods': clock_ahead,
  'undelete': teller_program,
}
runs = {
  'key-commands': {},
  'key-due': {},
  'key-revert': {},
  'undelete': {},
  'key-faults': { 'in': ['integration'], 'waits': 30 },
  'key-due-faults': { 'in': ['integration'], 'waits': 30 },
  'key-guards': { 'in': ['integration'] },
  'key-objects': { 'in': ['integration'] },
  'key-periods': { 'in': ['integration'], 'waits': 10 },
}

foreach token : ['nss-fips', 'luna-export', 'cloudhsm']
  runs += { 'key-commands on ' + token: { 'run': ['key-commands', token], 'in': ['integration'] } }
endforeach
