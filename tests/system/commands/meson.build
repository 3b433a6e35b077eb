# The behaviour that all commands share, and `craton dev`. ../meson.build explains the tables.
needs = {
  'bench': bench,
  'command-guards': [fault_disk, fault_power],
}
runs = {
  'text': { 'in': ['quick'] },
  'bench': {},
  'command-guards': {},
  'dev': { 'in': ['integration'], 'waits': 25 },
  'json': {},
  'json, with every command': { 'run': ['json', '--all'], 'in': ['integration'], 'waits': 20 },
}

subdir('files')
subdir('logins')
