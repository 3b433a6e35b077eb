# Files that need the same libraries share a program, and each is a test of its own: `test-base buf` is the test `base: buf`. A program's name begins
# with its folder. A file that replaces a function, by --wrap or by defining it, has a program of its own.
unit_programs = {}
foreach module : ['base', 'keys', 'wire', 'pki', 'status', 'client', 'backup', 'raft', 'store', 'backend', 'node', 'commands', 'ha', 'pkcs11', 'cli', 'kmip', 'mariadb']
  subdir(module)
endforeach
foreach name, about : unit_programs
  module = name.split('-')[0]
  sources = []
  foreach file : about['files']
    sources += module / file + '.c'
  endforeach
  program = executable('test-' + name, sources, include_directories: top, dependencies: [about['needs'], cunit])
  foreach file : about['files']
    test(module + ': ' + file, program, args: file, suite: ['unit', module] + (file in about.get('long', []) ? ['long'] : []),
      timeout: 300, env: about.get('env', []), workdir: about.get('workdir', meson.project_build_root()))
  endforeach
endforeach
