# For the tests of `craton key`; sourced after cluster.sh. The current folder is $dir.
. "$tests/system/tokens/operator.sh"

key() { must_run "$craton" key "$@"; }

# must_refuse_key TEXT VERB ARGUMENT...: `craton key` ends with status 1 and has the text on stderr. A refused unwrap must print nothing.
must_refuse_key() {
	must_exit 1 "$1" run_key_into "$dir/refused" "${@:2}"
	[ "$2" != unwrap ] || [ ! -s "$dir/refused" ] || fail "key ${*:2} has printed something"
}
run_key_into() { "$craton" key "${@:2}" >"$1"; } # run_key_into FILE VERB ARGUMENT...

wrap() { "$craton" key wrap "$1" <"$2" >"$3" 2>"$dir/out" || { cat "$dir/out"; fail "key wrap $1 <$2"; }; } # wrap LABEL PLAIN FILE
unwraps_to() { # unwraps_to PLAIN FILE [ARGUMENT...]
	"$craton" key unwrap "${@:3}" <"$2" >"$dir/unwrapped" && cmp "$1" "$dir/unwrapped" || fail "$2 does not unwrap to $1"
}
version_of() { echo $((16#$(cut -c 22-29 "$1"))); } # version_of FILE

open_from_escrow() { # open_from_escrow FOLDER PRIVATE-KEY FILE
	local id iv data secret
	read -r _ id iv data <"$3"
	secret=$(openssl pkeyutl -decrypt -pkeyopt rsa_padding_mode:oaep -inkey "$2" -in "$1"/*-"$id"-*.escrow | od -An -v -tx1 | tr -d ' \n')
	echo "$data" | openssl base64 -d -A | head -c -16 | openssl enc -d -aes-256-ctr -K "$secret" -iv "${iv}00000002"
}

start_on_standin() { # start_on_standin PROFILE
	start_cluster 1
	stop_node a
	rm -r "$cluster/a/state"/*
	give_token a "$1"
	must_run "$cratond" -c "$cluster/a/cratond.conf" domain create --level user
	start_node a
	must_run "$craton" slot create --label craton --allow everyone
	until_true "the cluster has the record of its member" has_member_records 1
}

start_on_token() { # start_on_token TOKEN: a cluster of one node
	case $1 in
	softhsm | nss | nss-fips) start_cluster 1 --token "$1" ;;
	*) start_on_standin "$1" ;;
	esac
}
