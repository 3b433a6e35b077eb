# Opening a token of any PKCS#11 module, and logging in.
token_access_deps = [base_dep, cryptoki_dep, cc.find_library('dl')]
token_access_lib = static_library('token-access', 'choice.c', 'library.c', 'login.c', 'softhsm_guard.c',
  dependencies: token_access_deps)
token_access_dep = declare_dependency(link_with: token_access_lib, dependencies: token_access_deps)
