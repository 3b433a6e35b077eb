# craton-kmip and its objects. ../meson.build explains the tables.
needs = {
  'kmip-objects': kmip_objects_program,
  'kmip-program': [craton_kmip, standin_token],
}
runs = {
  'kmip-program': { 'in': ['asan', 'tsan'] },
  'kmip-objects': { 'in': ['integration'] },
}

# KMIP clients on real clusters. The scripts run on Debian's own Python, which has the clients' packages.
kmip_test_options = { 'depends': [craton, cratond, craton_pkcs11, craton_kmip, prime_pool], 'env': ['CRATON_BUILD=' + meson.project_build_root()], 'timeout': 600 }
test('kmip: PyKMIP', find_program('pykmip'), suite: 'clients', kwargs: kmip_test_options)
foreach part : ['real', 'imitated', 'minority', 'restarts', 'logins', 'refused_slot', 'refused_certificate', 'refused_ceph', 'memory',
                'upkeep', 'slot', 'release', 'records', 'lost_disks', 'import_faults', 'import_pykmip', 'import_craton', 'pair_faults',
                'trail_minority']
  test('kmip: ' + part, find_program('run'), args: part, suite: ['kmip', 'integration'], kwargs: kmip_test_options)
endforeach
foreach name, part : { 'groups and commands': 'groups', 'refusal': 'refusal' }
  test('kmip: ' + name, find_program('run'), args: part, suite: ['kmip', 'integration'], kwargs: kmip_test_options)
endforeach
test('kmip: objects on nodes', find_program('run'), args: 'objects', suite: ['kmip', 'integration'], kwargs: kmip_test_options)

# The files and objects of earlier releases, by the number of their folder in tests/released.
foreach number : ['4', '5']
  fixture = meson.project_source_root() / 'tests/released/fixtures/kmip' / number
  test('kmip: stored ' + number, find_program('../../released/fixtures/with-backup'), args: [number, fixture / 'backup', files('stored'), 'check', fixture],
    suite: ['kmip', 'integration'], depends: released_needs, env: released_env, timeout: 600)
endforeach

# The short parts. A test has another name than its part where a unit test has that name.
foreach name, part : {
  'admin': 'admin',
  'imports': 'imports',
  'key pairs on nodes': 'pairs',
  'trail': 'trail',
}
  test('kmip: ' + name, find_program('run'), args: part, suite: 'clients', kwargs: kmip_test_options)
endforeach
