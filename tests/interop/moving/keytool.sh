# Java's keytool. Its private keys have no label: the alias is the label of the certificate.
# shellcheck shell=bash
skip_without keytool jarsigner jar
export JAVA_TOOL_OPTIONS="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
store=(-keystore NONE -storetype PKCS11 -storepass:env PIN -providerClass sun.security.pkcs11.SunPKCS11 -providerArg java.cfg)

configure() {
	printf '%s\n' 'name = Token' "library = $MODULE" 'slotListIndex = 0' >java.cfg
	is_extractable || return 0
	printf 'attributes(*, %s, *) = {\nCKA_SENSITIVE = true\nCKA_EXTRACTABLE = true\n}\n' CKO_PRIVATE_KEY CKO_SECRET_KEY >>java.cfg
}

fill_token() {
	keytool -genkeypair "${store[@]}" -alias ca -keyalg RSA -keysize 2048 -dname CN=ca -ext bc=ca:true
	keytool -genkeypair "${store[@]}" -alias signer -keyalg EC -groupname secp256r1 -dname CN=signer
	keytool -genseckey "${store[@]}" -alias secret -keyalg AES -keysize 256
	keytool -exportcert "${store[@]}" -alias ca -rfc -file ca.pem
	issue_certificate
	cat issued.pem ca.pem >chain.pem
	keytool -importcert "${store[@]}" -alias signer -file chain.pem -noprompt
	keytool -importcert -keystore trusted.p12 -storepass trusted -file ca.pem -noprompt
}

issue_certificate() {
	keytool -certreq "${store[@]}" -alias signer -file request.pem
	keytool -gencert "${store[@]}" -alias ca -infile request.pem -outfile issued.pem -rfc -ext eku=codeSigning
	openssl verify -CAfile ca.pem issued.pem
}

list_token() { keytool -list -v "${store[@]}"; }

use_keys() {
	issue_certificate
	jar cf code.jar ca.pem
	jarsigner "${store[@]}" code.jar signer
	jarsigner -verify -verbose -keystore trusted.p12 -storepass trusted code.jar >verified
	grep '^smk .*ca.pem' verified
}

check_slot() {
	openssl x509 -in ca.pem -noout -pubkey >ca.pub
	"$CRATON_BUILD/craton" key show ca --public | cmp - ca.pub
	must_refuse "give its id" "$CRATON_BUILD/craton" key retire ca
}
