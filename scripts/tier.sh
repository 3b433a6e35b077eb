# The frame of scripts/test, .ci/run, scripts/integration and scripts/soak; sourced in the top folder of the sources.
# A tier ends with `finish`, which repeats each failure and skip, and then prints `N skipped` and `N passed, N failed`.
set -uo pipefail
processes=$(($(nproc) * 2 + 2)) # many tests wait, mostly for elections
prime_pool=$PWD/build/tests/support/libprime-pool.so
# The sanitizers guess the size of a loaded library's thread-local block from its address, and crash if that is 16 bytes into a page.
export {ASAN,TSAN}_OPTIONS=intercept_tls_get_addr=0
# The tests start Python thousands of times. The system's starts more than twice as fast as a version manager's.
if [[ -x /usr/bin/python3 && ! $(command -v python3) -ef /usr/bin/python3 ]]; then
	mkdir -p build/python && ln -sf /usr/bin/python3 build/python/ && PATH=$PWD/build/python:$PATH
fi
scratch=$(mktemp -d)
memory=
trap 'rm -rf "$scratch" $memory' EXIT
touch "$scratch/failures"
logs=()
tally_options=()
passed=0 failed=0 skipped=0

section() { printf '\n######## %s (after %d s)\n\n' "$*" $SECONDS; }

# record WHAT STATUS FILE: counts a step that is no test of meson's. The file has its output.
record() {
	if [[ $2 == 0 ]]; then
		passed=$((passed + 1))
		echo "ok: $1"
	else
		failed=$((failed + 1))
		echo "FAILED: $1"
		{ printf '\nFAILED: %s\n' "$1" && tail -n 40 "$3" | sed 's/^/    /'; } >>"$scratch/failures"
	fi
	return "$2"
}

# step WHAT COMMAND...
step() {
	"${@:2}" 2>&1 | tee "$scratch/out"
	record "$1" "${PIPESTATUS[0]}" "$scratch/out"
}

# add_counts FILE: from the last two lines, as `finish` and scripts/tally print them.
add_counts() {
	local pattern=$'^([0-9]+) skipped\n([0-9]+) passed, ([0-9]+) failed$'
	[[ $(tail -n 2 "$1") =~ $pattern ]] || { record "the counts of the tests" 1 "$1"; return; }
	skipped=$((skipped + BASH_REMATCH[1])) passed=$((passed + BASH_REMATCH[2])) failed=$((failed + BASH_REMATCH[3]))
}

# run_tests LOG FOLDER MESON-TEST-OPTIONS...: the folder is built already.
run_tests() {
	local log=$2/meson-logs/$1.json
	rm -f "$log"
	meson test -C "$2" --no-rebuild --num-processes "$processes" --print-errorlogs --logbase "$1" "${@:3}" 2>&1 </dev/null |
		grep --line-buffered -v '^Full log written\|^Ok: \|^Fail: \|^Expected Fail: \|^Unexpected Pass: \|^Skipped: \|^Timeout: \|^$'
	# A run that was interrupted has only passed tests in its log.
	[[ ${PIPESTATUS[0]} == 0 ]] || ! ./scripts/tally "$log" >/dev/null || record "meson test $1 ran to its end" 1 /dev/null
	logs+=("$log")
}

# share_surveyed_token [FOLDER]: the unit tests of the node copy one token from now on (tests/unit/node/surveyed_token.h). Needs build/.
share_surveyed_token() {
	mkdir "$scratch/token" && step "a token is surveyed" env LD_PRELOAD="$prime_pool" "${1:-build}/tests/unit/node/test-node-surveyed-token" "$scratch/token" &&
		export SURVEYED_TOKEN=$scratch/token
}

# with_huge_pages COMMAND...: clang spends a quarter of its time on page faults.
with_huge_pages() { GLIBC_TUNABLES=glibc.malloc.hugetlb=1 "$@"; }

# configure_clang FOLDER MESON-OPTIONS...: without optimisation, for these tests spend most of their time in libraries.
configure_clang() {
	CC=$(./scripts/compiler --clang) CC_LD=lld ./scripts/configure "$1" -Doptimization=0 -Db_lundef=false "${@:2}" 2>&1 | tail -n 20
}

# build_asan FOLDER [COMPILER-OPTION]: with AddressSanitizer and UndefinedBehaviorSanitizer.
build_asan() {
	configure_clang "$1" -Db_sanitize=address,undefined "-Dc_args=-gline-tables-only ${2:-}" && with_huge_pages ninja --quiet -C "$1"
}

finish() {
	section "summary"
	if ((${#logs[@]})); then
		./scripts/tally "${tally_options[@]}" "${logs[@]}" >"$scratch/tally" 2>&1
		head -n -2 "$scratch/tally"
		add_counts "$scratch/tally"
	fi
	cat "$scratch/failures"
	printf '\n%d skipped\n%d passed, %d failed\n' $skipped $passed $failed
	exit $((failed > 0 || passed == 0))
}
