# shellcheck shell=bash
# A host with the users web and dns; sourced.
# Its /etc and /run exist only in the test's mount namespace, and it has no systemd.
if [ -z "${IS_APART:-}" ]; then
	unshare --mount true 2>/dev/null || { echo "skipped: ${0##*/}: it needs root and mount namespaces"; exit 77; }
	IS_APART=1 exec unshare --mount --propagation private "$0" "$@" </dev/null
fi
# shellcheck source=tests/system/certificates/timers/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../certificates/timers/common.sh"
skip_without pkcs11-tool

must_run mount -t tmpfs -o mode=755 none /run
must_run cp -a /etc /run/etc
rm -rf /run/etc/craton
must_run mount --bind /run/etc /etc
add_user() { id "$1" >/dev/null 2>&1 || must_run useradd --system --user-group --no-log-init --home-dir /nonexistent "$1"; }
add_user web
add_user dns
must_run sed -i 's|^\(root:[^:]*:0:0:[^:]*\):[^:]*:|\1:/nonexistent:|' /etc/passwd
must_run install -D -t /run/bin "$craton" "$CRATON_BUILD/libcraton-pkcs11.so"

leave_cluster_environment() {
	unset CRATON_CONF CRATON_ADMIN_CONF XDG_CONFIG_HOME
	export HOME=/nonexistent PATH=/run/bin:$PATH CRATON_MODULE=/run/bin/libcraton-pkcs11.so
}

install_client() { setsid -w "$craton" client install "$@"; }
as_user() { setpriv --reuid "$1" --regid "$1" --init-groups env -C / "${@:2}"; }
list_slots() { as_user "$1" pkcs11-tool --module "$CRATON_MODULE" -L 2>&1 | sed -n 's/.*token label *: //p' | xargs; }
sees() { check_equal "the slots of $1" "$(list_slots "$1")" "$2"; } # sees USER LABELS
