# Full disks, and disks and tokens that return wrong bytes. ../meson.build explains the tables.
needs = {
  'damage': keys_program,
  'full-disks': [teller_program, fault_relay],
}
runs = {
  'damage': { 'in': ['integration'], 'waits': 30 },
  'full-disks': { 'env': plain_env },
}
soak_runs = {
  'damage, many bytes': ['damage', '16'],
}

foreach release : ['0.1.0', '0.2.0']
  soak_runs += { 'full disk beside ' + release: ['full-disks', release] }
endforeach

subdir('state')
subdir('tokens')
subdir('verify')
