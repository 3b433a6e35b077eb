ha_lib = static_library('ha',
  'cache/brief.c', 'cache/iv_counters.c', 'call.c', 'call_attempt.c', 'call_next.c', 'call_outcome.c', 'call_run.c', 'cluster_choice.c', 'connecting.c', 'connection.c', 'timing/creation_time.c', 'distance.c', 'endpoints.c', 'group.c', 'inability.c', 'member.c', 'membership.c', 'settings/names.c', 'cache/objects.c', 'recovery.c',
  'settings/inheritance.c', 'holder_route.c', 'timing/host_load.c', 'leader_route.c', 'resident_load.c', 'settings/names_inherited.c', 'settings/renewal.c', 'request.c', 'settings/settings_file.c', 'table.c', 'wake.c', 'window.c',
  include_directories: top, pic: true, dependencies: [wire_dep])
ha_dep = declare_dependency(link_with: ha_lib, include_directories: top, dependencies: [wire_dep, threads])
