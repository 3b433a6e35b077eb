# Keys that move into a slot and out of it, and hosts with several clients.
foreach subject : ['import', 'export', 'extract', 'programs', 'slots', 'install']
  subdir(subject)
endforeach
