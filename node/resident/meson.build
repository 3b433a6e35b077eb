# offers.c belongs to the part `state`, because the guard of the SO PIN needs it too.
node_resident_lib = static_library('node-resident',
  'attachment.c', 'binding.c', 'catalog.c', 'differences.c', 'report.c', 'residents.c', 'unattached.c',
  'device_test.c', 'listing.c', 'object_reader.c', 'offer_report.c', 'token_search.c', 'vanished.c',
  include_directories: top, dependencies: node_object_dep)
node_resident_dep = declare_dependency(link_with: node_resident_lib, include_directories: top, dependencies: node_object_dep)
