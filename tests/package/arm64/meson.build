# tests/package/arm64/build cross-compiles this library, and the programs under test.
shared_library('emulated-exec', 'emulated_exec.c', build_by_default: false)

# The emulated node needs about 20 s of a processor before it shows its code, so no other test may share the processors with it.
foreach name, command : {
  'packages': ['packages', []],
  'node': ['node', []],
  'conformance': ['conformance', 'deb'],
  'conformance, portable': ['conformance', 'glibc'],
  'conformance, musl': ['conformance', 'musl'],
}
  test('arm64: ' + name, find_program(command[0]), args: command[1], suite: ['arm64', 'integration'], timeout: 900, priority: 50, is_parallel: name != 'node',
    env: plain_env + ['CRATON_SOFTHSM=' + softhsm],
    depends: [conformance_suite, keys_program, prime_pool, craton, cratond, craton_kmip, craton_pkcs11])
endforeach
