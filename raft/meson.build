# Parts, each a library that names the parts it may call; tests/unit/raft links each whole with those alone, so another call does not link.
#
#	consensus* → driver, peer, log → snapshot → types

raft_parts = raft_version.split('.')
# What the parts exchange, as structs and as bytes.
raft_types_lib = static_library('raft-types',
  'types/configuration.c', 'types/engine.c', 'types/entry.c', 'types/message.c',
  c_args: '-DLIBRAFT_VERSION_NUMBER=@0@'.format(raft_parts[0].to_int() * 10000 + raft_parts[1].to_int() * 100 + raft_parts[2].to_int()),
  include_directories: top, dependencies: [wire_dep, libraft])
raft_types_dep = declare_dependency(link_with: raft_types_lib, include_directories: top, dependencies: [wire_dep, libraft])
# Files that stand for the beginning of a log.
raft_snapshot_lib = static_library('raft-snapshot',
  'snapshot/chunk.c', 'snapshot/file.c', 'snapshot/io.c', 'snapshot/unwrap.c', 'snapshot/wrap.c',
  include_directories: top, dependencies: [raft_types_dep, crypto, zstd])
raft_snapshot_dep = declare_dependency(link_with: raft_snapshot_lib, include_directories: top, dependencies: [raft_types_dep, crypto, zstd])
# The log on disk, with term and vote.
raft_log_lib = static_library('raft-log',
  'log/chain.c', 'log/disk_space.c', 'log/job.c', 'log/load.c', 'log/store.c', 'log/table.c', 'log/watermark.c',
  include_directories: top, dependencies: [raft_snapshot_dep, sqlite_wal_dep])
raft_log_dep = declare_dependency(link_with: raft_log_lib, include_directories: top, dependencies: [raft_snapshot_dep, sqlite_wal_dep])
# Connections between nodes.
raft_peer_lib = static_library('raft-peer',
  'peer/access.c', 'peer/clones.c', 'peer/connect.c', 'peer/confirmation.c', 'peer/greeting.c', 'peer/in.c', 'peer/incarnations.c', 'peer/introduction.c', 'peer/link.c', 'peer/out.c',
  'peer/peers.c', 'peer/probe.c', 'peer/queue.c', 'peer/report.c', 'peer/standing.c', 'peer/stream.c', 'peer/transfers.c',
  include_directories: top, dependencies: [raft_snapshot_dep, ssl])
raft_peer_dep = declare_dependency(link_with: raft_peer_lib, include_directories: top, dependencies: [raft_snapshot_dep, ssl])
# Decides, without clock, disk, socket or thread.
raft_driver_lib = static_library('raft-driver',
  'driver/abstain.c', 'driver/apply.c', 'driver/contact.c', 'driver/driver.c', 'driver/election.c', 'driver/envelope.c', 'driver/guard.c', 'driver/id_map.c',
  'driver/lag.c', 'driver/learner.c', 'driver/lease.c', 'driver/lease_return.c', 'driver/member.c', 'driver/memory_log.c', 'driver/propose.c', 'driver/read.c', 'driver/receive.c',
  'driver/send.c', 'driver/apply_barrier.c', 'driver/snapshot.c', 'driver/start.c', 'driver/step.c', 'driver/transfer.c',
  include_directories: top, dependencies: raft_types_dep)
raft_driver_dep = declare_dependency(link_with: raft_driver_lib, include_directories: top, dependencies: raft_types_dep)

raft_lib = static_library('raft',
  'consensus.c', 'consensus_calls.c', 'consensus_defer.c', 'consensus_repair.c', 'consensus_snapshot.c', 'consensus_stall.c', 'consensus_status.c',
  'consensus_suspend.c', 'consensus_waiter.c', 'consensus_world.c', 'refounding.c',
  include_directories: top, dependencies: [raft_driver_dep, raft_peer_dep, raft_log_dep])
raft_dep = declare_dependency(link_with: raft_lib, include_directories: top, dependencies: [raft_driver_dep, raft_peer_dep, raft_log_dep])
