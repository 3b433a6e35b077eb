# The common part of the system tests; sourced.
# shellcheck source=tests/support/shell.sh
. "$(dirname "${BASH_SOURCE[0]}")/shell.sh"
craton=$CRATON_BUILD/craton
cratond=$CRATON_BUILD/cratond
keys=$CRATON_BUILD/tests/support/programs/keys
teller=$CRATON_BUILD/tests/support/programs/teller
cluster=$dir/cluster

finish() {
	local status=$?
	stop_started
	[ $status != 0 ] && [ -d "$cluster" ] && { status; digests; tail -n 5 "$cluster"/*/log; } 2>/dev/null
	"$craton" dev destroy --dir "$cluster" >/dev/null 2>&1
	rm -rf "$dir"
	exit $status
}
trap finish EXIT

# admin ARGUMENT...: runs craton as the administrator of $cluster. It checks and redirects nothing, so most tests write `must_run admin ...`.
admin() { "$craton" -c "$cluster/admin.conf" "$@"; }

# as NAME ARGUMENT...: runs craton as another administrator, whose files the test has put into $dir/NAME.
as() { "$craton" -c "$dir/$1/admin.conf" "${@:2}"; }

# on_node NODE ARGUMENT...: runs cratond with the settings of this node of $cluster. Its stdin is /dev/null.
on_node() { "$cratond" -c "$cluster/$1/cratond.conf" "${@:2}" </dev/null; }

# slot_tool OPTION...: runs pkcs11-tool with Craton's library, logged in as the user.
slot_tool() { pkcs11-tool --module "$CRATON_MODULE" --login --pin env:CRATON_PIN "$@"; }

start_cluster() { # start_cluster NODES [craton dev start's options]
	"$tests/support/with-prime-pool" "$craton" dev start --nodes "$1" --dir "$cluster" "${@:2}" >"$dir/start.out" 2>&1 || { cat "$dir/start.out"; fail "craton dev start"; }
	. "$cluster/env"
	local count=$1
	[ ! -d "$cluster/w" ] || count=$((count + 1))
	until_true "the cluster has the records of its members" has_member_records "$count"
}
# lift_slot_limits: the slot `craton` then has only the standard's rules, so public token objects need no login.
lift_slot_limits() { must_run admin slot set craton --require-login no --copying-mechanisms allow --max-objects none --max-bytes none; }
# Nodes serve before that, and a record needs a majority.
has_member_records() { [ "$(admin member list --json 2>/dev/null | grep -o '"client_address":"[^"]' | wc -l)" = "$1" ]; }
status() { admin status "$@"; }
is_healthy() { status >/dev/null 2>&1; } # `craton status` succeeds
status_matches() { status "${@:2}" | grep -q -- "$1"; } # status_matches PATTERN [OPTION...]: a line of `craton status` matches
has_finding() { status --json | grep -q "\"code\":\"$1\""; } # has_finding CODE: `craton status` reports this finding
leader() { status | awk '$3 == "leader" && $4 == "serving" { print $1 }'; }
has_leader() { [ "$(leader | wc -l)" = 1 ]; }
# await_leader VARIABLE [NODE]: the name of a leader, other than this node.
await_leader() { until_true "a leader" read_leader "$@"; }
read_leader() { printf -v "$1" %s "$(leader)" && [[ ${!1} =~ ^[a-z]+$ && ${!1} != "${2:-}" ]]; }
transfer_to() { [ "$(leader)" = "$1" ] || { admin transfer "$1" >/dev/null 2>&1; false; }; } # for until_true
state_of() { status | awk -v node="$1" '$1 == node { print $4 }'; }
# What the nodes tell of themselves, "NODE FACT VALUE" a line: counters, and other texts and numbers of --json, but not what they say of each other. It
# is asked again and again by tests that wait, so it costs little.
facts() {
	status --json | sed 's/{"name":"\([^"]*\)","address":/\n\1 /g; s/"peers":\[[^]]*\]//g' | awk 'NR > 1 {
		for (rest = $0; match(rest, /"[a-z_]+":("[^"]*"|[0-9]+)/); rest = substr(rest, RSTART + RLENGTH)) {
			split(substr(rest, RSTART + 1, RLENGTH - 1), pair, /":"?/)
			sub(/"$/, "", pair[2])
			print $1, pair[1], pair[2]
		}
	}'
}
fact() { facts | awk -v of="$1 $2 " 'index($0, of) == 1 { value = substr($0, length(of) + 1) } END { print value ? value : 0 }'; } # fact NODE FACT
has_level() { [ "$(fact a level)" -ge "$1" ]; } # has_level LEVEL: on node a, the version gate is open to this level or a higher one
is_logged() { grep -q "$1" "$cluster"/*/log; }
audited() { until_true "a node logs: $1" is_logged "audit: $1.* client=[cu].* result=${2:-ok}"; } # audited EVENT [RESULT]
kill_node() { "$craton" dev kill "$1" --dir "$cluster" >/dev/null || fail "craton dev kill $1"; }
stop_node() { "$craton" dev stop "$1" --dir "$cluster" >/dev/null || fail "craton dev stop $1"; }
node_pid() { "$craton" dev status --dir "$cluster" | awk -v node="$1" '$1 == node { print $2 }'; }
start_node() { "$craton" dev start "$1" --dir "$cluster" >"$dir/start.out" 2>&1 || { cat "$dir/start.out"; fail "craton dev start $1"; }; }

# The supervisor reserves the nodes' ports. Where a test ends it, the test has to.
reserve_cluster_ports() {
	local port
	for port in $(sed -n 's/^\(listen\|tls\) = 127.0.0.1://p' "$cluster"/*/cratond.conf); do reserve_port port "$port"; done
}

init_token() { # init_token SOFTHSM-CONF LABEL [NODE]: an empty token with the PINs of this node's, or of a's
	local pins=$cluster/${3:-a}/token
	SOFTHSM2_CONF=$1 softhsm2-util --init-token --free --label "$2" --pin "$(cat "$pins.pin")" --so-pin "$(cat "$pins.so-pin")" >/dev/null || fail "a token $2"
}

# only NODE: the application's craton.conf with that one member, in $CRATON_CONF.
only() {
	awk -v node="$1" '/^\[/ { keep = !/^\[member / || $0 == "[member " node "]" } keep' "$cluster/craton.conf" >"$cluster/only-$1.conf"
	printf '\n[members]\nlearn = no\n' >>"$cluster/only-$1.conf"
	export CRATON_CONF=$cluster/only-$1.conf
}
all() { export CRATON_CONF=$cluster/craton.conf; }

# The digest of each node's directory with the index it is of: the same line for all when all are in step.
digests() { status --json | grep -o '"applied":[0-9]*\|"digest":"[0-9a-f]*"' | paste - - | sort -u; }
in_step() { [ "$(digests | wc -l)" = 1 ]; }

# A load is an application that makes keys and signs with them (keys.c). $dir/NAME.keys has the label of each key that it was told of.
declare -A load_pids=()
start_load() { # start_load NAME THREADS
	: >"$dir/$1.keys"
	rm -f "$dir/$1.stop"
	"$keys" make "$dir/$1.keys" "$dir/$1.stop" "$2" >"$dir/$1.load" 2>&1 &
	load_pids[$1]=$!
	started+=("$!")
}
count_keys() { wc -l <"$dir/$1.keys"; }
has_keys() { # has_keys NAME COUNT
	kill -0 "${load_pids[$1]}" 2>/dev/null || { cat "$dir/$1.load"; fail "the application $1 has ended early"; }
	(($(count_keys "$1") >= $2))
}
await_keys() { until_true "the application $1 makes $2 more keys" has_keys "$1" $(($(count_keys "$1") + $2)); } # await_keys NAME COUNT
stop_load() { # stop_load NAME: it must have seen no error
	touch "$dir/$1.stop"
	await_end "${load_pids[$1]}" || { cat "$dir/$1.load"; fail "the application $1 saw errors"; }
	passed "the application $1 saw no error: $(cat "$dir/$1.load")"
}
check_keys_on() { # check_keys_on NAME NODE...: the keys of this load are all that there are
	local node
	for node in "${@:2}"; do
		only "$node"
		"$keys" check "$dir/$1.keys" || fail "the keys on $node"
		passed "on $node every acknowledged key exists once and signs"
	done
	all
}

# Applications that take commands (teller.c), each a process of its own.
declare -A words_in=() words_out=()
start_teller() { # start_teller NAME [OPTION]: without an option it logs in
	local fd
	mkfifo "$dir/$1.in" "$dir/$1.out"
	"$teller" "${@:2}" <"$dir/$1.in" >"$dir/$1.out" &
	started+=("$!")
	exec {fd}>"$dir/$1.in"
	words_in[$1]=$fd
	exec {fd}<"$dir/$1.out"
	words_out[$1]=$fd
	[ "$(read_answer "$1")" = ready ] || fail "the application $1 does not start"
}
application() { CRATON_CONF=$2 start_teller "$1" --public; } # application NAME CONF: not logged in
read_answer() { # read_answer NAME: the first word of its next line
	local answer
	read -rt $patience_seconds answer _ <&"${words_out[$1]}"
	echo "${answer:-nothing}"
}
send_words() { echo "${*:2}" >&"${words_in[$1]}"; }
tell() { send_words "$@" && read_answer "$1"; } # tell NAME WORD...: the CK_RV in hexadecimal
is_rv() { [[ $1 = "$2" || $1 = "0x$2" ]]; } # is_rv ANSWER CK_RV: CKR_OK may be given as 0
answers() { is_rv "$(tell "${@:2}")" "$1"; }    # answers CK_RV NAME WORD...
gives() { # gives CK_RV NAME WORD...
	local answer
	answer=$(tell "${@:2}")
	is_rv "$answer" "$1" || fail "$2: ${*:3}: $answer, not $1"
}
