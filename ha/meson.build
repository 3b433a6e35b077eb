ha_lib = static_library('ha',
  'brief.c', 'call.c', 'call_run.c', 'changes.c', 'cluster_choice.c', 'connection.c', 'demand.c', 'endpoints.c', 'group.c', 'member.c', 'membership.c', 'names.c', 'objects.c', 'quiet_thread.c', 'recovery.c',
  'inheritance.c', 'leader_route.c', 'names_inherited.c', 'renewal.c', 'request.c', 'settings_file.c', 'stamps.c', 'table.c', 'wake.c', 'window.c',
  include_directories: top, pic: true, dependencies: [wire_dep])
ha_dep = declare_dependency(link_with: ha_lib, include_directories: top, dependencies: [wire_dep, threads])
