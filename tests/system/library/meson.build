# The library in an application's process. ../meson.build explains the tables.
needs = {
  'application': application_program,
  'big-data': [bench, big_data_program],
  'own-malloc': [own_malloc, application_program, conformance_suite],
  'p11-kit': application_program,
  'process': application_program,
  'vendor-interface': teller_program,
  'unreachable': unreachable_program,
}
runs = {
  'application': { 'env': plain_env },
  'big-data': { 'run': ['big-data', '1'], 'in': ['integration'] },
  'fork-busy': { 'run': ['process', 'fork-busy'], 'in': ['integration'], 'env': plain_env },
  'p11-kit': { 'env': plain_env },
  'process': { 'env': plain_env, 'waits': 20 },
  'vendor-interface': {},
  'unreachable': { 'in': ['asan'], 'env': plain_env },
}
soak_runs = {
  'big-data, on three nodes': ['big-data', '3'],
}

# AddressSanitizer allows neither another malloc nor RTLD_DEEPBIND.
if get_option('b_sanitize') == 'none'
  runs += { 'own-malloc': { 'in': ['integration'], 'env': plain_env } }
endif
