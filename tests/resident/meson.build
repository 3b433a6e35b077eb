# Resident keys (docs/resident.md) on real clusters.
foreach subject : ['keys', 'second', 'setup', 'guards', 'commands', 'failover', 'recovery', 'tpm']
  subdir(subject)
endforeach
