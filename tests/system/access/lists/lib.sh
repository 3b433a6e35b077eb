# The common part of the tests of `craton slot access`; sourced.
# shellcheck shell=bash disable=SC2034
# shellcheck disable=SC1091,SC2154 # tests/support/cluster.sh sets dir, cluster and craton
. "$(dirname "$0")/../../../support/cluster.sh"
. "$tests/system/access/clients.sh"
logged_out=101

log_in() { # log_in CLIENT: its application then has a private key
	gives 0 "$1" login user "$CRATON_PIN"
	gives 0 "$1" key
}

start_clients() { # start_clients NAME...
	local name
	for name; do
		must_run admin client add "$name" --output "$dir/$name"
		application "$name" "$dir/$name/craton.conf"
		log_in "$name"
	done
}

change_access() { must_run admin slot access craton "$@"; }
