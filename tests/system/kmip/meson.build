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
                'upkeep', 'admin_upgrade', 'slot', 'release', 'records', 'lost_disks', 'mixed', 'gate', 'groups_upgrade',
                'rekey_upgrade', 'import_faults', 'import_pykmip', 'import_craton', 'pair_faults', 'trail_upgrade']
  test('kmip: ' + part, find_program('run'), args: part, suite: ['kmip', 'integration'], kwargs: kmip_test_options)
endforeach
foreach name, part : { 'groups and commands': 'groups', 'refusal': 'refusal' }
  test('kmip: ' + name, find_program('run'), args: part, suite: ['kmip', 'integration'], kwargs: kmip_test_options)
endforeach
test('kmip: objects on nodes', find_program('run'), args: 'objects', suite: ['kmip', 'integration'], kwargs: kmip_test_options)

# The short parts. A test has another name than its part where a unit test has that name.
foreach name, part : {
  'admin': 'admin',
  'imports': 'imports',
  'key pairs on nodes': 'pairs',
  'trail': 'trail',
}
  test('kmip: ' + name, find_program('run'), args: part, suite: 'clients', kwargs: kmip_test_options)
endforeach
