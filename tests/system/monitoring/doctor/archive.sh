# The cases of `craton debug`; sourced by findings.

# A journal that has what the programs said about the settings.
mkdir bin
printf '#!/bin/sh\ncat "%s/journal"\n' "$dir" >bin/journalctl
chmod +x bin/journalctl
: >journal

# Every PIN, secret and private key of the cluster, in pieces of 16 characters.
awk 1 "$cluster"/slot.*pin "$cluster"/*/{token.*pin,cluster.secret,key.pem} "$cluster"/certificates/*.key |
	grep -v '^-----' | fold -w 16 | grep -E '.{8}' >secrets
grep -qF "${CRATON_PIN:0:16}" secrets && [ "$(wc -l <secrets)" -gt 40 ] || fail "the list of secrets is incomplete"
printf '%s\n' 'PRIVATE KEY-----M' Hidden >>secrets

collect() { # collect [OPTION]...: into craton-debug/
	PATH=$dir/bin:$PATH "$craton" debug debug.tar --force "$@" >debug.out 2>&1 || { cat debug.out; fail "craton debug"; }
	rm -rf craton-debug
	tar -xf debug.tar || fail "tar cannot read the archive"
	! grep -raF -f secrets craton-debug debug.tar debug.out || fail "a secret is in the archive"
}
archive_has() { grep -qE -- "$2" "craton-debug/$1" || { cat "craton-debug/$1"; fail "$1 lacks: $2"; }; }
collects_cluster() { collect "$@" && [ -e craton-debug/node-b/events.log ] && [ -e craton-debug/cluster/slots.json ]; }

check_archive_of_running_cluster() {
	"$craton" slot create --label "$CRATON_SO_PIN" >/dev/null || fail "slot create"
	until_true "the archive has the cluster's files" collects_cluster
	[ "$(stat -c %a debug.tar)" = 600 ] || fail "others can read the archive"
	archive_has node-b/events.log 'info node: ready'
	archive_has node-a/files.txt 'URI:craton:node:a'
	archive_has cluster/slots.json '"label":"\[removed\]"'
	! grep -F '[removed]' craton-debug/*/*.conf || fail "ordinary settings were removed"
	python3 -c 'import json, sys; [json.load(open(name)) for name in sys.argv[1:]]' craton-debug/cluster/*.json || fail "no JSON"
	! "$craton" debug debug.tar 2>/dev/null || fail "a file was replaced without --force"
	CRATON_ADMIN_CONF='' until_true "the nodes' sockets stand in for an administrator's file" collects_cluster
	mkdir -p elsewhere/x && cp "$cluster/craton.conf" elsewhere && : >elsewhere/x/cratond.conf
	collect -c elsewhere/craton.conf
	[ ! -e craton-debug/cluster ] && archive_has not-included.txt CRATON_ADMIN_CONF || fail "a client got an administrator's files"
	passed "the archive of a running cluster"
}

# Each mistake once while it is in the file, and all of them afterwards, when only the journal has them.
check_archive_with_pasted_secrets() {
	local conf=$cluster/a/cratond.conf mistake key
	key=$(grep -v '^-----' "$cluster/certificates/client.key" | tr -d '\n')
	cp "$conf" original.conf
	for mistake in 's/^pin_file = .*/pin_file = Hidden1/' 's/^pin_file = .*/pin_file = Hidden.1 x/' 's/^pin_file = .*/pin = Hidden2/' 's/^uri = .*/&?pin-value=Hidden3/' \
		"s/^secret_file = .*/secret_file = $(cat "$cluster/a/cluster.secret")/" 's/^id = .*/id = Hidden4/' '1i Hidden5 = x' '1i [Hidden6]' \
		's/^uri = .*/&\ninit_arguments = user:Hidden7/; s/^state = .*/& # Hidden8/; 1i # PIN Hidden9' '$a[environment HSM]\nvalue = Hidden10' \
		"s|^key = .*|key = $key|" "\$r $cluster/a/key.pem" "s/^name = .*/name = $(cat "$cluster/a/token.pin")/"; do
		sed "$mistake" original.conf >"$conf"
		"$cratond" -c "$conf" --check >>journal 2>&1
		collect
	done
	cp original.conf "$conf"
	grep -q Hidden journal || fail "no message quotes a pasted secret"
	cat "$cluster/certificates/client.key" >>"$cluster/certificates/client.pem"
	CRATON_TOKEN_SO_PIN=Hidden11 CRATON_OTHER=Hidden12 CRATON_MODULE=Hidden13 DATABASE_URL=Hidden14 collect
	archive_has node-a/cratond.log 'node: ready'
	archive_has journal/cratond.log 'cratond.conf:[0-9]+: \[removed\]'
	archive_has doctor.txt 'ERROR +member a'
	for mistake in "s|^key = .*|key = $key|" 's/^key = .*/key = "Hidden 15"/' 's/^address = .*/address = Hidden16/' '$a[slot]\npin = Hidden17'; do
		sed "$mistake" "$cluster/craton.conf" >"$cluster/pasted.conf"
		collect -c "$cluster/pasted.conf"
	done
	cp "$cluster/a/key.pem" "$cluster/pasted.conf"
	collect -c "$cluster/pasted.conf"
	collect -c "$cluster/slot.pin"
	passed "no pasted secret is in the archive, with all nodes down"
}
