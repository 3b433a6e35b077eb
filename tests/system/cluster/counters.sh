# The calls that the nodes have counted, for tests beside cluster.sh; sourced. mark: from here on; look: up to here; more: the difference.
mark() { facts >"$dir/before"; }
look() { facts >"$dir/after"; }
more() { # more NODE COUNTER
	awk -v node="$1" -v name="$2" '$1 == node && $2 == name { more += NR == FNR ? -$3 : $3 } END { print more + 0 }' "$dir/before" "$dir/after"
}
signed() { local node; for node in "$@"; do printf '%s %d  ' "$node" "$(more "$node" sign)"; done; }

# An application that signs all along with four threads. Its tokens (the fault token's) take a while for it, which leaves the processor to others.
start_signer() {
	local node
	for node in a b c; do printf 'latency_us = 10000\nlatency_function = C_Sign\n' >"$cluster/$node/shim.conf"; done
	must_run "$CRATON_BUILD/scripts/benchmarks/bench" sign 1 0.01 # makes the key
	"$CRATON_BUILD/scripts/benchmarks/craton-load" bench-sign 4 >"$dir/signer.out" 2>&1 &
	signer=$!
	started+=("$signer")
}
stop_signer() {
	kill "$signer"
	await_end "$signer" || { tail -n 3 "$dir/signer.out"; fail "the application saw errors"; }
	passed "the application saw no error: $(tail -n 1 "$dir/signer.out")"
}
have_signed() { # have_signed COUNT NODE...: each of them, since the mark
	local node
	kill -0 "$signer" 2>/dev/null || { tail -n 3 "$dir/signer.out"; fail "the application has ended early"; }
	look
	for node in "${@:2}"; do (($(more "$node" sign) >= $1)) || return 1; done
}
await_signatures() { mark && until_true "signatures by each of: ${*:2}" have_signed "$@"; } # await_signatures COUNT NODE...
# sign_without IDLE NODE...: these nodes sign a hundred times each, and the idle one never. For until_true: calls may be under way when a member changes.
sign_without() { await_signatures 100 "${@:2}" && [ "$(more "$1" sign)" = 0 ]; }
