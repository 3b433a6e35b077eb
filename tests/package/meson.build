package_environment = ['CRATON_BUILD=' + meson.project_build_root()]
# The pages of the manual on hosts with systemd: script, arguments and suites.
host_tests = {
  'recovery': ['recovery', [], ['manual', 'integration']],
  'domain': ['domain', [], ['manual', 'integration']],
  'operations': ['operations', [], ['manual', 'integration']],
  'sites': ['sites', [], ['manual', 'integration']],
  'certificates': ['certificates', [], ['manual', 'integration']],
  'access': ['access', [], ['manual', 'integration']],
  'audit': ['audit', [], ['manual', 'integration']],
  'keys': ['keys', [], ['manual', 'integration']],
  'migrating': ['migrating', [], ['moving', 'integration']],
  'resident keys in HSMs': ['resident', ['hsms'], ['resident', 'integration']],
  'resident keys in TPMs': ['resident', ['tpms'], ['resident', 'integration']],
  'lifecycle': ['lifecycle', [], ['package', 'integration']],
  'upgrade from 0.6.0': ['upgrade', ['0.6.0'], ['package', 'integration']],
  'apparmor': ['apparmor', [], ['package', 'integration']],
  'kmip': ['kmip', [], ['package', 'integration']],
  'kmip sharing': ['kmip-sharing', [], ['package', 'integration']],
  'kmip import': ['kmip-import', [], ['package', 'integration']],
  'setup': ['setup', [], ['package', 'integration']],
  'renewal': ['renewal', [], ['package', 'renewal', 'integration']],
  'ansible': ['ansible', [], ['package', 'integration']],
  'by hand': ['by-hand', [], ['package', 'integration']],
  'operations, at full load': ['operations', [], ['manual', 'soak']],
  'recovery, interrupted': ['recovery', ['--interrupt'], ['manual', 'soak']],
}
foreach name, about : host_tests
  test('package: ' + name, find_program(about[0]), args: about[1], suite: about[2], timeout: 900, priority: 60,
    depends: [craton, cratond, craton_kmip, craton_pkcs11, teller_program], env: package_environment + ('soak' in about[2] ? [] : ['LOAD_PAUSE_MS=5']))
endforeach
# The YubiHSMs need `scripts/fetch-devices BUILD/devices`.
foreach layout : ['yubihsms', 'existing-keys', 'new-keys']
  test('package: standalone ' + layout, find_program('standalone'), args: layout, suite: ['standalone', 'integration'], timeout: 1200, priority: 60,
    depends: [craton, cratond, craton_kmip, craton_pkcs11, fault_token], env: package_environment)
endforeach
usb_probe = executable('usb-probe', 'usb_probe.c', dependencies: [unoptimised, dependency('dl')])
test('package: usb', find_program('usb'), suite: ['devices', 'integration'], timeout: 900, priority: 60,
  depends: [craton, cratond, craton_kmip, craton_pkcs11, usb_probe], env: package_environment)
test('package: clean builds on Debian 12 and 13', find_program('release'), suite: ['package', 'soak'], timeout: 7200, is_parallel: false)
test('package: two builds give the same bytes', find_program('reproducible'), suite: ['package', 'soak'], timeout: 3600, is_parallel: false)
if has_portable
  test('package: contents', find_program('contents'), suite: ['package', 'integration'], timeout: 900,
    depends: [craton, cratond, craton_kmip, craton_pkcs11, portable_lib, musl_lib], env: package_environment)
  test('package: portable', find_program('portable'), suite: ['package', 'integration'], timeout: 600,
    depends: [craton, cratond, craton_kmip, craton_pkcs11, craton_pkcs11_portable, teller_program], env: package_environment)
  foreach script : ['bundles', 'links', 'needs', 'old-system']
    test('package: ' + script, find_program(script), suite: ['package', 'integration'], timeout: 900,
      depends: [craton, cratond, craton_kmip, craton_pkcs11, teller_program], env: package_environment)
  endforeach
endif

subdir('arm64')
subdir('container')
subdir('musl')
