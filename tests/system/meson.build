# Real daemons and real tokens, with one folder for each feature. A folder's meson.build may fill three tables:
#
#   needs      the programs that each script needs beside the products
#   runs       the tests. A test runs the script of its name, unless `run` has a script and arguments. `in` has its tier and further suites; without
#              a tier it belongs to .ci/run. `waits` is about how many seconds it takes, so that the long ones begin first.
#   soak_runs  the script and arguments of each test for scripts/soak: rates, matrices and long forms
foreach feature : ['access', 'audit', 'backup', 'certificates', 'cluster', 'commands', 'damage', 'domain', 'keys', 'kmip', 'library', 'monitoring',
                   'moving', 'post-quantum', 'resident', 'setup', 'standalone', 'tokens', 'upgrade']
  needs = {}
  runs = {}
  soak_runs = {}
  subdir(feature)

  foreach name, run : soak_runs
    runs += { name: { 'run': run, 'in': ['soak'], 'env': pooled_env } }
  endforeach
  foreach name, about : runs
    script = ''
    arguments = []
    foreach word : about.get('run', [name])
      if script == ''
        script = word
      else
        arguments += word
      endif
    endforeach
    suites = about.get('in', [])
    test('system: ' + name, find_program(feature / script), args: arguments, suite: ['system'] + suites, env: about.get('env', paced_env),
      depends: [prime_pool, craton, cratond, craton_pkcs11, needs.get(script, [])], timeout: 'soak' in suites or 'renewal' in suites ? 1800 : 600,
      priority: about.get('waits', 0), is_parallel: name != 'balance') # which compares rates
  endforeach
endforeach
