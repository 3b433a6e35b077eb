events_pb = custom_target('events.pb-c',
  input: 'events.proto', output: ['events.pb-c.c', 'events.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'events.proto'])
events_pb_lib = static_library('events-pb', events_pb, craton_pb[1], include_directories: top,
  c_args: ['-w'], dependencies: protobuf_c)
events_pb_dep = declare_dependency(link_with: events_pb_lib, sources: events_pb[1],
  include_directories: top, dependencies: craton_pb_dep)

# A line EVENT_KIND(NAME, name) for each field of Event.change (store/event.h).
event_kinds = custom_target('event_kinds.h', input: 'events.proto', output: 'event_kinds.h', capture: true,
  command: [find_program('awk'), '/oneof change/, /}/ { if ($3 == "=") print "EVENT_KIND(" toupper($2) ", " $2 ")" }', '@INPUT@'])

store_lib = static_library('store', event_kinds,
  'backup_mark.c', 'certificates.c', 'directory.c', 'era.c', 'guesses.c', 'level.c', 'members.c', 'renewals.c', 'setting_types.c', 'size.c', 'slot_access.c', 'suspend.c',
  'grace.c', 'quantity_setting.c', 'retention.c', 'apply/destroyed.c', 'apply/destroyed_prune.c', 'read/destroyed.c', 'sql/destroyed.c', 'sql/shelf.c',
  'audit/audit_event.c', 'audit/audit_objects.c', 'audit/audit_trail.c', 'read/audit_query.c', 'sql/audit_block.c', 'sql/audit_rows.c', 'transfer/audit_heads.c',
  'apply/apply.c', 'apply/kmip_names.c', 'apply/logins.c', 'apply/objects.c', 'apply/quota.c', 'apply/settings.c', 'apply/slot_identity.c', 'apply/slots.c', 'apply/usage.c',
  'approval/approvers.c', 'approval/state.c', 'approval/votes.c', 'approval/words.c',
  'read/brief.c', 'read/find.c', 'read/find_keys.c', 'read/inventory.c', 'read/read.c', 'read/settings.c',
  'sql/check.c', 'sql/checkpoint.c', 'sql/database.c', 'sql/fingerprint.c', 'sql/history.c', 'sql/readers.c', 'sql/requests.c', 'sql/rows.c', 'sql/schema.c', 'sql/search.c', 'sql/settings.c', 'sql/slot_cache.c', 'sql/slot_row.c', 'sql/tables.c',
  'transfer/export.c', 'transfer/import.c', 'transfer/refounding.c', 'transfer/snapshot.c',
  include_directories: top, dependencies: [audit_dep, backup_dep, wire_dep, events_pb_dep, sqlite_wal_dep, threads])
store_dep = declare_dependency(link_with: store_lib, include_directories: top,
  dependencies: [audit_dep, backup_dep, wire_dep, events_pb_dep, sqlite_wal_dep, threads])
