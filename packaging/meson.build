# The pause between restarts grows to half a minute. systemd can do that itself from version 254 on; before, the number of restarts is asked for.
systemd_version = get_option('systemd_version') != '' ? get_option('systemd_version') : systemd.version()
growing_pause = systemd_version.version_compare('>=254') ? 'RestartSteps=6\nRestartMaxDelaySec=30' : \
  'ExecStartPre=-/bin/sh -c \'n=$$(systemctl show -P NRestarts %n) && sleep $$((n > 4 ? 30 : (1 << n) - 1))\''
paths = configuration_data({
  'bindir': get_option('prefix') / get_option('bindir'),
  'growing_pause': growing_pause,
  'libdir': get_option('prefix') / get_option('libdir'),
  'sbindir': get_option('prefix') / get_option('sbindir'),
})
is_system_prefix = get_option('prefix') in ['/usr', '/usr/local']
# p11-kit looks in one folder only, wherever we are installed; a trial installation elsewhere leaves it alone.
module_configs = is_system_prefix ? p11kit.get_variable('p11_module_configs') : get_option('datadir') / 'p11-kit/modules'
configure_file(input: 'craton.module.in', output: 'craton.module', configuration: paths, install_dir: module_configs)
# A path of the module that is the same on every architecture.
install_symlink('libcraton-pkcs11.so', pointing_to: paths.get('libdir') / 'pkcs11/libcraton-pkcs11.so', install_dir: 'lib/craton')
configure_file(input: 'cratond@.service.in', output: 'cratond@.service', configuration: paths,
  install_dir: get_option('prefix') / 'lib/systemd/system')
foreach unit : ['craton-backup.service', 'craton-backup-follow.service', 'craton-key-rotate@.service']
  configure_file(input: unit + '.in', output: unit, configuration: paths, install_dir: get_option('prefix') / 'lib/systemd/system')
endforeach
install_data('craton-backup.timer', 'craton-first-run@.service', 'craton-key-rotate@.timer', install_dir: get_option('prefix') / 'lib/systemd/system')
foreach unit, about : {
  'craton-certificate-renew@': ['certificate renew --due', '%i', 'Renewal of Craton HA certificates by the authority of %i',
                                'Renews the nodes and the administrator, and answers waiting requests, with ~/craton-authority of the user after the @.'],
  'craton-client-renew': ['client renew', 'root', 'Renewal of the Craton HA certificates of this host', 'Renews the certificates in /etc/craton and its folders.'],
  'craton-client-renew@': ['client renew', '%i', 'Renewal of the Craton HA certificate of %i', 'Renews the certificate in the home folder of the user after the @.'],
}
  values = { 'bindir': paths.get('bindir'), 'command': about[0], 'user': about[1], 'description': about[2], 'purpose': about[3] }
  foreach kind : ['.service', '.timer']
    configure_file(input: 'craton-renew' + kind + '.in', output: unit + kind, configuration: values, install_dir: get_option('prefix') / 'lib/systemd/system')
  endforeach
endforeach
# Settings that are there already stay.
settings = is_system_prefix ? '/etc/default' : get_option('prefix') / 'etc/default'
meson.add_install_script('sh', '-c', 'test -e "$DESTDIR$2" || install -D -m 644 "$1" "$DESTDIR$2"', 'sh',
  meson.current_source_dir() / 'craton-backup.default', settings / 'craton-backup')
install_data('sysusers.conf', rename: 'craton.conf', install_dir: get_option('prefix') / 'lib/sysusers.d')
install_data('tmpfiles.conf', rename: 'craton.conf', install_dir: get_option('prefix') / 'lib/tmpfiles.d')
configure_file(input: 'craton-kmip.service.in', output: 'craton-kmip.service', configuration: paths, install_dir: get_option('prefix') / 'lib/systemd/system')
install_data('craton-kmip.socket', install_dir: get_option('prefix') / 'lib/systemd/system')
configure_file(input: 'craton-kmip-generator.in', output: 'craton-kmip-generator', configuration: paths,
  install_dir: get_option('prefix') / 'lib/systemd/system-generators', install_mode: 'rwxr-xr-x')
install_data('kmip-sysusers.conf', rename: 'craton-kmip.conf', install_dir: get_option('prefix') / 'lib/sysusers.d')
if is_system_prefix
  meson.add_install_script('set-up-system')
  meson.add_install_script('set-up-kmip')
endif

foreach manual : ['craton.1', 'craton.conf.5', 'craton-kmip.8', 'cratond.8', 'cratond.conf.5']
  install_man('man' / manual)
endforeach
# The same layout as in the sources, so that the links between the pages work. adapt-links corrects the others.
doc_folder = get_option('datadir') / 'doc/craton'
install_data('../README.md', '../CHANGELOG.md', '../SECURITY.md', install_dir: doc_folder)
install_subdir('../docs', install_dir: doc_folder)
install_subdir('../deploy/examples', install_dir: doc_folder)
# Minimal systems leave out share/doc, and docs/install.md needs this script.
install_data('../deploy/examples/make-certificates', install_dir: get_option('datadir') / 'craton')
install_subdir('../deploy/monitoring', install_dir: get_option('datadir') / 'craton')
meson.add_install_script('sh', '-c', 'exec "$0" "$DESTDIR$1"', meson.current_source_dir() / 'adapt-links', get_option('prefix') / doc_folder)

# Debian's zsh reads site-functions only below /usr/local.
zsh_folder = get_option('prefix') == '/usr' and fs.exists('/etc/debian_version') ? 'vendor-completions' : 'site-functions'
foreach shell, file : {
  'bash': 'bash-completion/completions/craton',
  'fish': 'fish/vendor_completions.d/craton.fish',
  'zsh': 'zsh' / zsh_folder / '_craton',
}
  meson.add_install_script('install-completion', craton.full_path(), shell, get_option('prefix') / get_option('datadir') / file)
endforeach
meson.add_install_script('install-completion', cratond.full_path(), 'bash', get_option('prefix') / get_option('datadir') / 'bash-completion/completions/cratond')

subdir('bundle')

has_portable = host_machine.cpu_family() in ['x86_64', 'aarch64'] and get_option('b_sanitize') == 'none'
if has_portable
  subdir('portable')
elif get_option('portable')
  error('-Dportable=true needs x86-64 or AArch64, and a build without sanitizers')
endif
