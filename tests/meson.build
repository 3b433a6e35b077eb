# Optimising the tests' own code would take longer than running it.
unoptimised = declare_dependency(compile_args: ['-O0', '-U_FORTIFY_SOURCE'])
# GNU ld takes more than twice as long for the hundreds of test programs.
# mold 1.10 is no alternative: it loops without end on some inputs.
quick_link = declare_dependency(link_args: cc.get_supported_link_arguments('-fuse-ld=lld'))
cunit_deps = [dependency('cunit'), unoptimised, quick_link]
cunit = declare_dependency(dependencies: cunit_deps,
  link_with: static_library('check', 'support/check_main.c', 'support/check_run.c', include_directories: top, dependencies: cunit_deps))
inih = dependency('inih')


# README.md says what each folder is for. A folder comes after those whose programs it uses.
foreach folder : ['support', 'fault', 'unit', 'sim', 'fuzz', 'released', 'conformance', 'system',
                  'fault/access', 'fault/damage', 'fault/keys', 'fault/power', 'interop', 'package', 'sources', 'mistakes']
  subdir(folder)
endforeach
