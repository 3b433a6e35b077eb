# craton key, which uses the slot through the library.
cli_key_deps = [cli_audit_dep, loader_dep]
cli_key_lib = static_library('cli-key',
  'catalog.c', 'convert.c', 'create.c', 'describe.c', 'destroy.c', 'escrow.c',
  'existing.c', 'kind.c',
  'list.c', 'lookup.c', 'master_name.c', 'object.c', 'public.c', 'recipient.c', 'require.c',
  'retire.c', 'revert.c', 'show.c', 'show_public.c', 'show_records.c', 'state.c', 'undelete.c',
  'export/command.c', 'export/file.c', 'export/rsa_wrap.c', 'export/token.c',
  'import/certificates.c', 'import/chain.c', 'import/command.c', 'import/from_token.c',
  'import/import.c', 'import/key_parts.c', 'import/move_report.c', 'import/neighbours.c',
  'import/objects.c', 'import/placement.c', 'import/revival.c', 'import/secret_key.c',
  'import/whole_token.c',
  'module/module.c', 'module/module_settings.c', 'module/other_side.c', 'module/session.c',
  'module/slot_search.c', 'module/wait_notice.c', 'move/conflict.c', 'move/copy.c', 'move/index.c',
  'move/inventory.c', 'move/match.c', 'move/move.c', 'move/pipeline.c',
  'move/admission.c', 'move/select.c', 'transfer/export_record.c', 'transfer/exposure.c',
  'transfer/key_proof.c',
  'transfer/other_token.c', 'transfer/transport.c', 'transfer/wrapping.c',
  'period/by_label.c', 'period/due.c', 'period/period.c', 'period/plan.c', 'period/set.c',
  'wrapped/locked_file.c', 'wrapped/rewrap.c', 'wrapped/wrap.c', 'wrapped/wrap_cipher.c',
  dependencies: cli_key_deps, c_args: command_args)
cli_key_dep = declare_dependency(link_with: cli_key_lib, dependencies: cli_key_deps)
