"""Cases of cratond, and of the commands of craton that work with it, on hosts with settings written by hand. cluster_cases.py has the conventions."""
import contextlib
import json
import os
import re
import resource
import shutil
import signal
import socket
import subprocess

from cluster_cases import ADMIN, STATUS

SO_PIN = "--so-pin-file dev/a/token.so-pin"
SPONSOR = f"--through a --accept-level user --pin-file dev/a/token.pin {SO_PIN} {ADMIN}"
FINGERPRINT = r"(?:[0-9a-f]{8} ?){8}"


def make_token(w, name):
    shutil.rmtree(f"{w.folder}/{name}/tokens", ignore_errors=True)
    os.makedirs(f"{w.folder}/{name}/tokens", 0o700)
    w.write(name + "/softhsm2.conf", f"directories.tokendir = {w.folder}/{name}/tokens\n")
    w.prepare(f"softhsm2-util --init-token --free --label {name} --pin {w.read('dev/a/token.pin')} --so-pin {w.read('dev/a/token.so-pin')}",
              env={"SOFTHSM2_CONF": name + "/softhsm2.conf"})
    w.write(name + ".conf", f"[node]\nname = {name}\n[token]\nmodule = {w.names['softhsm']}\nuri = pkcs11:token={name}\npin_file = dev/a/token.pin\n"
                            f"[environment SOFTHSM2_CONF]\nvalue = {w.folder}/{name}/softhsm2.conf\n")


def make_host(w, name, is_founder=True):
    """NAME.conf has its settings, NAME-admin.conf leads to its socket, and {NAME} is its address."""
    make_token(w, name)
    w.names[name] = address = f"127.0.0.1:{w.reserve_port()}"
    w.prepare(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout {name}/key.pem -out {name}/node.pem -subj /CN={name} "
              f"-CA dev/authority/certificate.pem -CAkey dev/authority/key.pem -days 100 "
              f"-addext subjectAltName=URI:craton:node:{name} -addext basicConstraints=CA:FALSE")
    node = f"[node]\nstate = {name}/state\n" + ("id = 1\n" if is_founder else "")
    w.write(name + ".conf", w.read(name + ".conf").replace("[node]\n", node) +
            f"[raft]\nlisten = {address}\nsecret_file = dev/a/cluster.secret\n[listen]\nunix = {name}/socket\n"
            f"[tls]\nauthority = dev/authority/certificate.pem\ncertificate = {name}/node.pem\nkey = {name}/key.pem\n" +
            (f"[founder {name}]\nid = 1\naddress = {address}\n" if is_founder else "") + "[http]\nlisten = off\n")
    w.write(name + "-admin.conf", f"[member {name}]\naddress = unix:{w.folder}/{name}/socket\n")


def edit_settings(w, source, target, pattern, replacement):
    w.write(target + ".conf", re.sub(pattern, replacement, w.read(source + ".conf")))


def start_node(w, name, line=None, **how):
    node = w.start(line or f"cratond -c {name}.conf", **how)
    w.await_output(f"craton status --conf {name}-admin.conf", "leader +serving", None)
    return node


def stop_node(node, when, number=signal.SIGTERM):
    node.process.send_signal(number)
    node.record(when=when)


def carry_keys(w, enroll, admit):
    """The request and the reply pass through pipes."""
    applicant = w.start(enroll, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    if "{fingerprint}" in admit:
        w.names["fingerprint"] = applicant.await_text(FINGERPRINT)[0]
    w.succeed(admit, stdin=applicant.process.stdout, stdout=applicant.process.stdin)
    applicant.process.stdin.close()
    applicant.record()


def run_domain(w):
    for name in "xy":
        make_host(w, name)
    w.succeed("cratond -c x.conf --check")
    w.succeed("cratond --config x.conf --check")
    w.succeed("cratond --check --config=x.conf")
    for words in ("nothing", "domain", "domain nothing", "domain create now"):
        w.fail("cratond -c x.conf " + words)
    w.fail("cratond -c none")
    w.fail("cratond -c none --check")
    w.fail("cratond -c x.conf", "no domain")
    w.fail("cratond -c x.conf domain show", "no domain")
    w.fail("cratond -c x.conf domain create", "no SO PIN")
    w.fail("cratond -c x.conf domain create", "wrong SO PIN", env={"CRATON_SO_PIN": "wrong-pin"})
    w.succeed(f"cratond -c x.conf domain create {SO_PIN}")
    w.fail(f"cratond -c x.conf domain create {SO_PIN}", "again")
    w.succeed("cratond -c x.conf domain show")
    w.names["x_domain"] = json.loads(w.succeed(f"cratond -c x.conf domain show --json {SO_PIN}"))["domain"]
    w.fail(f"cratond -c x.conf domain admit {SO_PIN}", "no request")
    w.write("garbage", "-----BEGIN CRATON ENROLMENT REQUEST-----\nAAAA\n-----END CRATON ENROLMENT REQUEST-----\n")
    with open(w.folder + "/garbage") as garbage:
        w.fail(f"cratond -c x.conf domain admit {SO_PIN}", "damaged request", stdin=garbage)
    carry_keys(w, f"cratond -c y.conf domain enroll {SO_PIN}", f"cratond -c x.conf domain admit --domain {{x_domain}} --fingerprint {{fingerprint}} {SO_PIN}")
    w.fail(f"cratond -c y.conf domain enroll {SO_PIN}", "again")
    make_host(w, "z")
    w.succeed("cratond -c z.conf domain create --json", "CRATON_SO_PIN", env={"CRATON_SO_PIN": w.read("dev/a/token.so-pin").strip()})
    edit_settings(w, "z", "absent", "token=z", "token=absent")
    w.fail("cratond -c absent.conf domain show")


def run_node(w):
    with socket.create_server(("127.0.0.1", int(w.names["x"].split(":")[1]))):
        w.fail("cratond -c x.conf", "the port is in use")
    shutil.rmtree(w.folder + "/x/state", ignore_errors=True)
    node = start_node(w, "x")
    w.fail("cratond -c x.conf", "it runs already")
    node.process.send_signal(signal.SIGHUP)
    w.succeed("craton slot list --json --conf x-admin.conf", "after SIGHUP")
    stop_node(node, "SIGTERM")
    edit_settings(w, "x", "bare", r"(pin|secret)_file = .*", "")
    secrets = {"CRATON_TOKEN_PIN": w.read("dev/a/token.pin").strip(), "CRATON_CLUSTER_SECRET": w.read("dev/a/cluster.secret").strip()}
    stop_node(start_node(w, "x", "cratond -c bare.conf", env=secrets), "secrets in variables, SIGINT", signal.SIGINT)
    w.write("x/token-pin", secrets["CRATON_TOKEN_PIN"])
    w.write("x/cluster-secret", secrets["CRATON_CLUSTER_SECRET"])
    stop_node(start_node(w, "x", "cratond -c bare.conf", env={"CREDENTIALS_DIRECTORY": w.folder + "/x"}), "credentials")
    w.fail("cratond -c bare.conf", "another secret", env={**secrets, "CRATON_CLUSTER_SECRET": "12" * 32})
    w.fail("cratond -c bare.conf", "wrong PIN", env={**secrets, "CRATON_TOKEN_PIN": "wrong-pin"})


def run_faults(w):
    """With SIGXFSZ ignored, a limit on the size of files makes writes fail."""
    ignoring = ["env", "--ignore-signal=XFSZ"]
    w.fail("cratond -c y.conf", "a first start cannot write", wrapper=ignoring + ["prlimit", "--fsize=2000"])
    node = start_node(w, "z", wrapper=ignoring)
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (8192, 8192))
    w.start("craton cluster set reads linearizable --conf z-admin.conf")
    w.await_true("z ends or says why it goes on", lambda: node.process.poll() is not None or "consensus suspended" in node.read(".err"))
    node.process.terminate()
    node.record(when="a write fails")

    node = start_node(w, "x", wrapper=ignoring)
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (8192, resource.RLIM_INFINITY))
    w.start("craton cluster set reads linearizable --conf x-admin.conf")
    w.await_true("x ends or says why it goes on", lambda: node.process.poll() is not None or "consensus suspended" in node.read(".err"))
    os.rename(shutil.copy(w.folder + "/x/state/log.db", w.folder + "/x/copy"), w.folder + "/x/state/log.db")
    if node.process.poll() is None:
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (resource.RLIM_INFINITY, resource.RLIM_INFINITY))
    node.record(False, "its log is replaced after a failed write")
    with contextlib.suppress(FileNotFoundError):
        os.remove(w.folder + "/x/state/log.db-wal")
    os.truncate(w.folder + "/x/state/log.db", 100)
    w.fail("cratond -c x.conf", "its log is damaged")


def call_token(w, name, words):
    w.prepare(f"pkcs11-tool --module {{softhsm}} --token-label {name} --login --pin {w.read('dev/a/token.pin')} {words}",
              env={"SOFTHSM2_CONF": name + "/softhsm2.conf"})


def run_tokens(w):
    for name in ("plain", "adopted"):
        make_token(w, name)
    w.succeed(f"cratond -c plain.conf domain check --json {SO_PIN}")
    w.fail("cratond -c absent.conf domain check")
    w.succeed("cratond -c plain.conf domain check --report report.txt")
    w.fail(f"cratond -c plain.conf domain renew {SO_PIN}")
    w.fail("cratond -c plain.conf domain create --level adopted")
    w.succeed("cratond -c plain.conf domain create --level user")
    w.succeed("cratond -c plain.conf domain renew --level user --json")
    for half in ("privkey", "pubkey"):
        call_token(w, "y", f"--delete-object --type {half} --label 'craton domain pair'")
    w.succeed(f"cratond -c y.conf domain renew --domain {{x_domain}} {SO_PIN}")
    w.fail("cratond -c adopted.conf domain adopt", "no keys")
    for label, kind in (("closed", "AES:32 --usage-wrap"), ("open", "AES:32 --usage-wrap"), ("mac", "GENERIC:32 --usage-sign")):
        call_token(w, "adopted", f"--keygen --sensitive --private --label craton-adopted-{label} --key-type {kind}")
    w.succeed("cratond -c adopted.conf domain adopt --json")


def run_spares(w):
    for name in ("safe-1", "safe-2", "safe-3"):
        make_token(w, name)
    w.succeed("cratond -c safe-1.conf domain enroll --level user --from dev/a/cratond.conf --from-so-pin-file dev/a/token.so-pin --accept-level user")
    carry_keys(w, f"cratond -c safe-2.conf domain enroll {SO_PIN}", f"craton spare admit --fingerprint {{fingerprint}} {SPONSOR}")
    carry_keys(w, "cratond -c safe-3.conf domain enroll --level user",
               f"cratond -c dev/a/cratond.conf domain admit --fingerprint {{fingerprint}} --accept-level user {SO_PIN}")
    w.fail(f"craton spare admit {SPONSOR}", "no request")
    w.succeed(f"craton spare add safe-4 --json --label safe --serial 123 {ADMIN}")
    w.fail(f"craton spare add safe-5 {ADMIN}")
    w.succeed(f"craton spare list {ADMIN}")
    w.succeed(f"craton spare list --json {ADMIN}")
    w.await_output(STATUS, "safe-4").record(when="spare tokens")
    w.succeed(f"craton spare remove safe-4 --json {ADMIN}")
    w.fail(f"craton spare remove none {ADMIN}")
    w.succeed("cratond -c safe-1.conf domain show backup --json")
    w.fail("cratond -c safe-1.conf domain show cut")
    w.fail("cratond -c plain.conf domain show backup", "another domain")


def run_members(w):
    make_host(w, "e", is_founder=False)
    w.fail("cratond -c e.conf", "it has not joined")
    join = w.start(f"cratond -c e.conf join --level user {SO_PIN}")
    w.names["fingerprint"] = join.await_text(FINGERPRINT)[0]
    w.fail(f"craton member add e {SPONSOR}")
    w.succeed(f"craton member add e --address {{e}} --learner --fingerprint {{fingerprint}} --json {SPONSOR}")
    w.detached.append(int(join.await_text(r"as process (\d+) ")[1]))
    join.record()
    w.succeed(f"craton member list {ADMIN}")
    w.succeed(f"craton member promote e --json {ADMIN}")
    w.succeed(f"craton member move e --address {{e}} --json {ADMIN}")
    node = w.start("cratond -c e.conf")
    node.await_text(" ready ")
    w.detached.clear()
    stop_node(node, "after it has taken over from join")

    settings = w.read("e.conf")
    make_token(w, "e")
    w.write("e.conf", settings)
    applicant = w.start("cratond -c e.conf domain enroll --level user --wait", stdin=subprocess.PIPE)
    w.names["fingerprint"] = applicant.await_text(FINGERPRINT)[0]
    w.succeed(f"craton member admit e --fingerprint {{fingerprint}} --json {SPONSOR}")
    applicant.record()
    for words in ("promote z", "move z --address {e}", "move e", "remove z --yes", "remove e", "admit z"):
        w.fail(f"craton member {words} {ADMIN}")
    w.succeed(f"craton member remove e --yes --json {ADMIN}")


def run_disasters(w):
    w.fail("cratond -c e.conf recover --yes", "the cluster runs")
    w.fail("cratond -c e.conf restore backup --yes", "the state folder is not empty")
    w.fail("cratond -c z.conf recover", "no terminal")
    w.succeed("cratond -c z.conf recover --address {z} --yes")
    node = start_node(w, "z")
    w.fail("cratond -c z.conf recover --yes", "the node runs")
    w.prepare("craton backup save z.backup --conf z-admin.conf")
    stop_node(node, "after the recovery")
    shutil.rmtree(w.folder + "/z/state")
    for words in ("restore", "restore none --yes", "restore cut --yes", "restore backup --copy --yes", "restore z.backup", "recover --yes --check"):
        w.fail("cratond -c z.conf " + words)
    w.succeed("cratond -c z.conf restore z.backup --address {z} --yes")
    shutil.rmtree(w.folder + "/z/state")
    w.succeed("cratond -c z.conf restore z.backup --copy --yes --json")
    w.fail("cratond -c z.conf recover --copy --yes")
    shutil.rmtree(w.folder + "/z/state")
    w.succeed("cratond -c z.conf restore z.backup --end-logins --yes")


def run_spare_creation(w):
    pins = f"--pin-file dev/a/token.pin {SO_PIN}"
    sponsor = f"--through a --from-pin-file dev/a/token.pin --from-so-pin-file dev/a/token.so-pin {ADMIN}"
    for name in ("safe-8", "safe-9", "safe-10"):
        make_token(w, name)

    w.succeed(f"craton spare create safe-7 --dir spares --softhsm --no-copying --json {pins} {sponsor}")
    w.succeed("craton spare create safe-8 --dir spares --module {softhsm} --token safe-8 --environment SOFTHSM2_CONF={here}/safe-8/softhsm2.conf "
              f"--set sessions=4 --level user --accept-level user --json {pins} {sponsor}")
    w.fail(f"craton spare create 'no name' --dir spares --softhsm {pins} {sponsor}")

    w.succeed(f"cratond -c safe-9.conf domain enroll {SO_PIN} --from spares/safe-7/cratond.conf --from-pin-file dev/a/token.pin "
              "--from-so-pin-file dev/a/token.so-pin --json")
    carry_keys(w, f"cratond -c safe-10.conf domain enroll {SO_PIN}",
               f"cratond -c spares/safe-7/cratond.conf domain admit --fingerprint {{fingerprint}} {pins}")


def run_replacement(w):
    for verb in ("add", "replace"):
        make_host(w, "n", is_founder=False)
        join = w.start(f"cratond -c n.conf join --level user {SO_PIN}")
        w.names["fingerprint"] = join.await_text(FINGERPRINT)[0]
        w.succeed(f"craton member {verb} n --address {{n}} --learner --fingerprint {{fingerprint}} --timeout 5m --json {SPONSOR}")
        pid = int(join.await_text(r"as process (\d+) ")[1])
        w.detached.append(pid)
        join.record(when="member " + verb)

        os.kill(pid, signal.SIGTERM)
        w.await_output("flock --nonblock n/state/node.lock true")
        w.detached.remove(pid)
        shutil.rmtree(w.folder + "/n")
