# The node's own checks of whether a token computes correctly.
backend_selftest_lib = static_library('backend-selftest',
  'algorithm.c', 'known_answer.c', 'own_tests.c', 'raw_unwrap.c', 'repeats.c', 'result_check.c', 'reversal.c', 'self_test.c', 'test_keys.c', 'test_record.c',
  include_directories: top, dependencies: backend_dep)
backend_selftest_dep = declare_dependency(link_with: backend_selftest_lib, dependencies: backend_dep)
