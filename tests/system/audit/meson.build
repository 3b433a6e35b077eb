# The audit trail. ../meson.build explains the tables.
needs = {
  'audit-trail': keys_program,
}
runs = {
  'audit-trail': {},
  'audit-trail, through failures': { 'run': ['audit-trail', '--all'], 'in': ['integration'], 'waits': 30 },
  'counts': { 'in': ['integration'] },
  'exports': { 'in': ['integration'], 'waits': 20 },
  'exports-approved': { 'in': ['integration'] },
}

test('log: audit', find_program('log'), suite: 'log', timeout: 600, depends: [craton, cratond, craton_pkcs11],
  env: ['CRATON_BUILD=' + meson.project_build_root()])
