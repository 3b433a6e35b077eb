# shellcheck shell=bash disable=SC2154
# Replaces a node or the witness of a `craton dev` cluster, in its own folder and at its own address; sourced after tests/support/cluster.sh.
# The asking administrator's settings are $admin_conf, or else the cluster's. The SO PIN is that of the node $sponsor, or else of a.

is_state_free() { [ ! -e "$cluster/$1/state/node.lock" ] || flock -n "$cluster/$1/state/node.lock" true; }

# lose_host NAME: kills the member, and leaves its folder as on a new host: with settings, a new TLS key and an empty token. Its old files go to $dir/NAME.old.
lose_host() {
	local host=$cluster/$1
	is_state_free "$1" || kill_node "$1"
	until_true "$1 has ended" is_state_free "$1"

	rm -rf "$dir/$1.old"
	mkdir "$dir/$1.old"
	mv "$host"/{state,certificate.pem,key.pem,cluster.secret} "$dir/$1.old"
	(umask 077 && openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out "$host/key.pem") || fail "a key for $1"

	# The host gets the present authorities from the cluster.
	rm -f "$host/authority.pem"
	sed -i 's/^authority = .*/authority = authority.pem/; /^\[founder /,/^$/d; /^id = /d' "$host/cratond.conf"

	if grep -q '^\[token\]' "$host/cratond.conf"; then
		rm -rf "$host"/tokens/*
		init_token "$host/softhsm2.conf" "craton-$1" "$1"
	fi
}

is_join_waiting() {
	kill -0 "$joiner" 2>/dev/null || { cat "$dir/$1.join"; fail "cratond join on $1"; }
	[ -s "$dir/$1.code" ] || grep -q 'waiting for a call' "$dir/$1.join"
}

# begin_join NAME: starts `cratond join`, and returns when its code is in $dir/NAME.code.
begin_join() {
	local host=$cluster/$1 options=()
	! grep -q '^\[token\]' "$host/cratond.conf" || options=(--so-pin-file "$host/token.so-pin")
	: >"$dir/$1.code"
	: >"$dir/$1.join"

	"$tests/support/with-prime-pool" "$cratond" -c "$host/cratond.conf" join "${options[@]}" </dev/null >"$dir/$1.code" 2>"$dir/$1.join" &
	joiner=$!
	started+=("$joiner")
	until_true "$1 waits to join" is_join_waiting "$1"
}

abort_join() { # abort_join NAME
	kill -KILL "$joiner"
	await_end "$joiner" 2>/dev/null
	until_true "the process behind cratond join ends" is_state_free "$1"
}

# await_joined NAME: waits for the end of `cratond join`. The node goes on as the process $joined.
await_joined() {
	await_end "$joiner" || { cat "$dir/$1.join"; fail "cratond join on $1"; }
	joined=$(sed -n 's/.*as process \([0-9]*\) .*/\1/p' "$dir/$1.join")
	started+=("$joined")
}

# finish_join NAME: also hands the new node to the cluster's supervisor.
finish_join() {
	await_joined "$1"
	kill "$joined"
	await_end "$joined" 2>/dev/null
	until_true "the first process of $1 ends" is_state_free "$1"
	start_node "$1"
}

# run_replace_plainly NAME [OPTION...]: one run of the command, without a code. A later option overrides an earlier one.
run_replace_plainly() {
	"$craton" -c "${admin_conf:-$cluster/admin.conf}" member replace "$1" --through "${sponsor:-a}" --so-pin-file "$cluster/${sponsor:-a}/token.so-pin" "${@:2}" </dev/null
}
run_replace() { run_replace_plainly "$1" --code-file "$dir/$1.code" "${@:2}"; }

# replace_member NAME [OPTION...]: all steps. With approvals on, $voter_conf has the settings of the approver who gives the missing vote.
replace_member() {
	lose_host "$1"
	begin_join "$1"

	if [ -n "${voter_conf:-}" ]; then
		must_refuse "waits for approval" run_replace "$@"
		must_run "$craton" -c "$voter_conf" approve "$(sed -n 's/.*act \([0-9]*\) waits for approval.*/\1/p' "$dir/out")" --yes
	fi

	must_run run_replace "$@"
	finish_join "$1"
}
