# Full disks, and disks and tokens that return wrong bytes. ../meson.build explains the tables.
needs = {
  'damage': keys_program,
  'full-disks': teller_program,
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

subdir('state')
subdir('tokens')
subdir('verify')
