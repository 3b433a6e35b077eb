# Knot DNS. It finds its keys by their ids, and has no setting that makes them extractable.
# shellcheck shell=bash
skip_without keymgr kzonesign kzonecheck

configure() {
	cat >knot.conf <<-END
		server:
		    rundir: $PWD
		database:
		    storage: $PWD
		keystore:
		  - id: token
		    backend: pkcs11
		    config: "pkcs11:token=$TOKEN;pin-value=$PIN $MODULE"
		policy:
		  - id: manual
		    keystore: token
		    manual: on
		zone:
		  - domain: example
		    file: $PWD/zone
		    dnssec-signing: on
		    dnssec-policy: manual
	END
}

# make_key ID ROLE: an extractable key comes from pkcs11-tool, and Knot takes it over.
make_key() {
	if is_extractable; then
		pkcs11-tool --module "$MODULE" --token-label "$TOKEN" --login --pin env:PIN --keypairgen --key-type EC:prime256v1 --extractable --id "$1"
		keymgr -c knot.conf example import-pkcs11 "$1" algorithm=13 "$2"
	else
		keymgr -c knot.conf example generate algorithm=13 "$2"
	fi
}

fill_token() {
	write_zone
	make_key "$(openssl rand -hex 20)" ksk=yes
	make_key "$(openssl rand -hex 20)" zsk=yes
}

sign_zone() {
	rm -rf signed
	mkdir signed
	kzonesign -c knot.conf -o signed example >&2
}

list_token() { sign_zone && awk '$3 == "DNSKEY"' signed/zone; }

use_keys() {
	sign_zone
	kzonecheck -v --dnssec on -o example signed/zone
}
