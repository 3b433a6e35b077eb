# shellcheck shell=bash
# Finds the Node.js that tests/interop/programs/package.json requires; sourced. Debian 12 and 13 have older ones.
nodejs_top=$(realpath "$(dirname "${BASH_SOURCE[0]}")/..")
nodejs_folder=$nodejs_top/build-nodejs
nodejs_version=$(sed -n 's/^ *"node": ">=\([0-9]*\)"$/\1/p' "$nodejs_top/tests/interop/programs/package.json")

# find_nodejs: prints the path of the system's node, or else of the one in build-nodejs/. Fails if neither is recent enough.
find_nodejs() {
	local program
	for program in "$(command -v node)" "$nodejs_folder/bin/node"; do
		if [[ $("$program" --version 2>/dev/null) =~ ^v([0-9]+) ]] && ((BASH_REMATCH[1] >= nodejs_version)); then
			realpath "$program"
			return
		fi
	done
	return 1
}

# fetch_nodejs: micromamba takes it from conda-forge.
fetch_nodejs() {
	rm -rf "$nodejs_folder"
	micromamba create --yes --quiet --prefix "$nodejs_folder" --override-channels --channel conda-forge "nodejs=$nodejs_version"
}
