cli_sources = files(
  'admin_conf.c', 'ask.c', 'ask_status.c', 'learned_members.c', 'retry.c',
  'choose.c', 'cluster.c', 'cluster_choice.c', 'command.c', 'commands.c', 'print.c', 'status.c',
  'audit/flush.c',
  'backup/backup_commands.c', 'backup/backup_contents.c', 'backup/backup_fetch.c', 'backup/backup_file.c', 'backup/backup_folder.c',
  'certificate/inventory.c', 'certificate/list_command.c', 'certificate/records.c', 'certificate/revocation.c', 'certificate/revoke_command.c',
  'certificate/authority_commands.c', 'certificate/changeover.c', 'certificate/renew.c', 'certificate/renew_admin.c', 'certificate/trust_view.c',
  'certificate/client_changes.c', 'certificate/client_facts.c', 'certificate/client_list.c', 'certificate/issue.c', 'certificate/issue_advice.c',
  'certificate/issue_output.c', 'certificate/issue_settings.c', 'tar.c',
  'debug/archive.c', 'debug/cluster.c', 'debug/command.c', 'debug/host.c', 'debug/redact.c',
  'dev/control.c', 'dev/dev.c', 'dev/dev_add.c', 'dev/dev_configuration.c', 'dev/dev_domain.c', 'dev/dev_layout.c', 'dev/dev_nss.c', 'dev/dev_plan.c', 'dev/dev_run.c',
  'dev/dev_status.c', 'dev/dev_tokens.c', 'dev/spawn.c', 'dev/supervisor.c',
  'doctor/check_cluster.c', 'doctor/check_settings.c', 'doctor/check_slot.c', 'doctor/command.c', 'doctor/doctor.c', 'doctor/findings.c',
  'doctor/reach.c', 'doctor/visit.c',
  'key/public.c',
  'key/name.c',
  'key/module.c', 'key/module_settings.c', 'key/session.c',
  'member/leadership.c', 'member/member.c', 'member/member_admission.c', 'member/member_code.c', 'member/member_commands.c', 'member/member_removal.c',
  'member/member_settings.c', 'member/move_check.c', 'member/spare.c', 'member/spare_admission.c',
  'slot/slot_changes.c', 'slot/slot_create.c', 'slot/slot_limits.c', 'slot/slot_pin.c', 'slot/slots.c',
)
cli_lib = static_library('cli', cli_sources, include_directories: top, dependencies: [command_dep, backup_dep, status_dep, pki_dep, wire_dep, cc.find_library('dl')],
  c_args: escaped_output + [
    '-DCRATON_VERSION="@0@"'.format(meson.project_version()),
    '-DCRATON_SBINDIR="@0@"'.format(get_option('prefix') / get_option('sbindir')),
    '-DCRATON_LIBDIR="@0@"'.format(get_option('prefix') / get_option('libdir') / 'pkcs11'),
    '-DCRATON_SOFTHSM="@0@"'.format(softhsm),
  ])
cli_dep = declare_dependency(link_with: cli_lib, include_directories: top, dependencies: [command_dep, backup_dep, status_dep, pki_dep, wire_dep])
