# Stock programs, unchanged, on a slot over three nodes: docs/clients.md says how each is set up. A family of programs is a
# script; several have one cluster after each other, for it takes longer to make one than to use it.
clients = {
  'commands': ['pkcs11-tool', 'gnutls', 'p11-kit', 'ssh', 'knot', 'nss'],
  'libraries': ['openssl-engine', 'openssl-provider', 'java', 'node', 'python', 'nginx-engine', 'nginx-provider'],
}
clients_tiers = { 'libraries': ['integration', 'servers'] }
foreach name, families : clients
  test('clients: ' + name, find_program('with-slot'), args: ['3', '--each', files(families)], suite: ['clients'] + clients_tiers.get(name, []),
    timeout: 600, priority: 40, depends: [craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
endforeach
test('clients: nodes dying', find_program('with-slot'), args: ['3', '--killing', files('pkcs11-tool')], suite: ['clients', 'integration', 'servers'],
  timeout: 600, depends: [craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
# Not in .ci/run, where a skip fails: Debian 13 has no OpenDNSSEC.
test('clients: opendnssec', find_program('with-slot'), args: ['3', files('opendnssec')], suite: ['clients', 'integration', 'opendnssec'],
  timeout: 600, depends: [craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
test('clients: servers', find_program('with-slot'), args: ['3', '--tls', '--each', files('web-servers', 'name-servers')], suite: ['clients', 'integration', 'servers'],
  timeout: 600, depends: [craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
test('clients: key import', find_program('with-slot'), args: ['1', files('key-import')], suite: ['clients', 'integration', 'servers'],
  timeout: 600, depends: [craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
test('clients: key create', find_program('with-slot'), args: ['1', files('key-create')], suite: ['clients', 'integration', 'servers'],
  timeout: 600, depends: [craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
# These take their settings and commands from docs/clients.md, and need scripts/fetch-servers.
# Kubernetes and step-ca also need recipes/programs/build, and Kubernetes scripts/fetch-kubernetes.
foreach name : ['barbican', 'cryptenroll', 'kubernetes', 'openbao', 'openvpn', 'osslsigncode', 'sssd', 'step-ca', 'strongswan', 'stunnel', 'tomcat']
  test('clients: recipe for ' + name, find_program('recipes' / name), suite: ['clients', 'integration', 'servers'],
    timeout: 600, depends: [craton, cratond, craton_pkcs11], env: ['CRATON_BUILD=' + meson.project_build_root()])
endforeach
