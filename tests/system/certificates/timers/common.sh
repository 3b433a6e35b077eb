# shellcheck shell=bash
# Shared by the tests of the renewal timers' commands; sourced.
# shellcheck source=tests/support/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../support/cluster.sh"
# shellcheck source=tests/system/certificates/certificates.sh
. "$tests/system/certificates/certificates.sh"
cd "$dir" || fail "no folder"
umask 077

# The command's clock is 200 days ahead, so a certificate of 250 days is due.
ahead() { LD_PRELOAD=$CRATON_BUILD/tests/support/programs/libclock-ahead.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 "$@"; }
renew() { "$craton" client renew -c "$1/craton.conf" "${@:2}"; } # renew FOLDER [OPTION...]
lacks() { ! grep -qF -- "$1" "$dir/out" || fail "the output has \"$1\": $(cat "$dir/out")"; }
