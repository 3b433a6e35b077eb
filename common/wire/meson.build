# Sockets, TLS and frames; the table of requests; a client's settings.
wire_deps = [cryptoki_dep, ssl]
wire_lib = static_library('wire',
  'access_list.c', 'client_config.c', 'client_config_search.c', 'duty.c', 'eviction.c', 'host_names.c',
  'further_clients.c', 'requests.c', 'shared_id.c', 'transport/address.c', 'transport/call.c', 'transport/census.c',
  'transport/channel.c', 'transport/channel_connect.c', 'transport/descriptors.c',
  'transport/dial.c', 'transport/identity.c', 'transport/peer_certificate.c', 'transport/pem.c',
  'transport/revoked_keys.c', 'transport/socket.c', 'transport/tls.c', 'transport/tls_group.c',
  'transport/tls_policy.c', 'transport/tls_refusal.c', 'transport/tls_stream.c',
  'transport/tls_texts.c', 'transport/tls_trust.c',
  dependencies: wire_deps, pic: true)
wire_dep = declare_dependency(link_with: wire_lib, dependencies: wire_deps)
