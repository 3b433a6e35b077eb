# Each program's own parser and tables, without the step that runs the command.
advice_parsers = [
  executable('parse-craton', 'parse_only.c', objects: craton.extract_all_objects(recursive: false),
    dependencies: [cli_dep, unoptimised, quick_link], link_args: ['-Wl,--wrap=command_parse', '-Wl,--strip-debug']),
  executable('parse-cratond', 'parse_only.c', c_args: '-DPARSE_CRATOND',
    dependencies: [cratond_dep, unoptimised, quick_link], link_args: ['-Wl,--wrap=glob64', '-Wl,--strip-debug']),
  executable('parse-craton-kmip', 'parse_only.c', objects: craton_kmip.extract_all_objects(recursive: false),
    dependencies: [kmip_dep, unoptimised, quick_link], link_args: ['-Wl,--wrap=command_parse', '-Wl,--strip-debug']),
]
test('advice: commands', find_program('run'), args: meson.current_build_dir(), depends: advice_parsers, suite: ['advice', 'quick'], timeout: 300)
