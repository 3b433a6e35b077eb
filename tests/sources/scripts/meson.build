test('scripts', find_program('python3'), args: files('scripts_test.py'), suite: 'soak', timeout: 300)
