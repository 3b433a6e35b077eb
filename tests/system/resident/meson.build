# Resident keys (docs/resident.md) on real clusters.
foreach subject : ['keys', 'second', 'setup', 'guards', 'commands', 'failover', 'recovery']
  subdir(subject)
endforeach
