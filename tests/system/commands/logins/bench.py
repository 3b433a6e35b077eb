"""One node with a slot, and further tokens, in the current folder. The bench counts the wrong PINs that reach them.

All tokens are behind the stand-in, which traces each C_Login. Every PIN is that of the file `pin`."""
import collections
import contextlib
import fcntl
import os
import re
import shutil
import signal
import struct
import subprocess
import tempfile
from pathlib import Path

from clusters import WITH_PRIME_POOL, must, read, request, reserve_port, run, until

PIN = "24682468"
LABELS = "a", "blank", "spare", "ca", "other"
Outcome = collections.namedtuple("Outcome", "status output wrong_count")

TOKENS = f"""
for place in ../twins tokens; do
    mkdir $place; echo "directories.tokendir = $PWD/$place" >softhsm2.conf
    for label in {' '.join(LABELS)}; do softhsm2-util --init-token --free --label $label --pin {PIN} --so-pin {PIN}; done
done
echo {PIN} >pin
for label in blank spare; do
    printf '%s\\n' '[node]' name=$label '[token]' module=$STANDIN uri=pkcs11:token=$label >$label.conf
done
echo 'pin_file = pin' >>blank.conf
printf '[slot first]\\nuser_pin_file = pin\\nso_pin_file = pin\\n' >pins
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=rsa -days 3650 -keyout rsa.key -out rsa.pem

mkdir craton-authority
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -days 3650 -keyout ca.key -out craton-authority/authority.pem
softhsm2-util --import ca.key --token ca --label root --id 01 --pin {PIN}
echo "pkcs11:token=ca;object=root?module-path=$STANDIN" >craton-authority/authority.key
cratond init $FIRST_NODE --token a --address 127.0.0.1 --pin-file pin --so-pin-file pin --passphrase-file pin
"""

CLIENTS = f"""
export CRATON_PIN={PIN} CRATON_SO_PIN={PIN}
CRATON_TOKEN_PIN={PIN} cratond domain enroll -c spare.conf --so-pin-file pin --from craton-authority/admin.conf --from-so-pin-file pin
craton slot create --label first
for client in web kmip; do craton client add $client --slot first --output $client --passphrase-file pin; done
craton key create master --conf web/craton.conf
craton key create movable --extractable --conf web/craton.conf
craton key wrap master --conf web/craton.conf <pin >wrapped
craton-kmip init --conf kmip/kmip.conf --listen 127.0.0.1:$KMIP_PORT
craton backup save backup
printf '%s\\n' '[mariadbd]' user=$(id -un) datadir=$PWD/data craton_conf=$PWD/web/craton.conf craton_master_key=master \\
    craton_pin_file=$PWD/tested craton_key_file=$PWD/keys.wrapped >my.cnf
"""


@contextlib.contextmanager
def start_shell(line, log):
    """The shell has no terminal. It ends with all its children."""
    with open(log, "w") as output:
        process = subprocess.Popen(["bash", "-c", line], stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)
    try:
        yield process
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def stop_background_node(path):
    """`cratond init` and `cratond join` leave their node in the background, with a lock on this file."""
    with contextlib.suppress(ProcessLookupError), open(path, "r+") as file:
        query = struct.pack("hhqqi", fcntl.F_WRLCK, 0, 0, 0, 0)
        kind, *_, pid = struct.unpack("hhqqi", fcntl.fcntl(file, fcntl.F_GETLK, query))
        if kind != fcntl.F_UNLCK:
            os.kill(pid, signal.SIGTERM)
            fcntl.lockf(file, fcntl.LOCK_EX)


class Bench:
    def __init__(self, build):
        self.holders = [reserve_port() for _ in range(6)]
        raft, client, http, new_raft, new_client, kmip = (holder.getsockname()[1] for holder in self.holders)
        self.address = f"127.0.0.1:{http}"
        self.node = contextlib.ExitStack()

        here, standin = os.getcwd(), f"{build}/tests/support/standin/standin-token.so"
        variables = dict(SOFTHSM2_CONF=f"{here}/softhsm2.conf", CRATON_STANDIN="trace", CRATON_STANDIN_TRACE=f"{here}/trace")
        tokens = f"--module {standin} " + " ".join(f"--environment {name}={value}" for name, value in variables.items())
        node = f"{tokens} --dir {here} --listen 127.0.0.1"
        os.environ.update(
            variables, HOME=here, STATE_DIRECTORY=f"{here}/service", STANDIN=standin, CRATON_MODULE=f"{build}/libcraton-pkcs11.so",
            TOKENS=tokens, RESIDENT=tokens.replace("--", "--resident-"), NEW_PORT=str(new_raft), KMIP_PORT=str(kmip),
            FIRST_NODE=f"{node} --name a --port {raft} --client-port {client} --http-port {http}",
            NEW_NODE=f"{node} --name b --port {new_raft} --client-port {new_client} --http-port off")

    def create(self):
        os.mkdir("service")
        run([WITH_PRIME_POOL, "bash", "-ec", TOKENS])
        run([WITH_PRIME_POOL, "bash", "-ec", CLIENTS])
        self.stop_nodes()
        run(["cp", "-a", ".", "../pristine"])

    def start_node(self):
        process = self.node.enter_context(start_shell(f"exec {WITH_PRIME_POOL} cratond -c a/cratond.conf", "../node.log"))
        self.node.callback(process.wait)
        self.node.callback(process.terminate)

        def is_serving():
            must(process.poll() is None, read("../node.log"))
            with contextlib.suppress(OSError):
                return request(self.address, "/ready")[0] == 200
        until("the node serves", is_serving, pause_seconds=0.01)

    def stop_nodes(self):
        self.node.close()
        for path in Path().glob("*/state/background"):
            stop_background_node(path)

    def reset(self, needs_node):
        """Takes back all that commands have done to the node, the tokens and the files."""
        self.stop_nodes()
        run(["bash", "-ec", "find . -mindepth 1 -delete; cp -a ../pristine/. ."])
        if needs_node:
            self.start_node()

    def add_twin(self, label):
        for folder in Path("../twins").iterdir():
            if label.ljust(32).encode() in (folder / "token.object").read_bytes():
                shutil.copytree(folder, f"tokens/{folder.name}")

    def count_wrong_pins(self, is_slot):
        if is_slot:
            return int(re.search(r"(?m)^craton_login_failures_total\S* (\d+)", request(self.address, "/metrics")[1])[1])
        return len(re.findall(r" C_(?:Login|SetPIN) 0xa[0-4] ", read("trace")))

    def run(self, login):
        """The status is None if the command has become ready."""
        before = self.count_wrong_pins(login.is_slot)
        with start_shell(f"{login.before}\n{WITH_PRIME_POOL} {login.line}", "../output") as process:
            until(f"{login.line} ends or is ready", lambda: process.poll() is not None or login.ready and login.ready in read("../output"),
                  pause_seconds=0.005, explain=lambda _: read("../output"))
            status = process.poll()
        return Outcome(status, read("../output"), self.count_wrong_pins(login.is_slot) - before)


@contextlib.contextmanager
def open_bench(build):
    """Makes the bench in a temporary folder, and enters it. The node is stopped."""
    for name in list(os.environ):
        if re.match(r"CRATON_.*(CONF|PIN|AUTHORITY)$|XDG_|SUDO_USER", name):
            del os.environ[name]
    top = Path(__file__).resolve().parents[4]
    os.environ.update(CRATON_BUILD=build, PATH=f"{build}:{build}/tests/system/commands/logins:{top}/tools/mariadb:{os.environ['PATH']}")
    os.umask(0o077)

    with tempfile.TemporaryDirectory(prefix="craton-logins-") as folder:
        os.mkdir(f"{folder}/bench")
        os.chdir(f"{folder}/bench")
        bench = Bench(build)
        try:
            bench.create()
            yield bench
        finally:
            bench.stop_nodes()
