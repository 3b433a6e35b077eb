# shellcheck shell=bash disable=SC2154
# The common part of the tests in this folder; sourced.
# shellcheck source=tests/support/cluster.sh
. "$(dirname "$0")/../../../support/cluster.sh"
# shellcheck source=tests/system/access/approvals.sh
. "$tests/system/access/approvals.sh"
# shellcheck source=tests/system/cluster/replace/replacing.sh
. "$tests/system/cluster/replace/replacing.sh"

# Alice asks, and Bob gives the second vote.
switch_approvals_on() {
	make_administrators alice bob
	require_two_of alice bob
	export CRATON_AUTHORITY=$cluster admin_conf=$dir/alice/admin.conf voter_conf=$dir/bob/admin.conf
}
vote() { must_run as bob approve "$act" --yes; }

# has_roles NAME ROLES: the roles of all members that have had this name, in the order of their ids.
has_roles() { [ "$(admin member list | awk -v name="$1" '$1 == name { print $2, $3 }' | sort -n | cut -d' ' -f2 | xargs)" = "$2" ]; }
check_roles() { has_roles "$@" || { admin member list; fail "the roles of $1 are not: $2"; }; }

check_old_key_is_revoked() { must_refuse "is revoked" admin certificate record "$dir/$1.old/certificate.pem"; }

# start_stalling NAME OPTION...: runs `member replace` as the process $replacer. Its stdout is a full pipe, so it stalls when it has invited the new member.
start_stalling() {
	[ -p "$dir/full.pipe" ] || mkfifo "$dir/full.pipe"
	exec 8<>"$dir/full.pipe"
	dd if=/dev/zero of="$dir/full.pipe" oflag=nonblock 2>/dev/null

	: >"$dir/replace.out"
	"$craton" -c "$admin_conf" member replace "$@" --through a --so-pin-file "$cluster/a/token.so-pin" </dev/null >&8 2>"$dir/replace.out" &
	replacer=$!
	started+=("$replacer")
}
kill_replace() {
	kill -KILL "$replacer" 2>/dev/null
	await_end "$replacer" 2>/dev/null
}

# invite_only NAME ROLES: ends the command between the replacement and the admission.
invite_only() {
	start_stalling "$1" --code-file "$dir/$1.code"
	until_true "the new member is invited" has_roles "$@"
	kill_replace
}
