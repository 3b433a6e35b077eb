# An apt for other suites of Debian than this machine's. It uses the machine's mirror, keeps its state in the folder $state, and only downloads.

find_mirror() { # find_mirror SUITE
	apt-get indextargets --format '$(ORIGIN) $(CODENAME) $(REPO_URI)' 'Created-By: Packages' |
		awk -v release="$1" '$1 == "Debian" && $2 == release && !found++ { print $3 }'
}

require_mirror() {
	local mirror
	mirror=$(. /etc/os-release && find_mirror "${VERSION_CODENAME:-}")
	[[ $mirror ]] || { echo "${0##*/}: apt knows no Debian mirror for this system; run apt-get update on Debian 12 or 13" >&2; exit 1; }
	echo "$mirror"
}

add_source() { # add_source MIRROR SUITE
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $1 $2 main" >>"$state/sources.list"
}

# The machine's settings apply, such as a proxy, but not its sources, its pins or its hooks.
write_settings() { # write_settings MIRROR SUITE...
	local suite
	mkdir -p "$state"/{lists/partial,cache/archives/partial,empty}
	: >"$state/status"
	: >"$state/sources.list"
	for suite in "${@:2}"; do add_source "$1" "$suite"; done
	cat >"$state/apt.conf" <<-END
		Dir::State "$state";
		Dir::State::status "$state/status";
		Dir::Cache "$state/cache";
		Dir::Log "$state";
		Dir::Etc::SourceList "$state/sources.list";
		Dir::Etc::SourceParts "$state/empty";
		Dir::Etc::Preferences "$state/empty/none";
		Dir::Etc::PreferencesParts "$state/empty";
		APT::Install-Recommends "false";
		APT::Update::Error-Mode "any";
		#clear APT::Update::Pre-Invoke;
		#clear APT::Update::Post-Invoke;
		#clear APT::Update::Post-Invoke-Success;
	END
}

run_apt() { apt-get -c "$state/apt.conf" -qq "$@"; }

open_suites() { # open_suites SUITE...
	local mirror
	mirror=$(require_mirror) || exit
	write_settings "$mirror" "$@"
	run_apt update
	run_apt clean
}
