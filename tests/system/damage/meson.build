# Full disks, and disks and tokens that return wrong bytes. ../meson.build explains the tables.
needs = {
  'damage': keys_program,
  'full-disks': [teller_program, fault_relay],
  'full-ext4': teller_program,
}
runs = {
  'damage': { 'in': ['integration', 'sqlite'], 'waits': 30 },
  'full-disks': { 'in': ['sqlite'], 'env': plain_env },
  'full-ext4': { 'run': ['full-ext4', 'node', 'nobody'], 'env': plain_env, 'waits': 10 },
  'full-ext4, as root': { 'run': ['full-ext4', 'node', 'root'], 'in': ['integration'], 'env': plain_env, 'waits': 10 },
  'full-ext4, standalone': { 'run': ['full-ext4', 'standalone', 'nobody'], 'in': ['standalone', 'integration'], 'env': plain_env, 'waits': 20 },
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
