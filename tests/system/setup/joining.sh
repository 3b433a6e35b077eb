# Hosts that join a `craton dev` cluster by a code; sourced after cluster.sh. A host's folder is $dir/NAME.
declare -A ports=() joiners=() nodes=()
member() { "$craton" -c "${admin_conf:-$cluster/admin.conf}" member "$@"; }

# make_host NAME [MODULE]: settings, a TLS key and an empty token, but no certificate, authority or cluster secret.
make_host() {
	local host=$dir/$1 port client_port
	reserve_port port
	reserve_port client_port
	ports[$1]=$port
	mkdir -m 700 "$host" "$host/tokens"
	cp "$cluster"/a/{token.pin,token.so-pin} "$host"
	echo "directories.tokendir = $host/tokens" >"$host/softhsm2.conf"
	init_token "$host/softhsm2.conf" "craton-$1"
	(umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$host/node.key") || fail "a key for $1"
	cat >"$host/cratond.conf" <<-CONF
		[node]
		name = $1
		state = state
		[raft]
		listen = 127.0.0.1:$port
		[tls]
		authority = authority.pem
		certificate = node.pem
		key = node.key
		[token]
		module = ${2:-$(sed -n 's/^module = //p' "$cluster/a/cratond.conf")}
		uri = pkcs11:token=craton-$1
		pin_file = token.pin
		[environment SOFTHSM2_CONF]
		value = $host/softhsm2.conf
		[listen]
		unix = socket
		tls = 0.0.0.0:$client_port
		[http]
		listen = off
	CONF
}

start_join() { # start_join NAME: its code appears in $dir/NAME.code
	: >"$dir/$1.code"
	"$tests/support/with-prime-pool" "$cratond" -c "$dir/$1/cratond.conf" join --so-pin-file "$dir/$1/token.so-pin" </dev/null >"$dir/$1.code" 2>"$dir/$1.join" &
	joiners[$1]=$!
	started+=("$!")
}
shows_code() { grep -qE '^[0-9A-Z]{8}(-[0-9A-Z]{8}){7}$' "$dir/$1.code" || { kill -0 "${joiners[$1]}" 2>/dev/null || { cat "$dir/$1.join"; fail "cratond join"; }; false; }; }
await_code() { until_true "host $1 shows its code" shows_code "$1"; }
is_folder_free() { flock -n "$dir/$1/state/node.lock" true; }
kill_join() {
	kill -KILL "${joiners[$1]}" && wait "${joiners[$1]}" 2>/dev/null
	until_true "the process behind cratond join ends, too" is_folder_free "$1"
}
await_join() { # await_join NAME: the node stays in the background
	wait "${joiners[$1]}" || { cat "$dir/$1.join" "$dir/$1/state/cratond.log"; fail "cratond join on $1"; }
	nodes[$1]=$(sed -n 's/.*as process \([0-9]*\) .*/\1/p' "$dir/$1.join")
	started+=("${nodes[$1]}")
}
stop_host() { kill "${nodes[$1]}" && until_true "node $1 ends" is_folder_free "$1"; }

# add NAME [OPTION...]: a later option overrides an earlier one.
add() {
	member add "$1" --address "127.0.0.1:${ports[$1]}" --code-file "$dir/$1.code" --so-pin-file "$cluster/a/token.so-pin" --through a "${@:2}" </dev/null
}

# must_refuse_on_stderr TEXT COMMAND...: the text must be on stderr, which is left in $dir/err.
must_refuse_on_stderr() {
	refused "${@:2}" >"$dir/out" 2>"$dir/err" || fail_with_output "not refused: ${*:2}" "$dir/err"
	says "$1" "$dir/err"
}

has_nothing() { [ ! -e "$dir/$1/cluster.secret" ] && [ ! -e "$dir/$1/authority.pem" ] || fail "host $1 got the cluster's files"; }
