# The domain keys: their protection and their replacement. ../meson.build explains the tables.
needs = {
  'rejoin-cases': standin_token,
  'domain-applications': [teller_program, craton_kmip],
  'domain-replace': [teller_program, kill_at_sync],
  'domain-replace-cases': [teller_program, swap_directory],
  'domain-replace-back': teller_program,
  'domain-replace-faults': [teller_program, kill_at_program, fault_disk],
}
runs = {
  'domain-findings': { 'in': ['integration'], 'waits': 5 },
  'domain-applications': { 'in': ['integration'], 'waits': 15 },
  'domain-advice': { 'waits': 20 },
  'domain-replace': {},
  'domain-replace-cases': { 'in': ['integration'] },
  'domain-replace-back': { 'in': ['integration'] },
  'domain-replace-wrong-node': { 'in': ['integration'], 'waits': 40 },
  'domain-replace-faults': { 'in': ['integration'], 'waits': 40 },
  'domain-disasters': { 'in': ['integration'] },
  'several-domains': { 'in': ['integration'] },
  'join-new-domain': {},
  'join-new-domain, in every way': { 'run': ['join-new-domain', '--all'], 'in': ['integration'], 'waits': 30 },
}
soak_runs = {
  'domain-replace-faults, killed at each change': ['domain-replace-faults', '--stride', '1'],
}

foreach case : ['nss', 'adopted', 'founder', 'approvals', 'revoked', 'marker', 'twice']
  runs += { 'rejoin-cases, ' + case: { 'run': ['rejoin-cases', case], 'in': ['integration'], 'env': pooled_env } }
endforeach

subdir('exposure')
subdir('seals')
