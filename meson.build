project('craton', 'c',
  version: '0.6.0',
  license: 'Apache-2.0',
  meson_version: '>= 1.4',
  default_options: [
    'c_std=gnu23',
    'warning_level=2', 'werror=true', 'buildtype=debugoptimized',
    # asserts guard what only we could break: they stay on in release builds
    'b_ndebug=false',
  ])

cc = meson.get_compiler('c')
least_version = { 'gcc': '16', 'clang': '22' }.get(cc.get_id(), '')
if least_version == '' or cc.version().version_compare('< ' + least_version)
  error('GCC 16 or clang 22 is needed, but the compiler is @0@ @1@. '.format(cc.get_id(), cc.version()) +
    'On Debian 12 and 13, scripts/build installs clang 22 and uses it. Elsewhere, name a newer compiler in CC, and use a new build folder.')
endif

add_project_arguments('-Wconversion', '-Wshadow', '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wvla', '-fvisibility=hidden', '-D_GNU_SOURCE', language: 'c')
# Without this option, gcc clears only a union's first member for `{ 0 }`, and the other members keep old bytes of the stack.
if cc.get_id() == 'gcc'
  add_project_arguments('-fzero-init-padding-bits=all', language: 'c')
else
  add_project_arguments('-fdebug-default-version=4', language: 'c') # Debian 12's valgrind cannot read clang's DWARF 5
endif

# Hardening, in every build type. A builder's own level of _FORTIFY_SOURCE stays: meson would pass it last, and the redefinition would be an error.
if not ' '.join(get_option('c_args')).contains('_FORTIFY_SOURCE')
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=3', language: 'c')
endif
control_flow_protection = { 'x86_64': ['-fcf-protection=full'], 'aarch64': ['-mbranch-protection=standard'] }.get(host_machine.cpu_family(), [])
add_project_arguments('-fstack-protector-strong', '-fstack-clash-protection', '-fstrict-flex-arrays=3', control_flow_protection, language: 'c')
# The packages of debug symbols need a build id, and not every compiler adds one by itself. packaging/portable links without meson, and passes these too.
common_link_args = ['-Wl,-z,relro,-z,now', '-Wl,--build-id']
add_project_link_arguments(common_link_args, language: 'c')
add_project_arguments('-DCRATON_VERSION="@0@"'.format(meson.project_version()), language: 'c')
version_numbers = ['-DCRATON_MAJOR=' + meson.project_version().split('.')[0], '-DCRATON_MINOR=' + meson.project_version().split('.')[1]]

# The default build type is for trying out and for development, so it saves the compiler's time. Its debug information has lines but no variables,
# and code whose speed hardly matters, such as the commands', is compiled with `lightly_optimised`. Packages have another build type, and get neither saving.
lightly_optimised = []
if get_option('debug') and get_option('optimization') == '2'
  add_project_arguments('-g1', language: 'c')
  lightly_optimised = ['-Og']
endif
if get_option('b_sanitize') != 'none'
  add_project_arguments('-DPATIENCE_FACTOR=4', language: 'c') # tests/support/await.h
endif

fs = import('fs')
top = include_directories('.')
crypto = dependency('libcrypto', version: '>= 3.0')
ssl = dependency('libssl', version: '>= 3.0')
p11kit = dependency('p11-kit-1', version: '>= 0.24')
p11kit_header = p11kit.partial_dependency(includes: true, compile_args: true)
protobuf_c = dependency('libprotobuf-c', version: '>= 1.4')
sqlite = dependency('sqlite3', version: '>= 3.40')
zstd = dependency('libzstd')
jansson = dependency('jansson', version: '>= 2.14')
# The only version with which the simulator has passed; scripts/install-dependencies reads this line. 0.22.0 frees a batch of entries twice.
raft_version = '0.22.1'
libraft = dependency('raft', version: '== ' + raft_version, static: get_option('static_raft'), required: false)
if not libraft.found()
  error('libraft @0@ is needed, and no other version. On Debian 12 and 13, scripts/install-dependencies installs it. '.format(raft_version) +
    'Elsewhere, as on Ubuntu 24.04, install that version from its sources and add the folder of its raft.pc to PKG_CONFIG_PATH, ' +
    'or use the tar archive (docs/platforms.md).')
endif
systemd = dependency('libsystemd')
microhttpd = dependency('libmicrohttpd', version: '>= 0.9.75')
threads = dependency('threads')
protoc_c = [find_program('protoc'), '--plugin=' + find_program('protoc-gen-c').full_path()]
softhsm = run_command('sh', '-c',
  'for f in /usr/lib/softhsm/libsofthsm2.so /usr/lib/*/softhsm/libsofthsm2.so; do test -e "$f" && echo "$f" && exit 0; done; echo /usr/lib/softhsm/libsofthsm2.so',
  check: true).stdout().strip()

# Each module is a static library that names the modules it may call, so that a call upward does not
# link. A module comes after all that it calls. docs/architecture.md has the picture.
foreach module : [
  'common/base', 'common/messages', 'common/cryptoki', 'common/token', 'common/wire',
  'common/naming', 'common/audit', 'common/pki', 'common/status', 'common/backup',
  'raft', 'store', 'backend', 'node',
  'ha', 'pkcs11',
  'tools/keys', 'tools/loader', 'tools/admin', 'tools/exam',
  'tools/setup', 'tools/setup/standalone', 'tools/commands', 'tools/cli', 'tools/kmip',
]
  subdir(module)
endforeach

# The programs, declared here so that they land at the top of the build folder.
# (each: cratond, craton, craton-kmip, libcraton-pkcs11.so)
cratond = executable('cratond', 'tools/commands/main.c', dependencies: cratond_dep, include_directories: top,
  c_args: command_args, install: true, install_dir: get_option('sbindir'))
craton = executable('craton', 'tools/cli/main.c', dependencies: cli_dep, include_directories: top, install: true)
craton_kmip = executable('craton-kmip', 'tools/kmip/main.c', dependencies: kmip_dep, include_directories: top,
  c_args: command_args, install: true, install_dir: get_option('sbindir'))
# What an application loads. It stays mapped once loaded (nodelete): an application may call dlclose without
# C_Finalize while another of its threads, or the one that probes lost members, is inside. Its function lists hold its own
# functions (Bsymbolic), whatever else in the process has the same names.
pkcs11_link_args = ['-Wl,--version-script=' + meson.project_source_root() / 'pkcs11/craton-pkcs11.map', '-Wl,-Bsymbolic-functions', '-Wl,-z,nodelete']
# pkcs11/allocator.c
foreach function : ['strdup', 'strndup', 'reallocarray', 'asprintf', '__asprintf_chk', '__vasprintf_chk',
  'protobuf_c_message_unpack', 'protobuf_c_message_free_unpacked']
  pkcs11_link_args += '-Wl,--wrap=' + function
endforeach
craton_pkcs11 = shared_library('craton-pkcs11', link_whole: pkcs11_lib, dependencies: [pkcs11_operation_dep], name_prefix: 'lib',
  link_args: pkcs11_link_args, link_depends: pkcs11_map, install: not get_option('portable'), install_dir: get_option('libdir') / 'pkcs11')

# Everything below uses the programs.
subdir('tools/mariadb')
subdir('packaging')
subdir('scripts/benchmarks')
if get_option('tests')
  subdir('tests')
endif
