# Shared by the tests of renewal and of a new authority; sourced after cluster.sh.

# shown NODE OPTION: a field of the certificate that the node shows in a handshake, as `openssl x509 OPTION` prints it.
shown() {
	openssl s_client -connect "$(sed -n 's/^tls = //p' "$cluster/$1/cratond.conf")" </dev/null 2>/dev/null | openssl x509 -noout "$2"
}
presents_certificate() { [ "$(shown "$1" -serial)" = "$(openssl x509 -noout -serial -in "$2")" ]; } # presents_certificate NODE FILE

# sign_request AUTHORITY KEY REQUEST DAYS: as a company's PKI that copies the extensions would.
sign_request() { openssl x509 -req -in "$3" -CA "$1" -CAkey "$2" -days "$4" -copy_extensions copy 2>/dev/null || fail "signing $3"; }
