# The directory, in three libraries. tests/sources/layers links each with those below it alone, so a call
# upward does not link.
#
#	store (apply/, transfer/) → approval → records (sql/, read/, audit/, cluster/, slot/, object/)
#
# The last three hold what the directory knows about the cluster, about a slot and about an object.

events_pb = custom_target('events.pb-c',
  input: 'events.proto', output: ['events.pb-c.c', 'events.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'events.proto'])
events_pb_lib = static_library('events-pb', events_pb, craton_pb[1], include_directories: top,
  c_args: ['-w', lightly_optimised], dependencies: protobuf_c)
events_pb_dep = declare_dependency(link_with: events_pb_lib, sources: events_pb[1],
  include_directories: top, dependencies: craton_pb_dep)

# A line EVENT_KIND(NAME, name) for each field of Event.change (store/event.h).
event_kinds = custom_target('event_kinds.h', input: 'events.proto', output: 'event_kinds.h', capture: true,
  command: [find_program('awk'), '/oneof change/, /}/ { if ($3 == "=") print "EVENT_KIND(" toupper($2) ", " $2 ")" }', '@INPUT@'])

# The tables, their queries, the audit trail, and the records that are kept as settings.
store_records_deps = [audit_dep, backup_dep, events_pb_dep, naming_dep, sqlite_wal_dep,
  declare_dependency(sources: event_kinds)]
store_records_lib = static_library('store-records',
  'cluster/backup_mark.c', 'cluster/certificate_events.c', 'cluster/certificates.c', 'cluster/era.c', 'object/grace.c', 'slot/guesses.c', 'level.c', 'cluster/member_events.c', 'cluster/members.c',
  'cluster/cluster_setting.c', 'cluster/renewals.c', 'object/resident.c', 'object/retention.c', 'setting_types.c', 'size.c',
  'slot/choices.c', 'slot/ended_logins.c', 'slot/slot_access.c', 'read/master_keys.c', 'read/resident.c',
  'cluster/domain_history.c', 'cluster/former_domains.c', 'cluster/replacement.c', 'cluster/superseded.c', 'slot/so_pin_reset.c',
  'audit/audit_event.c', 'audit/audit_objects.c', 'audit/audit_trail.c', 'read/audit_query.c',
  'read/brief.c', 'read/destroyed.c', 'read/find.c', 'read/find_keys.c', 'read/inventory.c',
  'read/walk.c', 'object/partition.c',
  'read/peek.c', 'read/read.c', 'read/settings.c', 'sql/audit_block.c', 'sql/audit_rows.c', 'sql/check.c',
  'sql/checkpoint.c', 'sql/database.c', 'sql/destroyed.c', 'sql/fingerprint.c', 'sql/history.c',
  'sql/page_guard.c', 'sql/readers.c', 'sql/requests.c', 'sql/rows.c', 'sql/schema.c', 'sql/search.c', 'sql/settings.c',
  'sql/shelf.c', 'sql/slot_cache.c', 'sql/slot_row.c', 'sql/tables.c',
  dependencies: store_records_deps)
store_records_dep = declare_dependency(link_with: store_records_lib,
  dependencies: store_records_deps)

# Which events need votes, and the votes themselves.
store_approval_lib = static_library('store-approval',
  'approval/approvers.c', 'approval/certificate_words.c', 'approval/key_words.c',
  'approval/member_words.c', 'approval/slot_words.c', 'approval/state.c', 'approval/votes.c',
  'approval/member_keys.c', 'approval/words.c',
  dependencies: store_records_dep, c_args: lightly_optimised)
store_approval_dep = declare_dependency(link_with: store_approval_lib,
  dependencies: store_records_dep)

# The state machine: it applies events, and writes and reads snapshots and backups.
store_lib = static_library('store',
  'directory.c', 'repair.c', 'suspend.c', 'apply/access_lists.c', 'apply/apply.c', 'apply/destroyed.c', 'apply/destroyed_prune.c',
  'apply/holdings.c', 'apply/kmip_names.c', 'apply/logins.c', 'apply/objects.c', 'apply/quota.c',
  'apply/held.c', 'apply/resident.c', 'apply/settings.c',
  'apply/slot_identity.c', 'apply/slots.c', 'apply/usage.c', 'transfer/audit_heads.c',
  'transfer/conversion.c', 'transfer/sealed_walk.c',
  'transfer/export.c', 'transfer/import.c', 'transfer/refounding.c', 'transfer/snapshot.c',
  dependencies: store_approval_dep)
store_dep = declare_dependency(link_with: store_lib, dependencies: store_approval_dep)
