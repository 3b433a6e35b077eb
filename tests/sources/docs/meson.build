test('docs: manual', find_program('check.py'), suite: ['docs', 'quick'], timeout: 300)
test('docs: checks', find_program('check_test.py'), suite: ['docs', 'quick'], timeout: 300)
test('docs: site', find_program('site'), suite: ['monitoring', 'integration'], timeout: 300)
test('docs: headlines', find_program('headlines'), suite: ['docs', 'quick'], timeout: 300)
