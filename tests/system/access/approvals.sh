# shellcheck shell=bash disable=SC2154
# The common part of the tests of approvals on a `craton dev` cluster with TLS; sourced after cluster.sh, with $dir as the working folder.
as_root() { "$craton" -c "$dir/root.conf" "$@"; }    # on node a
waits() { # waits COMMAND...: the act's id is then in $act
	must_refuse "waits for approval" "$@"
	# shellcheck disable=SC2034
	act=$(sed -n 's/.*act \([0-9]*\) waits for approval.*/\1/p' "$dir/out" | head -n 1)
}

make_administrators() { # make_administrators NAME...
	local name
	printf '[member a]\naddress = unix:%s\n[members]\nlearn = no\n' "$cluster/a/socket" >"$dir/root.conf"
	for name; do must_run as_root certificate issue "admin:$name" --authority "$cluster" --output "$dir/$name"; done
}
require_two_of() { # require_two_of NAME...
	local name
	for name; do must_run as_root approver add "$name" --certificate "$dir/$name/admin-$name.pem"; done
	must_run as_root cluster set approvals 2
}

make_spare() { # an empty token, and $dir/spare.conf for it
	mkdir "$dir/tokens"
	echo "directories.tokendir = $dir/tokens" >"$dir/softhsm2.conf"
	init_token "$dir/softhsm2.conf" spare
	printf '[node]\nname = spare\n[token]\n%s\nuri = pkcs11:token=spare\npin_file = %s\n[environment SOFTHSM2_CONF]\nvalue = %s\n' \
		"$(grep '^module = ' "$cluster/a/cratond.conf")" "$cluster/a/token.pin" "$dir/softhsm2.conf" >"$dir/spare.conf"
}
