# Upgrades, and the programs of a release beside this build. ../meson.build explains the tables.
needs = {
  'going-back': keys_program,
  'post-quantum-release': [post_quantum_program, standin_token],
  'periods-release': clock_ahead,
  'renewal-release': [keys_program, clock_ahead],
  'upgrade': [keys_program, teller_program],
  'witness-release': keys_program,
}
runs = {
  'join-release': { 'run': ['join-release', '0.2.0'], 'in': ['integration'] },
  'key-due-release': { 'in': ['upgrade', 'integration'] },
  'upgrade from 0.6.0': { 'run': ['upgrade', '0.6.0'], 'in': ['upgrade', 'integration'], 'waits': 30 },
  'going back to 0.6.0': { 'run': ['going-back', '0.6.0'], 'in': ['upgrade', 'integration'], 'waits': 30 },
}

# Mixed versions; tests/support/build-released has the commit of each release. .ci/run has only the latest.
latest_release = '0.5.0'
foreach release : ['0.1.0', '0.2.0', '0.3.0', '0.4.0', latest_release]
  upgrade_suites = release == latest_release ? ['upgrade'] : ['upgrade', 'integration']
  runs += { 'upgrade from ' + release: { 'run': ['upgrade', release], 'in': upgrade_suites, 'waits': 30 } }
  runs += { 'going back to ' + release: { 'run': ['going-back', release], 'in': ['upgrade', 'integration'], 'waits': 30 } }
  runs += { 'approvals beside ' + release: { 'run': ['approvals-release', release], 'in': ['upgrade', 'integration'], 'waits': 20 } }
  runs += { 'witness after ' + release: { 'run': ['witness-release', release], 'in': ['upgrade', 'integration'], 'waits': 20 } }
  soak_runs += {
    'upgrade from @0@, at full load'.format(release): ['upgrade', release],
    'going back to @0@, at full load'.format(release): ['going-back', release],
  }
endforeach
foreach release : ['0.3.0', '0.4.0', latest_release]
  runs += { 'revocation beside ' + release: { 'run': ['revocation-release', release], 'in': ['upgrade', 'integration'], 'waits': 10 } }
endforeach

# These test features that the release lacks.
runs += { 'master keys beside 0.3.0': { 'run': ['master-keys-release', '0.3.0'], 'in': ['upgrade', 'integration'], 'waits': 30 } }
runs += { 'periods beside 0.4.0': { 'run': ['periods-release', '0.4.0'], 'in': ['upgrade', 'integration'], 'waits': 10 } }
runs += { 'renewal beside 0.3.0': { 'run': ['renewal-release', '0.3.0'], 'in': ['upgrade', 'integration'], 'waits': 20 } }
foreach release : ['0.1.0', '0.2.0']
  runs += { 'post-quantum beside ' + release: { 'run': ['post-quantum-release', release], 'in': ['upgrade', 'integration'], 'waits': 10 } }
endforeach
