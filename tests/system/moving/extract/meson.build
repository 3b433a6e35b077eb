# cratond extract.
foreach words : [['slot'], ['kinds'], ['faults'], ['tokens'], ['kills', '1'], ['kills', '5'], ['kills', '7', 'no-copy'], ['many', '500'],
                 ['release', '1'], ['release', '2'], ['release', '3'], ['release', '4']]
  tier = words == ['kills', '1'] ? 'soak' : 'integration'
  test('moving: extract ' + ' '.join(words), find_program('run'), args: words, suite: ['moving'] + (words == ['slot'] ? [] : [tier]),
    env: pooled_env, timeout: tier == 'soak' ? 3600 : 900, depends: [prime_pool, craton, cratond, craton_pkcs11, standin_token, source_token, fault_token, fault_disk, kill_at_program, kill_at_sync, port_map])
endforeach
