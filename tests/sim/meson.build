# The cluster simulator: at least 2,000 seeds over 1 to 15 nodes, and one build for each mistake that it must find.
sim_sources = files('access.c', 'client.c', 'connection.c', 'copies.c', 'disk.c', 'era.c', 'hang.c', 'health.c', 'link.c', 'machine.c', 'main.c', 'nemesis.c', 'network.c', 'node.c', 'operator.c',
  'oracle.c', 'oracle_configuration.c', 'random.c', 'restart.c', 'run.c', 'stop.c', 'witness.c')
sim = executable('sim', sim_sources, dependencies: [raft_dep, quick_link])
# what a sanitizer finds ends the seed
sim_environment = ['UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1']
# Name, arguments, the number of seeds for scripts/test, and of further ones for scripts/soak. Sanitizers are slow, and get a tenth of the first.
foreach plan : [
  ['1 nodes', ['--nodes', '1'], 60, 240],
  ['2 nodes', ['--nodes', '2'], 60, 240],
  ['3 nodes', ['--nodes', '3'], 100, 800],
  ['5 nodes', ['--nodes', '5'], 50, 200],
  ['7 nodes', ['--nodes', '7'], 20, 60],
  ['15 nodes', ['--nodes', '15'], 10, 30],
  ['3 nodes, the leader stopped at each step', ['--leader-stops', '--nodes', '3'], 20, 60],
  ['5 nodes, the leader stopped at each step', ['--leader-stops', '--nodes', '5'], 20, 60],
  ['far learners cost the others nothing', ['--far-learners', '--nodes', '15'], 10, 30],
  ['3 nodes, one broken link deposes no leader', ['--broken-link', '--nodes', '3'], 20, 20],
  ['5 nodes, one broken link deposes no leader', ['--broken-link', '--nodes', '5'], 10, 10],
  ['3 nodes, a rolling restart delays no apply barrier', ['--rolling-restart', '--nodes', '3'], 20, 20],
  ['5 nodes, a rolling restart delays no apply barrier', ['--rolling-restart', '--nodes', '5'], 10, 10],
  ['3 nodes, a hung disk delays apply barriers once', ['--hung-disk', '--nodes', '3'], 20, 60],
  ['5 nodes, a hung disk delays apply barriers once', ['--hung-disk', '--nodes', '5'], 10, 30],
  ['3 nodes with a witness', ['--witness', '--nodes', '3'], 50, 400],
  ['5 nodes with a witness', ['--witness', '--nodes', '5'], 10, 150],
  ['3 nodes with a witness, the leader stopped at each step', ['--leader-stops', '--witness', '--nodes', '3'], 10, 60],
  ['3 nodes with a witness, a rolling restart', ['--rolling-restart', '--witness', '--nodes', '3'], 10, 20],
  ['3 nodes, only the witness has the newest entries', ['--witness-ahead', '--witness', '--nodes', '3'], 30, 200],
  ['5 nodes, only the witness has the newest entries', ['--witness-ahead', '--witness', '--nodes', '5'], 10, 100],
]
  first_seeds = get_option('b_sanitize') == 'none' ? plan[2] : plan[2] / 10
  test('sim: ' + plan[0], sim, suite: ['sim', 'quick', 'asan'], timeout: 900, env: sim_environment, args: plan[1] + ['--seeds', first_seeds.to_string()])
  test('sim: ' + plan[0] + ', further seeds', sim, suite: ['sim', 'soak'], timeout: 900, env: sim_environment, priority: -10,
    args: plan[1] + ['--seed', (plan[2] + 1).to_string(), '--seeds', plan[3].to_string()])
endforeach
# The same program but for one file of the driver's with a mistake in it, which is linked before the library that has it without. That
# the mistakes are found is no sanitizer's business.
foreach mistake, file : get_option('b_sanitize') == 'none' ? {
  'reply_before_persist': 'driver/step.c', 'vote_twice': 'driver/step.c', 'apply_before_commit': 'driver/apply.c',
  'skip_chain_check': 'log/chain.c', 'contact_unapplied': 'driver/lease.c', 'contact_alone': 'driver/contact.c', 'parted_alone': 'driver/contact.c',
  'wait_for_gone': 'driver/guard.c', 'pass_round': 'driver/transfer.c', 'forget_and_vote': 'driver/abstain.c',
  'let_removed_in': 'peer/access.c', 'let_left_behind_in': 'peer/access.c', 'wait_for_far': 'driver/learner.c',
  'no_loyalty': 'driver/guard.c', 'return_any_life': 'driver/lease_return.c', 'wait_for_hung': 'driver/lag.c',
} : {}
  test('sim: finds ' + mistake.replace('_', ' '),
    executable('sim-' + mistake.replace('_', '-'), '../../raft' / file, objects: sim.extract_all_objects(recursive: false),
      dependencies: [raft_dep, quick_link], c_args: '-DPLANT_' + mistake.to_upper()),
    suite: ['sim', 'soak'], timeout: 900, env: sim_environment,
    args: {'wait_for_far': ['--far-learners', '--nodes', '15'], 'no_loyalty': ['--broken-link'],
      'wait_for_hung': ['--hung-disk', '--nodes', '3']}.get(mistake, ['--nodes', '3']) +
      ['--seeds', '1000', '--expect-violation'])
endforeach
