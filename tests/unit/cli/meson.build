# `craton key` loads the slot as its module, and the test that links it sees the same objects.
fake_slot_lib = shared_library('fake-slot', 'fake_slot.c', include_directories: top, dependencies: [crypto, p11kit_header, unoptimised, cc.find_library('dl')],
  c_args: '-fvisibility=default')
cli_support_lib = static_library('cli-support', 'fake_backups.c', 'fake_offers.c', 'fake_renewal.c', 'fake_trail.c', 'key_case.c', 'runner.c', include_directories: top, dependencies: [cli_dep, cunit])
cli_fakes_dep = declare_dependency(link_with: [cli_support_lib, fake_node_lib, fake_slot_lib, store_world])
unit_programs += { 'cli': { 'needs': [cli_fakes_dep, cli_dep, node_state_dep, manual_support_dep], 'workdir': meson.project_source_root(), 'long': ['renewal'], 'files': [
  'audit', 'clients', 'cluster_settings', 'command', 'dev', 'import_commands', 'import_renewal', 'import_secret',
  'issue', 'key_commands', 'key_due', 'key_existing', 'key_import', 'key_kmip', 'key_lookup', 'key_recipient', 'key_refusals', 'key_versions', 'manual', 'master_key', 'print', 'redact', 'renewal', 'resident', 'revocation', 'slots', 'times', 'user_files',
] } }
unit_programs += { 'cli-clock': { 'needs': [cli_fakes_dep, cli_dep, certificates_support_dep, stepped_clock_dep], 'files': [
  'approve', 'backup', 'backup_plan', 'foreign_cluster', 'member', 'member_code', 'stale', 'verify',
] } }
unit_programs += { 'cli-checkup': { 'needs': [cli_checkup_dep, declare_dependency(sources: files('../status/cluster.c'))], 'files': ['checkup'] } }
test('cli: backup_follow', executable('test-cli-backup_follow', 'backup_follow.c', include_directories: top, link_args: '-Wl,--wrap=fsync,--wrap=fdatasync,--wrap=rename,--wrap=unlink,--wrap=backup_follow',
  dependencies: [cli_fakes_dep, cli_dep, stepped_clock_dep, cunit]), suite: ['unit', 'cli'], timeout: 300)
test('cli: changeover', executable('test-cli-changeover', 'changeover.c', include_directories: top, link_args: '-Wl,--wrap=rename,--wrap=renameat,--wrap=statfs64',
  dependencies: [cli_dep, certificates_support_dep, cunit]), suite: ['unit', 'cli'], timeout: 300)
test('cli: key_files', executable('test-cli-key_files', 'key_files.c', include_directories: top,
  link_args: '-Wl,--wrap=flock,--wrap=fchown,--wrap=getentropy,--wrap=fsetxattr,--wrap=renameat,--wrap=renameat2',
  dependencies: [cli_fakes_dep, cli_dep, cunit]), suite: ['unit', 'cli'], timeout: 300)
foreach page : ['craton.1', 'craton.conf.5', 'cratond.8', 'cratond.conf.5']
  test('man page: ' + page, find_program('lint-page'), args: meson.project_source_root() / 'packaging/man' / page, suite: ['unit', 'cli'], timeout: 300)
endforeach
test('cli: make-certificates', find_program('make-certificates'),
  args: [meson.project_source_root() / 'deploy/examples/make-certificates'], suite: ['unit', 'cli'], timeout: 300)
test('moving: transfer', executable('test-transfer', 'key_transfer.c', include_directories: top, dependencies: [cli_key_dep, softhsm_support_dep, cunit]),
  suite: ['moving', 'integration'], timeout: 300, depends: standin_token, env: ['STANDIN_TOKEN=' + standin_token.full_path()])
test('moving: install units', executable('test-install', 'client_install.c', include_directories: top, dependencies: [cli_fakes_dep, cli_dep, skipping_clock_dep, cunit],
  link_args: '-Wl,--wrap=usleep,--wrap=geteuid'),
  suite: ['moving', 'unit'], timeout: 300)
