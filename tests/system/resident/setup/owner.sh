# The common part of these tests; sourced. An owner's token is the SoftHSM of make_hsm, and has the label of its node.
# shellcheck shell=bash source=tests/support/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../support/cluster.sh"
# shellcheck source=tests/system/setup/setup.sh
. "$tests/system/setup/setup.sh"
# shellcheck source=tests/system/tokens/operator.sh
. "$tests/system/tokens/operator.sh"
skip_without softhsm2-util pkcs11-tool openssl
standin=$CRATON_BUILD/tests/support/standin/standin-token.so
openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$dir/ca.key" || fail "a key"
head -c 32 /dev/urandom >"$dir/digest"

# owner NAME ARGUMENT...: pkcs11-tool on that token.
owner() { SOFTHSM2_CONF=$dir/hsm-$1/softhsm2.conf pkcs11-tool --module "$standin" --token-label "$1" --login --pin user-pin "${@:2}"; }

# make_owned_hsm NAME PROFILE: make_hsm, with the pair root-ca, a wrapping key and a data object. Sets $second to the options for a second token.
make_owned_hsm() {
	make_hsm "$1" "$2"
	SOFTHSM2_CONF=$dir/hsm-$1/softhsm2.conf must_run softhsm2-util --import "$dir/ca.key" --token "$1" --pin user-pin --label root-ca --id 01
	must_run owner "$1" --keygen --key-type AES:32 --label kek --usage-wrap --usage-decrypt --sensitive
	must_run owner "$1" --write-object "$dir/digest" --type data --label note
	sha256sum "$dir/hsm-$1"/tokens/*/*-*.object >>"$dir/owned" || fail "the token $1 has no objects"
	# shellcheck disable=SC2034
	second=(--softhsm --resident-module "$standin" --resident-token "$1" --resident-pin-file "$dir/pin"
		--resident-environment "SOFTHSM2_CONF=$dir/hsm-$1/softhsm2.conf" --resident-environment "CRATON_STANDIN=$2")
}

# SoftHSM keeps each object in a file, with a count of its changes.
check_owned_objects() {
	must_run sha256sum --check "$dir/owned"
	passed "each of the owner's $(wc -l <"$dir/owned") objects is as it was"
}

on() { setsid -w "$cratond" -c "$nodes/$1/cratond.conf" "${@:2}" </dev/null; } # on NODE ARGUMENT...
init() { place_node a && setsid -w "$cratond" init "${place[@]}" --address 127.0.0.1 "$@"; }
run_node() {
	"$cratond" -c "$nodes/$1/cratond.conf" --background >>"$dir/$1.log" 2>&1 &
	started+=("$!")
	until_true "node $1 answers" answers_as_member "$1"
}

# write_conf NODE: the settings of a client of this node alone. A test may set $slot and $socket.
write_conf() { printf '[slot]\nid = %s\n[member %s]\naddress = unix:%s\n[members]\nlearn = no\n' "${slot:-1}" "$1" "${socket:-$dir/$1.socket}" >"$dir/only.conf" && ln -sf "$nodes/$1/socket" "$dir/$1.socket"; }
answers_as_member() { write_conf "$1" && "$craton" -c "$dir/only.conf" slot list >/dev/null 2>&1; }

# signs_on NODE: an application that knows only this node gets a signature of root-ca, which OpenSSL accepts.
signs_on() {
	write_conf "$1"
	CRATON_CONF=$dir/only.conf must_run pkcs11-tool --module "$CRATON_BUILD/libcraton-pkcs11.so" --token-label ca --login --pin 123456 \
		--sign --id 01 --mechanism ECDSA --signature-format openssl --input-file "$dir/digest" --output-file "$dir/signature"
	must_run openssl pkeyutl -verify -inkey "$dir/ca.key" -in "$dir/digest" -sigfile "$dir/signature"
}
serves_key() { on "$1" offers 2>&1 | grep -q '"root-ca".*: attached'; }
await_signature() { until_true "node $1 serves root-ca" serves_key "$1" && signs_on "$1"; }

attach_root_ca() {
	create_slot ca
	must_run on a offer pkcs11:object=root-ca --slot ca
	says "craton key attach root-ca --slot ca"
	must_run "$craton" key attach root-ca --slot ca
}
