"""nginx and MariaDB as services on the server of docs/standalone.md."""
import contextlib
import json
import socket
import ssl
import subprocess
import threading

from checks import Untrue, check_equal, until
from standalone_devices import SYSTEM_LIBRARIES, call_in_network

MODULE = "/usr/lib/craton/libcraton-pkcs11.so"
SLOT_PIN = "13572468"
HANDSHAKES = 50    # show that nginx works
PAUSE_SECONDS = 0.02
TIMEOUT_SECONDS = 60

# The recipe of docs/clients.md, with the engine.
NGINX = """
apt-get install -y nginx-light libengine-pkcs11-openssl openssl
install -m 600 /dev/stdin /etc/nginx/openssl.cnf <<END
openssl_conf = main
[main]
engines = engines
[engines]
pkcs11 = pkcs11_engine
[pkcs11_engine]
engine_id = pkcs11
dynamic_path = {libraries}/engines-3/pkcs11.so
MODULE_PATH = {module}
PIN = {pin}
init = 1
END
cat >/etc/nginx/nginx.conf <<END
user www-data;
worker_processes 2;
pid /run/nginx.pid;
error_log /var/log/nginx/error.log;
env OPENSSL_CONF; env CRATON_CONF;
ssl_engine pkcs11;
events {{}}
http {{ server {{
    listen 127.0.0.1:443 ssl;
    ssl_certificate /etc/nginx/web.pem;
    ssl_certificate_key "engine:pkcs11:{uri}";
    return 200;
}} }}
END
mkdir -p /etc/systemd/system/nginx.service.d
printf '[Service]\\nEnvironment=OPENSSL_CONF=/etc/nginx/openssl.cnf\\n' >/etc/systemd/system/nginx.service.d/override.conf
systemctl daemon-reload
"""
CERTIFICATE = """
OPENSSL_CONF=/etc/nginx/openssl.cnf openssl req -config /etc/ssl/openssl.cnf -new -x509 -engine pkcs11 -keyform engine -key '{uri}' -subj /CN=app \
    -out /etc/nginx/web.pem
"""


class Nginx:
    """Its certificate stays the same on a new server, so a handshake there proves that the key is the same."""

    def __init__(self, machine, slot, key):
        self.machine, self.uri = machine, f"pkcs11:token={slot};object={key};type=private"
        self.certificate, self.count, self.failure = None, 0, None

    def install(self):
        self.machine.run(NGINX.format(libraries=SYSTEM_LIBRARIES, module=MODULE, pin=SLOT_PIN, uri=self.uri))
        file = self.machine.get_path("/etc/nginx/web.pem")
        if not self.certificate:
            self.machine.run(CERTIFICATE.format(uri=self.uri))
            self.certificate = file.read_text()

        file.write_text(self.certificate)
        self.machine.run("systemctl restart nginx")

    def fetch_page(self, context):
        with socket.create_connection(("127.0.0.1", 443), TIMEOUT_SECONDS) as plain, context.wrap_socket(plain, server_hostname="app") as connection:
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            reply = connection.recv(4096)
        if not reply.startswith(b"HTTP/1.1 200"):
            raise OSError(f"the reply is {reply!r}")

    def repeat_handshakes(self, is_over):
        """No session is resumed, so each handshake needs a signature."""
        context = ssl.create_default_context(cadata=self.certificate)
        try:
            while not is_over.wait(PAUSE_SECONDS):
                self.fetch_page(context)
                self.count += 1
        except OSError as error:
            self.failure = error

    @contextlib.contextmanager
    def keep_busy(self):
        is_over = threading.Event()
        thread = threading.Thread(target=call_in_network, args=(self.machine, lambda: self.repeat_handshakes(is_over)))
        thread.start()
        try:
            self.check_progress()
            yield
            self.check_progress()
        finally:
            is_over.set()
            thread.join()

    def check_progress(self):
        wanted = self.count + HANDSHAKES
        until("nginx completes further handshakes", lambda: self.count >= wanted or self.failure)
        log = self.machine.run("grep -v '\\[notice\\]' /var/log/nginx/error.log || true")
        check_equal(f"nginx has seen no error in {self.count} handshakes", (self.failure, log), (None, ""))

    def check_service(self):
        """nginx has started by itself."""
        check_equal("nginx runs", self.machine.try_run("systemctl is-active nginx").stdout, "active\n")
        with self.keep_busy():
            pass


class MariaDb:
    """Only its start and a rotation use the slot."""

    def __init__(self, machine):
        self.machine, self.rows = machine, 0

    def query(self, statements):
        return self.machine.run(f'mariadb -Nse "{statements}"').strip()

    def install(self):
        self.machine.run("apt-get install -y ./libcraton-pkcs11_*.deb ./mariadb-plugin-craton_*.deb")

    def encrypt(self):
        self.machine.run(f"CRATON_PIN={SLOT_PIN} craton-mariadb-setup && systemctl restart mariadb")
        self.query("CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE IF NOT EXISTS shop.cards (number TEXT)")
        self.check_service()

    def recover(self):
        """The lost disk's files stand for a backup of the database and of its key file."""
        self.install()
        self.machine.run("systemctl stop mariadb && rm -r /var/lib/mysql")
        folders = [self.machine.old_disks[0] / "var/lib" / name for name in ("mysql", "craton-mariadb")]
        subprocess.run(["cp", "-r", "--preserve=mode", *folders, self.machine.get_path("/var/lib")], check=True)
        self.machine.run("chown -R mysql: /var/lib/mysql /var/lib/craton-mariadb")
        self.encrypt()

    def read_key_version(self):
        return int(self.query("SET GLOBAL craton_check_now = ON; "
                              "SELECT min_key_version FROM information_schema.innodb_tablespaces_encryption WHERE name = 'shop/cards'") or 0)

    def check_service(self):
        self.rows += 1
        count = self.query("INSERT INTO shop.cards VALUES ('4111-1111-1111-1111'); SELECT COUNT(*) FROM shop.cards")
        check_equal("MariaDB has all its rows", int(count), self.rows)
        check_equal("the plugin has seen no error", self.query("SHOW STATUS LIKE 'Craton_last_error'"), "Craton_last_error")
        if not self.read_key_version():
            raise Untrue("the table is not encrypted")

    def restart(self):
        self.machine.run("systemctl restart mariadb")
        self.check_service()

    def rotate(self):
        """The table gets a new key only after two backups of the new master key. No command here asks for the first."""
        old = self.read_key_version()
        self.machine.run(f"CRATON_PIN={SLOT_PIN} craton key rotate mariadb --yes")
        show = f"CRATON_PIN={SLOT_PIN} craton key show mariadb --json 2>/dev/null"
        until("a backup has the new master key", lambda: json.loads(self.machine.run(show))["in_backup"])
        self.machine.run("craton backup save --force /root/second.backup")
        until("the table has a new key", self.read_key_version, lambda version: version > old)
        self.check_service()
