# An operator's routine work on real clusters, beside running applications.
foreach subject : ['access', 'votes', 'timers', 'checkup', 'replace', 'messages']
  subdir(subject)
endforeach
