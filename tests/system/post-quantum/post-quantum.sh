# The common part of the tests of post-quantum keys on the stand-in; sourced after cluster.sh.
standin=$CRATON_BUILD/tests/support/standin/standin-token.so
run_step() { must_run "$CRATON_BUILD/tests/support/programs/post-quantum-program" "$@"; } # post_quantum.c has the steps
run_step_on() { only "$1" && run_step "${@:2}" && all; }                       # run_step_on NODE STEP [LABEL]

# await_openers COUNT NODES: `craton status` says that these of the three members can open the keys of each algorithm.
await_openers() { until_true "craton status says that $2 can open post-quantum keys" has_openers "$@"; }
has_openers() { status | grep -q "^cluster: $1 of 3 members ($2) can open keys of type .*ML-DSA-65.*ML-KEM-768.*SLH-DSA-SHA2-128f"; }

# await_makers NODE...: a node may apply the last record later than the one that `craton status` has asked.
await_makers() {
	local node
	for node; do until_true "$node offers to generate post-quantum keys" makes_session_pairs "$node"; done
}
makes_session_pairs() { (only "$1" && "$CRATON_BUILD/tests/support/programs/post-quantum-program" make 2>/dev/null); }

# `run_step rules` has imported a key from this seed.
check_seed_is_sealed() { ! grep -rlF SSSSSSSSSSSSSSSSSSSSSSSSSSSSSSSS "$cluster"/?/{state,log} "$@" || fail "a file has a key's seed in the clear"; }
