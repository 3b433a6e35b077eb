"""The commands of docs/tokens.md for one device, and then a first signature. The node runs without systemd, as the test's user."""
import os
import re

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding

from clusters import must, read, run, write
from device import BUILD, UNPACKED
from keys import Key

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
# The page's reader answers questions on a terminal, and installs packages.
PRELUDE = """
apt-get() { :; }
cratond() { "$CRATON_BUILD/cratond" "$@" --dir nodes --authority authority --listen 127.0.0.1 $([ ! -s pin ] || echo --resident-pin-file pin); }
"""
FIRST_SIGNATURE = """
craton() { "$CRATON_BUILD/craton" -c authority/admin.conf "$@"; }
craton slot create --label ca --allow everyone --pin-file slot.pin --so-pin-file slot.pin
"$CRATON_BUILD/cratond" -c nodes/a/cratond.conf offer pkcs11: --slot ca
craton key attach --all --slot ca
printf '[member a]\\naddress = unix:%s/nodes/a/socket\\n' "$PWD" >craton.conf
CRATON_CONF=craton.conf pkcs11-tool --module "$CRATON_BUILD/libcraton-pkcs11.so" --login --pin 123456 --sign -m SHA256-RSA-PKCS -i slot.pin -o signature
"""
STOP = """
for pid in $(lslocks -nru -o PATH,PID | sed -n "s|^$PWD/nodes/.*/background ||p"); do kill "$pid"; tail --pid="$pid" -f /dev/null; done
"""


def read_recipe(heading):
    match = re.search(rf"(?ms)^### {heading}\n(?:(?!^#).)*?^```sh\n(.*?)^```", read(f"{SOURCES}/docs/tokens.md"))
    must(match, f"docs/tokens.md has no commands under {heading!r}")
    return match[1]


def check_packages(recipe):
    """Each package that the recipe installs is one that the tests use."""
    tested = set((read(f"{BUILD}/devices/versions") + read(f"{SOURCES}/scripts/dependencies")).split())
    named = {word for words in re.findall(r"apt-get install -y (.*)", recipe) for word in words.split()}
    must(named <= tested, f"the recipe installs {named}, of which the tests lack {named - tested}")


def imitate_host(folder):
    """In this mount namespace, the unpacked packages seem installed, and changes to /etc are private."""
    run(["mount", "-t", "tmpfs", "none", "/run"])
    for name in "changes", "work", "pcscd":
        os.mkdir(f"/run/{name}")
    run(["mount", "-t", "overlay", "-o", "lowerdir=/etc,upperdir=/run/changes,workdir=/run/work", "none", "/etc"])
    run(["mount", "-t", "overlay", "-o", f"lowerdir={UNPACKED}/usr/lib:/usr/lib", "none", "/usr/lib"])
    write("/etc/hosts", "127.0.0.1 localhost hsm-a nethsm.example.org\n")
    del os.environ["LD_LIBRARY_PATH"]
    os.chdir(folder)


def follow_recipe(kind, folder):
    recipe, key = read_recipe(kind.RECIPE), Key("rsa", 2048)
    check_packages(recipe)
    imitate_host(folder)

    with kind(f"{folder}/device", [key], has_usual_address=True) as device:
        write("pin", device.pin)
        write("slot.pin", "123456")
        try:
            print(run(["bash", "-e", "-c", PRELUDE + recipe + FIRST_SIGNATURE], env={**os.environ, **device.list_recipe_variables()}))
        finally:
            run(["bash", "-c", STOP])

    with open("signature", "rb") as signature:
        key.value.public_key().verify(signature.read(), b"123456", padding.PKCS1v15(), hashes.SHA256())
