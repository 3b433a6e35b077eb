# shellcheck shell=bash
# The common part of these tests; sourced. CRATON_CLUSTER is the folder of a dev cluster.
craton() { "$CRATON_BUILD/craton" "$@"; }
dev() { craton dev "$@" --dir "$CRATON_CLUSTER"; }
offer() { "$CRATON_BUILD/cratond" -c "$CRATON_CLUSTER/$1/cratond.conf" offer "$2" --slot craton; } # offer NODE URI

# at_token NODE COMMAND...: runs the command with the variables of the node's second token.
# shellcheck source=/dev/null
at_token() { (. "$CRATON_CLUSTER/$1/resident/env" && "${@:2}"); }
token_pin() { cat "$CRATON_CLUSTER/$1/resident/token.pin"; }
ptool() { at_token "$1" tpm2_ptool "${@:2}" --label resident --userpin "$(token_pin "$1")"; } # ptool NODE ARGUMENT...
import_key() { ptool "$1" import --algorithm "$2" --privkey "$3" --key-label "$4" "${@:5}"; } # import_key NODE ALGORITHM FILE LABEL [OPTION...]
query_store() { sqlite3 -readonly "$CRATON_CLUSTER/$1/resident/tokens/tpm2_pkcs11.sqlite3" "$2"; } # query_store NODE SQL

make_key() { # make_key rsa|ecc NAME: writes NAME.key and NAME.pub
	local options=(-algorithm RSA)
	[ "$1" = rsa ] || options=(-algorithm EC -pkeyopt ec_paramgen_curve:P-256)
	openssl genpkey -quiet "${options[@]}" -out "$2.key" && openssl pkey -in "$2.key" -pubout -out "$2.pub"
}

# has_holders LABEL "NODE...": by the directory's list. Reading that does not make the nodes search.
has_holders() {
	craton key list --slot craton --json | python3 -ISc '
import json, sys
found = [sorted(key["holders"]) for key in json.load(sys.stdin)["keys"] if key["label"] == sys.argv[1] and "holders" in key]
sys.exit(found != [sys.argv[2].split()])' "$@"
}
await_holders() { until_true "the holders of $1 are: $2" has_holders "$@"; }

# through NODE COMMAND...: the command's library knows only this member.
through() {
	printf '[member %s]\naddress = unix:%s/socket\n[members]\nlearn = no\n' "$1" "$CRATON_CLUSTER/$1" >"through-$1.conf"
	CRATON_CONF=$PWD/through-$1.conf "${@:2}"
}

# signs ID PUBLIC-KEY [MECHANISM]: the slot's key with this id makes a signature that fits the public key.
signs() {
	head -c 100 /dev/urandom >data &&
		pkcs11-tool --module "$CRATON_MODULE" --pin env:CRATON_PIN --sign --id "$1" -m "${3:-ECDSA-SHA256}" -f openssl -i data -o signature &&
		openssl dgst -sha256 -verify "$2" -signature signature data
}

# await_token NODE: until the node has opened its second token again. The list of holders may be older than the token's loss.
await_token() { until_true "node $1 signs again" signs_quietly_through "$1"; }
signs_quietly_through() { through "$1" signs 31 "$CRATON_CLUSTER/demo.pub" >/dev/null 2>&1; }

signal_simulator() { # signal_simulator NODE SIGNAL
	kill "-$2" "$(pgrep --parent "$(cat "$CRATON_CLUSTER/supervisor.pid")" --full "^swtpm .*/$1/resident/")"
}
