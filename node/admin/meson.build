node_admin_deps = [node_resident_dep, node_backup_dep, node_enrol_dep, node_scrub_dep]
node_admin_lib = static_library('node-admin',
  'admission.c', 'approvals.c', 'approver_state.c', 'audit_trail.c', 'backup.c', 'certificate.c', 'certificate_records.c', 'certificate_revocation.c', 'choice.c', 'clients.c', 'diagnosis.c', 'duty.c',
  'key_attach.c', 'key_detach.c', 'member_replace.c', 'offer_list.c', 'replacement_event.c',
  'followers.c', 'member_change.c', 'member_list.c', 'renewal.c', 'settings.c', 'spare.c', 'status.c', 'status_pins.c', 'status_periods.c', 'status_resident.c', 'status_vitals.c', 'tls_requests.c', 'tokens.c', 'undelete.c', 'upgrade.c', 'upkeep.c',
  'verify.c', 'verify_objects.c',
  include_directories: top,
  dependencies: node_admin_deps)
node_admin_dep = declare_dependency(link_with: node_admin_lib, include_directories: top, dependencies: node_admin_deps)
