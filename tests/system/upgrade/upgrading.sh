# For the tests that replace the nodes of a release under load; sourced after cluster.sh. The first argument is the version of the release.
. "$tests/system/upgrade/released.sh"
version=$1
build_released "$version"
old_cratond=$released/build/cratond old_module=$released/build/libcraton-pkcs11.so
declare -A running=()

read_level() { sed -n 's/^#define LEVEL_KNOWN \([0-9]*\).*/\1/p' "$1/common/wire/levels.h"; } # read_level SOURCES
new_level=$(read_level "$top")
old_level=$(read_level "$released")
((old_level >= 1 && new_level >= old_level)) || fail "the release has level '$old_level', this build '$new_level'"

is_serving() { [ "$(state_of "$1")" = serving ] && has_leader; }
is_level() { [ "$(status --json | grep -o '"level":[0-9]*' | sort -u)" = "\"level\":$1" ]; }
# All three nodes at one index with one digest, under load. What is seen on the way is kept: no index may ever have two digests.
are_equal() {
	status --json | grep -o '"applied":[0-9]*\|"digest":"[0-9a-f]*"' | paste - - | tee -a "$dir/digests" | sort | uniq -c | grep -q '^ *3 '
}
launch_node() { # launch_node NODE PROGRAM
	"$2" -c "$cluster/$1/cratond.conf" >>"$cluster/$1/log" 2>&1 </dev/null &
	running[$1]=$!
	started+=("$!")
}
await_work() { # await_work WHEN
	await_keys old 4
	await_keys new 4
	until_true "equal directories $1" are_equal
	passed "both libraries work $1"
}
replace_node() { # replace_node NODE PROGRAM
	kill "${running[$1]}" && await_end "${running[$1]}" || fail "$1 did not stop in good order"
	launch_node "$1" "$2"
	until_true "$1 serves" is_serving "$1"
}
# Through node a, which runs this build: a node of the release knows of no higher level.
is_refused_for() {
	awk '/^\[/ { keep = !/^\[member [^a]/ } keep' "$cluster/admin.conf" >"$dir/admin-a.conf"
	! "$craton" -c "$dir/admin-a.conf" cluster upgrade 2>"$dir/refused" || fail "the gate opened while $1 runs the release"
	grep -q "node $1 runs cratond $version" "$dir/refused"
}
expect_closed_gate() { # expect_closed_gate NODE: that runs the release
	((new_level > old_level)) || return 0
	until_true "craton cluster upgrade names $1" is_refused_for "$1"
	passed "the gate stays closed while $1 runs the release"
}
slot_conf() { { cat "$cluster/craton.conf"; printf '[slot]\nlabel = %s\n' "$1"; } >"$dir/$1.conf"; echo "$dir/$1.conf"; }

# start_release [craton dev start's options]: three nodes of the release, and the loads `old` and `new` with a library each.
start_release() {
	local node
	craton=$released/build/craton start_cluster 3 "$@"
	must_run "$released/build/craton" dev stop --dir "$cluster"
	reserve_cluster_ports
	for node in a b c; do launch_node $node "$old_cratond"; done
	for node in a b c; do until_true "$node serves" is_serving $node; done
	until_true "the release works at its level" is_level "$old_level"
	CRATON_MODULE=$old_module start_load old 1
	CRATON_MODULE=$CRATON_BUILD/libcraton-pkcs11.so start_load new 1
	await_work "with nodes of $version"
}

# Ends both loads. Neither may have seen an error or lost a key.
finish_loads() {
	local module
	! grep -hE "newer software at the other end|peer runs newer version" "$cluster"/*/log || fail "a node of the release was sent what it does not know"
	stop_load old
	stop_load new
	until_true "all nodes in step" are_equal
	[ -z "$(sort -u "$dir/digests" | cut -f 1 | uniq -d)" ] || fail "two nodes had different directories at one index"
	cat "$dir"/{old,new}.keys >"$dir/all.keys"
	for module in "$old_module" "$CRATON_BUILD/libcraton-pkcs11.so"; do
		CRATON_MODULE=$module "$keys" check "$dir/all.keys" || fail "a key is lost to $module"
	done
	passed "the same directory everywhere: $(digests)"
}
