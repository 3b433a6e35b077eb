unit_programs += { 'base': { 'needs': [base_dep, json_output_dep], 'files': [
  'armour', 'array', 'buf', 'child', 'clock', 'config', 'config_edit', 'digest', 'disk_budget', 'draft', 'err', 'escape', 'fingerprint', 'format', 'id', 'initialiser',
  'join_code', 'json_output', 'log', 'log_history', 'log_text', 'output', 'pin', 'secret', 'secret_text', 'so_pin_record', 'state_folder', 'wait',
] } }
unit_programs += { 'base-clock': { 'needs': [base_dep, stepped_clock_dep], 'files': [
  'reminder', 'report', 'routine', 'stepped_clock',
] } }
foreach file, link_args : {
  'file': '-Wl,--wrap=fsync',
  'log_write': '-Wl,--wrap=open64',
  'process_id': '-Wl,--wrap=getpid',
  'secret_owner': '-Wl,--wrap=fstat64,--wrap=geteuid',
}
  test('base: ' + file, executable('test-base-' + file, file + '.c', include_directories: top, dependencies: [base_dep, cunit], link_args: link_args),
    suite: ['unit', 'base'], timeout: 300)
endforeach
test('base: repeated_random', executable('test-base-repeated_random', 'repeated_random.c', include_directories: top, dependencies: [base_dep, naming_dep, cunit],
  link_args: '-Wl,--wrap=getrandom,--wrap=getentropy,--wrap=clock_gettime'), suite: ['unit', 'base'], timeout: 300)
test('base: state_next', executable('test-base-state_next', 'state_next.c', include_directories: top, dependencies: [base_dep, cunit, kill_at_support_dep],
  link_args: '-Wl,--wrap=fsync'), suite: ['unit', 'base'], timeout: 300)
test('base: crypto_policy', executable('test-base-crypto_policy', 'crypto_policy.c', include_directories: top, dependencies: [base_dep, cunit]),
  suite: ['unit', 'base'], timeout: 300, depends: approved_provider, env: ['APPROVED_PROVIDER=' + approved_provider.full_path()])
test('base: sqlite_wal', executable('test-base-sqlite_wal', 'sqlite_wal.c', include_directories: top, dependencies: [sqlite_wal_dep, base_dep, cunit]),
  suite: ['unit', 'base', 'sqlite'], timeout: 300)
test('base: sqlite_index', executable('test-base-sqlite_index', 'sqlite_index.c', include_directories: top, dependencies: [sqlite_wal_dep, base_dep, cunit]),
  suite: ['unit', 'base', 'sqlite'], timeout: 300)
test('base: advised_command', executable('test-base-advised_command', 'advised_command.c', include_directories: top, dependencies: [command_dep, cunit]),
  suite: ['unit', 'base'], timeout: 300)
test('base: command_line', executable('test-base-command_line', 'command_line.c', include_directories: top, dependencies: [command_dep, cunit]),
  suite: ['unit', 'base'], timeout: 300)
foreach name, parts : { 'craton': [craton, cli_dep], 'cratond': [cratond, cratond_dep], 'craton-kmip': [craton_kmip, kmip_dep] }
  test('help: ' + name, executable('test-help-' + name, 'program_help.c', objects: parts[0].extract_all_objects(recursive: false),
    include_directories: top, dependencies: [parts[1], cunit], link_args: ['-Wl,--wrap=command_parse', '-Wl,--strip-debug']),
    suite: ['unit', 'base'], timeout: 300)
endforeach
