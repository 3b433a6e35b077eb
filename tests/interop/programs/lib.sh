# The common part of the clients' tests; sourced. `with-slot` has made a slot: MODULE, PIN, SOPIN and TOKEN are in the
# environment. A test works in a folder of its own, which is also its HOME, and tells each check in a line.
# shellcheck source=tests/support/shell.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../support/shell.sh"
cd "$dir" || exit 1
export HOME=$dir
url="pkcs11:token=$TOKEN"
checks_failed=0
checking="the start"

finish() {
	local status=$?
	stop_started
	[ $checks_failed = 0 ] || { echo "$checks_failed checks failed"; status=1; }
	rm -rf "$dir"
	exit $status
}
trap finish EXIT
trap 'fail "no end of: $checking"' TERM

# check WHAT COMMAND...: the command is most often a function, of which every line must succeed. What it served ends with it.
check() {
	checking=$1
	shift
	(
		trap stop_started EXIT
		set -e
		"$@"
	) >"$dir/said" 2>&1 </dev/null &
	if wait $!; then
		passed "$checking"
	else
		checks_failed=$((checks_failed + 1))
		echo "FAILED: $checking"
		tail -n 20 "$dir/said" | sed 's/^/    /'
	fi
}

# absent GREP-ARGUMENTS...: no line is like that, and all of it could be read. (`set -e` takes no notice of a command after `!`.)
absent() {
	grep "$@" && return 1
	[ $? = 1 ]
}

# Whether Debian's release has the program at all is known: docs/clients.md names those that it may lack.
needs() {
	local program
	for program; do
		command -v "$program" >/dev/null || fail "$program is not installed; see scripts/install-dependencies"
	done
}

tool() { timeout 60 pkcs11-tool --module "$MODULE" --token-label "$TOKEN" "$@"; }
user() { tool --login --pin env:PIN "$@"; }

# restrict_to RIGHTS: until the end of the check, programs are a client with these rights, over TLS, in a slot that requires a login.
restrict_to() {
	local craton=$CRATON_BUILD/craton conf=$CRATON_CLUSTER/certificates/client-$1.conf
	[ -e "$conf" ] || "$craton" dev client "$1" --dir "$CRATON_CLUSTER"
	"$craton" -c "$CRATON_CLUSTER/admin.conf" slot access "$TOKEN" --allow client:app,client:use=use,client:sign=sign --yes
	"$craton" -c "$CRATON_CLUSTER/admin.conf" slot set "$TOKEN" --require-login yes
	export CRATON_CONF=$conf
	grep -F "with the rights \`$1\`" <("$craton" doctor -c "$conf")
	CRATON_PIN=$PIN refused "$craton" key create refused -c "$conf" 2>"$dir/refusal"
	grep CKR_SESSION_READ_ONLY "$dir/refusal"
}

# The public key with an id, as PEM.
public_key() { user --read-object --type pubkey --id "$1" --output-file "$2.der" && openssl pkey -pubin -inform DER -in "$2.der" -out "$2"; }

listens_at() { /usr/bin/python3 -c 'import socket, sys; socket.socket(socket.AF_UNIX).connect(sys.argv[1])' "$1" 2>/dev/null; }

# serve PROGRAM...: in the background; it ends with the check.
serve() {
	"$@" </dev/null &
	started+=($!)
}
