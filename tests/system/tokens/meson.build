# Tokens that differ, among them stand-ins for other makers' HSMs. ../meson.build explains the tables.
needs = {
  'domain-check': standin_token,
  'hung': [teller_program, fault_token],
  'kinds-differ': standin_token,
  'memory': [bench, teller_program],
  'members-differ': [bench, craton_load, fault_token],
  'one-answer': [teller_program, standin_token, port_map],
  'alone': [standin_token, standin_kinds],
  'cluster': [standin_token, standin_kinds],
  'first-try': standin_token,
  'seven-commands': [standin_token, standin_kinds],
  'life': [standin_token, standin_kinds, conformance_suite],
  'report': [standin_token, replay_token],
  'slow': standin_token,
}
runs = {
  'domain-check': {},
  'so-pin': { 'in': ['integration'] },
  'kinds-differ': { 'in': ['integration'] },
  'hung': { 'waits': 20 },
  'levels': {},
  # The slow token is asked for keys before it has made its samples.
  'makers': { 'run': ['cluster', 'kryoptic', 'opencryptoki,slow-pairs=300'], 'in': ['integration'], 'waits': 20 },
  'makers, keys that never open': { 'run': ['alone'] },
  'makers, slow token': { 'run': ['slow'], 'waits': 20 },
  'makers, replayed': { 'run': ['report', 'cloudhsm', 'real-nss'], 'in': ['integration'] },
  'life on cloudhsm': { 'run': ['life', 'cloudhsm'], 'in': ['integration'], 'waits': 10 },
  'members-differ': { 'in': ['integration'], 'waits': 20 },
  'memory': { 'waits': 10 },
  'memory, in every way': { 'run': ['memory', '--all'], 'in': ['integration'], 'waits': 60 },
  'nss-member': { 'in': ['integration'], 'waits': 20 },
  'one-answer': { 'in': ['upgrade', 'integration'], 'waits': 15 },
  'seven commands on cloudhsm': { 'run': ['seven-commands', 'cloudhsm'], 'in': ['integration'] },
  'first-try': { 'run': ['first-try'], 'in': ['integration'] },
}
soak_runs = {
  'members-differ, in every way': ['members-differ', '--all'],
}

foreach pair : [['kryoptic', 'nss'], ['nshield', 'cloudhsm'], ['luna-export', 'opencryptoki']]
  soak_runs += { 'makers, ' + ' and '.join(pair): ['cluster', pair[0], pair[1], 'a', 'b', 'c'] }
endforeach
foreach profile : ['luna', 'luna-export', 'nshield', 'securosys', 'kryoptic', 'nss', 'opencryptoki', 'wolfpkcs11', 'strictest']
  soak_runs += { 'life on ' + profile: ['life', profile] }
endforeach
foreach profile : ['exact-length', 'sessions=4', 'lacks=0x210A', 'luna', 'luna-export', 'nshield', 'securosys', 'kryoptic', 'nss', 'opencryptoki', 'wolfpkcs11', 'strictest']
  soak_runs += { 'seven commands on ' + profile: ['seven-commands', profile] }
endforeach
soak_runs += { 'makers, all replayed': ['report', 'real-nss-fips', 'luna', 'luna-export', 'nshield', 'opencryptoki', 'wolfpkcs11', 'strictest'] }

# These tests use CKM_DES3_CMAC, which is not on CloudHSM's list.
foreach profile : ['kryoptic', 'nss', 'nshield', 'cloudhsm,has-only=no', 'luna-export', 'opencryptoki']
  test('system: backend like ' + profile, find_program('backend'), args: [profile, 'seal', 'operate'], suite: ['system', 'soak'], env: pooled_env,
    depends: [prime_pool, standin_token, backend_test], timeout: 1800)
endforeach
