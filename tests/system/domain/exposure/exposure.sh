# shellcheck shell=bash
# The common part of the tests in this folder; sourced.
# shellcheck source=tests/support/cluster.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../support/cluster.sh"
export PYTHONDONTWRITEBYTECODE=1
search=$tests/system/domain/exposure/search

list_finding() { # list_finding CODE: the nodes that have it
	status --json | python3 -c '
import json, sys
print(*sorted(finding["member"] for finding in json.load(sys.stdin)["findings"] if finding["code"] == sys.argv[1]))' "$1"
}
has_finding_for() { [ "$(list_finding "$1")" = "$2" ]; } # has_finding_for CODE NODES

# check_search WHAT CRATOND.CONF: the search finds no fault in four steps.
check_search() {
	must_run "$search" "$2"
	passed "the user PIN gets nothing from $1: $(tail -n 1 "$dir/out")"
}

# make_odd_key: a closed secret that only the domain's RSA pair can seal. A node allows that once it knows of a second token with the pair.
make_odd_key() {
	pkcs11-tool --module "$CRATON_MODULE" --login --pin env:CRATON_PIN --keygen --key-type GENERIC:100 --sensitive --private --usage-sign --id 0a >"$dir/out" 2>&1
}
