foreach room : ['base', 'wire', 'pki', 'backup', 'raft', 'store', 'backend', 'node', 'ha', 'pkcs11', 'cli']
  if fs.exists(room / 'meson.build')
    subdir(room)
  endif
endforeach
