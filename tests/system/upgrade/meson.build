# Upgrades, and the programs of the previous release beside this build. ../meson.build explains the tables.
needs = {
  'going-back': keys_program,
  'old-records': port_map,
  'upgrade': [keys_program, teller_program],
}
runs = {
  'upgrade from 0.6.0': { 'run': ['upgrade', '0.6.0'], 'in': ['upgrade'], 'waits': 30 },
  'going back to 0.6.0': { 'run': ['going-back', '0.6.0'], 'in': ['upgrade', 'integration'], 'waits': 30 },
  'approvals beside 0.6.0': { 'run': ['approvals-release', '0.6.0'], 'in': ['upgrade', 'integration'], 'waits': 20 },
  'old-records': { 'in': ['upgrade', 'integration'], 'waits': 10 },
}
soak_runs = {
  'upgrade from 0.6.0, at full load': ['upgrade', '0.6.0'],
  'going back to 0.6.0, at full load': ['going-back', '0.6.0'],
}
