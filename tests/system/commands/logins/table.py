"""Every way in which a command logs in. A new command or PIN option needs a row here, or a reason below."""
from dataclasses import dataclass


@dataclass
class Login:
    """`line` is a shell command that reads the PIN under test from `file`. Its other PINs are right. bench.py has the files."""
    line: str
    is_slot: bool = False      # The PIN goes to the slot, and not to a maker's token.
    needs_node: bool = True
    file: str = "tested"
    before: str = ":"          # A shell command that prepares the run.
    ready: str = ""            # A command that goes on running prints this after its login.
    remembers: bool = False    # A second run must not send the refused PIN again.
    is_literal: bool = False   # An editor's additions count as part of the PIN, and the refusal names them.
    goes_on: bool = False      # The command can do its job without this PIN.
    label: str = ""            # The label by which the command chooses the token.


def on_slot(line, **more):
    return Login(line, is_slot=True, **more)


def on_key(words, **more):
    return on_slot(f"craton key {words} --conf web/craton.conf --pin-file tested", **more)


def on_kmip(words, **more):
    return on_slot(f"craton-kmip {words} --conf kmip/kmip.conf", file="kmip/pin", **more)


def on_authority(words, **more):
    return Login(f"craton {words} --passphrase-file tested", remembers=True, label="ca", **more)


def offline(words, label, **more):
    return Login(f"cratond {words}", needs_node=False, label=label, **more)


def on_node(words, **more):
    return offline(f"{words} -c a/cratond.conf", "a", file="a/token.pin", is_literal=True, **more)


def on_token(words, label, **more):
    return offline(f"{words} -c {label}.conf", label, is_literal=True, **more)


NEW = "$NEW_NODE --token blank"
INIT = f"init {NEW} --address 127.0.0.1 --settings-only"
RESIDENT = "--pin-file pin --so-pin-file pin $RESIDENT --resident-token other --resident-pin-file tested"
SPARE = "craton spare create safe --dir spares $TOKENS --token blank"
MOVE = "--conf web/craton.conf --pin-file pin"
JOIN = f"mkfifo out; cratond join {NEW} --pin-file pin --so-pin-file pin >out 2>join.log & exec 3<out; head -n 1 <&3 >code"
ADD = "member add b --learner --address 127.0.0.1:$NEW_PORT --code-file code"
APPLY = """mkfifo request answer log; exec 3<>request 4<>answer 5<>log
cratond domain enroll -c blank.conf --so-pin-file pin >&3 <&4 2>&5 &
fingerprint=$(sed -n '/SHA-256 /{s/.*SHA-256 //p;q}' <&5)"""
ANSWER = '--fingerprint "$fingerprint" <request >answer'
CODE_SHOWN = "craton member add"
STANDALONE = "standalone --dir server --slot-pin-file pin $TOKENS"
BLOCK_SERVER = "mkdir -p server; : >server/authority"  # The command then fails after its logins, before it starts a node.

LOGINS = [
    on_slot("craton doctor --conf web/craton.conf --login --pin-file tested", is_literal=True),
    on_slot("craton slot pin first --pin-file tested --new-pin-file pin"),
    on_slot("craton slot pin first --reset --so-pin-file tested --new-pin-file pin"),
    on_key("create master"),
    on_key("rotate master --yes"),
    on_key("rotate --due", remembers=True),
    on_key("set master --rotate-after 90d"),
    on_key("convert master"),
    on_key("revert master --version 1"),
    on_key("wrap master <pin"),
    on_key("unwrap <wrapped"),
    on_key("rewrap master wrapped"),
    on_key("import ca.key --label imported"),
    on_key("export absent --for rsa.pem --output exported"),
    on_key("list"),
    on_key("show master"),
    on_key("retire absent"),
    on_key("destroy absent --yes"),
    on_slot("craton key show 'pkcs11:object=master?pin-source=tested' --conf web/craton.conf"),
    on_kmip("", ready="listening", remembers=True),
    on_kmip("serve", ready="listening", remembers=True),
    on_kmip("init"),
    on_kmip("check"),
    on_kmip("list"),
    on_kmip("create made-$$"),
    on_kmip("revoke absent --yes"),
    on_kmip("destroy absent --yes"),
    on_kmip("assign absent --group db --force --yes"),
    on_kmip("import --from 127.0.0.1:$NEW_PORT --certificate rsa.pem --key rsa.key --authority rsa.pem"),
    on_slot("plugin-login $CRATON_MODULE web/craton.conf first tested"),
    on_slot("craton-mariadb-setup --defaults-file my.cnf", before="rm -f keys.wrapped"),

    Login("plugin-login $STANDIN '' other tested", needs_node=False, label="other"),
    Login(f"craton key import --all --dry-run {MOVE} --from-module $STANDIN --from-token other --from-pin-file tested", label="other"),
    Login(f"craton key export movable {MOVE} --to-module $STANDIN --to-token pkcs11:token=other --to-pin-file tested", label="other"),
    on_authority("client add new --slot first --output new"),
    on_authority("certificate issue client:new --output new"),
    on_authority("certificate renew"),
    on_authority("certificate renew --due --strict"),
    on_authority("authority add rsa.pem"),
    on_authority(f"{ADD} --so-pin-file pin", before=JOIN),
    Login(f"craton {ADD} --passphrase-file pin --so-pin-file tested", before=JOIN, is_literal=True),
    Login(f"craton spare admit --so-pin-file tested {ANSWER}", before=APPLY, is_literal=True),
    Login(f"{SPARE} --pin-file tested --so-pin-file pin --from-so-pin-file pin", label="blank"),
    Login(f"{SPARE} --pin-file pin --so-pin-file tested --from-so-pin-file pin", label="blank"),
    Login(f"{SPARE} --pin-file pin --so-pin-file pin --from-so-pin-file tested", is_literal=True),

    offline(f"{INIT} --authority new --pin-file tested --so-pin-file pin", "blank"),
    offline(f"init {NEW} --address 127.0.0.1 --authority new --pin-file pin --so-pin-file tested", "blank"),
    offline(f"{INIT} --authority new {RESIDENT}", "other"),
    offline(f"{INIT} --authority new --pin-file pin --so-pin-file pin --passphrase-file tested", "ca", remembers=True,
            before="mkdir -p new; cp craton-authority/authority.{pem,key} new"),
    offline(f"join {NEW} --pin-file tested --so-pin-file pin", "blank", ready=CODE_SHOWN),
    offline(f"join {NEW} --pin-file pin --so-pin-file tested", "blank", ready=CODE_SHOWN),
    offline(f"join {NEW} {RESIDENT}", "other", ready=CODE_SHOWN),
    offline(f"{STANDALONE} --token other --keys pkcs11: --pin-file tested", "other", before=BLOCK_SERVER),
    offline(f"{STANDALONE} --token blank --token other --new-keys --backup safe --force --pin-file pin --so-pin-file tested --so-pin-file pin",
            "blank", before=BLOCK_SERVER),
    on_node("", ready="ready name="),
    on_node("found --yes", before="rm -rf a/state/*"),
    on_node("pin --new-pin-file pin", goes_on=True),
    on_node("restore backup --yes", before="rm -rf a/state/*"),
    on_node("domain adopt"),
    on_node("domain show"),
    on_node("domain renew --so-pin-file pin"),
    on_node("domain replace --dry-run"),
    offline("domain replace -c a/cratond.conf --yes --pins pins --so-pin-file tested", "a", is_literal=True),
    on_token("domain retire backup --yes --pin-file tested", "spare"),
    on_token("extract backup --slot first --dry-run --pin-file tested", "spare"),
    on_token("domain check --so-pin-file tested", "blank", goes_on=True),
    on_token("domain create --so-pin-file tested", "blank"),
    on_token("domain enroll --from spare.conf --so-pin-file tested --from-pin-file pin --from-so-pin-file pin", "blank"),
    on_token("domain enroll --from spare.conf --so-pin-file pin --from-pin-file tested --from-so-pin-file pin", "blank"),
    on_token("domain enroll --from spare.conf --so-pin-file pin --from-pin-file pin --from-so-pin-file tested", "blank"),
    on_token(f"domain admit --pin-file tested --so-pin-file pin {ANSWER}", "spare", before=APPLY),
    on_token(f"domain admit --pin-file pin --so-pin-file tested {ANSWER}", "spare", before=APPLY),
]

# The commands and options that have no row, by the reason. An option for a new PIN needs none.
WITHOUT_ROW = {
    "It logs in to no token.": [
        "cratond withdraw", "cratond certificate request", "cratond certificate install", "cratond token allow-so-pin",
        "cratond offer", "cratond offers", "cratond recover", "cratond reload", "cratond completion",
        "craton-kmip renew", "craton-kmip client list", "craton-kmip client remove",
    ],
    "It logs in only for a further group, with the code of `craton-kmip check`.": ["craton-kmip client add"],
    "It sends no PIN.": ["cratond init --resident-no-pin", "cratond join --resident-no-pin", "cratond standalone --resident-no-pin"],
    "It sets new PINs.": ["craton slot create --pin-file", "craton slot create --so-pin-file", "cratond standalone --slot-pin-file"],
    "The passphrase opens only files.": [f"{command} --passphrase-file" for command in [
        "craton key import", "craton client install", "craton authority encrypt", "craton approver renew",
        "craton certificate revoke", "craton certificate forget", "craton certificate record",
        "cratond join", "cratond certificate install", "craton-kmip import",
    ]],
    "Below the level trusted, it takes the place of the option for the SO PIN, in the same code.": [
        "craton member add --pin-file", "craton spare admit --pin-file", "craton spare create --from-pin-file",
    ],
    "It needs a further member, and then runs the code of `member add`.": [
        "craton member admit --pin-file", "craton member admit --so-pin-file",
        "craton member replace --pin-file", "craton member replace --so-pin-file", "craton member replace --passphrase-file",
    ],
    "It needs a running server, and then logs in with the code of --so-pin-file.": ["cratond standalone --from-so-pin-file"],
    "It needs a finished change of authority, and then signs with the code of `authority add`.": ["craton authority remove --passphrase-file"],
    "It needs domain keys of an older release, and then logs in with the code of `domain create`.": ["cratond domain renew --so-pin-file"],
}
