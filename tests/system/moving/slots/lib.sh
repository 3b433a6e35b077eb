# shellcheck shell=bash
# Several slots in one process; sourced. A test has the clusters `one` and `two`, each with one node. Each slot has a name, which is its label, the
# label of its key pair, and the stem of its files. Its PIN is pin-NAME.
. "$(dirname "${BASH_SOURCE[0]}")/../../../support/cluster.sh"
module=$CRATON_BUILD/libcraton-pkcs11.so
silent_pid=
cd "$dir" || exit 1
export HOME=$dir
umask 077
echo data >data

destroy_clusters() {
	local status=$?
	[ -z "$silent_pid" ] || kill -CONT "$silent_pid"
	"$craton" dev destroy --dir "$dir/two" >/dev/null 2>&1
	cluster=$dir/one
	(exit $status)
	finish
}
trap destroy_clusters EXIT

# A program that sits out `wait` does not end in time.
run_program() { must_run timeout "$patience_seconds" "$@"; }
run_tool() { run_program pkcs11-tool --module "$module" "$@"; }

prepare_slot() { # prepare_slot NAME: the slot of $CRATON_CONF
	run_tool --init-token --label "$1" --so-pin env:CRATON_SO_PIN
	run_tool --login --login-type so --so-pin env:CRATON_SO_PIN --init-pin --new-pin "pin-$1"
	run_tool --login --pin "pin-$1" --keypairgen --key-type rsa:2048 --id 01 --label "$1" --usage-sign
	run_tool --read-object --type pubkey --id 01 --output-file "$1.der"
}

create_cluster() { # create_cluster NAME
	cluster=$dir/$1
	start_cluster 1 --transport tls
	unset CRATON_ADMIN_CONF
	prepare_slot "$1"
	printf '\n[recovery]\nwait = 60m\n' >>"$CRATON_CONF"
}

list_client() { # list_client NAME FILE: in the settings of `one`, which programs use from now on
	export CRATON_CONF=$dir/one/craton.conf
	printf '\n[client %s]\nfile = %s\n' "$1" "$2" >>"$CRATON_CONF"
}

verify_signature() { # verify_signature NAME
	must_run openssl dgst -sha256 -keyform DER -verify "$1.der" -signature "$1.sig" data
	rm "$1.sig"
}

sign_with_tool() { # sign_with_tool NAME...
	local name
	for name; do
		run_tool --token-label "$name" --login --pin "pin-$name" --sign --mechanism SHA256-RSA-PKCS --id 01 --input-file data --output-file "$name.sig"
		verify_signature "$name"
	done
}

while_silent() { # while_silent CLUSTER COMMAND...
	silent_pid=$(cluster=$dir/$1 node_pid a)
	kill -STOP "$silent_pid" || fail "the node of $1 cannot be stopped"
	"${@:2}"
	kill -CONT "$silent_pid"
	silent_pid=
}

while_dead() { # while_dead CLUSTER COMMAND...
	cluster=$dir/$1 kill_node a
	"${@:2}"
	cluster=$dir/$1 start_node a
}
