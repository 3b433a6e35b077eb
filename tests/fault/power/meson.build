# Power failures (tests/fault/disk/power.h): of single modules at each of their syncs, and of real daemons.
power_scenario = static_library('power-scenario', 'scenario.c', fault_power_sources, include_directories: top, dependencies: [base_dep, cunit])
command_scenario_deps = [declare_dependency(sources: 'command_scenario.c'), cli_fakes_dep, cli_dep]
power_programs = {
  'model': [],
  'files': [cli_dep],
  'commands': command_scenario_deps,
  'certificates': command_scenario_deps,
  'kmip': [kmip_dep],
  'log': [raft_log_dep],
  'softhsm': [token_access_dep, softhsm_support_dep, kill_at_support_dep],
  'directory': [store_dep, sqlite, declare_dependency(link_with: store_world)],
}
foreach name, modules : power_programs
  test('power: ' + name, executable('test-power-' + name, name + '.c', include_directories: top, link_whole: power_scenario,
    dependencies: modules + [base_dep, cunit, threads], export_dynamic: true), suite: ['unit', 'power'] + (name in ['commands', 'certificates', 'kmip', 'directory'] ? ['long', 'no-asan'] : []), timeout: 300)
endforeach
test('power: failed_syncs', executable('test-power-failed_syncs', 'failed_syncs.c', dependencies: [cratond_dep, cunit],
  link_args: '-Wl,--wrap=fsync,--wrap=fdatasync'), suite: ['unit', 'power'], timeout: 300)

power_procedures = ['creation', 'installation', 'join', 'snapshot', 'backup', 'restore', 'recovery', 'replacement', 'founding']
# Name: suites, arguments.
power_runs = {
  'three nodes': [['integration'], ['--stride', '7', 'creation', 'installation']],
  'joining node': [['integration'], ['--stride', '37', 'join']],
  'new domain keys': [['integration'], ['--stride', '13', 'replacement']],
  'one node': [['integration'], ['--stride', '19', 'snapshot', 'backup', 'restore', 'recovery', 'founding']],
}
foreach name : power_procedures
  power_runs += {'every cut of ' + name: [['soak'], ['--stride', '1', '--all-survivors', name]]}
endforeach
foreach name, run : power_runs
  test('power: ' + name, find_program('daemons'), args: run[1], suite: ['power'] + run[0], timeout: run[0] == ['soak'] ? 3600 : 600, priority: 50,
    depends: [fault_disk, fault_power, keys_program, prime_pool, craton, cratond, craton_pkcs11], env: pooled_env)
endforeach
