# shellcheck shell=bash
# Sets up a build for this machine's architecture or for arm64; sourced. `select_architecture ARCH` installs what is missing, and exports:
#
#   CRATON_ARCH, CRATON_MACHINE   Debian's and the kernel's name of the architecture
#   CROSS_COMPILE                 the prefix of clang, the binutils, pkg-config, ldd and dpkg-query
#   CRATON_SYSROOT                the folder with the target's libraries and headers
#   CRATON_CROSS_FILE             the file for `meson setup --cross-file`
#   CRATON_EMULATOR               the command that runs a program of the target
#
# The last four are empty in a native build.

write_cross_file() {
	cat >"$CRATON_CROSS_FILE.$$" <<-END
		[binaries]
		c = '${CROSS_COMPILE}clang'
		pkg-config = '${CROSS_COMPILE}pkg-config'
		ar = '${CROSS_COMPILE}ar'
		strip = '${CROSS_COMPILE}strip'

		[host_machine]
		system = 'linux'
		cpu_family = '$CRATON_MACHINE'
		cpu = '$CRATON_MACHINE'
		endian = 'little'

		[project options]
		mariadb_headers = '''$CRATON_SYSROOT/usr/include/mariadb/server'''
	END

	# Meson configures a build folder again when the file's time changes.
	cmp --silent "$CRATON_CROSS_FILE.$$" "$CRATON_CROSS_FILE" || mv "$CRATON_CROSS_FILE.$$" "$CRATON_CROSS_FILE"
	rm -f "$CRATON_CROSS_FILE.$$"
}

prepare_arm64() {
	local scripts folder tool
	scripts=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
	folder=${scripts%/*}/build-cross

	"$scripts/install-dependencies" cross >&2 || exit
	"$scripts/fetch-sysroot" "$folder" >&2 || exit

	CRATON_MACHINE=aarch64
	CROSS_COMPILE=aarch64-linux-gnu-
	CRATON_SYSROOT=$folder/root
	CRATON_CROSS_FILE=$folder/meson.ini
	CRATON_EMULATOR=$folder/bin/${CROSS_COMPILE}run

	mkdir -p "$folder/bin"
	for tool in clang pkg-config ldd dpkg-query run; do ln -sfr "$scripts/cross-tool" "$folder/bin/$CROSS_COMPILE$tool"; done
	PATH=$folder/bin:$PATH
	write_cross_file

	# debhelper reads these variables.
	eval "$(CC=${CROSS_COMPILE}clang dpkg-architecture --host-arch arm64 --force --print-set)"
	export DH_MESON_CROSS_FILE=$CRATON_CROSS_FILE
}

select_architecture() { # select_architecture ARCH
	local native
	native=$(dpkg --print-architecture)

	case $1 in
	x86_64) CRATON_ARCH=amd64 ;;
	aarch64) CRATON_ARCH=arm64 ;;
	*) CRATON_ARCH=$1 ;;
	esac
	CRATON_MACHINE=$(uname -m)
	export CRATON_ARCH CRATON_MACHINE CROSS_COMPILE='' CRATON_SYSROOT='' CRATON_CROSS_FILE='' CRATON_EMULATOR=''

	case $CRATON_ARCH in
	"$native") ;;
	arm64) prepare_arm64 ;;
	*)
		echo "${0##*/}: cannot build for the architecture $1; name arm64, or this machine's ($native)" >&2
		exit 2
		;;
	esac
}
