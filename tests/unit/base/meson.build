foreach file : ['armour', 'buf', 'clock', 'config', 'config_edit', 'digest', 'disk_budget', 'err', 'escape', 'file', 'fingerprint', 'id', 'join_code', 'lean_provider', 'log', 'log_history', 'log_text', 'log_write', 'output', 'process_id', 'reminder', 'report', 'routine', 'secret', 'secret_owner', 'secret_text', 'state_folder', 'stepped_clock', 'wait']
  clock = file in ['reminder', 'report', 'routine', 'stepped_clock'] ? stepped_clock_dep : []
  test('base: ' + file, executable('test-base-' + file, file + '.c', include_directories: top, dependencies: [base_dep, cunit, clock],
    link_args: {'file': '-Wl,--wrap=fsync', 'lean_provider': '-Wl,--wrap=OSSL_PROVIDER_add_builtin', 'log_write': '-Wl,--wrap=open64', 'process_id': '-Wl,--wrap=getpid', 'secret_owner': '-Wl,--wrap=fstat64,--wrap=geteuid'}.get(file, [])),
    suite: ['unit', 'base'], timeout: 300)
endforeach
test('base: state_next', executable('test-base-state_next', 'state_next.c', include_directories: top, dependencies: [base_dep, cunit, kill_at_support_dep],
  link_args: '-Wl,--wrap=fsync'), suite: ['unit', 'base'], timeout: 300)
test('base: crypto_policy', executable('test-base-crypto_policy', 'crypto_policy.c', include_directories: top, dependencies: [base_dep, cunit]),
  suite: ['unit', 'base'], timeout: 300, depends: approved_provider, env: ['APPROVED_PROVIDER=' + approved_provider.full_path()])
test('base: sqlite_wal', executable('test-base-sqlite_wal', 'sqlite_wal.c', include_directories: top, dependencies: [sqlite_wal_dep, base_dep, cunit]),
  suite: ['unit', 'base'], timeout: 300)
test('base: json_output', executable('test-base-json_output', 'json_output.c', include_directories: top, dependencies: [json_output_dep, cunit]),
  suite: ['unit', 'base'], timeout: 300)
