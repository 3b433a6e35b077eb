# craton certificate, authority and client.
cli_certificate_deps = [cli_approval_dep, cli_member_dep]
cli_certificate_lib = static_library('cli-certificate',
  'authority_commands.c', 'authority_encrypt.c',
  'changeover.c', 'client_changes.c', 'client_facts.c', 'client_list.c',
  'client_renew.c', 'inventory.c', 'issue.c', 'issue_advice.c', 'issue_existing.c', 'issue_settings.c',
  'list_command.c', 'renew.c', 'renew_admin.c', 'renew_files.c', 'renew_holder.c', 'renew_requests.c',
  'renew_readiness.c', 'renew_signer.c', 'revocation.c', 'revoke_command.c', 'timer_report.c', 'trust_view.c',
  dependencies: cli_certificate_deps, c_args: command_args)
cli_certificate_dep = declare_dependency(link_with: cli_certificate_lib,
  dependencies: cli_certificate_deps)
