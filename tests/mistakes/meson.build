# scripts/soak plants the mistakes. This test only finds those that no longer fit the sources.
test('mistakes: each one applies', find_program('plant'), args: ['--check', meson.project_build_root()], suite: 'mistakes')

test('node: access', executable('test-node-access', '../unit/node/access.c', include_directories: top, dependencies: [node_dep, cunit]), suite: ['unit', 'node'])
test('node: rules_matrix', executable('test-node-rules_matrix', '../unit/node/rules_matrix.c', include_directories: top, dependencies: [rules_dep, cunit]),
  suite: ['unit', 'node'])
foreach file, link_args : {
  'admission': ['-Wl,--wrap=introduction_open,--wrap=introduction_send,--wrap=introduction_end',
    '-Wl,--wrap=enrolment_call_send,--wrap=enrolment_reply_receive,--wrap=admission_run'],
  'credentials': [],
  'gate_members': [],
  'object_access': [],
  'object_end': [],
  'permissions': '-Wl,--wrap=audit_answer',
}
  test('node: ' + file, executable('test-node-' + file, '../unit/node' / file + '.c', '../unit/node/asks.c', '../unit/node/key_asks.c', include_directories: top,
    dependencies: node_house_fake_dep, link_args: link_args), suite: ['unit', 'node'], timeout: 300)
endforeach
foreach file : ['credentials_closed', 'pin']
  test('node: ' + file, executable('test-node-' + file, '../unit/node' / file + '.c', '../unit/node/pin_asks.c', include_directories: top,
    dependencies: node_house_fake_dep), suite: ['unit', 'node'], timeout: 300)
endforeach
foreach file : ['driver_quorum', 'driver_safety']
  test('raft: ' + file, executable('test-raft-' + file, '../unit/raft' / file + '.c', link_with: driver_support, dependencies: [raft_dep, cunit]),
    suite: ['unit', 'raft'], timeout: 300)
endforeach
test('wire: certificate_names', executable('test-wire-certificate_names', '../unit/wire/certificate_names.c', include_directories: top,
  dependencies: [wire_dep, cunit]), suite: ['unit', 'wire'])
test('raft: log_rows', executable('test-raft-log_rows', '../unit/raft/log_rows.c', '../unit/raft/log_fixture.c', dependencies: [raft_dep, cunit]),
  suite: ['unit', 'raft'], timeout: 300)
test('raft: peer_access', executable('test-raft-peer_access', '../unit/raft/peer_access.c', dependencies: [raft_dep, certificates_support_dep, cunit]),
  suite: ['unit', 'raft'], timeout: 300)
test('wire: wiping', executable('test-wire-wiping', '../unit/wire/wiping.c', include_directories: top, dependencies: [wire_dep, certificates_support_dep, cunit, threads],
  link_args: '-Wl,--wrap=free,--wrap=munmap,--wrap=mlock,--wrap=madvise'), suite: ['unit', 'wire'], timeout: 300)
test('base: secret_owner', executable('test-base-secret_owner', '../unit/base/secret_owner.c', include_directories: top, dependencies: [base_dep, cunit],
  link_args: '-Wl,--wrap=fstat64'), suite: ['unit', 'base'])
