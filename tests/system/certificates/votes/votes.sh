# shellcheck shell=bash disable=SC2154
# The common part of the tests of renewal beside approvals; sourced after cluster.sh. The folder `alice` has the authority's key.
# shellcheck source=tests/system/access/approvals.sh
. "$tests/system/access/approvals.sh"
cd "$dir" || exit

hash_key() { openssl pkey -in "$1" -pubout -outform DER | sha256sum | cut -d' ' -f1; }
has_state() { as_root approver list | grep -q "^$1  *admin:$1  *$2 "; } # has_state APPROVER STATE

make_folders() { # make_folders NAME...: alice, and these further administrators
	unset CRATON_CONF CRATON_ADMIN_CONF
	make_administrators alice "$@"
	cp "$cluster/authority/key.pem" alice/authority.key
}

approved() { # approved WORD...: alice's command waits, and succeeds after bob's vote
	waits as alice "$@"
	must_run as bob approve "$act" --yes
	must_run as alice "$@"
}

recertify_node() { # recertify_node NODE: revokes the name of this stopped node, and gives it a new key for 250 days
	must_run as_root certificate revoke "node:$1" --yes
	"$cratond" -c "$cluster/$1/cratond.conf" certificate request >node.csr || fail "the request of $1"
	must_run as alice certificate issue "node:$1" --csr node.csr --output node.pem --days 250
	must_run "$cratond" -c "$cluster/$1/cratond.conf" certificate install node.pem
}
