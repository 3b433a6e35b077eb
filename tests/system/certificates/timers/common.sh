# shellcheck shell=bash
# Shared by the tests of the renewal timers' commands; sourced.
# shellcheck source=tests/support/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../support/cluster.sh"
# shellcheck source=tests/system/certificates/certificates.sh
. "$tests/system/certificates/certificates.sh"
cd "$dir" || fail "no folder"
umask 077

renew() { "$craton" client renew -c "$1/craton.conf" "${@:2}"; } # renew FOLDER [OPTION...]
