# protobuf-c's output is not ours to warn about, so it is a library of its own.
craton_pb = custom_target('craton.pb-c',
  input: 'craton.proto', output: ['craton.pb-c.c', 'craton.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'craton.proto'])
craton_pb_lib = static_library('craton-pb', craton_pb, include_directories: top,
  c_args: ['-w'], dependencies: protobuf_c, pic: true)
craton_pb_dep = declare_dependency(link_with: craton_pb_lib, sources: craton_pb[1],
  include_directories: top, dependencies: protobuf_c)

wire_sources = files('address.c', 'address_await.c', 'attribute_form.c', 'attribute_match.c', 'attributes.c', 'attributes_native.c', 'bytes.c', 'call.c', 'canonical.c', 'census.c', 'channel.c', 'channel_connect.c',
  'client_config.c', 'client_config_search.c', 'curve.c', 'descriptors.c', 'dial.c', 'duty.c', 'identity.c', 'mechanism.c', 'mechanism_field.c', 'mechanism_form.c', 'mechanism_kdf.c',
  'mechanism_layout.c', 'mechanism_row.c', 'mechanism_table.c', 'socket.c', 'tls.c', 'tls_refusal.c', 'tls_stream.c', 'tls_texts.c', 'unpacking.c')
wire_lib = static_library('wire', wire_sources, include_directories: top,
  dependencies: [base_dep, craton_pb_dep, ssl, p11kit_header], pic: true)
wire_dep = declare_dependency(link_with: wire_lib, include_directories: top,
  dependencies: [base_dep, craton_pb_dep, ssl, p11kit_header])
