pki_lib = static_library('pki', 'authority.c', 'authority_change.c', 'authority_folder.c', 'authority_key.c', 'certificate.c', 'csr.c', 'issuers.c', 'key.c', 'key_name.c',
  'authority_note.c', 'host_name.c', 'outside_key.c', 'pair_files.c', 'pki_private.c', 'renewal_request.c',
  'reader/derivation.c', 'reader/key_file.c', 'reader/openssh.c', 'reader/pem_block.c', 'reader/pkcs12.c', 'reader/private_value.c',
  include_directories: top, dependencies: [token_access_dep, wire_dep, base_dep, crypto], c_args: lightly_optimised)
pki_dep = declare_dependency(link_with: pki_lib, include_directories: top, dependencies: [token_access_dep, wire_dep, base_dep, crypto])
