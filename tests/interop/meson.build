# Other people's programs and modules, unchanged, with a real cluster.
subdir('programs')
subdir('databases')
subdir('devices')
subdir('monitoring')
subdir('moving')
subdir('post-quantum')
subdir('resident')
