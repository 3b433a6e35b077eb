# Backups, spare tokens, restore and recovery. ../meson.build explains the tables.
needs = {
  'backup': [keys_program, hold_backup],
  'backup-follow': teller_program,
  'recover': [keys_program, teller_program, kill_at_program, fault_disk],
  'restore': teller_program,
  'restore-faults': [keys_program, kill_at_program, fault_disk],
  'restore-twice': [teller_program, clock_ahead],
  'spare-create': [kill_at_program, standin_token, fault_disk],
}
runs = {
  'backup': {},
  'backup-follow': {},
  'backup-follow, through failures': { 'run': ['backup-follow', '--all'], 'in': ['integration'], 'waits': 30 },
  'recover': { 'waits': 40 },
  'restore': { 'waits': 25 },
  'restore-twice': { 'in': ['integration'] },
  'spare-check': { 'in': ['integration'], 'waits': 10 },
  'spare-create': {},
  'spare-create, in every way': { 'run': ['spare-create', '--all'], 'in': ['integration'], 'waits': 30 },
}
soak_runs = {
  'backup, at full load': ['backup'],
  'recover, killed at each change': ['recover', '--stride', '1'],
  'restore-faults, killed at each change': ['restore-faults', '--stride', '1'],
}
