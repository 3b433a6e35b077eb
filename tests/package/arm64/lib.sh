# shellcheck shell=bash disable=SC2034,SC2154
# The common part of the tests of arm64; sourced after tests/support/cluster.sh. They run the files that tests/package/arm64/build has left in $arm64.
arm64=${CRATON_ARM64:-$CRATON_BUILD/arm64}
emulator=$top/build-cross/bin/aarch64-linux-gnu-run
[ -d "$arm64/deb" ] || fail "$arm64 has no packages; run scripts/integration arm64"
