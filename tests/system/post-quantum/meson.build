# Post-quantum keys on the stand-in token. ../meson.build explains the tables.
needs = {
  'node-generated': standin_token,
  'post-quantum': [post_quantum_program, standin_token],
}
runs = {
  'node-generated': { 'in': ['integration'] },
  'post-quantum': { 'in': ['post-quantum', 'integration'], 'waits': 10 },
}
