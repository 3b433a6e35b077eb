# One member's false claims, and messages that name the true cause.
messages_env = {
  'CRATON_BUILD': meson.project_build_root(),
  'PYTHONDONTWRITEBYTECODE': '1',
}
foreach name, command : {
  'false-index': ['false-claims', 'index'],
  'false-numbers': ['false-claims', 'near-index reply-index audit-index era leader level restore'],
  'false-members': ['false-claims', 'cluster list revoked-client revoked-node revoked-nodes'],
  'false-replies': ['false-claims', 'backup refusal done'],
  'false-heartbeats': ['false-claims', 'heartbeats'],
  'causes': ['causes', ''],
  'early-upgrade': ['early-upgrade', '0.6.0'],
}
  test('routine: ' + name, find_program(command[0]), args: command[1].split(), env: messages_env, timeout: 600,
    suite: name == 'false-index' ? ['routine'] : ['routine', 'integration'], depends: [prime_pool, craton, cratond, craton_kmip, craton_pkcs11])
endforeach
