events_pb = custom_target('events.pb-c',
  input: 'events.proto', output: ['events.pb-c.c', 'events.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'events.proto'])
events_pb_lib = static_library('events-pb', events_pb, craton_pb[1], include_directories: top,
  c_args: ['-w'], dependencies: protobuf_c)
events_pb_dep = declare_dependency(link_with: events_pb_lib, sources: events_pb[1],
  include_directories: top, dependencies: craton_pb_dep)

store_lib = static_library('store',
  'apply.c', 'brief.c', 'carried.c', 'certificates.c', 'check.c', 'checkpoint.c', 'database.c', 'directory.c', 'era.c', 'export.c', 'find.c', 'find_keys.c', 'fingerprint.c', 'guesses.c', 'import.c', 'level.c', 'logins.c', 'members.c', 'news.c',
  'objects.c', 'old_tickets.c', 'quota.c', 'read.c', 'readers.c', 'refounding.c', 'requests.c', 'rows.c', 'schema.c', 'search.c', 'search_load.c', 'size.c', 'slot_access.c', 'slot_cache.c', 'slot_identity.c', 'slot_row.c', 'slots.c', 'snapshot.c', 'state.c', 'suspend.c', 'tables.c',
  include_directories: top, dependencies: [backup_dep, wire_dep, events_pb_dep, sqlite_wal_dep, threads])
store_dep = declare_dependency(link_with: store_lib, include_directories: top,
  dependencies: [backup_dep, wire_dep, events_pb_dep, sqlite_wal_dep, threads])
