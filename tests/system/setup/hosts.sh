# shellcheck shell=bash disable=SC2154
# Hosts as network namespaces on one bridge, with no way out; sourced first. The test's own namespace is the administrator's machine.
if [ -z "${HOSTS_NAMESPACE:-}" ]; then
	for flags in -nm -rnm; do unshare "$flags" true 2>/dev/null && HOSTS_NAMESPACE=yes exec unshare "$flags" "$0" "$@"; done
fi
. "$(dirname "$0")/../../support/cluster.sh"
[ -n "${HOSTS_NAMESPACE:-}" ] || skip "${0##*/}" "needs a network namespace"
skip_without ip
. "$tests/system/setup/setup.sh"
declare -A host_pids

must_run ip -batch - <<'END'
link set lo up
link add lan up type bridge
address add 192.0.2.100/24 dev lan
address add 2001:db8::100/64 dev lan nodad
END
echo "127.0.0.1 localhost" >"$dir/hosts"
mount --bind "$dir/hosts" /etc/hosts || fail "no names of its own"

# on HOST COMMAND...: without a terminal.
on() { nsenter --net --target "${host_pids[$1]}" setsid -w "${@:2}" </dev/null; }
has_namespace() { [ "$(readlink "/proc/$1/ns/net")" != "$(readlink /proc/$$/ns/net)" ]; }

# add_host NAME NUMBER: hsm-NAME, with the addresses 192.0.2.NUMBER and 2001:db8::NUMBER.
add_host() {
	unshare --net sleep infinity &
	host_pids[$1]=$!
	started+=("$!")
	raft_ports[$1]=7410
	mkdir -p "$nodes" && ln -s "hsm-$1/$1" "$nodes/$1" # where setup.sh looks for the node
	until_true "host $1 has a namespace" has_namespace "${host_pids[$1]}"
	ip link add "to-$1" up master lan type veth peer eth netns "${host_pids[$1]}" || fail "no link to $1"
	printf '%s\n' "link set lo up" "link set eth up" "address add 192.0.2.$2/24 dev eth" "address add 2001:db8::$2/64 dev eth nodad" >"$dir/batch"
	must_run on "$1" ip -batch "$dir/batch"
	echo "192.0.2.$2 hsm-$1" >>"$dir/hosts"
}

# set_up init|join NAME OPTION...
set_up() { on "$2" "$cratond" "$1" --dir "$nodes/hsm-$2" --name "$2" --http-port off "${@:3}"; }

has_shown_code() { [ -s "$dir/code" ] || ! kill -0 "$join" 2>/dev/null; }

# begin_join NAME OPTION...: sets $join to a cratond join that has shown its code.
begin_join() {
	: >"$dir/code"
	nsenter --net --target "${host_pids[$1]}" "$cratond" join --dir "$nodes/hsm-$1" --name "$1" --http-port off "${@:2}" >"$dir/code" 2>"$dir/join.out" </dev/null &
	join=$!
	started+=("$join")
	until_true "join shows its code, or ends" has_shown_code
	[ -s "$dir/code" ] || { cat "$dir/join.out"; fail "cratond join $*"; }
}

# begin_add NAME ADDRESS: sets $add to a craton member add.
begin_add() {
	"$craton" member add "$1" --address "$2" --code-file "$dir/code" --through a --so-pin-file "$nodes/a/token.so-pin" >"$dir/add.out" 2>&1 </dev/null &
	add=$!
	started+=("$add")
}
await_both() { { await_end "$add" && await_end "$join"; } || { cat "$dir/add.out" "$dir/join.out"; fail "the node has not joined"; }; }
await_text() { until_true "$1 says: $2" grep -qF -- "$2" "$dir/$1.out"; } # await_text add|join TEXT
status_says() { "$craton" status 2>&1 | tee "$dir/out" | grep -qF -- "$1"; }
is_recorded() { "$craton" member list 2>&1 | tr -s ' ' | grep -qF -- "$1"; }
is_well() { "$craton" status >"$dir/out" 2>&1; }
has_no_warning() { ! grep -h warning "$@" | grep -v ML-KEM || fail "a warning, although the addresses are right"; }
