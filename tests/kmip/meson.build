# KMIP clients on real clusters. The scripts run on Debian's own Python, which has the clients' packages.
kmip_test_options = { 'depends': [craton, cratond, craton_pkcs11, craton_kmip, prime_pool], 'env': ['CRATON_BUILD=' + meson.project_build_root()], 'timeout': 600 }
test('kmip: PyKMIP', find_program('pykmip'), suite: 'clients', kwargs: kmip_test_options)
foreach part : ['real', 'imitated', 'minority', 'restarts', 'logins', 'refused_slot', 'refused_certificate', 'refused_ceph', 'memory',
                'upkeep', 'slot', 'release', 'records', 'lost_disks', 'mixed', 'gate', 'groups_upgrade', 'rekey_upgrade', 'import_faults', 'import_pykmip', 'import_craton', 'pair_faults', 'trail_upgrade']
  test('kmip: ' + part, find_program('run'), args: part, suite: ['kmip', 'integration'], kwargs: kmip_test_options)
endforeach
test('kmip: trail', find_program('run'), args: 'trail', suite: 'clients', kwargs: kmip_test_options)
test('kmip: objects on nodes', find_program('run'), args: 'objects', suite: 'clients', kwargs: kmip_test_options)
test('kmip: key pairs on nodes', find_program('run'), args: 'pairs', suite: 'clients', kwargs: kmip_test_options)
test('kmip: admin', find_program('run'), args: 'admin', suite: 'clients', kwargs: kmip_test_options)
test('kmip: imports', find_program('run'), args: 'imports', suite: 'clients', kwargs: kmip_test_options)
test('kmip: groups and commands', find_program('run'), args: 'groups', suite: 'clients', kwargs: kmip_test_options)
test('kmip: refusal', find_program('run'), args: 'refusal', suite: 'clients', kwargs: kmip_test_options)
