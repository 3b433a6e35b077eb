test('log: events', find_program('events.py'), suite: ['log', 'quick'], timeout: 300)
