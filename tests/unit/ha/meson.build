unit_programs += { 'ha': { 'needs': [declare_dependency(link_with: fake_node_lib), ha_dep, stepped_clock_dep], 'files': [
  'brief', 'call', 'changing_group', 'cluster_choice', 'connecting', 'connection', 'creation_time', 'distance', 'endpoints', 'era', 'group', 'hedge', 'holder_route', 'iv_counters', 'leader_route', 'member', 'membership',
  'multipart', 'mutations', 'own_delay', 'recovery', 'request', 'storm', 'table', 'window',
] } }
unit_programs += { 'ha-real-clock': { 'needs': [declare_dependency(link_with: fake_node_lib), ha_dep, certificates_support_dep], 'files': [
  'inheritance', 'wake',
] } }

test('ha: addresses', executable('test-ha-addresses', 'addresses.c', include_directories: top, link_args: '-Wl,--wrap=socket_resolve',
  dependencies: [ha_dep, certificates_support_dep, cunit]), suite: ['unit', 'ha'], timeout: 300)

test('ha: revoked_node', executable('test-ha-revoked_node', 'revoked_node.c', include_directories: top,
  dependencies: [ha_dep, admin_dep, certificates_support_dep, stepped_clock_dep, cunit]), suite: ['unit', 'ha'], timeout: 300)


# What was looked up is old at once.
test('ha: names', executable('test-ha-names', 'names.c', '../../../ha/settings/names.c', link_with: fake_node_lib, include_directories: top,
  c_args: '-DNAMES_FRESH_MS=0', dependencies: [ha_dep, cunit, stepped_clock_dep]), suite: ['unit', 'ha'], timeout: 300)

# Whoever lets go of the lock is disturbed at once.
test('ha: objects', executable('test-ha-objects', 'objects.c', '../../../ha/cache/objects.c', include_directories: top,
  c_args: '-Dpthread_mutex_unlock=unlock_and_be_disturbed', dependencies: [ha_dep, cunit, threads]), suite: ['unit', 'ha'], timeout: 300)

# Every kind of request, through whatever can go wrong; a seed that fails is named, and fails again.
call_simulation_wraps = []
foreach function : ['clock_gettime', 'poll', '__poll_chk', 'group_wait', 'call_next', 'call_take', 'call_heartbeat', 'call_lost', 'call_abandon',
  'call_postpone']
  call_simulation_wraps += '-Wl,--wrap=' + function
endforeach
call_simulation = executable('test-ha-call_simulation', 'call_simulation.c', 'call_simulation_clock.c', 'call_simulation_cluster.c',
  'call_simulation_members.c', 'call_simulation_mistakes.c', '../../sim/random.c', include_directories: top, dependencies: [ha_dep, threads, quick_link],
  link_args: call_simulation_wraps)
test('ha: call simulation', call_simulation, suite: ['unit', 'ha'], timeout: 300,
  args: ['--seeds', get_option('b_sanitize') == 'none' ? '20000' : '2000']) # sanitizers are slow
test('ha: call simulation, many seeds', call_simulation, suite: 'soak', timeout: 300, args: ['--seeds', '100000'])
test('ha: call simulation finds mistakes', call_simulation, suite: ['unit', 'ha', 'no-asan', 'no-tsan'], timeout: 300, args: '--finds-mistakes')
