# The cases of `findings --all`; sourced.
trap 'code=$?; "$craton" dev destroy --dir "$dir/foreign" >/dev/null 2>&1; (exit $code); finish' EXIT
must_run "$tests/support/with-prime-pool" "$craton" dev start --nodes 1 --dir "$dir/foreign"
edit "s|$(address a tls)|unix:$dir/foreign/a/socket|"
finds "a foreign cluster" 1 '^ERROR +member a: .*belongs to another cluster' '^ok +member b' 'may reach the wrong cluster'

echo 'hang = yes' >"$cluster/b/shim.conf"
finds "a token that hangs" 1 '^ERROR +member b: .*token'
: >"$cluster/b/shim.conf"
finds "the token is back" 0

[ "$EUID" = 0 ] || { skip_part "other users and a host without a network" "they need root"; return; }
edit 's/127.0.0.1/node.invalid/'
before=(unshare --net)
library_says 'cannot connect to member name=a .*cannot be resolved'
finds "an unknown host" 1 '^ERROR +member a: the host name node.invalid cannot be resolved'
before=(unshare --net)
finds "no network" 1 '^ERROR +member a: .*Network is unreachable' 'firewalls'

as_nobody() { before=(setpriv --reuid=nobody --regid=nogroup --clear-groups); }
cp "$craton" "$CRATON_MODULE" "$cluster"/certificates/client.{pem,key} . # the build folder may be closed to others
chmod 755 "$dir" && chmod 644 both.pem client.pem edited.conf
(
	craton=$dir/craton CRATON_MODULE=$dir/libcraton-pkcs11.so
	as_nobody
	finds "an unreadable file" 1 '^ERROR +settings: .*Permission denied' 'User nobody must be able to read'
	as_nobody && edit "s|$cluster/certificates/||; s/^authority = .*/authority = both.pem/"
	finds "an unreadable key" 1 '^ERROR +certificate: .*client.key' 'User nobody must be in the group of the key'
	printf '[member a]\naddress = unix:%s\n' "$cluster/a/socket" >edited.conf
	export CRATON_CONF=$dir/edited.conf
	as_nobody && library_says 'no permission to open the socket'
	finds "a closed socket" 1 '^ERROR +member a: .*Permission denied' 'unix_mode'
	chmod 711 "$cluster" "$cluster/a" && chmod 666 "$cluster/a/socket"
	as_nobody && library_says 'cannot connect to member .*\[listen\] users'
	finds "a user that the node does not accept" 1 '^ERROR +member a: .*refuses this client' 'Add this user to \[listen\] users'
) || exit
