# Parts, each a library that names the parts it may call; tests/sources/layers links each whole with those alone, so another call does not link.
#
#	daemon → server → crypt → object, login → request → health → agreement → state
#	                → admin                           → rules
#	       → monitor → admin → backup → reconcile → health
#	                   admin → enrol → health, config
#	       → config → state
#	crypt, admin → resident → object
#	health → pin → state
#	request → usage → state

# What all parts know: the node and its state, the settings of cratond.conf and the secrets they name, and the process.
node_state_deps = [raft_dep, store_dep, backend_dep, status_dep, pki_dep, wire_dep, base_dep, systemd, threads]
node_state_lib = static_library('node-state',
  'access.c', 'config/config.c', 'config/config_check.c', 'client_table.c', 'damage.c', 'holders.c', 'last_run.c', 'left_behind.c', 'local_users.c', 'message.c', 'node_secrets.c', 'node_state.c',
  'outdated_libraries.c', 'propose.c', 'request_stats.c', 'resident/offers.c', 'restart.c', 'sightings.c', 'signals.c', 'space.c', 'trust.c', 'user_database.c', 'witness.c',
  'config/offer_uri.c', 'tls/client_chains.c', 'tls/tls_files.c', 'tls/tls_renewal.c', 'tls/tls_watch.c',
  include_directories: top, dependencies: node_state_deps)
node_state_dep = declare_dependency(link_with: node_state_lib, include_directories: top, dependencies: node_state_deps)
# Which member serves a call when tokens differ.
subdir('agreement')
# Whether the token's PIN still fits.
subdir('pin')
# Opens the token, watches it, and starts it afresh.
node_health_lib = static_library('node-health',
  'health/hardware.c', 'health/health.c', 'health/health_care.c', 'health/health_era.c', 'health/health_lend.c', 'health/health_probe.c', 'health/health_reclaim.c', 'health/health_record.c',
  'health/health_restart.c', 'health/health_self_test.c', 'health/reach_worker.c', 'health/test_schedule.c',
  'proof/proof.c', 'proof/proof_record.c', 'proof/proof_samples.c', 'proof/proof_view.c',
  include_directories: top, dependencies: [node_agreement_dep, node_pin_dep, backend_selftest_dep])
node_health_dep = declare_dependency(link_with: node_health_lib, include_directories: top, dependencies: [node_agreement_dep, node_pin_dep, backend_selftest_dep])
# The check and the repair of the state folder.
subdir('scrub')
# Founding, the version gate and the members: one thread.
subdir('reconcile')
# The thread that writes backups.
subdir('backup')
# The rules of attributes: pure, and tested by themselves.
subdir('rules')
# The node's sums of uses for the audit trail.
subdir('usage')
# The context of a request, and what its handlers share.
subdir('request')
# Handlers: objects; slots, PINs and logins; resident keys; all that takes a mechanism; the cluster.
subdir('object')
subdir('login')
subdir('resident')
subdir('crypt')
# Checks of all that the settings name, and the user that the node's files belong to.
node_config_lib = static_library('node-config',
  'config/config_addresses.c', 'config/config_files.c', 'config/service_user.c', 'config/so_pin.c', 'config/so_pin_guard.c',
  include_directories: top, dependencies: node_state_dep, c_args: command_args)
node_config_dep = declare_dependency(link_with: node_config_lib, include_directories: top, dependencies: node_state_dep)
# The domain keys for a further token, and joining by a code.
subdir('enrol')
subdir('admin')
# Metrics, health checks and the status page.
subdir('monitor')
# Connections, and the table of requests.
subdir('server')

# Start and stop.
subdir('daemon')
