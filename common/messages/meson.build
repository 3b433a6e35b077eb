# The messages of the protocol, and how they are packed and unpacked.

# protobuf-c's output is not ours to warn about, so it is a library of its own.
craton_pb = custom_target('craton.pb-c',
  input: 'craton.proto', output: ['craton.pb-c.c', 'craton.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'craton.proto'])
craton_pb_lib = static_library('craton-pb', craton_pb, include_directories: top,
  c_args: ['-w', lightly_optimised], dependencies: protobuf_c, pic: true)
craton_pb_dep = declare_dependency(link_with: craton_pb_lib, sources: craton_pb[1],
  include_directories: top, dependencies: protobuf_c)

messages_deps = [base_dep, craton_pb_dep]
messages_lib = static_library('messages', 'bytes.c', 'envelope.c', 'unpacking.c',
  dependencies: messages_deps, pic: true)
messages_dep = declare_dependency(link_with: messages_lib, dependencies: messages_deps)
