foreach room : ['base', 'wire', 'pki', 'status', 'backup', 'raft', 'store', 'backend', 'node', 'ha', 'pkcs11', 'cli', 'mariadb']
  if fs.exists(room / 'meson.build')
    subdir(room)
  endif
endforeach
