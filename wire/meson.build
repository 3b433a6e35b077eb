# protobuf-c's output is not ours to warn about, so it is a library of its own.
craton_pb = custom_target('craton.pb-c',
  input: 'craton.proto', output: ['craton.pb-c.c', 'craton.pb-c.h'],
  command: [protoc_c, '--c_out=' + meson.project_build_root(), '-I', meson.project_source_root(), meson.current_source_dir() / 'craton.proto'])
craton_pb_lib = static_library('craton-pb', craton_pb, include_directories: top,
  c_args: ['-w'], dependencies: protobuf_c, pic: true)
craton_pb_dep = declare_dependency(link_with: craton_pb_lib, sources: craton_pb[1],
  include_directories: top, dependencies: protobuf_c)

wire_sources = files(
  'transport/address.c', 'transport/call.c', 'transport/census.c', 'transport/channel.c', 'transport/channel_connect.c',
  'transport/descriptors.c', 'transport/dial.c', 'transport/envelope.c', 'transport/identity.c', 'transport/peer_certificate.c', 'transport/revoked_keys.c', 'transport/pem.c', 'transport/socket.c', 'transport/tls.c', 'transport/tls_group.c', 'transport/tls_policy.c', 'transport/tls_refusal.c',
  'transport/tls_stream.c', 'transport/tls_texts.c', 'transport/tls_trust.c', 'transport/unpacking.c',
  'encoding/attribute_form.c', 'encoding/attribute_match.c', 'encoding/attributes.c', 'encoding/attributes_native.c', 'encoding/bytes.c',
  'encoding/curve.c', 'encoding/der.c', 'encoding/key_forms.c', 'encoding/key_state.c', 'encoding/key_types.c', 'encoding/kmip_head.c', 'encoding/mechanism.c', 'encoding/mechanism_field.c', 'encoding/mechanism_form.c',
  'encoding/mechanism_kdf.c', 'encoding/mechanism_layout.c', 'encoding/mechanism_table.c', 'encoding/openssl_key.c',
  'encoding/parameter_set.c',
  'access_list.c', 'client_config.c', 'client_config_search.c', 'duty.c', 'eviction.c', 'requests.c',
)
wire_lib = static_library('wire', wire_sources, include_directories: top,
  dependencies: [base_dep, craton_pb_dep, ssl, p11kit_header], pic: true)
wire_dep = declare_dependency(link_with: wire_lib, include_directories: top,
  dependencies: [base_dep, craton_pb_dep, ssl, p11kit_header])
