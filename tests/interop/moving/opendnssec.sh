# OpenDNSSEC. It finds its keys by their ids, which it calls locators.
# shellcheck shell=bash
PATH=$PATH:/usr/sbin
skip_without ods-hsmutil ods-signerd kzonecheck

configure() {
	local port extraction=
	reserve_port port
	! is_extractable || extraction='<AllowExtraction/>'
	cat >conf.xml <<-END
		<Configuration>
		<RepositoryList>
		<Repository name="token"><Module>$MODULE</Module><TokenLabel>$TOKEN</TokenLabel><PIN>$PIN</PIN>$extraction</Repository>
		</RepositoryList>
		<Common><PolicyFile>$PWD/unused</PolicyFile><ZoneListFile>$PWD/zones.xml</ZoneListFile></Common>
		<Enforcer><Datastore><SQLite>$PWD/unused</SQLite></Datastore><WorkingDirectory>$PWD</WorkingDirectory></Enforcer>
		<Signer><WorkingDirectory>$PWD/signer</WorkingDirectory>
		<Listener><Interface><Address>127.0.0.1</Address><Port>$port</Port></Interface></Listener></Signer>
		</Configuration>
	END
}

# make_key FLAGS ROLE: prints the key's element for the signer's settings.
make_key() {
	local locator
	locator=$(ods-hsmutil -c conf.xml generate token rsa 2048 | grep -o '[0-9a-f]\{32\}')
	echo "<Key><Flags>$1</Flags><Algorithm>8</Algorithm><Locator>$locator</Locator><$2/><Publish/></Key>"
}

fill_token() {
	write_zone
	cat >zones.xml <<-END
		<ZoneList><Zone name="example"><Policy>default</Policy><SignerConfiguration>$PWD/signing.xml</SignerConfiguration>
		<Adapters><Input><Adapter type="File">$PWD/zone</Adapter></Input><Output><Adapter type="File">$PWD/signed</Adapter></Output></Adapters>
		</Zone></ZoneList>
	END
	cat >signing.xml <<-END
		<SignerConfiguration><Zone name="example">
		<Signatures><Resign>PT2H</Resign><Refresh>P3D</Refresh><Validity><Default>P14D</Default><Denial>P14D</Denial></Validity>
		<Jitter>PT1H</Jitter><InceptionOffset>PT1H</InceptionOffset></Signatures>
		<Denial><NSEC/></Denial>
		<Keys><TTL>PT300S</TTL>$(make_key 257 KSK)$(make_key 256 ZSK)</Keys>
		<SOA><TTL>PT300S</TTL><Minimum>PT300S</Minimum><Serial>unixtime</Serial></SOA>
		</Zone></SignerConfiguration>
	END
}

list_token() {
	local locator
	grep -o '[0-9a-f]\{32\}' signing.xml | while read -r locator; do
		ods-hsmutil -c conf.xml dnskey "$locator" example 257 8
	done
}

# With an empty working folder, the signer has no earlier signatures to reuse. It gets its own
# /run, because the path of its socket is fixed.
use_keys() {
	rm -rf signer signed
	mkdir signer
	unshare --map-root-user --mount sh -c 'mount -t tmpfs none /run && mkdir /run/opendnssec && exec "$@"' sh \
		ods-signerd --no-daemon -c "$PWD/conf.xml" &
	started+=("$!")
	until_true "the zone is signed" test -e signed
	kzonecheck -v --dnssec on -o example signed
}
