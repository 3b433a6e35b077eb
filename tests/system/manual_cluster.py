"""Three nodes and a slot on the hosts of hosts.py, set up as README.md says, and what befalls them in a page of the manual."""
import json
import os
import re
import subprocess
import tempfile
import time

from manual_page import Untrue

SOURCES = os.path.realpath(os.path.dirname(os.path.abspath(__file__)) + "/../..")
PATIENCE_SECONDS = 120 * int(os.environ.get("PATIENCE_FACTOR", 1))    # for giving up, not for passing
FOUNDERS, FURTHER = "abc", "def"
PIN, SO_PIN = "123456", "87654321"


def until(what, is_so):
    """What is_so() says once it is neither false nor nothing."""
    end = time.monotonic() + PATIENCE_SECONDS
    while not (so := is_so()):
        if time.monotonic() > end:
            raise Untrue("after a long wait still not so: " + what)
        time.sleep(0.05)
    return so


def read(path):
    with open(path) as file:
        return file.read()


def node_conf(name, is_founder):
    """After the example; a node that joins later has no id and no founders."""
    text = read(SOURCES + "/examples/cratond.conf")
    founders = "".join("[founder %s]\nid = %d\naddress = hsm-%s:7410\n\n" % (other, i + 1, other) for i, other in enumerate(FOUNDERS))
    text = re.sub(r"(?s)\[founder a\].*?(?=\[tls\])", lambda _: founders if is_founder else "", text)
    text = text.replace("/craton/a/", "/craton/%s/" % name).replace("/craton/a\n", "/craton/%s\n" % name)
    text = text.replace("name = a\n", "name = %s\n" % name).replace("pkcs11:token=a\n", "pkcs11:token=hsm-%s\n" % name)
    text = text.replace("listen = 192.0.2.1:7410", "listen = hsm-%s:7410" % name).replace("advertise = 192.0.2.1:7400", "advertise = hsm-%s:7400" % name)
    return text.replace("id = 1\n", "id = %d\n" % (FOUNDERS.index(name) + 1) if is_founder else "", 1)


def copy(hosts, source, host, name, mode=0o600):
    path = hosts.path(host, "etc", name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        os.chmod(path, mode)
        file.write(source)


def prepare_node(hosts, name):
    """Certificate, secret, settings and an initialised token; the steps 2 and 3 of README.md."""
    host, authority = "hsm-" + name, hosts.path("admin", "home")
    for source, target in (("node-%s.pem" % name, "certificate.pem"), ("node-%s.key" % name, "key.pem"), ("secret", "cluster.secret")):
        copy(hosts, read(authority + "/" + source), host, name + "/" + target)
    copy(hosts, read(authority + "/authority.pem"), host, "authority.pem")
    copy(hosts, PIN, host, name + "/token.pin")
    copy(hosts, SO_PIN, host, name + "/token.so-pin")
    copy(hosts, "directories.tokendir = /var/lib/softhsm/tokens\n", host, name + "/softhsm2.conf")
    copy(hosts, node_conf(name, name in FOUNDERS), host, name + "/cratond.conf")
    initialise_token(hosts, name)


def initialise_token(hosts, name):
    subprocess.run([SOURCES + "/tests/support/add-token", hosts.path("hsm-" + name, "tokens"), "hsm-" + name, PIN, SO_PIN], check=True)


def prepare_client(hosts, host, certificate):
    folder = hosts.path("admin", "home")
    copy(hosts, read(folder + "/authority.pem"), host, "authority.pem")
    for kind, target in ((".pem", "client.pem"), (".key", "client.key")):
        copy(hosts, read(folder + "/" + certificate + kind), host, target)
    members = "".join("[member %s]\naddress = hsm-%s:7400\n" % (name, name) for name in FOUNDERS)
    copy(hosts, members + "[tls]\nauthority = authority.pem\ncertificate = client.pem\nkey = client.key\n", host, "craton.conf")


def enrol(hosts, name):
    """The answer of a's token to the request of another one, as an operator carries both."""
    command = "cratond -c /etc/craton/%s/cratond.conf domain %s --so-pin-file /etc/craton/%s/token.so-pin"
    asking = subprocess.Popen(hosts.inside("hsm-" + name) + ["sh", "-c", command % (name, "enroll", name)], env=hosts.environment(), text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    request = "".join(iter(asking.stdout.readline, "-----END CRATON ENROLMENT REQUEST-----\n")) + "-----END CRATON ENROLMENT REQUEST-----\n"
    answer = subprocess.run(hosts.inside("hsm-a") + ["sh", "-c", command % ("a", "admit", "a")], env=hosts.environment(), text=True, input=request,
                            capture_output=True)
    errors = asking.communicate(answer.stdout)[1]
    if asking.returncode:
        raise Untrue("enrolment of %s: %s%s" % (name, answer.stderr, errors))


def set_up(hosts):
    """Three nodes and a slot, as in README.md."""
    everyone = " ".join("node:" + name for name in FOUNDERS + FURTHER)
    hosts.run("admin", "make-certificates %s client:app admin:me && openssl rand -hex 32 >secret" % everyone)
    for name in FOUNDERS + FURTHER:
        prepare_node(hosts, name)
    prepare_client(hosts, "admin", "admin-me")
    prepare_client(hosts, "app", "client-app")
    hosts.run("hsm-a", "cratond -c /etc/craton/a/cratond.conf domain create --so-pin-file /etc/craton/a/token.so-pin")
    for name in FOUNDERS[1:]:
        enrol(hosts, name)
    starting = [subprocess.Popen(hosts.inside("hsm-" + name) + ["systemctl", "enable", "--now", "cratond@" + name], env=hosts.environment())
                for name in FOUNDERS]
    if any(process.wait() for process in starting):
        raise Untrue("a node does not start")
    until("the nodes have announced their addresses for applications", lambda: '"client_address":""' not in hosts.run("admin", "craton member list --json"))
    secrets = {"CRATON_PIN": PIN, "CRATON_SO_PIN": SO_PIN}
    subprocess.run(hosts.inside("admin") + ["craton", "slot", "create", "--label", "payments"], env={**hosts.environment(), **secrets}, check=True)


def show_logs(hosts):
    for name in FOUNDERS + FURTHER:
        path = hosts.path("hsm-" + name, "lib", "log")
        if os.path.exists(path):
            print("---- hsm-%s\n%s" % (name, "\n".join(read(path).splitlines()[-15:])))


EVENT = re.compile(r"(hsm-\w+(?:(?:, | and )hsm-\w+)*) loses? (?:power|(?:its|their) (disks?)?(?: and )?(tokens?)?)")


def happen(hosts, event):
    """What the page calls "hsm-a and hsm-b lose power", "hsm-a, hsm-b and hsm-c lose their disks", "hsm-c loses its disk and token"."""
    names, disk, token = EVENT.fullmatch(event).groups()
    for host in re.split(", | and ", names):
        name = host.removeprefix("hsm-")
        if disk or not token:
            hosts.switch_off(host)
        if disk and os.path.exists(hosts.path(host, "lib", name)):
            os.rename(hosts.path(host, "lib", name), tempfile.mkdtemp(prefix="disk-", dir=hosts.path(host, "home")))
        if token:
            replace_token(hosts, name)
    if disk or not token:
        until("the other nodes notice it", lambda: have_noticed(hosts))


def replace_token(hosts, name):
    for token in os.listdir(hosts.path("hsm-" + name, "tokens")):
        os.rename(hosts.path("hsm-" + name, "tokens", token), hosts.path("hsm-" + name, "home", token))
    initialise_token(hosts, name)


def have_noticed(hosts):
    """Which nodes are away, and whether a majority is left."""
    status = subprocess.run(hosts.inside("admin") + ["craton", "status", "--json"], env=hosts.environment(), capture_output=True, text=True)
    alive = {member["name"]: member for member in json.loads(status.stdout)["members"] if member["reachable"]}
    return all(member["in_contact"] == (2 * len(alive) > len(FOUNDERS)) and all(peer["connected"] == (peer["name"] in alive) for peer in member["peers"])
               for member in alive.values())
