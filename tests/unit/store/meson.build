store_world = static_library('store-world', 'world.c', 'approvers.c', include_directories: top, dependencies: [store_dep, unoptimised])
unit_programs += { 'store': { 'needs': [store_dep, declare_dependency(link_with: store_world), threads], 'files': [
  'access_edit', 'access_loss', 'apply', 'approval_acts', 'approval_renewal', 'approval_votes', 'audit', 'backup_mark', 'certificate_authors', 'certificates', 'damage', 'destroyed', 'era', 'find', 'find_forms', 'fingerprint', 'guesses', 'history', 'kmip', 'kmip_successor', 'labels', 'renewals',
  'level', 'logins', 'lost_history', 'master_keys', 'members', 'order', 'page_guard', 'partition', 'pins', 'quota', 'refounding', 'repair', 'replacement', 'requests', 'rows', 'settings', 'slot_choices', 'slots', 'so_pin_reset', 'transfer',
] } }
foreach name : ['conversion', 'import', 'readers', 'slot_cache', 'snapshot', 'suspend']
  exe = executable('test-store-' + name, name + '.c', include_directories: top, link_with: store_world,
    link_args: name in ['import', 'snapshot'] ? '-Wl,--wrap=fsync' : [],
    dependencies: [store_dep, cunit, threads])
  test('store: ' + name, exe, suite: ['unit', 'store'], timeout: 300)
endforeach
test('store: remains', executable('test-store-remains', 'remains.c', include_directories: top, link_with: store_world,
  link_args: '-Wl,--wrap=sqlite3_exec,--wrap=sqlite3_threadsafe', dependencies: [store_dep, cunit, threads]), suite: ['unit', 'store'], timeout: 300)
test('store: no_memory', executable('test-store-no_memory', 'no_memory.c', include_directories: top, link_with: store_world,
  link_args: '-Wl,--wrap=protobuf_c_message_unpack,--wrap=malloc', dependencies: [store_dep, cunit, threads]), suite: ['unit', 'store'], timeout: 300)
foreach name : ['holdings', 'resident']
  exe = executable('test-store-' + name, name + '.c', include_directories: top, link_with: store_world,
    dependencies: [store_dep, cunit, threads])
  test('store: ' + name, exe, suite: ['unit', 'store', 'resident'], timeout: 300)
endforeach
