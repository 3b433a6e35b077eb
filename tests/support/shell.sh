# The library of every test that is a shell script; sourced. A test works in $dir, a folder of its own. When it ends, that folder is removed, and
# the programs whose process ids are in $started are stopped. It tests the programs in build/, or in $CRATON_BUILD if that is set.
set -u
top=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
tests=$top/tests
export LC_ALL=C CRATON_BUILD=${CRATON_BUILD:-$top/build}
export CRATON_SOFTHSM=${CRATON_SOFTHSM:-/usr/lib/softhsm/libsofthsm2.so}
dir=$(mktemp -d)
started=()

stop_started() {
	local pid
	for pid in "${started[@]:-}"; do { [ -n "$pid" ] && kill "$pid" && { kill -CONT "$pid" || true; } && wait "$pid"; } 2>/dev/null || true; done
	started=()
}

# await_end PID: the status of a program of $started.
await_end() {
	local i
	for i in "${!started[@]}"; do [ "${started[i]}" != "$1" ] || unset 'started[i]'; done
	wait "$1"
}

fail() { echo "FAILED: $*" >&2; exit 1; }
passed() { echo "ok: $*"; }

# The tally counts these lines. skip WHAT REASON: nothing of the test can run here. skip_part WHAT REASON: the rest goes on.
skip_part() { echo "skipped: $1: $2"; }
skip() { skip_part "$1" "$2"; exit 77; }
skip_without() { # skip_without PROGRAM...
	local program
	for program; do command -v "$program" >/dev/null || skip "${0##*/}" "$program is not installed"; done
}

# The limit of every wait that is expected to end. It only ends a test that has failed. The scripts set PATIENCE_FACTOR for builds with a sanitizer.
patience_seconds=$((120 * ${PATIENCE_FACTOR:-1}))

# until_true WHAT COMMAND...: repeats the command until it succeeds. The pause grows with the wait, so that long waits cost little.
# Keep process substitutions out of such loops: bash 5.2 can miss the end of one, and then waits for ever for a later child with the same process id.
until_true() {
	local until_start=$SECONDS until_what=$1 until_pause=0.05
	shift
	until "$@"; do
		((SECONDS - until_start < patience_seconds)) || fail "waited $patience_seconds s for this: $until_what"
		((SECONDS - until_start < 2)) || until_pause=0.2
		sleep $until_pause
	done
}

listens() { (echo >"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

# reserve_port VARIABLE [PORT]: a free TCP port on the loopback, or this one, that is reserved until this test ends. reserved_port.h has the method.
reserve_port() {
	local reserved_port
	reserved_port=$(LD_PRELOAD='' python3 -ISc '
import os, socket, sys, time
holder = socket.socket()
holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
holder.bind(("127.0.0.1", int(sys.argv[2])))
print(holder.getsockname()[1], flush=True)
if os.fork() == 0:
    os.closerange(0, holder.fileno())
    os.closerange(holder.fileno() + 1, 1024)
    while os.path.exists("/proc/" + sys.argv[1]):
        time.sleep(0.2)
' $$ "${2:-0}") || fail "cannot reserve a port"
	printf -v "$1" %s "$reserved_port"
}
