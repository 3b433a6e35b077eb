# What the operator of a token like this one has to say to Craton; sourced. Each prints nothing where the preset will do.
level_of() { # level_of PROFILE: the highest that the product reaches with it
	case $1 in "" | exact-length* | permissive* | sessions=*) echo trusted ;; *) echo user ;; esac
}
wrap_mechanism_of() { # its own number for RFC 5649
	case $1 in luna*) echo 0x80000171 ;; cloudhsm*) echo 0x8000216F ;; esac
}
init_arguments_of() {
	case $1 in nss*) echo "configdir='x'" ;; esac
}

token_settings() { # token_settings PROFILE: for [token] of cratond.conf
	local number arguments
	number=$(wrap_mechanism_of "$1") arguments=$(init_arguments_of "$1")
	echo "module = $CRATON_BUILD/tests/support/standin/standin-token.so"
	[ -z "$number" ] || echo "wrap_mechanism = $number"
	[ -z "$arguments" ] || echo "init_arguments = $arguments"
}

# give_token NODE PROFILE: an empty token like this one, in place of a stopped node's SoftHSM. Needs tests/support/cluster.sh.
give_token() {
	local conf=$cluster/$1/cratond.conf
	empty_token "$1"
	awk -v settings="$(token_settings "$2")" '/^module = / { print settings; next } 1' "$conf" >"$conf.new"
	printf '\n[environment CRATON_STANDIN]\nvalue = %s\n' "$2" >>"$conf.new"
	mv "$conf.new" "$conf"
}
empty_token() { # empty_token NODE
	rm -rf "${cluster:?}/$1/tokens"/*
	init_token "$cluster/$1/softhsm2.conf" "craton-$1" "$1"
}

# make_hsm LABEL PROFILE: an initialised token like this one, with the PINs in $dir/pin and $dir/so-pin. Sets $hsm to the options that name it to
# init, join or craton spare create, and $pins to those for its PINs.
make_hsm() {
	local conf=$dir/hsm-$1/softhsm2.conf arguments
	mkdir -p "$dir/hsm-$1/tokens"
	echo "directories.tokendir = $dir/hsm-$1/tokens" >"$conf"
	printf user-pin >"$dir/pin"
	printf so-pin >"$dir/so-pin"
	SOFTHSM2_CONF=$conf must_run softhsm2-util --init-token --free --label "$1" --pin user-pin --so-pin so-pin
	hsm=(--module "$CRATON_BUILD/tests/support/standin/standin-token.so" --token "$1" --environment "SOFTHSM2_CONF=$conf" --environment "CRATON_STANDIN=$2")
	pins=(--pin-file "$dir/pin" --so-pin-file "$dir/so-pin")
	arguments=$(init_arguments_of "$2")
	[ -z "$arguments" ] || hsm+=(--set "init_arguments=$arguments")
}
