# shellcheck shell=bash disable=SC2154
# For the tests of `craton key rotate --due`; sourced after cluster.sh.
# shellcheck source=key_commands.sh
. "$tests/system/keys/key_commands.sh"
cd "$dir" || fail "no folder"
echo "a secret" >plain
must_run openssl genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:2048 -out offline.key
must_run openssl pkey -in offline.key -pubout -out offline.pem

back_up() { must_run "$craton" -c "$cluster/admin.conf" backup save --force saved.backup; }
has_field() { "$craton" key show "$1" --json | grep -F "$2" >/dev/null; } # has_field LABEL TEXT
expect_field() { has_field "$@" || fail "$1 lacks $2: $("$craton" key show "$1" --json)"; }
await_due() { until_true "$1 is due" has_field "$1" '"rotation_due":true'; }

expect_versions() { # expect_versions LABEL NUMBER:STATE...
	local found
	key list
	found=$(awk -v label="$1" '$2 == label && $6 != "destroyed" { print $5 ":" $6 }' out | sort | xargs)
	[ "$found" = "${*:2}" ] || fail "$1 has the versions $found, not ${*:2}"
}

expect_escrow() { # expect_escrow LABEL FOLDER
	wrap "$1" plain fresh
	open_from_escrow "$2" offline.key fresh | cmp - plain || fail "the newest version of $1 is not in escrow"
}
