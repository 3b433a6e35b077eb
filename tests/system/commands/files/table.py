"""Every command, and the files that it writes. situations.py says what is expected of each row."""
import dataclasses

FOLLOWS, FOLLOWS_OWN, REFUSES = "follows", "follows only a link of the user's own", "refuses"


@dataclasses.dataclass
class Row:
    command: str      # as `help --all` lists it
    arguments: str    # the rest of a line for bash
    scene: str        # the function of scenes.sh that fills the folder d. If it makes the file, the command replaces it.
    file: str         # in d; a pattern if the command chooses the name
    link: str         # what the command does if the file is a link
    is_public: bool = False       # all users may read a new file
    warning: str = ""             # a pattern; the command's main work is elsewhere, so it may succeed with this text if it cannot write the file
    only_own: bool = False        # the command refuses another user's file
    takes_over: bool = False      # the file is a secret, so it does not stay another user's
    appends: bool = False         # the file is a log, which a full disk may leave new and empty
    owns: tuple = ()              # patterns of further names that the manual reserves for the command, and of its empty locks
    line: str = ""                # the whole line, if it does not begin with the command


KMIP = "-c d/kmip.conf"
NODE = "-c d/cratond.conf"
HOME = "-c d/admin.conf"
MEMBERS = {"warning": r"update \[member b\] there", "owns": ("admin.conf.members",)}
MARKER = ("*.unfinished",)  # an empty file, by which the repeated command continues
INSTALL = "$WORK/web.tar --no-server --user root"

QUICK = [
    Row("craton debug", "d/out.tar --force", "old_file", "out.tar", REFUSES, takes_over=True),
    Row("craton backup save", "d/keys", "empty", "keys", FOLLOWS),
    Row("craton backup save", "d/keys --force", "old_file", "keys", FOLLOWS, takes_over=True),
    Row("craton audit export", "--output d/trail", "empty_file", "trail", FOLLOWS),
    Row("craton audit export", "--head d/head >/dev/null", "old_head", "head", REFUSES, owns=("head.lock",)),

    Row("craton key create", "$NAME --escrow $WORK/recipient.pem --folder d", "empty", "*.escrow", FOLLOWS),
    Row("craton key rewrap", "master d/wrapped", "wrapped_file", "wrapped", FOLLOWS),
    Row("craton key export", "leaving --version 1 --for $WORK/recipient.pem --output d/key --force", "old_file", "key", REFUSES, takes_over=True),

    Row("craton client add", "$NAME --slot files --output d/web.tar --force", "old_file", "web.tar", FOLLOWS, only_own=True),
    Row("craton certificate issue", "client:app --output d --force", "issued_client", "client-app.key", FOLLOWS, only_own=True),
    Row("craton client install", f"{INSTALL} --folder d/web", "empty", "web/client-web.key", REFUSES),
    Row("craton client install", "$WORK/web-2.tar --folder d --replace", "installed_client", "client-web.key", FOLLOWS_OWN),
    Row("craton certificate renew", "a", "running_node_tls", "node.pem", FOLLOWS, takes_over=True),

    Row("cratond pin", f"{NODE} --new-pin-file $WORK/new.pin", "stopped_node", "token.pin", REFUSES),
    Row("cratond offer", f"pkcs11:object=owned --slot files --yes {NODE}", "running_node_settings", "cratond.conf", FOLLOWS),
    Row("cratond certificate install", "$SCRATCH/new.pem -c $SCRATCH/cratond.conf", "signed_request", "node.pem", FOLLOWS, takes_over=True),

    Row("craton-kmip init", KMIP, "empty", "server.key", FOLLOWS),
    Row("craton-kmip init", f"{KMIP} --listen 127.0.0.1:5697", "kmip_server", "kmip.conf", FOLLOWS),
    Row("craton-kmip renew", KMIP, "kmip_server", "server.key", FOLLOWS, owns=("server.*.old",)),
    Row("craton-kmip client add", f"db --renew {KMIP}", "kmip_server", "clients/db.key", FOLLOWS),
    Row("craton-kmip client remove", f"db {KMIP}", "kmip_server", "clients.pem", FOLLOWS),
]

# Further files of those commands, and commands that take a little longer.
FURTHER = [
    Row("craton debug", "d/out.tar", "empty", "out.tar", REFUSES),
    Row("craton backup save", "--folder d --keep 1", "empty", "*Z.backup", FOLLOWS),
    Row("craton audit export", "--output d/trail", "empty", "trail", FOLLOWS, appends=True),
    Row("craton key rotate", "leaving --yes --escrow $WORK/recipient.pem --folder d", "empty", "*.escrow", FOLLOWS),
    Row("craton key export", "leaving --version 1 --for $WORK/recipient.pem --output d/key", "empty", "key", REFUSES),
    Row("craton client add", "$NAME --slot files --output d/web.tar", "empty", "web.tar", FOLLOWS),
    Row("craton certificate issue", "client:app --output d --force", "issued_client", "client-app.pem", FOLLOWS),
    Row("craton client install", f"{INSTALL} --folder $SCRATCH/web --add-to d/craton.conf", "issued_client", "craton.conf", FOLLOWS, only_own=True),
    Row("craton client renew", "-c d/craton.conf", "answered_client", "client-app.key", FOLLOWS),
    Row("craton client renew", "-c d/craton.conf", "answered_client", "client-app.pem", FOLLOWS),
    Row("craton authority encrypt", f"{HOME} --new-passphrase-file $WORK/new.pin", "authority", "authority.key", FOLLOWS, only_own=True),
    Row("craton certificate renew", "a --output d --force", "old_file", "node-a.csr", FOLLOWS),
    Row("cratond withdraw", f"pkcs11:object=owned --yes {NODE}", "node_with_offer", "cratond.conf", FOLLOWS),
    Row("cratond certificate request", "-c $SCRATCH/cratond.conf", "stopped_node_tls", "next.key", FOLLOWS),
    Row("craton-kmip renew", KMIP, "kmip_server", "server.pem", FOLLOWS, owns=("server.*.old",)),
    Row("craton-kmip client add", f"mail {KMIP}", "kmip_server", "clients/mail.key", FOLLOWS),
]

# These rows make tokens or nodes, or need the cluster to be put back after each run.
SLOW = [
    Row("craton backup follow", "", "changing_cluster", "*Z*.backup", FOLLOWS, line="follow_once d"),
    Row("craton certificate renew", HOME, "changing_authority", "admin-root.key", REFUSES, warning="admin:root not renewed"),
    Row("craton authority add", HOME, "changing_authority", "authority.pem", FOLLOWS),
    Row("craton authority remove", f"{HOME} --force", "two_authorities", "authority.pem", FOLLOWS),
    Row("craton member add", f"b --address 127.0.0.1:7411 --learner {HOME}", "unlisted_member", "admin.conf", FOLLOWS, **MEMBERS),
    Row("craton member move", f"b --address 127.0.0.2:7411 --force {HOME}", "lost_member", "admin.conf", FOLLOWS, **MEMBERS),
    Row("craton member remove", f"b --yes {HOME}", "lost_member", "admin.conf", FOLLOWS, **MEMBERS),
    Row("craton member replace", "", "lost_member", "admin.conf", FOLLOWS, **MEMBERS, line=f"join_node b $SCRATCH 2 replace {HOME} --yes"),
    Row("craton spare create", "d --dir . $SPARE", "changing_cluster", "cratond.conf", FOLLOWS, is_public=True, owns=MARKER),
    # The node starts on a full disk. The KMIP server's set-up then fails, names its log, and leaves a link that the next run uses.
    Row("craton dev start", "--kmip --dir d", "dev_cluster", "env", FOLLOWS, takes_over=True, owns=("kmip/init.log", "kmip/pin")),
    Row("craton dev add", "--dir d", "running_dev_cluster", "craton.conf", FOLLOWS, takes_over=True),
    Row("craton dev client", "app --dir d", "dev_cluster", "certificates/client-app.key", FOLLOWS),

    Row("cratond init", "--name d --dir . $(place_node 2) --authority $SCRATCH/home --settings-only", "empty", "token.pin", FOLLOWS, owns=MARKER),
    Row("cratond standalone", "", "empty", "standalone.conf", FOLLOWS, is_public=True,
        line="trap 'cratond standalone --dir d --stop' EXIT; CRATON_PIN=123456 cratond standalone --dir d --softhsm"),
    Row("cratond join", "", "changing_cluster", "cluster.secret", FOLLOWS, owns=MARKER, line="join_node d . 2 add"),
    Row("cratond domain check", "-c $SCRATCH/cratond.conf --so-pin-file $SCRATCH/token.so-pin --report d/report", "old_report", "report", FOLLOWS),
    Row("cratond extract", f"$SCRATCH/backup {NODE} --slot files --pin-file $WORK/new.pin --yes", "spare_token", "extract.log", REFUSES, appends=True,
        owns=("extract-*.journal",)),
]

MARIADB = [
    Row("craton-mariadb-setup", "--defaults-file $SCRATCH/my.cnf", "mariadb_settings", "pin", REFUSES),
    Row("craton-mariadb-setup", "--defaults-file $SCRATCH/my.cnf", "mariadb_pin", "keys", REFUSES),
    Row("mariadbd", "--defaults-file=$SCRATCH/my.cnf --bootstrap", "mariadb_after_rotation", "keys", FOLLOWS, warning=r"(Warning|ERROR).*/keys"),
]

PARTS = {"quick": QUICK, "further": FURTHER, "slow": SLOW, "mariadb": MARIADB}

# These commands write only into a node's state folder or a supervisor's files, where an operator keeps nothing. tests/fault/power covers the former.
WRITE_ONLY_STATE = {
    "craton": "dev kill, dev stop, dev destroy",
    "cratond": "found, recover, restore, domain replace, domain retire, token allow-so-pin",
}

# These commands write no file for the user. Any command may keep a note for its next run, such as the learned members or a refused PIN.
WRITE_NOTHING = {
    "craton": """status, checkup, doctor, snapshot, transfer, completion, dev status,
        slot create, slot list, slot access, slot set, slot pin, slot reset-so-pin, slot unlock, slot logout, slot remove, slot undelete, slot purge,
        key set, key revert, key convert, key wrap, key unwrap, key import, key offered, key attach, key detach, key list, key show, key retire,
        key destroy, key undelete, key purge,
        client list, client remove, certificate list, certificate revoke, certificate forget, certificate record,
        approve, approver add, approver list, approver remove, approver renew,
        cluster show, cluster set, cluster verify, cluster purge, cluster upgrade, cluster choose,
        member list, member admit, member promote, member set, audit, audit head, audit verify, backup verify,
        spare list, spare admit, spare add, spare passed, spare remove""",
    "cratond": "offers, reload, completion, domain create, domain adopt, domain enroll, domain admit, domain renew, domain show",
    "craton-kmip": "serve, check, client list, list, create, revoke, destroy, assign, import",
}
