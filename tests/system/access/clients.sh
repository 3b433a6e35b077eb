# The common part of the tests of `craton client` and `craton certificate issue`; sourced after cluster.sh.
exec </dev/null # when a test is run by hand, craton must not find a terminal to ask on

unpack() { mkdir -p "$1" && tar -xpf "$1.tar" -C "$1" || fail "unpacking $1.tar"; }
check_doctor() { must_run env CRATON_CONF="$1/craton.conf" "$craton" doctor; }

# client_fact NAME EXPRESSION: a Python expression about the client `c` of `craton client list --json`.
client_fact() {
	admin client list --json | python3 -c 'import json, sys
print(*[eval(sys.argv[2]) for c in json.load(sys.stdin)["clients"] if c["name"] == sys.argv[1]])' "$@"
}
has_client_fact() { [ "$(client_fact "$1" "$2")" = "$3" ]; }
access_list() { admin slot list | awk -v label="$1" 'NR == 1 { column = index($0, "ACCESS") } $2 == label { $0 = substr($0, column); print $1 }'; }
