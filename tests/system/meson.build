# Real daemons, real tokens; each test is a script.
keys_program = executable('keys', 'keys.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, threads, crypto, cc.find_library('dl')])
unreachable_program = executable('unreachable', 'unreachable.c', include_directories: top,
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')])
hostile_program = executable('hostile', 'hostile.c', 'hostile_any.c', 'hostile_slots.c', 'hostile_words.c', include_directories: top,
  dependencies: [unoptimised, wire_dep, threads])
application_program = executable('application-program', 'application.c', 'application_load.c', 'application_loss.c',
  'application_descriptors.c', 'application_hold.c', 'application_pins.c', 'application_process.c', 'application_told.c',
  '../support/inventory.c', '../support/thread_rest.c', include_directories: top,
  dependencies: [unoptimised, p11kit_header, threads, cc.find_library('dl')])
big_data_program = executable('big_data', 'big_data.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, crypto, cc.find_library('dl')])
post_quantum_program = executable('post-quantum-program', 'post_quantum.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')], export_dynamic: true)
kmip_objects_program = executable('kmip_objects', 'kmip_objects.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, wire_dep, cc.find_library('dl')])
teller_program = executable('teller', 'teller.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, threads, cc.find_library('dl')])
clock_ahead = shared_library('clock-ahead', 'clock_ahead.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
hold_backup = shared_library('hold-backup', 'hold_backup.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
kill_at_rename = shared_library('kill-at-rename', 'kill_at_rename.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
swap_directory = shared_library('swap-directory', 'swap_directory.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
kill_at_sync = shared_library('kill-at-sync', 'kill_at_sync.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
kill_at_send = shared_library('kill-at-send', 'kill_at_send.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
own_malloc = shared_library('own-malloc', 'own_malloc.c', override_options: ['b_sanitize=none'], c_args: ['-fno-sanitize=all', '-fno-builtin'])

# Two savings of processor time. Tokens take their primes from a pool, unless the test is about the application's process. And where an application only
# has to see no error during a procedure, it signs at a moderate rate; the suite `soak` has those tests at full load.
plain_env = ['CRATON_BUILD=' + meson.project_build_root()]
pooled_env = plain_env + (get_option('b_sanitize') == 'none' ? ['LD_PRELOAD=' + prime_pool.full_path()] : [])
paced_env = pooled_env + ['LOAD_PAUSE_MS=5']

# The programs that each script needs beside the products.
system_needs = {
  'application': application_program,
  'audit-trail': keys_program,
  'automatic-renewal': [keys_program, clock_ahead, kill_at_rename],
  'backup': [keys_program, hold_backup],
  'balance': [bench, teller_program, fault_token],
  'bench': bench,
  'big-data': [bench, big_data_program],
  'clients': teller_program,
  'rejoin-cases': standin_token,
  'clients-issue': [teller_program, kill_at_program],
  'command-guards': [fault_disk, fault_power],
  'damage': keys_program,
  'domain-check': standin_token,
  'duty': [bench, craton_load, fault_token],
  'fips-host': approved_provider,
  'five-lifetimes': keys_program,
  'full-disks': [teller_program, fault_relay],
  'going-back': keys_program,
  'join': [keys_program, fault_token],
  'join-kills': [fault_token, kill_at_rename],
  'key-commands': standin_token,
  'key-due': clock_ahead,
  'key-due-faults': kill_at_send,
  'key-faults': [kill_at_program, kill_at_send],
  'kinds-differ': standin_token,
  'kmip-objects': kmip_objects_program,
  'kmip-program': [craton_kmip, standin_token],
  'leader-killed': keys_program,
  'logins': teller_program,
  'member-changes': keys_program,
  'node-generated': standin_token,
  'memory': [bench, teller_program],
  'members-differ': [bench, craton_load, fault_token],
  'minority': [teller_program, fault_relay],
  'new-authority': keys_program,
  'authority-lost': keys_program,
  'no-timeouts': teller_program,
  'one-answer': [teller_program, standin_token],
  'own-malloc': [own_malloc, application_program, conformance_suite],
  'p11-kit': application_program,
  'pins': keys_program,
  'post-quantum': [post_quantum_program, standin_token],
  'post-quantum-release': [post_quantum_program, standin_token],
  'process': application_program,
  'quota': [keys_program, fault_greedy],
  'domain-applications': [teller_program, craton_kmip],
  'recertified': teller_program,
  'periods-release': clock_ahead,
  'domain-replace': [teller_program, kill_at_sync],
  'domain-replace-cases': [teller_program, swap_directory],
  'domain-replace-back': teller_program,
  'domain-replace-faults': [teller_program, kill_at_program, fault_disk],
  'recover': [keys_program, teller_program, kill_at_program, fault_disk],
  'rejoin': [keys_program, teller_program],
  'renewal': keys_program,
  'renewal-release': [keys_program, clock_ahead],
  'restore': teller_program,
  'restore-faults': [keys_program, kill_at_program, fault_disk],
  'restore-twice': [teller_program, clock_ahead],
  'revocation': teller_program,
  'rights': teller_program,
  'setup-again': kill_at_program,
  'setup-join-kills': kill_at_program,
  'setup-kills': kill_at_program,
  'revoked-node-replaced': keys_program,
  'slots': [keys_program, hostile_program],
  'spare-create': [kill_at_program, standin_token, fault_disk],
  'standalone': [teller_program, fault_token],
  'standalone-cases': [teller_program, fault_token],
  'standalone-new-keys': [teller_program, fault_token],
  'status': fault_token,
  'undelete': teller_program,
  'wrong-address-cases': kill_at_rename,
  'vendor-interface': teller_program,
  'unreachable': unreachable_program,
  'upgrade': [keys_program, teller_program],
  'witness': keys_program,
  'witness-disasters': keys_program,
  'witness-release': keys_program,
  '../standin/alone': [standin_token, standin_kinds],
  '../standin/cluster': [standin_token, standin_kinds],
  '../standin/first-try': standin_token,
  '../standin/seven-commands': [standin_token, standin_kinds],
  '../standin/life': [standin_token, standin_kinds, conformance_suite],
  '../standin/report': [standin_token, replay_token],
  '../standin/slow': standin_token,
  '../../scripts/scale': [bench, craton_objects],
}

# A test runs the script of its name, unless `run` has a script and arguments. `in` has its tier and further suites; without a tier it belongs to .ci/run.
# `waits` is about how many seconds it takes, so that the long ones begin first.
system_tests = {
  'leader-killed': { 'in': ['quick', 'asan', 'tsan'], 'waits': 10 },
  'text': { 'in': ['quick'] },

  'addresses': { 'waits': 20 },
  'application': { 'env': plain_env },
  'approver-keys': { 'in': ['integration'] },
  'approvals-disasters': { 'in': ['integration'], 'waits': 10 },
  'audit-trail': {},
  'audit-trail, through failures': { 'run': ['audit-trail', '--all'], 'in': ['integration'], 'waits': 30 },
  'authority-key': {},
  'automatic-renewal': {},
  'backup': {},
  'backup-follow': {},
  'backup-follow, through failures': { 'run': ['backup-follow', '--all'], 'in': ['integration'], 'waits': 30 },
  'bench': {},
  'big-data': { 'run': ['big-data', '1'], 'in': ['integration'] },
  'clients': {},
  'client-rights': {},
  'command-guards': {},
  'counts': { 'in': ['integration'] },
  'damage': { 'in': ['integration'], 'waits': 30 },
  'dev': { 'in': ['integration'], 'waits': 25 },
  'domain-check': {},
  'duty': { 'in': ['integration'] },
  'exports': { 'in': ['integration'], 'waits': 20 },
  'fips-host': { 'in': ['integration'] },
  'five-lifetimes': { 'in': ['renewal', 'integration'], 'waits': 650 },
  'out-of-date': {},
  'so-pin': { 'in': ['integration'] },
  'pins': {},
  'fork-busy': { 'run': ['process', 'fork-busy'], 'in': ['integration'], 'env': plain_env },
  'full-disks': { 'env': plain_env },
  'identity': {},
  'group-secrets': {},
  'join': { 'waits': 25 },
  'join-code': {},
  'join-kills': { 'in': ['integration'] },
  'join-pki': { 'in': ['integration'] },
  'join-release': { 'run': ['join-release', '0.2.0'], 'in': ['integration'] },
  'json': {},
  'json, with every command': { 'run': ['json', '--all'], 'in': ['integration'], 'waits': 20 },
  'key-commands': {},
  'key-due': {},
  'key-revert': {},
  'key-revert, beside 0.5.0': { 'run': ['key-revert', '0.5.0'], 'in': ['upgrade', 'integration'] },
  'kinds-differ': { 'in': ['integration'] },
  'kmip-program': { 'in': ['asan', 'tsan'] },
  'kmip-objects': { 'in': ['integration'] },
  'idle-connections': {},
  'levels': {},
  'logins': {},
  'node-generated': { 'in': ['integration'] },
  'tls-groups': { 'in': ['integration'] },
  # The slow token is asked for keys before it has made its samples.
  'makers': { 'run': ['../standin/cluster', 'kryoptic', 'opencryptoki,slow-pairs=300'], 'in': ['integration'], 'waits': 20 },
  'makers, keys that never open': { 'run': ['../standin/alone'] },
  'makers, slow token': { 'run': ['../standin/slow'], 'waits': 20 },
  'makers, replayed': { 'run': ['../standin/report', 'cloudhsm', 'real-nss'], 'in': ['integration'] },
  'life on cloudhsm': { 'run': ['../standin/life', 'cloudhsm'], 'in': ['integration'], 'waits': 10 },
  'member-changes': { 'in': ['integration'], 'waits': 40 },
  'members-differ': { 'in': ['integration'], 'waits': 20 },
  'memory': { 'waits': 10 },
  'memory, in every way': { 'run': ['memory', '--all'], 'in': ['integration'], 'waits': 60 },
  'minority': { 'env': plain_env, 'waits': 50 },
  'no-timeouts': { 'in': ['integration'] },
  'nss-member': { 'in': ['integration'], 'waits': 20 },
  'one-answer': { 'in': ['upgrade', 'integration'], 'waits': 15 }, # upgrades from 0.2.0
  'p11-kit': { 'env': plain_env },
  'post-quantum': { 'in': ['post-quantum', 'integration'], 'waits': 10 },
  'process': { 'env': plain_env, 'waits': 20 },
  'quota': { 'in': ['integration'] },
  'domain-findings': { 'in': ['integration'], 'waits': 5 },
  'domain-applications': { 'run': ['domain-applications', '0.1.0', '0.2.0', '0.3.0', '0.4.0', '0.5.0'], 'in': ['upgrade', 'integration'], 'waits': 15 },
  'recertified': {},
  'domain-advice': { 'waits': 20 },
  'domain-replace': {},
  'domain-replace-cases': { 'in': ['integration'] },
  'domain-replace-back': { 'in': ['integration'] },
  'domain-replace-wrong-node': { 'in': ['integration'], 'waits': 40 },
  'domain-replace-faults': { 'in': ['integration'], 'waits': 40 },
  'recover': { 'waits': 40 },
  'rejoin': { 'in': ['integration'], 'waits': 20 },
  'renewal': { 'in': ['integration'] },
  'restore': { 'waits': 25 },
  'restore-twice': { 'in': ['integration'] },
  'revocation': {},
  'revocation, in every way': { 'run': ['revocation', '--all'], 'in': ['integration'], 'waits': 30 },
  'revoked-node-replaced': { 'in': ['integration'] },
  'rights': {},
  'rights, beside 0.2.0': { 'run': ['rights', '0.2.0'], 'in': ['upgrade', 'integration'] },
  'rights, beside 0.3.0': { 'run': ['rights', '0.3.0'], 'in': ['upgrade', 'integration'] },
  'rights, beside 0.4.0': { 'run': ['rights', '0.4.0'], 'in': ['upgrade', 'integration'] },
  'rights, beside 0.5.0': { 'run': ['rights', '0.5.0'], 'in': ['upgrade', 'integration'] },
  'service': { 'env': plain_env },
  'setup': {},
  'domain-disasters': { 'in': ['integration'] },
  'several-domains': { 'in': ['integration'] },
  'slots': {},
  'seven commands on cloudhsm': { 'run': ['../standin/seven-commands', 'cloudhsm'], 'in': ['integration'] },
  'spare-check': { 'in': ['integration'], 'waits': 10 },
  'spare-create': {},
  'join-new-domain': {},
  'join-new-domain, in every way': { 'run': ['join-new-domain', '--all'], 'in': ['integration'], 'waits': 30 },
  'spare-create, in every way': { 'run': ['spare-create', '--all'], 'in': ['integration'], 'waits': 30 },
  'first-try': { 'run': ['../standin/first-try'], 'in': ['integration'] },
  'standalone': { 'waits': 10 },
  'standalone-new-keys': { 'waits': 10 },
  'state-volume': { 'in': ['integration'] },
  'status': { 'waits': 10 },
  'vendor-interface': {},
  'undelete': {},
  'undelete, with the library of 0.1.0': { 'run': ['undelete', '0.1.0'], 'in': ['integration'] },
  'undelete, with the library of 0.2.0': { 'run': ['undelete', '0.2.0'], 'in': ['integration'] },
  'unreachable': { 'in': ['asan'], 'env': plain_env },
  'witness': { 'waits': 10 },
  'wrong-address': { 'in': ['integration'], 'waits': 10 },
  'wrong-address-cases': { 'in': ['integration'], 'waits': 60 },
  'witness-disasters': { 'in': ['integration'], 'waits': 20 },

  'clients-issue': { 'in': ['integration'] },
  'key-faults': { 'in': ['integration'], 'waits': 30 },
  'key-due-faults': { 'in': ['integration'], 'waits': 30 },
  'key-due-release': { 'in': ['upgrade', 'integration'] },
  'key-guards': { 'in': ['integration'] },
  'key-objects': { 'in': ['integration'] },
  'new-authority': { 'in': ['integration'], 'waits': 30 },
  'authority-lost': { 'in': ['integration', 'manual'], 'waits': 10 },
  'join-repeated': { 'in': ['integration'], 'waits': 30 },
  'exports-approved': { 'in': ['integration'] },
  'setup-again': { 'in': ['integration'], 'waits': 30 },
  'setup-cases': { 'in': ['integration', 'manual'], 'waits': 30 },
}

# Rates, matrices and long forms.
system_soak_runs = {
  'backup, at full load': ['backup'],
  'balance': ['balance'],
  'big-data, on three nodes': ['big-data', '3'],
  'damage, many bytes': ['damage', '16'],
  'join, at full load': ['join'],
  'leader-killed, often': ['leader-killed', '12'],
  'many-keys': ['../../scripts/scale', '50000', '--originals', '16'],
  'member-changes, at full load': ['member-changes'],
  'members-differ, in every way': ['members-differ', '--all'],
  'domain-replace-faults, killed at each change': ['domain-replace-faults', '--stride', '1'],
  'recover, killed at each change': ['recover', '--stride', '1'],
  'rejoin, many keys': ['rejoin', '10000'],
  'restore-faults, killed at each change': ['restore-faults', '--stride', '1'],
  'setup, join killed': ['setup-join-kills', '5'],
  'setup, killed': ['setup-kills', '2'],
}
foreach pair : [['kryoptic', 'nss'], ['nshield', 'cloudhsm'], ['luna-export', 'opencryptoki']]
  system_soak_runs += { 'makers, ' + ' and '.join(pair): ['../standin/cluster', pair[0], pair[1], 'a', 'b', 'c'] }
endforeach
foreach profile : ['luna', 'luna-export', 'nshield', 'securosys', 'kryoptic', 'nss', 'opencryptoki', 'wolfpkcs11', 'strictest']
  system_soak_runs += { 'life on ' + profile: ['../standin/life', profile] }
endforeach
foreach profile : ['exact-length', 'sessions=4', 'lacks=0x210A', 'luna', 'luna-export', 'nshield', 'securosys', 'kryoptic', 'nss', 'opencryptoki', 'wolfpkcs11', 'strictest']
  system_soak_runs += { 'seven commands on ' + profile: ['../standin/seven-commands', profile] }
endforeach
system_soak_runs += { 'makers, all replayed': ['../standin/report', 'real-nss-fips', 'luna', 'luna-export', 'nshield', 'opencryptoki', 'wolfpkcs11', 'strictest'] }

foreach token : ['nss-fips', 'luna-export', 'cloudhsm']
  system_tests += { 'key-commands on ' + token: { 'run': ['key-commands', token], 'in': ['integration'] } }
endforeach

# Mixed versions; tests/support/build-released has the commit of each release. .ci/run has only the latest.
latest_release = '0.5.0'
foreach release : ['0.1.0', '0.2.0', '0.3.0', '0.4.0', latest_release]
  upgrade_suites = release == latest_release ? ['upgrade'] : ['upgrade', 'integration']
  system_tests += { 'upgrade from ' + release: { 'run': ['upgrade', release], 'in': upgrade_suites, 'waits': 30 } }
  system_tests += { 'going back to ' + release: { 'run': ['going-back', release], 'in': ['upgrade', 'integration'], 'waits': 30 } }
  system_tests += { 'approvals beside ' + release: { 'run': ['approvals-release', release], 'in': ['upgrade', 'integration'], 'waits': 20 } }
  system_tests += { 'witness after ' + release: { 'run': ['witness-release', release], 'in': ['upgrade', 'integration'], 'waits': 20 } }
  system_soak_runs += {
    'upgrade from @0@, at full load'.format(release): ['upgrade', release],
    'going back to @0@, at full load'.format(release): ['going-back', release],
  }
endforeach
foreach release : ['0.3.0', '0.4.0', latest_release]
  system_tests += { 'revocation beside ' + release: { 'run': ['revocation-release', release], 'in': ['upgrade', 'integration'], 'waits': 10 } }
endforeach

# These test features that the release lacks.
system_tests += { 'master keys beside 0.3.0': { 'run': ['master-keys-release', '0.3.0'], 'in': ['upgrade', 'integration'], 'waits': 30 } }
system_tests += { 'periods beside 0.4.0': { 'run': ['periods-release', '0.4.0'], 'in': ['upgrade', 'integration'], 'waits': 10 } }
system_tests += { 'renewal beside 0.3.0': { 'run': ['renewal-release', '0.3.0'], 'in': ['upgrade', 'integration'], 'waits': 20 } }
foreach release : ['0.1.0', '0.2.0']
  system_tests += { 'post-quantum beside ' + release: { 'run': ['post-quantum-release', release], 'in': ['upgrade', 'integration'], 'waits': 10 } }
  system_soak_runs += {
    'full disk beside ' + release: ['full-disks', release],
    'recover a cluster of ' + release: ['recover', '--release', release],
  }
endforeach

# AddressSanitizer allows neither another malloc nor RTLD_DEEPBIND.
if get_option('b_sanitize') == 'none'
  system_tests += { 'own-malloc': { 'in': ['integration'], 'env': plain_env } }
endif

foreach case : ['nss', 'adopted', 'founder', 'approvals', 'revoked', 'marker', 'twice']
  system_tests += { 'rejoin-cases, ' + case: { 'run': ['rejoin-cases', case], 'in': ['integration'], 'env': pooled_env } }
endforeach
foreach case : ['one_token', 'additions', 'secret_keys', 'users', 'replacement', 'changed_pin', 'restore', 'spare', 'level_user', 'softhsm', 'approvals',
                'killed', 'killed_with_new_keys', 'wrong_pins', 'spare_after_restore']
  system_tests += { 'standalone-cases, ' + case: { 'run': ['standalone-cases', case], 'in': ['standalone', 'integration'] } }
endforeach
foreach name, run : system_soak_runs
  system_tests += { name: { 'run': run, 'in': ['soak'], 'env': pooled_env } }
endforeach
foreach name, about : system_tests
  script = ''
  arguments = []
  foreach word : about.get('run', [name])
    if script == ''
      script = word
    else
      arguments += word
    endif
  endforeach
  suites = about.get('in', [])
  test('system: ' + name, find_program(script), args: arguments, suite: ['system'] + suites, env: about.get('env', paced_env),
    depends: [prime_pool, craton, cratond, craton_pkcs11, system_needs.get(script, [])], timeout: 'soak' in suites or 'renewal' in suites ? 1800 : 600,
    priority: about.get('waits', 0), is_parallel: name != 'balance') # which compares rates
endforeach
# These tests use CKM_DES3_CMAC, which is not on CloudHSM's list.
foreach profile : ['kryoptic', 'nss', 'nshield', 'cloudhsm,has-only=no', 'luna-export', 'opencryptoki']
  test('system: backend like ' + profile, find_program('../standin/backend'), args: [profile, 'seal', 'operate'], suite: ['system', 'soak'], env: pooled_env,
    depends: [prime_pool, standin_token, backend_test], timeout: 1800)
endforeach
