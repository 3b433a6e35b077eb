# libcraton-pkcs11.so for old systems: the same objects, linked with static libraries and against the interface of glibc 2.17.
# Without -Dportable=true it is built only for its test.
portable_lib = static_library('portable', 'glibc.c', 'openssl.c', include_directories: top, dependencies: crypto, pic: true, build_by_default: false)
craton_pkcs11_portable = custom_target('portable-library', output: 'libcraton-pkcs11.so',
  command: [find_program('link'), '-o', '@OUTPUT@', pkcs11_link_args, '-Wl,--wrap=pthread_cond_init',
    '-Wl,--whole-archive', pkcs11_lib, portable_lib, '-Wl,--no-whole-archive',
    pkcs11_operation_lib, pkcs11_session_lib, ha_lib, wire_lib, cryptoki_lib, messages_lib, craton_pb_lib, base_lib],
  env: {'CC': ' '.join(cc.cmd_array())}, depend_files: pkcs11_map,
  install: get_option('portable'), install_dir: get_option('libdir') / 'pkcs11')
