# Each links one part of raft/ whole, with the parts that it may call and no other: any other call does not link.
foreach name, part : {
  'configuration': [raft_types_lib, [wire_dep, libraft]],
  'snapshot_file': [raft_snapshot_lib, [raft_types_dep, zstd]],
  'watermark': [raft_log_lib, [raft_snapshot_dep, sqlite_wal_dep]],
  'link': [raft_peer_lib, [raft_snapshot_dep, ssl]],
  'id_map': [raft_driver_lib, [raft_types_dep]],
}
  test('raft: ' + name, executable('test-raft-' + name, name + '.c', include_directories: top, link_whole: part[0],
    link_args: {'snapshot_file': '-Wl,--wrap=fsync,--wrap=file_write_all', 'watermark': '-Wl,--wrap=fsync'}.get(name, []),
    dependencies: [part[1], cunit]), suite: ['unit', 'raft'], timeout: 300)
endforeach
foreach name : ['log_sqlite', 'log_damage', 'log_rows']
  test('raft: ' + name, executable('test-raft-' + name, name + '.c', 'log_fixture.c', dependencies: [raft_dep, cunit],
    link_args: name == 'log_sqlite' ? '-Wl,--wrap=watermark_put' : []),
    suite: ['unit', 'raft', 'sqlite'], timeout: 300)
endforeach
# The driver, in a world where everything happens when the test says so; and each guard beside what the bare engine does.
driver_support = static_library('raft_test_driver', 'bare.c', 'fake_contact.c', 'fake_world.c', dependencies: [raft_dep, cunit])
unit_programs += { 'raft': { 'needs': [declare_dependency(link_with: driver_support), raft_dep, certificates_support_dep], 'files': [
  'chain', 'contact', 'driver_abstain', 'driver_election', 'driver_member', 'driver_propose', 'driver_quorum', 'driver_read', 'driver_reports',
  'driver_safety', 'driver_snapshot', 'driver_start', 'driver_transfer', 'envelope', 'guard_log', 'guard_member', 'guard_vote', 'incarnations',
  'lag', 'lease_return', 'memory_log', 'message_codec', 'peer_access', 'settle', 'snapshot_stream',
] } }
# Whole nodes in one process: real disks, threads and sockets.
cluster_support = static_library('raft_test_cluster', 'cluster.c', 'cluster_machine.c',
  dependencies: [raft_dep, certificates_support_dep, unoptimised])
cluster_dep = declare_dependency(link_with: cluster_support, dependencies: [raft_dep, certificates_support_dep, cunit])
unit_programs += { 'raft-cluster': { 'needs': [cluster_dep, stepped_clock_dep], 'files': [
  'coming_and_going', 'consensus', 'era', 'hostile', 'introduction', 'killed', 'membership', 'refounding', 'snapshot_killed', 'strangers',
] } }
foreach name : ['lost_peer', 'snapshots', 'stall', 'suspension']
  test('raft: ' + name, executable('test-raft-' + name, name + '.c', dependencies: [cluster_dep, stepped_clock_dep],
    link_args: {'snapshots': '-Wl,--wrap=snapshot_source_next', 'lost_peer': '-Wl,--wrap=socket_get_peer,--wrap=address_connect,--wrap=dup'}.get(name, [])),
    suite: ['unit', 'raft'], timeout: 300)
endforeach
executable('bench-raft', 'bench.c', dependencies: cluster_dep, build_by_default: false)
