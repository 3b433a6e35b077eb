# Several slots in one process.
slots_test = { 'env': pooled_env, 'timeout': 900, 'depends': [prime_pool, craton, cratond, craton_pkcs11] }
test('moving: slots of two clusters', find_program('clusters'), suite: 'moving', kwargs: slots_test)
test('moving: slots in stock programs', find_program('programs'), suite: ['moving', 'integration'], kwargs: slots_test)
foreach release : ['0.1.0', '0.4.0', '0.5.0']
  test('moving: slots beside release ' + release, find_program('clusters'), args: release, suite: ['moving', 'integration'], kwargs: slots_test)
endforeach
