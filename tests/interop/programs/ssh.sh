# shellcheck shell=bash
# Sets up an SSH server that admits the keys in the file `authorized`, and `logs_in`; sourced.
sshd=$(PATH=$PATH:/usr/sbin:/sbin command -v sshd) || fail "sshd is not installed; see scripts/install-dependencies"
needs ssh ssh-add ssh-agent ssh-keygen pkcs11-tool
cat >askpass <<'X'
#!/bin/sh
echo "$PIN"
X
chmod 700 askpass
export SSH_ASKPASS=$PWD/askpass SSH_ASKPASS_REQUIRE=force DISPLAY=:0

# A server for each connection, on its standard input and output: no port, and nobody else's configuration.
ssh-keygen -q -t ed25519 -N '' -f host
[ $EUID != 0 ] || mkdir -p /run/sshd
cat >sshd.conf <<X
HostKey $PWD/host
AuthorizedKeysFile $PWD/authorized
StrictModes no
PasswordAuthentication no
KbdInteractiveAuthentication no
UsePAM no
PidFile none
X
cat >ssh.conf <<X
Host *
ProxyCommand $sshd -i -f $PWD/sshd.conf -E $PWD/sshd.log
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
LogLevel ERROR
X
logs_in() { timeout 60 ssh -F ssh.conf "$@" -- "$(id -un)@slot" echo welcome | grep '^welcome$' || { tail -n 5 sshd.log; false; }; }
