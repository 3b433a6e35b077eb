# MariaDB servers with the plugin, in folders of a test; sourced. A server's folder is the current one, with my.cnf and data/.
. "$(dirname "${BASH_SOURCE[0]}")/../programs/lib.sh"
plugin_sources=$top/tools/mariadb
PATH=$CRATON_BUILD:$plugin_sources:$top/deploy/examples/databases:$PATH:/usr/sbin
craton=$CRATON_BUILD/craton cluster=$CRATON_CLUSTER row=4111-1111-1111-1111
export CRATON_PIN=$PIN
needs mariadbd mariadb-backup
[ -e "$CRATON_BUILD/tools/mariadb/craton.so" ] ||
	fail "the plugin is not built; run scripts/install-dependencies databases, then scripts/build -Dmariadb=enabled"

sql() { mariadb --no-defaults --socket "$PWD/socket" --user root -Ns ${1:+-e "$1"}; }
get_status() { sql "SHOW STATUS LIKE 'Craton_$1'" | cut -f 2; }
has_status() { [[ $(get_status "$1") == $2 ]]; } # has_status NAME PATTERN

# A server that starts removes the temporary tables in its tmpdir, also those of another server.
write_settings() {
	cat >my.cnf <<-END
		[mariadbd]
		user = $(id -un)
		datadir = $PWD/data
		socket = $PWD/socket
		tmpdir = $PWD
		log_error = $PWD/log.err
		skip_networking
		log_bin = binary
		innodb_page_size = ${page_size:-16k}
		innodb_log_file_size = 8M
		innodb_buffer_pool_size = 32M
		innodb_encryption_rotation_iops = 10000
	END
}

# The master key has the name of the folder. The plugin finds craton.conf only by its setting.
add_plugin_settings() {
	cat "$plugin_sources/mariadb.cnf" - >>my.cnf <<-END
		plugin_dir = $CRATON_BUILD/tools/mariadb
		craton_module = $MODULE
		craton_conf = $CRATON_CONF
		craton_slot = $TOKEN
		craton_master_key = ${1:-${PWD##*/}}
		craton_pin_file = $PWD/pin
		craton_key_file = $PWD/keys/wrapped
	END
}

make_empty_data() {
	mkdir "$dir/empty" && cd "$dir/empty" && write_settings
	mariadb-install-db --defaults-file="$PWD/my.cnf" --auth-root-authentication-method=normal --skip-test-db --skip-log-bin >said 2>&1 || fail "$(cat said log.err)"
	cd "$dir"
}

enter_server() { mkdir "$dir/$1" && cd "$dir/$1" && cp -a ../empty/data . && write_settings; }
# shellcheck disable=SC2120
set_up() { craton-mariadb-setup --defaults-file "$PWD/my.cnf" "$@"; }

launch_server() {
	: >log.err
	serve env -u CRATON_CONF mariadbd --defaults-file="$PWD/my.cnf" "$@"
	server=$!
}
is_up() {
	kill -0 "$server" 2>/dev/null || fail "the server has ended: $(grep -v Note log.err | tail)"
	sql 'DO 1' 2>/dev/null
}
# shellcheck disable=SC2120
start_server() { launch_server "$@" && until_true "the server answers" is_up; }
stop_server() { kill "$server" && await_end "$server"; }

# refuses_start MESSAGE OPTION...
has_ended() { ! kill -0 "$server" 2>/dev/null; }
refuses_start() {
	launch_server "${@:2}"
	until_true "the server gives up" has_ended
	refused await_end "$server"
	grep "craton: .*$1" log.err || fail "the log lacks '$1': $(cat log.err)"
}

# With a table for each of InnoDB's default key id, another key id, and Aria.
make_tables() {
	sql "CREATE DATABASE shop; USE shop; CREATE TABLE cards (id SERIAL, number TEXT); INSERT INTO cards (number) VALUES ('$row');
		CREATE TABLE other ENCRYPTION_KEY_ID = 77 SELECT * FROM cards; CREATE TABLE aria ENGINE = Aria SELECT * FROM cards"
}
check_tables() {
	check_equal "the rows" "$(sql "USE shop; SELECT cards.number, other.number, aria.number FROM cards JOIN other USING (id) JOIN aria USING (id)" | xargs)" "$row $row $row"
}

# new_server NAME [MASTER]: it runs, and has the tables.
new_server() {
	enter_server "$1"
	add_plugin_settings "${2:-}"
	set_up
	start_server
	make_tables
}

# new_restricted_server NAME: the same as in the manual: the server has the rights `use`, and the test's own client makes the master key.
new_restricted_server() {
	local own=$CRATON_CONF
	craton key create "$1" --mechanisms aes-gcm
	restrict_to use
	new_server "$1"
	CRATON_CONF=$own
}

follow_rotation() { # follow_rotation VERSION
	sql "SET GLOBAL craton_check_now = ON"
	until_true "the key file has master version $1" has_status master_version "$1"
}
rotate() { craton key rotate "${PWD##*/}" --yes && follow_rotation "$1"; }
is_encrypted_with() {
	[ "$(sql "SELECT MIN(min_key_version), SUM(name LIKE 'shop/%') FROM information_schema.innodb_tablespaces_encryption" | xargs)" = "$1 2" ]
}
await_tablespaces() { until_true "all tablespaces follow master version $1" is_encrypted_with $((2 * $1 - 1)); }
get_master_id() { cut -d ' ' -f 2 keys/wrapped; }
# Most tests take no backup of the cluster, so the successor is in none.
destroy_master() { craton key destroy --yes --force "$1"; }

await_check() {
	local count
	count=$(get_status checks)
	sql "SET GLOBAL craton_check_now = ON"
	until_true "a check ends" has_checked "$count"
}
check_server() { # check_server MASTER-VERSION
	check_tables
	await_check
	check_equal "the master version and error" "$(get_status master_version)/$(get_status last_error)" "$1/"
}
has_checked() { (($(get_status checks) > $1)); }
is_waiting() { grep -q "waiting for the slot" log.err; }

run_backup() { mariadb-backup --defaults-file="$PWD/my.cnf" --backup --socket "$PWD/socket" --user root "$@"; }
back_up() { run_backup --target-dir "$PWD/$1" "${@:2}"; } # back_up FOLDER OPTION...
copy_back() { rm -rf data && mariadb-backup --no-defaults --copy-back --target-dir "$1" --datadir "$PWD/data"; }

# forge_key_file MASTER: the key file on standard input, with another secret for its last version.
forge_key_file() { craton key unwrap | sed -E '$ s/ [0-9a-f]{64} / '"$(openssl rand -hex 32)"' /' | craton key wrap "$1"; }

# switch_members VERB NODE...: the first to start has no majority, which `craton dev start` counts as a failure.
switch_members() {
	local node
	for node in "${@:2:$#-2}"; do craton dev "$1" "$node" --dir "$cluster" || true; done
	craton dev "$1" "${!#}" --dir "$cluster"
}
