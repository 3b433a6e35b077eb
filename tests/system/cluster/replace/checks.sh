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
