# The applications that the scripts run, and the libraries that they preload.
keys_program = executable('keys', 'keys.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, threads, crypto, cc.find_library('dl')])
unreachable_program = executable('unreachable', 'unreachable.c', include_directories: top,
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')])
hostile_program = executable('hostile', 'hostile.c', 'hostile_any.c', 'hostile_slots.c', 'hostile_words.c', include_directories: top,
  dependencies: [unoptimised, wire_dep, threads])
application_program = executable('application-program', 'application.c', 'application_load.c', 'application_loss.c',
  'application_descriptors.c', 'application_hold.c', 'application_pins.c', 'application_process.c', 'application_told.c',
  '../inventory.c', '../thread_rest.c', include_directories: top,
  dependencies: [unoptimised, p11kit_header, threads, cc.find_library('dl')])
big_data_program = executable('big_data', 'big_data.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, crypto, cc.find_library('dl')])
post_quantum_program = executable('post-quantum-program', 'post_quantum.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, cc.find_library('dl')], export_dynamic: true)
kmip_objects_program = executable('kmip_objects', 'kmip_objects.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, wire_dep, cc.find_library('dl')])
teller_program = executable('teller', 'teller.c', link_with: bench_module_lib, include_directories: top,
  dependencies: [unoptimised, p11kit_header, threads, cc.find_library('dl')])
clock_ahead = shared_library('clock-ahead', 'clock_ahead.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
hold_backup = shared_library('hold-backup', 'hold_backup.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
kill_at_rename = shared_library('kill-at-rename', 'kill_at_rename.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
swap_directory = shared_library('swap-directory', 'swap_directory.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
kill_at_sync = shared_library('kill-at-sync', 'kill_at_sync.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
kill_at_send = shared_library('kill-at-send', 'kill_at_send.c', override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
own_malloc = shared_library('own-malloc', 'own_malloc.c', override_options: ['b_sanitize=none'], c_args: ['-fno-sanitize=all', '-fno-builtin'])
