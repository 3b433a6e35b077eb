# The common part of the recipes' tests; sourced. `recipe` is the heading in docs/clients.md from which a test takes its settings and commands.
# The test starts again on a private host, beside three nodes with tokens of the kind `node_token`. Its program finds the installed client
# without an environment variable.
# shellcheck shell=bash
if [ -z "${ON_PRIVATE_HOST:-}" ]; then
	exec "$(dirname "$0")/with-host" "$(dirname "$0")/../with-slot" 3 --tls --token "${node_token:-softhsm}" "$0" "$@"
fi
# shellcheck source=../lib.sh
. "$(dirname "$0")/../lib.sh"
page=$top/docs/clients.md
MODULE=/usr/lib/craton/libcraton-pkcs11.so
unset CRATON_CONF CRATON_ADMIN_CONF CRATON_MODULE CRATON_PIN
chmod 755 "$dir"

# read_block TEXT [HEADING]: the section's first block of code that contains or follows this text.
read_block() {
	local block
	block=$(awk -v RS= -v heading="## ${2:-${recipe:?}}" -v text="$1" '
		/^## / { inside = $0 == heading }
		inside && index($0, text) { found = 1 }
		inside && found && /^    / { print; exit }' "$page")
	[ -n "$block" ] || fail "docs/clients.md has no block for \"$1\""
	sed "s/^    //; s|\bMODULE\b|$MODULE|; s/the PIN/$PIN/" <<<"$block"
}

write_file() {
	mkdir -p "${1%/*}"
	read_block "\`$1\`" >"$1"
}

# run_block USER TEXT [HEADING]
run_block() {
	local commands
	commands=$(read_block "${@:2}") || return
	run_as "$1" bash -ec "$commands"
}

run_as() { setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
serve_as() { serve setpriv --reuid "$1" --regid "$1" --clear-groups "${@:2}"; }
run_admin() { craton -c "$CRATON_CLUSTER/admin.conf" "$@"; }
run_dev() { "$CRATON_BUILD/craton" dev "$@" --dir "$CRATON_CLUSTER"; }
run_key() { CRATON_PIN=$PIN craton key "$@" -c "$CRATON_CLUSTER/craton.conf" --module $MODULE; }
read_rights() { grep -m 1 "^| .*$recipe" "$page" | cut -d '`' -f 2; }
set_rights() { run_admin slot access "$TOKEN" --add "client:web=$1"; }

# install_client USER [--server]: the client `web`, with the rights that the page's table gives to the program.
install_client() {
	id "$1" || useradd --system --user-group "$1"
	run_admin slot access "$TOKEN" --allow client:app --yes
	run_admin client add web --slot "$TOKEN" --rights "$(read_rights)" --output web.tar
	craton client install web.tar --user "$1" "${2:---no-server}"
	run_as "$1" craton doctor | grep -F "with the rights \`$(read_rights)\`"
}

# install_program NAME: a program that programs/build has built.
install_program() {
	install -t /usr/bin "$CRATON_BUILD/programs/bin/$1" || fail "run tests/interop/programs/recipes/programs/build $CRATON_BUILD/programs"
}

# run_with_all_rights COMMANDS: the page's commands that create a key, on a client with the rights `all`.
run_with_all_rights() { CRATON_CONF=$CRATON_CLUSTER/craton.conf CRATON_PIN=$PIN bash -ec "${1:?}"; }

# create_marked_key LABEL: the page's key for a program that knows only the label. It refuses a rotation.
create_marked_key() {
	run_with_all_rights "$(read_block "key create $1")"
	refused run_key rotate "$1" --yes 2>refusal
	grep -e '--rotation allow' refusal
}

# issue_certificate NAME [PURPOSE]: NAME.pem for the key NAME.pub, from the authority ca.pem.
issue_certificate() {
	[ -e ca.pem ] || openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=CA -keyout ca.key -out ca.pem
	printf '%s\n' "subjectAltName = DNS:$1.example.org" "extendedKeyUsage = ${2:-serverAuth, clientAuth}" >extensions
	openssl x509 -new -force_pubkey "$1.pub" -subj "/CN=$1.example.org" -extfile extensions -CA ca.pem -CAkey ca.key -out "$1.pem"
}

# create_key LABEL TYPE [PURPOSE]: a key with its certificate in the slot, in place of an earlier one. The file LABEL.id has its id.
create_key() {
	[ ! -e "$1.id" ] || run_key destroy "$1" --yes
	run_key create "$1" --type "$2" | sed -n 's/.*, id //p' >"$1.id"
	run_key show "$1" --public >"$1.pub"
	issue_certificate "$1" "${@:3}"
	run_key import "$1.pem"
	cp "$1.pem" /etc/ssl
}

# The other end of a tunnel has its key in a file.
create_peer_key() {
	openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out peer.key
	openssl pkey -in peer.key -pubout -out peer.pub
	issue_certificate peer
}

# await_server COMMAND...: waits until the command succeeds, and fails if the last server has ended.
await_server() { until_true "$*" probe_server "$@"; }
probe_server() {
	"$@" && return
	kill -0 "${started[-1]}" || fail "the server has ended before: $*"
	return 1
}

# Each node is killed in turn, so the program loses the one that it uses.
repeat_without_each_node() {
	local node
	"$@"
	for node in a b c; do
		run_dev kill $node
		"$@"
		run_dev start $node
	done
}

fetch_page() {
	local version
	for version in 1.2 1.3; do
		curl -sS --max-time 120 --noproxy '*' --tlsv$version --tls-max $version --cacert ca.pem https://web.example.org:8443/ | grep -x served
	done
}
