# SPDX-License-Identifier: GPL-2.0-only
# A program of its own, under the licence of MariaDB's headers: of Craton HA it links only tools/keys/ and common/naming/, and no OpenSSL.
# Only plugin.c needs these headers, so the tests of the other files run everywhere.
mariadb_keys_lib = static_library('mariadb-keys', 'data_keys.c', 'disk.c', 'failure.c', 'key_file.c', 'locked.c', 'login.c', 'pin_text.c', 'prepare.c', 'receipt.c',
  dependencies: keys_dep)
mariadb_keys_dep = declare_dependency(link_with: mariadb_keys_lib, dependencies: keys_dep)

mariadb_headers = get_option('mariadb_headers')
has_mariadb = get_option('mariadb').require(fs.exists(mariadb_headers / 'mysql/plugin_encryption.h'),
  error_message: 'the headers of the MariaDB server are not in @0@; install libmariadbd-dev'.format(mariadb_headers)).allowed()
summary('MariaDB plugin', has_mariadb, bool_yn: true)
if not has_mariadb
  mariadb_plugin = [] # the tests that need it fail, and say why
  subdir_done()
endif

mariadb_plugin = shared_module('craton', 'key_service.c', 'master_key.c', 'plugin.c', 'server_client.c', name_prefix: '',
  c_args: ['-isystem', mariadb_headers, '-DMYSQL_DYNAMIC_PLUGIN',
    '-DCRATON_MODULE_PATH="@0@"'.format(get_option('prefix') / 'lib/craton/libcraton-pkcs11.so')],
  dependencies: [mariadb_keys_dep, p11kit_header, systemd, threads, cc.find_library('dl'), cc.find_library('mysqlservices', static: true)],
  install: true, install_dir: 'lib/mysql/plugin')
install_data('craton-mariadb-setup', install_dir: get_option('sbindir'))
install_data('mariadb.cnf', install_dir: get_option('datadir') / 'craton-mariadb')
install_man('craton-mariadb-setup.8')
