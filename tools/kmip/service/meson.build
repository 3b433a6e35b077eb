kmip_service_lib = static_library('kmip-service', 'admission.c', 'attribute.c', 'change.c', 'cipher.c', 'create_key.c', 'creation.c', 'locate.c', 'message.c',
  'object_read.c', 'object_write.c', 'operation.c', 'retrieval.c', 'slot.c', 'ttlv.c',
  include_directories: top, dependencies: [keys_dep, loader_dep, pki_dep, wire_dep])
kmip_service_dep = declare_dependency(link_with: kmip_service_lib, include_directories: top, dependencies: [keys_dep, loader_dep, pki_dep, wire_dep])
