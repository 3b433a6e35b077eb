# What several kinds of test share.
softhsm_support_lib = static_library('softhsm-support', 'softhsm.c', include_directories: top,
  c_args: '-DSOFTHSM_MODULE="' + softhsm + '"', dependencies: [base_dep, p11kit])
softhsm_support_dep = declare_dependency(link_with: softhsm_support_lib, include_directories: top, dependencies: [base_dep, p11kit])

# An authority and certificates made on the fly, in a throw-away folder.
certificates_support_lib = static_library('craton_test_certificates', 'certificates.c', include_directories: top,
  dependencies: [wire_dep, crypto])
certificates_support_dep = declare_dependency(link_with: certificates_support_lib, include_directories: top, dependencies: [wire_dep, crypto])

# Settings, their man pages and their examples say the same.
manual_support_lib = static_library('manual-support', 'manual.c', include_directories: top, dependencies: [base_dep, cunit])
manual_support_dep = declare_dependency(link_with: manual_support_lib, include_directories: top, dependencies: [base_dep, cunit])

# A node that answers as the test says.
fake_node_lib = static_library('fake-node', 'fake_node.c', include_directories: top, dependencies: [wire_dep, cunit])

# Processes that die at a chosen place.
kill_at_support_lib = static_library('kill-at-support', 'kill_at.c', include_directories: top)
kill_at_support_dep = declare_dependency(link_with: kill_at_support_lib, include_directories: top)
kill_at_program = executable('kill-at', 'kill_at_program.c', dependencies: kill_at_support_dep)

# Preloaded into stock programs too, so never with a sanitizer.
prime_pool = shared_library('prime-pool', 'prime_pool.c', dependencies: crypto, override_options: ['b_sanitize=none'],
  c_args: ['-fno-sanitize=all', '-DPRIME_POOL="@0@"'.format(meson.current_build_dir() / 'primes')])

# A clock that the test steps (stepped_clock.h).
stepped_clock_lib = static_library('stepped-clock', 'stepped_clock.c', 'thread_rest.c', include_directories: top,
  override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
stepped_clock_dep = declare_dependency(link_whole: stepped_clock_lib, dependencies: threads,
  link_args: '-Wl,--wrap=clock_gettime,--wrap=poll,--wrap=__poll_chk,--wrap=pthread_cond_clockwait,--wrap=pthread_cond_signal,--wrap=pthread_cond_broadcast,--wrap=host_load_get_slowdown')
# A running clock that the test moves forward (skipping_clock.h).
skipping_clock_lib = static_library('skipping-clock', 'skipping_clock.c', 'thread_rest.c', include_directories: top,
  override_options: ['b_sanitize=none'], c_args: '-fno-sanitize=all')
skipping_clock_dep = declare_dependency(link_whole: skipping_clock_lib, link_args: '-Wl,--wrap=clock_gettime')
# It stays loaded, because its algorithms belong to a context that it never frees.
approved_provider = shared_module('approved-provider', 'approved_provider.c', name_prefix: '', dependencies: [crypto, threads], link_args: '-Wl,-z,nodelete')

# Two savings of processor time. Tokens take their primes from a pool, unless the test is about the application's process. And where an application only
# has to see no error during a procedure, it signs at a moderate rate; the suite `soak` has those tests at full load.
plain_env = ['CRATON_BUILD=' + meson.project_build_root()]
pooled_env = plain_env + (get_option('b_sanitize') == 'none' ? ['LD_PRELOAD=' + prime_pool.full_path()] : [])
paced_env = pooled_env + ['LOAD_PAUSE_MS=5']

subdir('programs')
subdir('standin')
