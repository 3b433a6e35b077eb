# libcraton-pkcs11.so for other systems: the same objects, linked with static libraries and against the interface of glibc 2.17, or of musl.
portable_lib = static_library('portable', 'glibc.c', 'openssl.c', include_directories: top, dependencies: crypto, pic: true, build_by_default: false)
musl_lib = static_library('musl', 'musl.c', include_directories: top, pic: true, build_by_default: false)

portable_arguments = [common_link_args, pkcs11_link_args, '-Wl,--wrap=pthread_cond_init',
  '-Wl,--whole-archive', pkcs11_lib, portable_lib, '-Wl,--no-whole-archive',
  pkcs11_operation_lib, pkcs11_session_lib, ha_lib, wire_lib, cryptoki_lib, messages_lib, craton_pb_lib, base_lib]
portable_environment = {'CC': ' '.join(cc.cmd_array())}

# Without -Dportable=true this is built only for scripts/package and for its test.
craton_pkcs11_portable = custom_target('portable-library', output: 'libcraton-pkcs11.so',
  command: [find_program('link'), '-o', '@OUTPUT@', portable_arguments],
  env: portable_environment, depend_files: pkcs11_map,
  install: get_option('portable'), install_dir: get_option('libdir') / 'pkcs11')

# No test depends on this target, which would add it to every build: another compiler or OpenSSL may bring an import that is not audited.
musl_arguments = [portable_arguments, '-Wl,--whole-archive', musl_lib, '-Wl,--no-whole-archive']
custom_target('musl-library', output: 'libcraton-pkcs11-musl.so',
  command: [find_program('link'), '--musl', '-o', '@OUTPUT@', musl_arguments],
  env: portable_environment, depend_files: [pkcs11_map, 'musl-imports'])
