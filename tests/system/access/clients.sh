# The common part of the tests of `craton client` and `craton certificate issue`; sourced after cluster.sh.
admin() { "$craton" "$@" --conf "$cluster/admin.conf" </dev/null; }

check_equal() { [ "$2" = "$3" ] || fail "$1: \"$2\", not \"$3\""; } # check_equal WHAT ACTUAL EXPECTED
says() { grep -qF -- "$1" "$dir/out" || { cat "$dir/out"; fail "the output lacks: $1"; }; }
refused() { # refused TEXT COMMAND...
	! "${@:2}" >"$dir/out" 2>&1 || fail "accepted: ${*:2}"
	says "$1"
}
unpack() { mkdir -p "$1" && tar -xpf "$1.tar" -C "$1" || fail "unpacking $1.tar"; }
check_doctor() { must_run env CRATON_CONF="$1/craton.conf" "$craton" doctor; }

# client_fact NAME EXPRESSION: a Python expression about the client `c` of `craton client list --json`.
client_fact() {
	admin client list --json | python3 -c 'import json, sys
print(*[eval(sys.argv[2]) for c in json.load(sys.stdin)["clients"] if c["name"] == sys.argv[1]])' "$@"
}
has_client_fact() { [ "$(client_fact "$1" "$2")" = "$3" ]; }
access_list() { admin slot list | awk -v label="$1" '$2 == label { print $NF }'; }
