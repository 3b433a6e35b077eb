store_world = static_library('store-world', 'world.c', include_directories: top, dependencies: store_dep)
foreach name : ['access_edit', 'apply', 'audit', 'certificates', 'damage', 'destroyed', 'era', 'find', 'find_forms', 'fingerprint', 'guesses', 'history', 'import', 'labels', 'level', 'logins', 'lost_history', 'members', 'order', 'pins', 'quota', 'readers', 'refounding', 'requests', 'rows', 'settings', 'slot_cache', 'slots', 'snapshot', 'suspend', 'transfer']
  exe = executable('test-store-' + name, name + '.c', include_directories: top, link_with: store_world,
    link_args: name in ['import', 'snapshot'] ? '-Wl,--wrap=fsync' : [],
    dependencies: [store_dep, cunit, threads])
  test('store: ' + name, exe, suite: ['unit', 'store'], timeout: 300)
endforeach
