# GnuTLS. p11tool has no option that makes a key extractable, so pkcs11-tool writes such a key.
# shellcheck shell=bash
skip_without p11tool certtool

configure() { export GNUTLS_PIN=$PIN; }
run_p11tool() { p11tool --provider "$MODULE" --login "$@" "pkcs11:token=$TOKEN"; }

make_key() { # make_key TYPE ID
	if is_extractable; then
		certtool --generate-privkey --key-type "$1" --sec-param medium --no-text --outfile "$1.key"
		certtool --pubkey-info --load-privkey "$1.key" --outfile "$1.pub"
		pkcs11-tool --module "$MODULE" --login --pin env:PIN --write-object "$1.key" --type privkey --sensitive --extractable --label "$1" --id "$2"
		run_p11tool --write --load-pubkey "$1.pub" --label "$1-public" --id "$2"
	else
		run_p11tool --generate-privkey "$1" --sec-param medium --label "$1" --id "$2" --outfile "$1.pub"
	fi

	printf '%s\n' "cn = $1" ca cert_signing_key 'expiration_days = 2' >template
	certtool --provider "$MODULE" --generate-self-signed --template template --outfile "$1.pem" \
		--load-privkey "pkcs11:token=$TOKEN;object=$1;type=private" --load-pubkey "$1.pub"
	run_p11tool --write --load-certificate "$1.pem" --mark-ca --label "$1-certificate" --id "$2"
}

fill_token() {
	make_key rsa 01
	make_key ecdsa 02
}

# An object's URL has its id, label and class after the token's label.
list_token() { run_p11tool --list-all --only-urls | sed 's/.*;token=[^;]*//' | grep -v 'object=craton%20'; }

use_keys() {
	local type
	printf '%s\n' 'cn = issued' 'expiration_days = 1' >template
	for type in rsa ecdsa; do
		certtool --provider "$MODULE" --generate-certificate --template template --load-pubkey rsa.pub --outfile issued.pem \
			--load-ca-privkey "pkcs11:token=$TOKEN;object=$type;type=private" \
			--load-ca-certificate "pkcs11:token=$TOKEN;object=$type-certificate;type=cert"
		openssl verify -CAfile $type.pem issued.pem
	done
}
