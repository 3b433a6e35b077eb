# NSS. A key's nickname is the label of its certificate.
# shellcheck shell=bash
skip_without modutil certutil cmsutil

# A new database makes sure that the certificates come from the token.
configure() {
	rm -rf db
	mkdir db
	echo "$PIN" >pin
	certutil -N -d sql:db --empty-password
	modutil -dbdir sql:db -add token -libfile "$MODULE" -force
}

run_certutil() { certutil "$1" -d sql:db -h "$TOKEN" -f pin "${@:2}"; }

make_key() { # make_key NAME OPTION...
	local flags=()
	! is_extractable || flags=(--keyAttrFlags "token,private,sensitive,extractable")
	run_certutil -S -z noise -n "$1" -s "CN=$1" -x -t ,, -v 2 "${flags[@]}" "${@:2}"
	run_certutil -L -n "$TOKEN:$1" -a >"$1.pem"
}

fill_token() {
	head -c 64 /dev/urandom >noise
	make_key mail -k rsa -g 2048
	make_key web -k ec -q nistp256
	openssl cms -encrypt -binary -in noise -outform DER -out encrypted mail.pem
}

list_token() {
	run_certutil -L | sed -n "s/^$TOKEN://p" | tr -s ' '
	run_certutil -K | sed -n "s/$TOKEN://; s/^< *[0-9]*>//p" | grep -v 'craton domain'
}

use_keys() {
	local name
	cmsutil -D -d sql:db -f pin -i encrypted | cmp - noise
	for name in mail web; do
		run_certutil -R -k "$(run_certutil -K | awk -v name=$name '$NF ~ name { print $(NF - 1) }')" -s CN=renewed -o request.der
		openssl req -inform DER -in request.der -verify -noout -pubkey >request.pub 2>verified
		grep 'verify OK' verified
		openssl x509 -in $name.pem -noout -pubkey | cmp - request.pub
	done
}
