# craton audit: reading, exporting and verifying the audit trail.
cli_audit_deps = [cli_slot_dep, audit_dep]
cli_audit_lib = static_library('cli-audit',
  'actions.c', 'check.c', 'export.c', 'flush.c', 'head.c', 'line.c', 'line_parse.c', 'list.c', 'reader.c',
  'selection.c', 'session.c', 'target.c', 'text.c', 'times.c', 'verify.c',
  dependencies: cli_audit_deps, c_args: command_args)
cli_audit_dep = declare_dependency(link_with: cli_audit_lib, dependencies: cli_audit_deps)
