# SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
# Master keys over a CK_FUNCTION_LIST. The MariaDB plugin links this module, so it calls only common/naming and libc.
keys_lib = static_library('keys', 'master.c', 'scan.c', 'slot.c', 'version.c', 'version_store.c', 'wrapped_file.c',
  include_directories: top, dependencies: [naming_dep, p11kit_header])
keys_dep = declare_dependency(link_with: keys_lib, include_directories: top, dependencies: [naming_dep, p11kit_header, cc.find_library('dl')])
