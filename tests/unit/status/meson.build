foreach name : ['findings', 'render']
  test('status: ' + name, executable('test-status-' + name, name + '.c', 'cluster.c', dependencies: [status_dep, cunit]),
    workdir: meson.project_source_root(), suite: ['unit', 'status'], timeout: 300)
endforeach
