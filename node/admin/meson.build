# The handlers of administrators' requests. Those about certificates, keys, members and the status have a folder each.
node_admin_deps = [node_resident_dep, node_backup_dep, node_enrol_dep, node_scrub_dep]
node_admin_lib = static_library('node-admin',
  'member/admission.c', 'approvals.c', 'approver_state.c', 'audit_trail.c', 'backup.c', 'backup_failures.c', 'certificate/certificate.c', 'certificate/certificate_records.c', 'certificate/certificate_revocation.c', 'choice.c', 'consensus_requests.c', 'certificate/clients.c', 'status/diagnosis.c', 'member/duty.c', 'member/export_approval.c',
  'key/key_attach.c', 'key/key_detach.c', 'member/member_replace.c', 'key/offer_list.c', 'member/replacement_event.c',
  'followers.c', 'member/member_change.c', 'member/member_list.c', 'certificate/renewal.c', 'settings.c', 'member/spare.c', 'member/spare_admission.c', 'status/status.c', 'status/status_pins.c', 'status/status_periods.c', 'status/status_resident.c', 'status/status_vitals.c', 'certificate/tls_requests.c', 'status/tokens.c', 'key/undelete.c', 'upgrade.c', 'certificate/upkeep.c',
  'key/verify.c', 'key/verify_objects.c',
  include_directories: top,
  dependencies: node_admin_deps, c_args: lightly_optimised)
node_admin_dep = declare_dependency(link_with: node_admin_lib, include_directories: top, dependencies: node_admin_deps)
