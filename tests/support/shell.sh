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

# must_run COMMAND...: the test fails unless the command succeeds. Like must_refuse and must_exit, it leaves the command's stdout and stderr in $dir/out.
must_run() { "$@" >"$dir/out" 2>&1 || fail_with_output "${1##*/} ${*:2}"; }

# must_refuse TEXT COMMAND...: the test fails unless the command fails and prints this fixed text. The command's stdin is /dev/null.
must_refuse() { fails_with "$@" || fail_with_output "not refused with \"$1\": ${*:2}"; }

# must_refuse_pattern PATTERN COMMAND...: like must_refuse, with a basic regular expression.
must_refuse_pattern() {
	must_refuse "" "${@:2}"
	says_pattern "$1"
}

# must_exit STATUS TEXT COMMAND...: the test fails unless the command ends with exactly this status and prints this fixed text.
# The command inherits stdin, so this is also the check for a refusal of input.
must_exit() {
	"${@:3}" >"$dir/out" 2>&1
	local status=$?

	[ $status = "$1" ] || fail_with_output "status $status, not $1: ${*:3}"
	grep -qF -- "$2" "$dir/out" || fail_with_output "not refused with \"$2\": ${*:3}"
}

# The next two only return a status, and do not end the test. Use them with until_true, with `|| fail` or under `set -e`.
# fails_with TEXT COMMAND...: the condition that must_refuse checks.
fails_with() { ! "${@:2}" >"$dir/out" 2>&1 </dev/null && grep -qF -- "$1" "$dir/out"; }

# refused COMMAND...: the command exists and fails, but not by a signal or a timeout. Nothing is redirected.
refused() {
	local status=0
	"$@" || status=$?
	[ $status != 0 ] && [ $status -lt 124 ]
}

# The checks of the last command's output, $dir/out, or of another file. Each ends the test if it does not hold.
# says TEXT [FILE]: the output has this fixed text.
says() { grep -qF -- "$1" "${2:-$dir/out}" || fail_with_output "the output lacks: $1" "${2:-}"; }

# says_pattern PATTERN [FILE]: a line of the output matches this basic regular expression.
says_pattern() { grep -q -- "$1" "${2:-$dir/out}" || fail_with_output "no line of the output matches: $1" "${2:-}"; }

# lacks TEXT [FILE]: the output exists, and does not have this fixed text.
lacks() {
	[ -r "${2:-$dir/out}" ] || fail "there is no output to search for: $1"
	! grep -qF -- "$1" "${2:-$dir/out}" || fail_with_output "the output has: $1" "${2:-}"
}

# fail_with_output MESSAGE [FILE]: prints the output, with its control characters made visible, and ends the test.
fail_with_output() {
	cat -v "${2:-$dir/out}"
	fail "$1"
}

# check_equal WHAT ACTUAL EXPECTED: the test fails unless the two strings are equal.
check_equal() { [ "$2" = "$3" ] || fail "$1: '$2', expected '$3'"; }

# ahead COMMAND...: runs the command with a clock that is 200 days ahead. It finds a certificate of 250 days due for renewal.
ahead() { LD_PRELOAD=$CRATON_BUILD/tests/support/programs/libclock-ahead.so ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 "$@"; }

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
