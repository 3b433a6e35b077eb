unit_programs += { 'status': { 'needs': [status_dep, declare_dependency(sources: files('cluster.c'))], 'workdir': meson.project_source_root(), 'files': [
  'expiry', 'findings', 'render', 'resident', 'sharing', 'witness',
] } }
