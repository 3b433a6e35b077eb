# The RPMs, split like debian/control. They are made on Debian, from files that packaging/bundle/pack has prepared.
# The MariaDB plugin is left out: it must be compiled with the headers of the server that loads it.
%global __os_install_post %{nil}
# The module and the private libraries are not for other packages, and the host need not have the latter.
%global __provides_exclude_from ^/usr/(lib64/pkcs11|lib/cratond)/
%global __requires_exclude ^lib(ffi|p11-kit)[.]so
%global _build_id_links none
%global debug_package %{nil}
# RHEL in FIPS mode refuses MD5 digests.
%global _binary_filedigest_algorithm 8
%global _binary_payload w6.gzdio
# Each build of a commit gives the same bytes.
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1

Name: cratond
Version: %{craton_version}
Release: 1
Summary: High-availability PKCS#11 provider - node
License: Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND MIT AND LGPL-2.1-or-later AND LGPL-3.0-only WITH LGPL-3.0-linking-exception
Requires: libcraton-pkcs11 = %{version}-%{release}
Requires: openssl
Requires: systemd
Requires(post): systemd
Requires(preun): systemd
Suggests: nss-tools
Suggests: softhsm

%description
Craton HA makes several PKCS#11 tokens look like one slot. When a node, its
token or its network fails, calls go to another node.

This package has the daemon of a node, its systemd units and the manual.
It starts no node by itself.

%package -n libcraton-pkcs11
Summary: High-availability PKCS#11 provider - module and admin command
License: Apache-2.0 AND BSD-2-Clause AND BSD-3-Clause AND MIT
Suggests: opensc
Suggests: p11-kit

%description -n libcraton-pkcs11
Craton HA makes several PKCS#11 tokens look like one slot. When a node, its
token or its network fails, calls go to another node.

This package has the module that applications load, and registers it with
p11-kit. It also has the command craton, which checks an application's host
and administers a cluster.

%package -n craton-kmip
Summary: High-availability PKCS#11 provider - KMIP server
License: Apache-2.0 AND BSD-2-Clause AND MIT
Requires: libcraton-pkcs11 >= %{version}-%{release}
Requires: systemd
Requires(post): systemd
Requires(preun): systemd

%description -n craton-kmip
Craton HA makes several PKCS#11 tokens look like one slot. When a node, its
token or its network fails, calls go to another node.

This server gives databases and storage systems their master keys from one
slot, by KMIP. It does not run until craton-kmip init has set it up.

%install
cp -a '%{craton_root}/.' '%{buildroot}'
cd '%{buildroot}'
gzip -9n usr/share/man/man?/*
mkdir -p etc/craton usr/share/doc/libcraton-pkcs11/examples
cp -a usr/share/doc/craton/docs usr/share/doc/libcraton-pkcs11
cp -a usr/share/doc/craton/examples/craton.conf usr/share/doc/craton/examples/databases usr/share/doc/libcraton-pkcs11/examples
'%{_sourcedir}/packaging/adapt-links' usr/share/doc/libcraton-pkcs11
# rpmbuild sets only later times to SOURCE_DATE_EPOCH, and this machine's clock may be behind that date.
find . -exec touch --no-dereference --date=2100-01-01 {} +

%post
%include %{_sourcedir}/packaging/set-up-system

%post -n craton-kmip
%include %{_sourcedir}/packaging/set-up-kmip

%preun
# The argument is 0 for a removal, and 1 for an upgrade.
[ "$1" = 0 ] || exit 0
%include %{_sourcedir}/packaging/tear-down-system

%preun -n libcraton-pkcs11
[ "$1" = 0 ] || exit 0
%include %{_sourcedir}/packaging/tear-down-timers

%preun -n craton-kmip
[ "$1" = 0 ] || exit 0
%include %{_sourcedir}/packaging/tear-down-kmip

%postun
[ "$1" != 0 ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload || true

%postun -n craton-kmip
[ "$1" != 0 ] || [ ! -d /run/systemd/system ] || systemctl daemon-reload || true

%files
%config(noreplace) /etc/default/craton-backup
/usr/lib/cratond
/usr/lib/systemd/system/craton-backup*
/usr/lib/systemd/system/cratond*
/usr/lib/sysusers.d/craton.conf
/usr/lib/tmpfiles.d/craton.conf
/usr/sbin/cratond
/usr/share/bash-completion/completions/cratond
/usr/share/craton
%doc /usr/share/doc/craton
%doc /usr/share/man/man5/cratond.conf.5.gz
%doc /usr/share/man/man8/cratond.8.gz

%files -n libcraton-pkcs11
%dir /etc/craton
/usr/bin/craton
/usr/lib/craton
/usr/lib/systemd/system/craton-*-renew*
/usr/lib/systemd/system/craton-first-run*
/usr/lib/systemd/system/craton-key-rotate*
/usr/lib64/pkcs11/libcraton-pkcs11.so
/usr/share/bash-completion/completions/craton
/usr/share/fish/vendor_completions.d/craton.fish
/usr/share/p11-kit/modules/craton.module
/usr/share/zsh/site-functions/_craton
%doc /usr/share/doc/libcraton-pkcs11
%doc /usr/share/man/man1/craton.1.gz
%doc /usr/share/man/man5/craton.conf.5.gz
%license /usr/share/licenses/craton

%files -n craton-kmip
/usr/lib/systemd/system-generators/craton-kmip-generator
/usr/lib/systemd/system/craton-kmip.*
/usr/lib/sysusers.d/craton-kmip.conf
/usr/sbin/craton-kmip
%doc /usr/share/man/man8/craton-kmip.8.gz
