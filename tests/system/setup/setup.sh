# For the tests of cratond init and join; sourced after cluster.sh. The nodes live in "$nodes", as the calling user, and listen on the loopback.
export HOME=$dir/home
unset CRATON_CONF CRATON_ADMIN_CONF CRATON_AUTHORITY SOFTHSM2_CONF SUDO_USER
mkdir "$HOME"
umask 077
nodes="$dir/it's 100% \"new\";"
authority=$HOME/craton-authority
declare -A raft_ports client_ports

# place_node NAME: sets $place to the options for that node's folder and ports.
place_node() {
	if [ -z "${raft_ports[$1]:-}" ]; then
		reserve_port "raft_ports[$1]"
		reserve_port "client_ports[$1]"
	fi
	place=(--dir "$nodes" --name "$1" --listen 127.0.0.1 --port "${raft_ports[$1]}" --client-port "${client_ports[$1]}" --http-port off)
}

# The process that holds the lock of the node in the background, if there is one.
background_pid() {
	LD_PRELOAD='' python3 -ISc '
import fcntl, os, struct, sys
if os.path.exists(sys.argv[1]):
    query = struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0)
    kind, _, _, _, pid = struct.unpack("hhqqi", fcntl.fcntl(os.open(sys.argv[1], os.O_RDONLY), fcntl.F_GETLK, query))
    print(pid if kind != fcntl.F_UNLCK else "")
' "$nodes/$1/state/background"
}
has_ended() { [ -z "$(background_pid "$1")" ]; }
end_node() {
	local pid
	pid=$(background_pid "$1")
	[ -z "$pid" ] || kill "-${2:-TERM}" "$pid"
	until_true "node $1 ends" has_ended "$1"
}
forget_nodes() {
	local name
	for name in "${!raft_ports[@]}"; do end_node "$name" KILL; done
	rm -rf "$nodes" "$authority"
}
finish_setup() {
	local status=$?
	stop_started
	[ $status = 0 ] || tail -n 5 "$nodes"/*/state/cratond.log 2>/dev/null
	forget_nodes
	rm -rf "$dir"
	exit $status
}
trap finish_setup EXIT

# cratond_on NAME ARGUMENT...: runs cratond with the settings of this node of $nodes. Its stdin is /dev/null.
cratond_on() { "$cratond" -c "$nodes/$1/cratond.conf" "${@:2}" </dev/null; }
node_serves() { "$craton" status 2>&1 | grep -qE "^$1 .* serving "; }

list_files() { find "$nodes" "$authority" \( -name state -o -name tokens \) -prune -o -type f -printf '%p %m %i %T@\n' | sort; }
create_slot() { CRATON_PIN=123456 CRATON_SO_PIN=12345678 must_run "$craton" slot create --label "$1" --allow everyone; }

find_module() { sed -n 's/^module = //p' "$nodes/$1/cratond.conf"; }
# use_token NAME ARGUMENT...: pkcs11-tool on the token that --softhsm has made for that node.
use_token() {
	SOFTHSM2_CONF=$nodes/$1/softhsm2.conf PIN=$(<"$nodes/$1/token.pin") LD_PRELOAD='' \
		pkcs11-tool --module "$(find_module "$1")" --token-label "craton-$1" --login --pin env:PIN "${@:2}"
}
list_domain_keys() { use_token "$1" --list-objects 2>&1 | grep -oE 'craton domain (closed|open|mac|pair)' | sort; }

# start_join NAME OPTION...: sets $join to the process of a cratond join that has shown its code.
start_join() {
	place_node "$1"
	: >"$dir/code"
	"$cratond" join "${place[@]}" "${@:2}" >"$dir/code" 2>"$dir/join.out" &
	join=$!
	started+=($join)
	until_true "join shows its code, or ends" eval '[ -s "$dir/code" ] || ! kill -0 $join 2>/dev/null'
	[ -s "$dir/code" ] || { cat "$dir/join.out"; fail "cratond join $*"; }
	head -n 1 "$dir/code" >"$dir/code-only"
}

# with_sponsor_pin COMMAND...: gives the command the SO PIN that --softhsm has chosen for the first member in admin.conf, unless the test has set another.
with_sponsor_pin() {
	local file
	file=$nodes/$(sed -n '/^\[member /{s/^.member \(.*\).$/\1/p;q}' "${CRATON_AUTHORITY:-$authority}/admin.conf" 2>/dev/null)/token.so-pin
	if [ -n "${CRATON_TOKEN_SO_PIN:-}" ] || [ ! -e "$file" ]; then "$@"; else CRATON_TOKEN_SO_PIN=$(<"$file") "$@"; fi
}
add_member() { with_sponsor_pin "$craton" member add "$1" --address "127.0.0.1:${raft_ports[$1]}" --code-file "$dir/code-only" "${@:2}"; }

# add_node NAME OPTION...: cratond join and craton member add.
add_node() {
	start_join "$@"
	must_run add_member "$1"
	await_end $join || { cat "$dir/join.out"; fail "cratond join $*"; }
}
