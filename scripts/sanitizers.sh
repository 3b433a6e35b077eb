# shellcheck shell=bash disable=SC2154,SC2034 # tier.sh sets scratch and prime_pool, and removes memory
# Tests under the sanitizers, for .ci/run and scripts/integration; sourced after tier.sh.
without_tsan=(--no-suite={soak,no-tsan})

# A daemon's report does not show in the result of the test that started it. Sanitizers also write notes, which have no summary.
# A crash of LeakSanitizer's tracer has none either.
check_reports() {
	local reports
	mapfile -t reports < <(grep -ls '^SUMMARY: \|^Tracer caught signal' "$scratch"/reports/*)
	((${#reports[@]} == 0)) || head -n 60 "${reports[@]}"
	head -n 40 "${reports[0]:-/dev/null}" >"$scratch/report"
	record "$1" $((${#reports[@]} > 0)) "$scratch/report"
	rm -f "$scratch"/reports/*
}

# Sanitizers learn nothing from waiting for a disk.
keep_files_in_memory() {
	local free_kib
	free_kib=$(df --output=avail -k /dev/shm 2>/dev/null | tail -n 1)
	((${free_kib:-0} > 2000000)) && memory=$(mktemp -d /dev/shm/craton-test.XXXXXX) && export TMPDIR=$memory
}

# The settings hold for all later tests. They need build/.
prepare_sanitizers() {
	mkdir "$scratch/reports"
	keep_files_in_memory
	share_surveyed_token
	export PATIENCE_FACTOR=4 SURVEY_PROGRAM=$PWD/build/cratond # tests/unit/node/house.c
	export ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=1:detect_stack_use_after_return=1:quarantine_size_mb=32:exitcode=99:log_path=$scratch/reports/address
	export UBSAN_OPTIONS=halt_on_error=1:print_stacktrace=1:log_path=$scratch/reports/undefined
	export LSAN_OPTIONS=suppressions=$PWD/tests/leaks.supp:print_suppressions=0
	export TSAN_OPTIONS=$TSAN_OPTIONS:exitcode=66:log_path=$scratch/reports/thread:suppressions=$PWD/tests/support/tsan.supp
}

# run_asan SUITE-OPTIONS...: needs build-clang/.
run_asan() {
	# SoftHSM throws exceptions, so AddressSanitizer must find the C++ library at its start.
	LD_PRELOAD="$("$(./scripts/compiler --clang)" -print-file-name=libstdc++.so.6) $prime_pool" \
		run_tests address build-clang --timeout-multiplier "$PATIENCE_FACTOR" "$@" --no-suite no-asan
	check_reports "no report of AddressSanitizer or UndefinedBehaviorSanitizer"
}

# build_tsan SUITE-OPTIONS...: builds only what these tests need, and runs none.
build_tsan() {
	configure_clang build-tsan -Db_sanitize=thread -Dc_args=-gline-tables-only &&
		with_huge_pages meson test -C build-tsan --wrapper true "$@" "${without_tsan[@]}"
}

# run_tsan SUITE-OPTIONS...
run_tsan() {
	LD_PRELOAD=$prime_pool run_tests threads build-tsan --timeout-multiplier "$PATIENCE_FACTOR" "$@" "${without_tsan[@]}"
	check_reports "no report of ThreadSanitizer"
}
