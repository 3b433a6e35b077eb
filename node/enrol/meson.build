enrolment_pb = custom_target('enrolment.pb-c',
  input: 'enrolment.proto', output: ['enrolment.pb-c.c', 'enrolment.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'enrolment.proto'])
enrolment_pb_lib = static_library('enrolment-pb', enrolment_pb, include_directories: top,
  c_args: ['-w'], dependencies: protobuf_c)

node_enrol_deps = [node_health_dep, node_config_dep]
node_enrol_lib = static_library('node-enrol',
  'applicant.c', 'certificates.c', 'connection_messages.c', 'host_files.c', 'listener.c', 'message.c', 'sponsor.c', 'sponsor_call.c', enrolment_pb[1],
  link_with: enrolment_pb_lib, include_directories: top, dependencies: node_enrol_deps, c_args: command_args)
node_enrol_dep = declare_dependency(link_with: node_enrol_lib, include_directories: top, dependencies: node_enrol_deps)
