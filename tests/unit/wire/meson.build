wire_wraps = {
  'channel': '-Wl,--wrap=geteuid',
  'client_config': '-Wl,--wrap=secure_getenv,--wrap=getauxval,--wrap=geteuid',
  'dial': '-Wl,--wrap=getaddrinfo,--wrap=freeaddrinfo',
  'socket': '-Wl,--wrap=getaddrinfo',
  'tls_calls': '-Wl,--wrap=send,--wrap=recv,--wrap=poll,--wrap=setsockopt,--wrap=getsockopt',
  'wiping': '-Wl,--wrap=free,--wrap=munmap,--wrap=mlock,--wrap=madvise',
}
unit_programs += { 'wire': { 'needs': [wire_dep, certificates_support_dep, threads], 'files': [
  'address', 'attribute_form', 'attributes', 'attributes_native', 'call', 'census', 'certificate_names', 'descriptors', 'envelope', 'eviction', 'identity', 'key_forms', 'key_types',
  'further_clients', 'mechanism', 'mechanism_cipher', 'mechanism_derive', 'mechanism_table', 'portable', 'result_size', 'tls_chain', 'unpack', 'uri',
] } }
foreach file : wire_wraps.keys() + ['tls', 'tls_files']
  exe = executable('test-wire-' + file, file + '.c', include_directories: top,
    link_args: wire_wraps.get(file, []),
    dependencies: [wire_dep, certificates_support_dep, cunit, threads] + (file == 'dial' ? [skipping_clock_dep] : []))
  test('wire: ' + file, exe, suite: ['unit', 'wire'], timeout: 300)
  if file in ['channel', 'tls', 'tls_files']
    # An application's OpenSSL may be set up in ways that would break or weaken us.
    test('wire: ' + file + ' in an odd process', exe, suite: ['unit', 'wire'], timeout: 300, env: {'OPENSSL_CONF': meson.current_source_dir() / 'odd-openssl.cnf'})
  endif
endforeach

# TLS keys change after millions of frames; here they do so all the time.
test('wire: channel whose keys change', executable('test-wire-rekey', 'channel.c', '../../../common/wire/transport/channel.c', include_directories: top,
  c_args: '-DFRAMES_PER_KEY=3', link_args: wire_wraps['channel'], dependencies: [wire_dep, certificates_support_dep, cunit, threads]), suite: ['unit', 'wire'], timeout: 300)
