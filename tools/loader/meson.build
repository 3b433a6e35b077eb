# For the programs that load the library as an application does.
loader_lib = static_library('loader', 'installation.c', 'loader.c', include_directories: top, dependencies: [base_dep, keys_dep, token_access_dep],
  c_args: [
    '-DCRATON_BINDIR="@0@"'.format(get_option('prefix') / get_option('bindir')),
    '-DCRATON_SBINDIR="@0@"'.format(get_option('prefix') / get_option('sbindir')),
    '-DCRATON_LIBDIR="@0@"'.format(get_option('prefix') / get_option('libdir') / 'pkcs11'),
  ])
loader_dep = declare_dependency(link_with: loader_lib, dependencies: [base_dep, keys_dep, token_access_dep])
