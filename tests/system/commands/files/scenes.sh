# shellcheck shell=bash
# The cluster of tests/system/commands/files, and the scenes of its rows; sourced. A scene runs on an empty disk, and fills the folder d there.
# $FILE is the row's file, and $NAME is new for each run. $SCRATCH is an empty folder on another disk, which is never full.
set -euo pipefail
SITE=$WORK/site SCRATCH=$WORK/scratch
SPARE="--softhsm --pin-file $WORK/new.pin --so-pin-file $WORK/so.pin --from-so-pin-file $SITE/a/token.so-pin"
export CRATON_ADMIN_CONF=$SITE/home/admin.conf CRATON_CONF=$WORK/application/craton.conf CRATON_PIN=12345678

# ---- the cluster

place_node() { echo "--softhsm --address 127.0.0.1 --listen 127.0.0.1 --port 741$1 --client-port 740$1 --http-port off"; }

# start_node NAME: cell.py limits the wait.
start_node() {
	local log=$WORK/$1.log
	: >"$log"
	(cd / && exec cratond -c "$SITE/$1/cratond.conf" &>>"$log") &
	until { craton status || true; } 2>&1 | grep -E "\b$1 .* serving"; do
		kill -0 $! || { cat "$log" && return 1; }
		sleep 0.05
	done
}

# stop_nodes FOLDER...: a running node has locked node.lock, and written its process id there.
stop_nodes() {
	local lock
	find "$@" -ignore_readdir_race -name node.lock | while read -r lock; do
		flock --nonblock "$lock" true || kill "$(<"$lock")" || true
		flock "$lock" true
	done
}

save_cluster() {
	stop_nodes "$SITE"
	cp -a "$SITE" "$WORK/site-$1"
	start_node a
}

load_cluster() {
	stop_nodes "$SITE"
	rm -r "$SITE"
	cp -a "$WORK/site-$1" "$SITE"
	start_node a
}

# create_owned_key CRATOND.CONF: a key of the token's owner, which can be offered.
create_owned_key() {
	PIN=$(<"$SITE/a/token.pin") SOFTHSM2_CONF=$(sed -n 's/^value = //p' "$1") pkcs11-tool --module "$(sed -n 's/^module = //p' "$1")" \
		--login --pin env:PIN --keypairgen --key-type EC:prime256v1 --label owned --id 01
}

create_cluster() {
	mkdir "$SCRATCH" stock
	echo 2468246824682468 >new.pin
	echo 1357135713571357 >so.pin
	openssl genrsa 2048 | openssl pkey -pubout -out recipient.pem

	# shellcheck disable=SC2046
	cratond init --name a --dir "$SITE" --authority "$SITE/home" --admin root $(place_node 0)
	craton slot create --label files --allow everyone --so-pin-file so.pin
	craton client add application --slot files --output application
	craton client add web --slot files --output web.tar
	craton client add web --slot files --output web-2.tar
	craton key create leaving --extractable
	create_owned_key "$SITE/a/cratond.conf"
	save_cluster first
}

# The cluster is put back after a scene that calls this.
changing_cluster() { touch "$SCRATCH/changed"; }

clear_scene() {
	[[ ! -e disk/d/supervisor.pid ]] || craton dev stop --dir disk/d
	stop_nodes "$WORK/disk" "$SCRATCH"
	[[ ! -L $SITE/a/state/tls ]] || rm "$SITE/a/state/tls"
	[[ ! -L $SITE/a/cratond.conf ]] || cp -a --remove-destination site-first/a/cratond.conf "$SITE/a"
	[[ ! -e $SCRATCH/changed ]] || load_cluster first
	umount --lazy disk
	find "$SCRATCH" -mindepth 1 -delete
}

# once COMMAND...: the calling scene runs the command only the first time. Later it gets a copy of the files.
once() {
	local stock=$WORK/stock/${FUNCNAME[1]}
	if [[ -e $stock ]]; then
		cp -a "$stock/d" .
		cp -a "$stock/scratch" "$WORK"
		return
	fi
	"$@"
	mkdir "$stock"
	cp -a d "$SCRATCH" "$stock"
}

# ---- single files

empty() { :; }
empty_file() { : >"$FILE"; }
old_file() { echo old >"$FILE"; }

save_old_head() {
	craton audit export --head d/head
	craton key create recorded
}
old_head() { once save_old_head; }

wrap_and_rotate() {
	craton key create master
	echo secret | craton key wrap master >d/wrapped
	craton key rotate master --yes
}
wrapped_file() { once wrap_and_rotate; }

# follow_once FOLDER: ends `craton backup follow` after its first report, and fails unless that names a backup.
follow_once() {
	local report
	read -r report < <(exec craton backup follow "$1" --json 2>&1)
	kill $! || true
	wait $! || true
	echo "$report"
	[[ $report == '{'* ]]
}

# ---- certificates

issued_client() { once craton certificate issue client:app --output d; }
installed_client() { once craton client install "$WORK/web.tar" --no-server --user root --folder d; }
authority() { cp -aT "$SITE/home" d; }

changing_authority() {
	changing_cluster
	authority
}

two_authorities() {
	craton authority add
	craton certificate renew
	changing_authority
}

# The client's certificate is due, and its successor waits in the cluster. Only `openssl ca` can give a certificate an early start.
answered_client() {
	issued_client
	: >"$SCRATCH/index"
	printf '%s\n' '[ca]' 'default_ca = ca' "database = $SCRATCH/index" 'rand_serial = yes' 'policy = policy' \
		'copy_extensions = copy' '[policy]' 'CN = supplied' >"$SCRATCH/ca.cnf"
	openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -keyout d/client-app.key -subj "/CN=$NAME" \
		-addext "subjectAltName=URI:craton:client:$NAME" -out "$SCRATCH/request"
	openssl ca -batch -notext -config "$SCRATCH/ca.cnf" -md sha256 -outdir "$SCRATCH" -in "$SCRATCH/request" -out d/client-app.pem \
		-cert "$SITE/home/authority.pem" -keyfile "$SITE/home/authority.key" -startdate "$(date -ud '-90 days' +%y%m%d%H%M%SZ)" -days 10
	craton certificate record d/client-app.pem
	craton client renew -c d/craton.conf
	craton certificate renew --due
}

kmip_server() { once craton-kmip init -c d/kmip.conf; }

# ---- nodes

running_node_tls() {
	rm -rf "$SITE/a/state/tls"
	ln -s "$PWD/d" "$SITE/a/state/tls"
	craton certificate renew a
}

# Copies the node, with its token, to $SCRATCH. The copy never runs.
copy_node() {
	cp -aT "$WORK/site-first/a" "$SCRATCH"
	sed -i "s|$SITE/a|$SCRATCH|; s|^state = .*|state = $SCRATCH/state|" "$SCRATCH"/*.conf
}

stopped_node() {
	copy_node
	find "$SCRATCH" -maxdepth 1 -type f -exec cp -a -t d {} +
}

stopped_node_tls() {
	copy_node
	ln -sT "$PWD/d" "$SCRATCH/state/tls"
}

sign_request() {
	cratond -c "$SCRATCH/cratond.conf" certificate request >"$SCRATCH/request"
	craton certificate issue node:a --csr "$SCRATCH/request" --output "$SCRATCH/new.pem" --force
}

renew_and_request() {
	stopped_node_tls
	sign_request
	cratond -c "$SCRATCH/cratond.conf" certificate install "$SCRATCH/new.pem"
	sign_request
}
signed_request() { once renew_and_request; }

running_node_settings() {
	find "$SITE/a" -maxdepth 1 -type f -exec cp -a -t d {} +
	ln -s "$SITE/a/socket" "$SITE/a/state" d
	ln -sf "$PWD/d/cratond.conf" "$SITE/a"
}

node_with_offer() {
	running_node_settings
	cratond -c d/cratond.conf offer pkcs11:object=owned --slot files --yes
}

old_report() {
	copy_node
	old_file
}

# shellcheck disable=SC2086
create_spares() {
	craton spare create kept --dir "$SCRATCH" $SPARE
	craton spare create used --dir "$SCRATCH" $SPARE
	craton backup save "$SCRATCH/backup"
	cp -a "$SCRATCH/used/cratond.conf" d
}
spare_token() { once create_spares; }

# join_node NAME FOLDER NUMBER add|replace [OPTION...]: if one of the two commands fails, the other would wait for ever.
# shellcheck disable=SC2046
join_node() {
	local code=$SCRATCH/code joiner
	: >"$code"
	trap 'kill $(jobs -p) 2>/dev/null || true; wait' EXIT
	cratond join --name "$1" --dir "$2" $(place_node "$3") >"$code" &
	joiner=$!
	until [[ -s $code ]]; do
		kill -0 $! 2>/dev/null || return 1
		sleep 0.05
	done
	craton member "$4" "$1" --address "127.0.0.1:741$3" --learner --code-file "$code" --so-pin-file "$SITE/a/token.so-pin" "${@:5}" &
	wait -n
	wait $!
	wait "$joiner"
	trap - EXIT
}

lost_member() {
	if [[ ! -e $WORK/site-pair ]]; then
		join_node b "$SITE" 1 add
		save_cluster pair
	fi
	load_cluster pair
	changing_authority
}

unlisted_member() {
	lost_member
	start_node b
	cp "$WORK/site-first/home/admin.conf" d
}

create_dev_cluster() {
	craton dev start --nodes 1 --dir d
	craton dev stop --dir d
}
dev_cluster() { once create_dev_cluster; }

running_dev_cluster() {
	dev_cluster
	craton dev start --dir d
}

# ---- MariaDB

mariadb_settings() {
	mkdir -p "$SCRATCH/data/mysql"
	cat >"$SCRATCH/my.cnf" <<-END
		[mariadbd]
		user = root
		datadir = $SCRATCH/data
		tmpdir = $SCRATCH
		skip_innodb
		default_storage_engine = Aria
		plugin_dir = $CRATON_BUILD/tools/mariadb
		plugin_load_add = craton
		plugin_maturity = experimental
		craton = FORCE
		craton_module = $CRATON_BUILD/libcraton-pkcs11.so
		craton_conf = $CRATON_CONF
		craton_master_key = $NAME
		craton_pin_file = $PWD/d/pin
		craton_key_file = $PWD/d/keys
		craton_wait_for_backup = OFF
	END
}

mariadb_pin() {
	mariadb_settings
	echo "$CRATON_PIN" >d/pin
}

mariadb_after_rotation() {
	mariadb_settings
	craton-mariadb-setup --defaults-file "$SCRATCH/my.cnf"
	craton key rotate "$NAME" --yes
}
