# Status, checkup, doctor and their messages. ../meson.build explains the tables.
needs = {
  'status': fault_token,
}
runs = {
  'status': { 'waits': 10 },
}

subdir('checkup')
subdir('doctor')
subdir('messages')
