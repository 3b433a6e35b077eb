# A token of tests/support/with-token in a cluster of `craton dev`; sourced after tests/support/cluster.sh.

# add_given_token NODE: the token $LABEL replaces the node's SoftHSM token, and gets the domain keys from node a.
add_given_token() {
	local conf=$cluster/$1/cratond.conf
	stop_node "$1"
	echo "$PIN" >"$cluster/$1/token.pin"
	awk '/^\[/ { keep = !/^\[environment / } keep' "$conf" |
		sed "s|^module = .*|module = $MODULE${ARGS:+\\ninit_arguments = $ARGS}|; s|^uri = .*|uri = pkcs11:token=$LABEL|" >"$dir/conf"
	cat "$dir/conf" >"$conf"
	must_run "$cratond" -c "$conf" domain enroll --level user --accept-level user --from "$cluster/a/cratond.conf" --from-so-pin-file "$cluster/a/token.so-pin"
	start_node "$1"
}
