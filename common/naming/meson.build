# SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
# The ids and labels of a master key's versions. The MariaDB plugin links this module, so it calls nothing but libc.
naming_lib = static_library('naming', 'naming.c', include_directories: top)
naming_dep = declare_dependency(link_with: naming_lib, include_directories: top)
