# shellcheck shell=bash disable=SC2154
# Opens the archive of a stopped `craton dev` cluster that a release has made; sourced after cluster.sh.
# In its settings, @DIR@ stands for the cluster's folder and @MODULE@ for the library.

# map_ports ARCHIVE: the nodes' addresses are part of what they agreed on then, so each of their ports is mapped to a reserved one.
# Call it once in a test, which must depend on `port_map` (meson.build).
map_ports() {
	local old new=
	export CRATON_PORT_MAP=
	for old in $(tar -xOzf "$1" ./dev.conf | awk '$1 ~ /_port$/ { print $3 }'); do
		reserve_port new
		CRATON_PORT_MAP+="$old=$new "
	done
	export LD_PRELOAD="${LD_PRELOAD:+$LD_PRELOAD }$CRATON_BUILD/tests/released/libport-map.so"
}

# unpack ARCHIVE: into $cluster, which must not exist. It sets the cluster's environment, and starts nothing.
unpack() {
	mkdir -m 700 "$cluster" || fail "$cluster cannot be made"
	tar -C "$cluster" -xzf "$1" || fail "$1 cannot be unpacked"
	find "$cluster" \( -name env -o -name craton.module -o -name '*.conf' \) -exec \
		sed -i "s#@DIR@#$cluster#g; s#@MODULE@#$CRATON_BUILD/libcraton-pkcs11.so#g; s#module = .*libsofthsm2.so#module = $CRATON_SOFTHSM#" {} +
	find "$cluster" -name craton.conf -exec sed -i '$ a [timeouts]\ncommand = 60s' {} + # for a busy machine
	# shellcheck source=/dev/null
	. "$cluster/env"
}

# pack ARCHIVE: the reverse, for the stopped $cluster. It removes the logs and the paths of this machine, so the cluster no longer starts in place.
pack() {
	find "$cluster" \( -type s -o -name log -o -name '*.log' -o -name supervisor.pid \) -delete
	rm -f "$cluster"/?/resident/env
	find "$cluster" \( -name env -o -name craton.module -o -name '*.conf' \) -exec \
		sed -i "s#$cluster#@DIR@#g; s#$CRATON_MODULE#@MODULE@#g; s#module = .*/libsofthsm2.so#module = libsofthsm2.so#" {} +
	! grep -rlF -e "$dir" -e "$CRATON_BUILD" -e "${CRATON_MODULE%/*}" "$cluster" || fail "these files have a path of this machine"
	! grep -rlIF /usr/lib "$cluster" || fail "these settings have a path of this system" # the directory only reports the second tokens' module
	tar -C "$cluster" --sort=name --owner=root:0 --group=root:0 -czf "$1" . || fail "$1 cannot be written"
}
