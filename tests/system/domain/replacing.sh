# shellcheck shell=bash disable=SC2154
# The replacement of the domain keys of a `craton dev` cluster; sourced after cluster.sh. The commands run without a terminal.

# write_pins_file: $dir/pins.conf keeps both PINs of every slot, which must be $CRATON_PIN and $CRATON_SO_PIN.
write_pins_file() {
	(
		umask 077
		echo "$CRATON_PIN" >"$dir/slot.pin"
		echo "$CRATON_SO_PIN" >"$dir/slot.so-pin"
		printf '[slot *]\nuser_pin_file = %s\nso_pin_file = %s\n' "$dir/slot.pin" "$dir/slot.so-pin" >"$dir/pins.conf"
	)
}

# run_domain NODE VERB [OPTION...]: `cratond domain VERB`, started through the words in the array $domain_wrapper.
domain_wrapper=()
run_domain() {
	CRATON_TOKEN_SO_PIN=$(cat "$cluster/$1/token.so-pin") setsid -w "$tests/support/with-prime-pool" "${domain_wrapper[@]}" \
		"$cratond" -c "$cluster/$1/cratond.conf" domain "${@:2}" </dev/null
}

# replace_domain NODE [OPTION...]: keeps the PINs, and must succeed. All nodes must be stopped. The output is in $dir/out.
replace_domain() {
	write_pins_file
	must_run run_domain "$1" replace --yes --pins "$dir/pins.conf" "${@:2}"
}
retire_domain() { must_run run_domain "$1" retire --yes "${@:2}"; } # retire_domain NODE [OPTION...]

# on_token NODE OPTION...: pkcs11-tool, logged in to the node's SoftHSM token.
on_token() {
	SOFTHSM2_CONF=$cluster/$1/softhsm2.conf pkcs11-tool --module "$(sed -n 's/^module = //p' "$cluster/$1/cratond.conf")" \
		--login --pin "$(cat "$cluster/$1/token.pin")" "${@:2}"
}
locate_tokens() { sed -n 's/^directories.tokendir *= *//p' "$cluster/$1/softhsm2.conf"; } # locate_tokens NODE

# count_domains NODE: the number of closed domain keys at level trusted in its token.
count_domains() { on_token "$1" --list-objects --type secrkey 2>/dev/null | grep -c 'label: *craton domain.* closed$'; }
expect_domains() { [ "$(count_domains "$1")" = "$2" ] || fail "the token of $1 has $(count_domains "$1") domains, not $2"; } # expect_domains NODE COUNT
