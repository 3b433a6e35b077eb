# shellcheck shell=bash disable=SC2154
# An enrolment whose messages the operator carries; sourced after tests/support/cluster.sh. A FOLDER has a node's cratond.conf and token.so-pin.

# begin_enrolment FOLDER: starts `domain enroll` as the process $enroller, and sets $fingerprint.
begin_enrolment() {
	rm -f "$dir/answer" && mkfifo "$dir/answer"
	: >"$dir/enroll.out"
	"$cratond" -c "$1/cratond.conf" domain enroll --so-pin-file "$1/token.so-pin" <>"$dir/answer" >"$dir/request" 2>"$dir/enroll.out" &
	enroller=$!
	started+=("$enroller")
	until_true "the fingerprint of the new token" grep -q "transport key SHA-256" "$dir/enroll.out"
	fingerprint=$(sed -n 's/.*SHA-256 //p' "$dir/enroll.out")
}

admit_request() { # admit_request FOLDER [OPTION...]
	setsid -w "$cratond" -c "$1/cratond.conf" domain admit --so-pin-file "$1/token.so-pin" "${@:2}" <"$dir/request" >"$dir/answer"
}

carry_enrolment() { # carry_enrolment FOLDER SPONSOR_FOLDER
	begin_enrolment "$1"
	must_run admit_request "$2" --fingerprint "$fingerprint"
	await_end "$enroller" || { cat "$dir/enroll.out"; fail "cratond domain enroll"; }
}
