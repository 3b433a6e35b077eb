# Keys that move into a slot and out of it, and hosts with several clients.
foreach subject : ['import', 'export', 'extract', 'slots', 'install']
  subdir(subject)
endforeach
