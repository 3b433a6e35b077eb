# Parts, each a library that names the parts it may call; tests/unit/node links each whole with those alone, so another call does not link.
#
#	commands → daemon → server → crypt → object, login → request → health → agreement → state
#	                           → admin                           → rules
#	                  → monitor → admin → backup → reconcile → health
#	                              admin → enrol → health, config
#	                  → config → state
#	health → pin → state
#	request → usage → state

# What all parts know: the node and its state, the settings of cratond.conf and the secrets they name, and the process.
node_state_deps = [raft_dep, store_dep, backend_dep, status_dep, pki_dep, wire_dep, base_dep, systemd, threads]
node_state_lib = static_library('node-state',
  'access.c', 'config/config.c', 'config/config_check.c', 'config/config_place.c', 'client_table.c', 'counters.c', 'last_run.c', 'left_behind.c', 'node_secrets.c', 'node_state.c',
  'propose.c', 'request_stats.c', 'restart.c', 'signals.c', 'space.c', 'trust.c',
  'tls/client_chains.c', 'tls/tls_files.c', 'tls/tls_renewal.c', 'tls/tls_watch.c',
  include_directories: top, dependencies: node_state_deps)
node_state_dep = declare_dependency(link_with: node_state_lib, include_directories: top, dependencies: node_state_deps)
# Which member serves a call when tokens differ.
node_agreement_lib = static_library('node-agreement',
  'agreement/agreement.c', 'agreement/judge.c', 'agreement/meanings.c', 'agreement/publish.c', 'agreement/report.c', 'agreement/view.c', 'agreement/ways.c',
  include_directories: top, dependencies: node_state_dep)
node_agreement_dep = declare_dependency(link_with: node_agreement_lib, include_directories: top, dependencies: node_state_dep)
# Whether the token's PIN still fits.
node_pin_lib = static_library('node-pin', 'pin/pin_check.c', 'pin/pin_file.c', 'pin/pin_history.c', 'pin/pin_watch.c',
  include_directories: top, dependencies: node_state_dep)
node_pin_dep = declare_dependency(link_with: node_pin_lib, include_directories: top, dependencies: node_state_dep)
# Opens the token, watches it, and starts it afresh.
node_health_lib = static_library('node-health',
  'health/cluster_domain.c', 'health/hardware.c', 'health/health.c', 'health/health_care.c', 'health/health_lend.c', 'health/health_probe.c', 'health/health_record.c',
  'health/proof.c', 'health/proof_record.c', 'health/proof_samples.c', 'health/proof_view.c',
  include_directories: top, dependencies: [node_agreement_dep, node_pin_dep])
node_health_dep = declare_dependency(link_with: node_health_lib, include_directories: top, dependencies: [node_agreement_dep, node_pin_dep])
# Founding, the version gate and the members: one thread.
node_reconcile_lib = static_library('node-reconcile',
  'reconcile/founders.c', 'reconcile/founding.c', 'reconcile/gate.c', 'reconcile/gate_next.c', 'reconcile/member.c', 'reconcile/membership.c',
  'reconcile/membership_next.c', 'reconcile/moves.c', 'reconcile/reconciler.c', 'reconcile/tick.c',
  include_directories: top, dependencies: node_health_dep, c_args: '-DCRATON_VERSION="@0@"'.format(meson.project_version()))
node_reconcile_dep = declare_dependency(link_with: node_reconcile_lib, include_directories: top, dependencies: node_health_dep)
# The thread that writes backups.
node_backup_lib = static_library('node-backup', 'backup/backup_write.c', 'backup/backups.c',
  include_directories: top, dependencies: node_reconcile_dep, c_args: '-DCRATON_VERSION="@0@"'.format(meson.project_version()))
node_backup_dep = declare_dependency(link_with: node_backup_lib, include_directories: top, dependencies: node_reconcile_dep)
# The rules of attributes: pure, and tested by themselves.
rules_lib = static_library('node-rules',
  'rules/input.c', 'rules/rules.c', 'rules/rules_change.c', 'rules/rules_kem.c', 'rules/rules_lattice.c', 'rules/rules_make.c', 'rules/rules_tables.c', 'rules/rules_whole.c',
  include_directories: top, dependencies: [wire_dep, base_dep])
rules_dep = declare_dependency(link_with: rules_lib, include_directories: top, dependencies: [wire_dep, base_dep])
# The node's sums of uses for the audit trail.
node_usage_lib = static_library('node-usage', 'usage/batch.c', 'usage/notes.c', 'usage/spool.c', 'usage/sums.c', 'usage/usage.c',
  include_directories: top, dependencies: node_state_dep)
node_usage_dep = declare_dependency(link_with: node_usage_lib, include_directories: top, dependencies: node_state_dep)
# The context of a request, and what its handlers share.
node_request_lib = static_library('node-request',
  'request/budget.c', 'request/change.c', 'request/contact.c', 'request/context.c', 'request/credentials.c', 'request/seldom.c', 'request/source.c',
  'request/ticket.c', 'request/ticket_keys.c', 'request/token_failure.c',
  include_directories: top, dependencies: [node_health_dep, node_usage_dep, rules_dep])
node_request_dep = declare_dependency(link_with: node_request_lib, include_directories: top, dependencies: [node_health_dep, node_usage_dep, rules_dep])
# Handlers: objects; slots, PINs and logins; all that takes a mechanism; the cluster.
node_object_lib = static_library('node-object',
  'object/create_object.c', 'object/creation.c', 'object/deferred_check.c', 'object/given_curve.c', 'object/growth.c', 'object/object.c', 'object/object_change.c', 'object/objects.c',
  include_directories: top, dependencies: node_request_dep)
node_object_dep = declare_dependency(link_with: node_object_lib, include_directories: top, dependencies: node_request_dep)
node_login_lib = static_library('node-login',
  'login/attempts.c', 'login/guess.c', 'login/login.c', 'login/pin.c', 'login/pins.c', 'login/slot_changes.c', 'login/slot_limits.c', 'login/slots.c',
  include_directories: top, dependencies: node_request_dep)
node_login_dep = declare_dependency(link_with: node_login_lib, include_directories: top, dependencies: node_request_dep)
node_crypt_lib = static_library('node-crypt',
  'crypt/create_key.c', 'crypt/crypt.c', 'crypt/encapsulation.c', 'crypt/key_call.c', 'crypt/key_use.c', 'crypt/mechanisms.c', 'crypt/multipart.c', 'crypt/routing.c', 'crypt/wrapping.c',
  include_directories: top, dependencies: [node_object_dep, node_login_dep])
node_crypt_dep = declare_dependency(link_with: node_crypt_lib, include_directories: top, dependencies: [node_object_dep, node_login_dep])
# Checks of all that the settings name, and the user that the node's files belong to.
node_config_lib = static_library('node-config',
  'config/config_addresses.c', 'config/config_files.c', 'config/config_module.c', 'config/service_user.c', 'config/so_pin.c',
  include_directories: top, dependencies: node_state_dep, c_args: escaped_output)
node_config_dep = declare_dependency(link_with: node_config_lib, include_directories: top, dependencies: node_state_dep)
# The domain keys for a further token, and joining by a code.
subdir('enrol')
subdir('admin')
# Metrics, health checks and the status page.
subdir('monitor')
# Connections, and the table of requests.
node_server_lib = static_library('node-server',
  'server/audit.c', 'server/audit_target.c', 'server/connection.c', 'server/count.c', 'server/dispatch.c', 'server/pace.c', 'server/server.c', 'server/server_places.c',
  include_directories: top, dependencies: [node_crypt_dep, node_admin_dep])
node_server_dep = declare_dependency(link_with: node_server_lib, include_directories: top, dependencies: [node_crypt_dep, node_admin_dep])

# Start and stop.
node_daemon_deps = [node_server_dep, node_monitor_dep, node_config_dep]
node_daemon_lib = static_library('node-daemon',
  'daemon/daemon.c', 'daemon/lifecycle.c', 'daemon/node_id.c', 'daemon/reload.c', 'daemon/takeover.c',
  include_directories: top, dependencies: node_daemon_deps, c_args: escaped_output + ['-DCRATON_VERSION="@0@"'.format(meson.project_version())])
node_daemon_dep = declare_dependency(link_with: node_daemon_lib, include_directories: top, dependencies: node_daemon_deps)
subdir('setup')
# The commands of cratond.
node_lib = static_library('node',
  'commands/arguments.c', 'commands/backup_check.c', 'commands/backup_trial.c', 'commands/command_audit.c', 'commands/commands.c', 'commands/detach.c',
  'commands/domain_backup.c', 'commands/domain_calls.c', 'commands/domain_check.c', 'commands/domain_command.c', 'commands/domain_enrolment.c',
  'commands/domain_pair.c', 'commands/domain_report.c', 'commands/found.c', 'commands/join.c', 'commands/lost_revocations.c',
  'commands/recover.c', 'commands/refound.c', 'commands/restore.c', 'commands/running_member.c', 'commands/tls_commands.c', 'commands/token_pin.c',
  include_directories: top, dependencies: node_setup_dep, c_args: escaped_output + ['-DCRATON_VERSION="@0@"'.format(meson.project_version())])
node_dep = declare_dependency(link_with: node_lib, include_directories: top, dependencies: node_setup_dep)

# The program itself is declared at the top, so that it lands at the top of the build folder.
cratond_main = files('commands/main.c')
