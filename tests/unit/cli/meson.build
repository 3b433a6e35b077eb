# mold 1.10 begins master_key's RELRO segment in an unmapped page, so that it does not load. With norelro it hangs on some other programs.
foreach name : ['clients', 'command', 'master_key', 'print', 'retry', 'revocation', 'dev', 'slots', 'status']
  test('cli: ' + name, executable('test-cli-' + name, name + '.c', link_args: name == 'master_key' ? ['-Wl,-z,norelro'] : [], include_directories: top, dependencies: [cli_dep, cunit]),
    suite: ['unit', 'cli'], timeout: 300)
endforeach
test('cli: ask', executable('test-cli-ask', 'ask.c', link_with: fake_node_lib, include_directories: top, dependencies: [cli_dep, cunit]),
  suite: ['unit', 'cli'], timeout: 300)
test('cli: key_lookup', executable('test-cli-key_lookup', 'key_lookup.c', link_with: [fake_node_lib, store_world], include_directories: top,
  dependencies: [cli_dep, store_dep, cunit]), suite: ['unit', 'cli'], timeout: 300)
test('cli: audit', executable('test-cli-audit', 'audit.c', link_with: fake_node_lib, include_directories: top, dependencies: [cli_dep, cunit]),
  suite: ['unit', 'cli'], timeout: 300)
test('cli: member', executable('test-cli-member', 'member.c', link_with: fake_node_lib, include_directories: top, dependencies: [cli_dep, stepped_clock_dep, cunit]),
  suite: ['unit', 'cli'], timeout: 300)
test('cli: member_code', executable('test-cli-member_code', 'member_code.c', link_with: fake_node_lib, include_directories: top,
  dependencies: [cli_dep, stepped_clock_dep, cunit]), suite: ['unit', 'cli'], timeout: 300)
test('cli: backup', executable('test-cli-backup', 'backup.c', link_with: fake_node_lib, include_directories: top, dependencies: [cli_dep, stepped_clock_dep, cunit]),
  suite: ['unit', 'cli'], timeout: 300)
test('cli: changeover', executable('test-cli-changeover', 'changeover.c', include_directories: top, link_args: '-Wl,--wrap=rename',
  dependencies: [cli_dep, certificates_support_dep, cunit]), suite: ['unit', 'cli'], timeout: 300)
test('cli: key_import', executable('test-cli-key_import', 'key_import.c', include_directories: top, dependencies: [cli_dep, cunit]),
  workdir: meson.project_source_root(), suite: ['unit', 'cli'], timeout: 300)
test('cli: redact', executable('test-cli-redact', 'redact.c', include_directories: top, dependencies: [cli_dep, node_state_dep, cunit]),
  suite: ['unit', 'cli'], timeout: 300)
test('cli: manual', executable('test-cli-manual', 'manual.c', include_directories: top, dependencies: [cli_dep, manual_support_dep, cunit]),
  workdir: meson.project_source_root(), suite: ['unit', 'cli'], timeout: 300)
foreach page : ['craton.1', 'craton.conf.5', 'cratond.8', 'cratond.conf.5']
  test('man page: ' + page, find_program('lint-page'), args: meson.project_source_root() / 'man' / page, suite: ['unit', 'cli'], timeout: 300)
endforeach
test('cli: make-certificates', find_program('make-certificates'),
  args: [meson.project_source_root() / 'examples/make-certificates'], suite: ['unit', 'cli'], timeout: 300)
