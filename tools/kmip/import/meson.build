# The parts without a socket or a terminal, which the fuzzer and the unit tests link too.
kmip_import_lib = static_library('kmip-import',
  'adaptation.c',
  'copy.c',
  'inventory.c',
  'original.c',
  'remote.c',
  include_directories: top, dependencies: [json_output_dep, kmip_service_dep], c_args: lightly_optimised)
kmip_import_dep = declare_dependency(link_with: kmip_import_lib, dependencies: [json_output_dep, kmip_service_dep])
