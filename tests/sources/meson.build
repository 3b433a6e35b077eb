# Checks of the sources, the manual and the scripts. They start no cluster.
subdir('advice')
subdir('docs')
subdir('layers')
subdir('log')
subdir('scripts')
subdir('toolchain')
