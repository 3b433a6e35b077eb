unit_programs += { 'kmip-program': { 'needs': [kmip_dep, certificates_support_dep], 'files': ['client_file', 'diagnosis', 'roster', 'trust'] } }
kmip_fake_slot_dep = declare_dependency(dependencies: kmip_service_dep,
  link_with: static_library('kmip-fake-slot', 'fake_pairs.c', 'fake_slot.c', include_directories: top, dependencies: [kmip_service_dep, unoptimised]))
kmip_client_dep = declare_dependency(dependencies: kmip_fake_slot_dep,
  link_with: static_library('kmip-test-client', 'client.c', 'notation.c', include_directories: top, dependencies: [kmip_fake_slot_dep, cunit]))
unit_programs += { 'kmip': { 'needs': [kmip_import_dep, kmip_client_dep], 'files': ['cipher', 'copy', 'failures', 'field_values', 'fields', 'groups', 'handle_cache',
  'import', 'inventory', 'locate', 'memory_pool', 'messages', 'objects', 'pairs', 'refusals', 'rekey', 'ttlv', 'watchdog', 'types'] } }
