enrolment_pb = custom_target('enrolment.pb-c',
  input: 'enrolment.proto', output: ['enrolment.pb-c.c', 'enrolment.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'enrolment.proto'])
enrolment_pb_lib = static_library('enrolment-pb', enrolment_pb, include_directories: top,
  c_args: ['-w'], dependencies: protobuf_c)

node_admin_deps = [node_request_dep, node_backup_dep]
node_admin_lib = static_library('node-admin',
  'admission.c', 'backup.c', 'backup_status.c', 'certificate.c', 'certificate_records.c', 'certificate_revocation.c', 'choice.c', 'clients.c', 'diagnosis.c', 'duty.c', 'enrolment.c', 'enrolment_call.c',
  'member_admission.c', 'member_change.c', 'member_list.c', 'members.c', 'settings.c', 'spare.c', 'spare_admission.c', 'status.c', 'tls_requests.c', 'tokens.c', 'upgrade.c', 'voucher.c',
  enrolment_pb[1],
  link_with: enrolment_pb_lib, include_directories: top, c_args: '-DCRATON_VERSION="@0@"'.format(meson.project_version()),
  dependencies: node_admin_deps)
node_admin_dep = declare_dependency(link_with: node_admin_lib, include_directories: top, dependencies: node_admin_deps)
