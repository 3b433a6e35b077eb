# Faults that are really injected.
# What goes into other people's programs, which have no sanitizer's functions to offer: made without them even where all else has them.
fault_apart = '-fno-sanitize=all'
# A PKCS#11 module around SoftHSM that is slow, narrow, hung or broken on command (token/module.c).
fault_token = shared_module('fault-token', 'token/module.c', 'token/faults.c', 'token/turn.c', 'token/wrong.c', 'token/other_key.c', 'control.c',
  name_prefix: '', include_directories: top, dependencies: [p11kit_header, inih, threads, unoptimised, cc.find_library('dl')],
  c_args: ['-DSOFTHSM_MODULE="' + softhsm + '"', fault_apart], link_args: fault_apart)
test('fault: token', executable('test-fault-token', 'token_test.c', include_directories: top,
  dependencies: [softhsm_support_dep, cunit, threads, cc.find_library('dl')]), suite: ['soak', 'fault'], depends: fault_token,
  env: ['FAULT_TOKEN=' + fault_token.full_path()])
test('fault: wrong results', find_program('python3'), args: files('wrong_test.py'), suite: ['soak', 'fault'], depends: fault_token,
  env: ['FAULT_TOKEN=' + fault_token.full_path()])
# For LD_PRELOAD: a disk that is slow, full or broken on command (disk/disk.c), or that loses power (disk/power.h).
fault_power_sources = files('disk/power_sync.c', 'disk/power_fail.c')
fault_disk = shared_library('fault-disk', 'disk/disk.c', 'disk/power_sync.c', 'control.c', include_directories: top,
  dependencies: [inih, threads, cc.find_library('dl')], c_args: fault_apart, link_args: fault_apart)
fault_clock = shared_library('fault-clock', 'clock_unshared.c', c_args: fault_apart, link_args: fault_apart)
fault_power = executable('cut-power', 'disk/power_program.c', fault_power_sources, include_directories: top)
test('fault: disk', executable('test-fault-disk', 'disk_test.c', include_directories: top, dependencies: [cunit, threads]), suite: ['soak', 'fault'],
  depends: fault_disk, env: ['FAULT_DISK=' + fault_disk.full_path(), 'ASAN_OPTIONS=verify_asan_link_order=0'])
# The application under load that writes down all it asks and is told (client.c).
fault_client = executable('fault-client', 'client.c', 'client_board.c', 'client_loads.c', 'client_objects.c', 'client_parts.c',
  'client_reference.c', 'client_use.c', 'history.c', '../conformance/names.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, crypto, threads, unoptimised, cunit.partial_dependency(includes: true, compile_args: true), cc.find_library('dl')])
# A client without a PIN that takes as much as it gets.
fault_greedy = executable('fault-greedy', 'greedy.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, crypto, threads, cc.find_library('dl')])
# Applications that start in a burst, are paused, or cancel their threads.
fault_application = executable('fault-application', 'application.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [base_dep, p11kit_header, threads, cc.find_library('dl')])
# Applications that meet in a node's queues, or with its stop.
fault_queue = executable('fault-queue', 'queue_client.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [p11kit_header, threads, cc.find_library('dl')])
test('fault: history', executable('test-fault-history', 'history_test.c', 'history.c', 'client_board.c', '../conformance/names.c',
  include_directories: top, dependencies: [p11kit_header, cunit]), suite: ['soak', 'fault'])
# Real clusters under load, and what is done to them (run). They take long and wait mostly, at this pace: so they begin first, and the
# other suites have what is left of the processors.
fault_relay = executable('relay', 'relay.c')
# All that there are: one that is not injected any more, or that nobody has put here, fails (plan_test.py, run).
fault_kinds = ['token-hang', 'token-stuck', 'token-error', 'token-removed', 'token-restart', 'token-crash', 'slow-token', 'slow-disk', 'fsync-error', 'write-error',
  'disk-full', 'disk-full-all', 'partition-full', 'partition-minority', 'partition-leader', 'partition-kill', 'partition-bridge', 'partition-one-way',
  'partition-clients', 'loss', 'half-open', 'half-open-clients', 'reset', 'delay', 'stall', 'drip', 'cut', 'kill', 'kill-leader', 'kill-majority',
  'kill-all', 'kill-leaders', 'rolling-restart', 'stop', 'stop-leader', 'snapshot-restart', 'kill-client', 'clock', 'clock-stopped', 'certificate-expiry',
  'member-added', 'member-removed', 'member-replaced', 'member-moved', 'power-one', 'power-all', 'greedy-client']
fault_application_kinds = ['start-burst', 'start-burst-kill', 'pause-client', 'cancel-threads', 'slow-generator']
fault_kinds += fault_application_kinds
fault_change_kinds = ['disk-hang', 'disk-hang-leader', 'partition-at-barrier', 'partition-leader-at-barrier', 'member-removed-at-barrier']
fault_kinds += fault_change_kinds
fault_queue_kinds = ['token-queue', 'busy-neighbour', 'restart-in-stream']
fault_kinds += fault_queue_kinds
fault_witness_kinds = fault_kinds + ['witness-ahead']
fault_resident_kinds = ['resident-key-lost', 'resident-key-replaced', 'resident-destroy', 'resident-init-token', 'resident-slot-remove']
fault_second_kinds = ['second-token-hang', 'second-token-crash', 'second-token-error', 'second-token-removed', 'second-token-slow']
fault_cutting = ['partition-full', 'partition-minority', 'partition-leader', 'partition-kill', 'partition-bridge', 'partition-one-way', 'stop',
  'stop-leader', 'clock-stopped', 'half-open', 'half-open-clients', 'loss', 'stall', 'cut', 'kill-leader', 'kill-majority', 'reset']
# Name: suites, seconds, seed, kinds, further arguments. A run of 0 seconds injects each kind once; together those cover every family of faults.
# Clock faults can't run under AddressSanitizer: libfaketime asks for memory before the sanitizer has any to give.
fault_runs = {
  'processes, tokens and power': [[], 0, 20261124, ['kill-leader', 'stop', 'token-error', 'token-restart', 'power-one', 'power-all', 'cut'], []],
  'network, disks, clocks and members': [[], 0, 20261222, ['partition-leader', 'half-open', 'fsync-error', 'disk-full', 'clock', 'member-replaced'], []],
  'witness': [['integration'], 0, 20261228, ['witness-ahead'], ['--witness']],
  'all disks full': [['integration'], 0, 20261226, ['disk-full-all'], []],
  'changes at the apply barrier': [['integration'], 0, 20270103, fault_change_kinds, []],
  'members': [['soak'], 0, 20261222, ['member-added', 'member-removed', 'member-moved'], []],
  'greedy client': [['integration'], 0, 20261227, ['greedy-client'], []],
  'applications': [['integration'], 0, 20270103, fault_application_kinds, []],
  'queues': [['integration'], 0, 20270103, fault_queue_kinds, []],
  'queues of second tokens': [['resident', 'integration'], 0, 5, ['token-queue', 'busy-neighbour'], ['--resident', 'second']],
  'resident keys in own tokens': [['resident', 'integration'], 0, 1, fault_resident_kinds + ['kill-leader', 'token-restart', 'member-removed'],
    ['--resident', 'own']],
  'resident keys in second tokens': [['resident', 'integration'], 0, 2, fault_second_kinds + ['resident-key-replaced', 'kill-all', 'member-replaced'],
    ['--resident', 'second']],
  'mix with resident keys in own tokens': [['resident', 'soak'], 0, 3, fault_kinds + fault_resident_kinds, ['--resident', 'own']],
  'mix with resident keys in second tokens': [['resident', 'soak'], 0, 4, fault_kinds + fault_resident_kinds + fault_second_kinds, ['--resident', 'second']],
  'mix': [['soak'], 300, 20261122, fault_kinds, []],
  'mix, the witness suffers': [['soak'], 0, 20261228, fault_witness_kinds, ['--witness', '--victim', 'w']],
  'mix beside a witness': [['soak'], 0, 20261229, fault_witness_kinds, ['--witness', '--victim', 'a']],
  'mix, two sites and a witness': [['soak'], 0, 20261230, fault_witness_kinds, ['--witness', '--nodes', '4']],
  'witness, refuse and linearizable': [['soak'], 0, 20261231, fault_cutting + ['witness-ahead'], ['--witness', '--minority', 'refuse', '--reads', 'linearizable']],
  'power mix': [['soak'], 90, 20261225, ['power-one', 'power-all', 'kill', 'kill-all'], []],
  'cut off, refuse and linearizable': [['soak'], 90, 20261123, fault_cutting, ['--minority', 'refuse', '--reads', 'linearizable']],
}
# The greedy client and a burst of starts load the nodes fully, and their runs keep the default timeouts. A burst of calls must finish 160 TLS handshakes
# within a shortened timeout. So no other test may take their processors.
fault_lone_runs = ['greedy client', 'applications', 'queues', 'queues of second tokens']
foreach name, run : fault_runs
  test('fault: ' + name, find_program('run'), suite: ['fault'] + run[0], priority: 100, timeout: 1800, is_parallel: name not in fault_lone_runs,
    args: ['--seconds', run[1].to_string(), '--seed', run[2].to_string(), '--only', ','.join(run[3]), '--each', '--complete', '--pace-us', '100000'] + run[4],
    depends: [fault_relay, fault_client, fault_greedy, fault_application, fault_queue, fault_token, fault_disk, fault_clock, fault_power, craton, cratond, craton_pkcs11],
    env: ['CRATON_BUILD=' + meson.project_build_root()])
endforeach
# What judges the histories (check) and tells of them (report).
test('fault: checker', find_program('python3'), args: files('check_test.py'), suite: ['soak', 'fault'], timeout: 120)
test('fault: nodes', find_program('python3'), args: files('cluster_test.py'), suite: ['soak', 'fault'])
test('fault: plan', find_program('python3'), args: files('plan_test.py'), suite: ['soak', 'fault'], env: ['FAULT_KINDS=' + ','.join(fault_witness_kinds + fault_resident_kinds + fault_second_kinds)])
test('fault: report', find_program('python3'), args: files('report_test.py'), suite: ['soak', 'fault'], timeout: 120)
