# shellcheck shell=bash
# The host of users.sh, and a cluster with the slots craton and zones; sourced.
# shellcheck source=tests/system/moving/install/users.sh
. "$(dirname "${BASH_SOURCE[0]}")/users.sh"

start_cluster 1 --transport tls
must_run admin slot create --label zones --allow none
leave_cluster_environment

add_client() { must_run admin client add "$1" --slot "$2" --output "$1.tar" --force "${@:3}"; } # add_client NAME SLOT [OPTION...]
