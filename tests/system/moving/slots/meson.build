# Several slots in one process.
slots_test = { 'env': pooled_env, 'timeout': 900, 'depends': [prime_pool, craton, cratond, craton_pkcs11] }
test('moving: slots of two clusters', find_program('clusters'), suite: 'moving', kwargs: slots_test)
test('moving: slots in stock programs', find_program('programs'), suite: ['moving', 'integration'], kwargs: slots_test)
