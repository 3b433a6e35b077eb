# Shared by the tests of renewal and of a new authority; sourced after cluster.sh.
admin() { "$craton" -c "$cluster/admin.conf" "$@"; }
on_node() { "$cratond" -c "$cluster/$1/cratond.conf" "${@:2}"; } # on_node NODE ARGUMENT...
says() { grep -qF -- "$1" "$dir/out" || { cat "$dir/out"; fail "the output lacks: $1"; }; }
must_fail() { # must_fail TEXT COMMAND...
	! "${@:2}" >"$dir/out" 2>&1 || { cat "$dir/out"; fail "this should fail: ${*:2}"; }
	says "$1"
}

# shown NODE OPTION: a field of the certificate that the node shows in a handshake, as `openssl x509 OPTION` prints it.
shown() {
	openssl s_client -connect "$(sed -n 's/^tls = //p' "$cluster/$1/cratond.conf")" </dev/null 2>/dev/null | openssl x509 -noout "$2"
}
shows() { [ "$(shown "$1" -serial)" = "$(openssl x509 -noout -serial -in "$2")" ]; } # shows NODE FILE

# sign_request AUTHORITY KEY REQUEST DAYS: as a company's PKI that copies the extensions would.
sign_request() { openssl x509 -req -in "$3" -CA "$1" -CAkey "$2" -days "$4" -copy_extensions copy 2>/dev/null || fail "signing $3"; }
