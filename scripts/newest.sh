# shellcheck shell=bash disable=SC2154 # tier.sh sets scratch and prime_pool
# The suite `newest` of scripts/integration; sourced after tier.sh. It builds with the newest SQLite, OpenSSL, p11-kit and protobuf-c, and
# runs the first tier. Only our programs load these libraries, through their run path. SoftHSM and the tools keep the system's.
newest_build=build-newest
newest_libraries=$PWD/build/newest

# The headers' links lead to files with old dates, so ninja could miss a new version. A build folder therefore serves one set of versions.
build_newest() {
	local -x PATH=$newest_libraries/bin:$PATH PKG_CONFIG_PATH=$newest_libraries/lib/pkgconfig # also for ninja, which may run meson again
	local versions
	versions=$(pkg-config --modversion sqlite3 libcrypto p11-kit-1 libprotobuf-c) || return
	if [[ $(cat $newest_build/versions 2>/dev/null) != "$versions" ]]; then
		rm -rf $newest_build
		./scripts/configure $newest_build >"$scratch/setup" || { tail -n 20 "$scratch/setup"; return 1; }
		echo "$versions" >$newest_build/versions
	fi
	with_huge_pages ninja --quiet -C $newest_build -k0
}

# require_newest PROGRAM LIBRARY...: fails unless the program loads each library from the fetched folder.
require_newest() {
	local library path
	for library in "${@:2}"; do
		path=$(ldd "$newest_build/$1" | awk -v name="$library.so" 'index($1, name) == 1 { print $3; exit }')
		[[ $path && $(realpath "$path") == "$(realpath "$newest_libraries")"/* ]] ||
			{ echo "$1 loads $library from ${path:-nowhere}" && return 1; }
	done
}

check_newest() {
	local module
	for module in sqlite3 libcrypto p11-kit-1 libprotobuf-c; do
		echo "$module $(PKG_CONFIG_PATH=$newest_libraries/lib/pkgconfig pkg-config --modversion $module)"
	done
	grep -qF "$newest_libraries/bin/protoc-gen-c" $newest_build/build.ninja || { echo "the build uses another protoc-gen-c" && return 1; }
	require_newest cratond libsqlite3 libcrypto libssl libp11-kit libprotobuf-c &&
		require_newest craton libcrypto libssl libprotobuf-c &&
		require_newest craton-kmip libcrypto libssl &&
		require_newest libcraton-pkcs11.so libcrypto libssl libprotobuf-c
}

prepare_newest() {
	step "the newest libraries are installed" ./scripts/fetch-libraries "$newest_libraries" libsqlite openssl p11-kit protobuf-c &&
		step "the sources build with them without a warning" build_newest &&
		step "the programs load them" check_newest
}

run_newest() {
	# The pool works on SoftHSM's structures, so it needs SoftHSM's OpenSSL. Some tests preload the pool of their own build.
	step "the tests get the system's prime pool" cp "$prime_pool" $newest_build/tests/support/ || return
	share_surveyed_token $newest_build
	LD_PRELOAD=$prime_pool run_tests newest $newest_build --suite={unit,fuzz,quick} --no-suite long
	rm -rf "$scratch/token"
	unset SURVEYED_TOKEN
}
