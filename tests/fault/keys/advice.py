"""An operator who does what `craton status`, `craton checkup` and the commands' messages say about backups, spares and domain keys.

The commands are taken from the product's text. The operator only fills in the placeholders, and answers the prompts through options."""
import glob
import os
import re
import shlex
import shutil

from cluster import Trouble, read, read_json
from tokens import Spare, count_domains

TOPICS = re.compile(r"spare_|backup_(missing|old_domain)|second_domain|unconverted_state")  # the codes of the findings that are followed
QUOTED_COMMAND = re.compile(r"`(cratond? [^`]+)`")
PRINTED_COMMAND = re.compile(r"(?m)(?:^record:|as a spare, run:) +(craton .+)$")
KEPT_DOMAIN = re.compile(r"([0-9a-f]{16,}), not a predecessor of the present domain; only --domain removes it")
FORMER_DOMAIN = re.compile(r"([0-9a-f]{16,}), a former domain")
LACKING_DOMAIN = re.compile(r"Enrol it with --new-domain first|is of another domain than this token|the token is not in a domain")
LISTED_STATE = re.compile(r"(?m)^    (/\S+)$")
WARNED_STATE = re.compile(r"warning: (?:the old state )?(/\S+)")
OLD_STATE = re.compile(r"/state(\.new|\.old-\d+|/replaced-\d+|/retired-\d+)$")
SAVE = "craton backup save FILE"
ENROL = "craton spare create {} --dir DIR --new-domain"


def erase_state(folder):
    if not OLD_STATE.search(folder):
        raise Trouble(f"the operator is told to erase {folder}, which is no old state")
    shutil.rmtree(folder)


def find_verb(words):
    """Returns the command's name, such as "domain retire" or "extract"."""
    first = 3 if words[1] == "-c" else 1
    count = 2 if words[first] in ("domain", "spare", "backup") else 1
    return " ".join(words[first:first + count])


def find_refusal(output):
    """The reason is the last line from the program itself. Buffered results may follow it."""
    return [output, *re.findall(r"(?m)^cratond?: .*", output)][-1]


class Adviser:
    def __init__(self, cluster, commands, tokens, dice):
        self.cluster, self.commands, self.tokens, self.dice = cluster, commands, tokens, dice
        self.backups, self.history = commands.backups, commands.history

        # The file that the operator takes for BACKUP in place of the newest one, until a message advises another.
        self.stale_backup = None

        # If it is true, cratond cannot reach the cluster from a spare's host.
        self.is_offline = False

    # ---- one command

    def find_backup(self):
        """After going back, the newest file is of the abandoned domain until the operator saves another."""
        return self.stale_backup or self.backups.newest

    def fill_placeholders(self, words, host):
        values = {"DIR": self.tokens.folder, "BACKUP": self.find_backup().path, "NAME": host and host.name}
        if words[0] == "cratond":
            values["FILE"] = host.path("cratond.conf")
        else:
            values["FILE"] = f"{self.backups.saved}/{next(self.commands.counter)}.backup"
        return [values.get(word, word) for word in words]

    def answer_prompts(self, verb, host):
        """Returns the options that stand for the operator's answers."""
        if verb in ("domain retire", "extract"):
            return ["--yes"]
        if verb != "spare create":
            return []

        sponsor = self.dice.choice(self.cluster.nodes)
        return ["--softhsm", "--pin-file", self.tokens.folder + "/pin", "--so-pin-file", self.tokens.folder + "/so-pin",
                "--through", sponsor.name, "--from-so-pin-file", sponsor.path("token.so-pin")]

    def check_killed(self, verb, host):
        """An offline extraction cannot tell the cluster. It leaves that to the operator, and says so at its end."""
        if isinstance(host, Spare) and verb != "spare create" and not self.is_offline and self.backups.last:
            self.tokens.check_spares()

    def run_text(self, text, host):
        """Runs the command with kills, and returns its status and output. `host` is the node or spare that the text is about."""
        words = self.fill_placeholders(shlex.split(text), host)
        verb = find_verb(words)
        words += self.answer_prompts(verb, host)

        if words[0] == "craton":
            command = self.tokens.make_admin_command(*words[1:])
        elif words[1:3] == ["-c", host.path("cratond.conf")]:
            command = self.tokens.make_token_command(host, *words[3:], is_offline=self.is_offline)
        else:
            raise Trouble(f"the advice `{text}` does not name the settings of {host.name}")

        done = self.tokens.run_with_kills(verb, command, host, self.dice, lambda: self.check_killed(verb, host))
        if done.returncode == 0 and verb == "backup save":
            self.stale_backup = None
        if verb == "domain retire" and (done.follows_kill or "Removed the keys" in done.stdout):
            self.history.add(op="retire", node=host.name)
        return done

    def obey(self, text, host=None):
        """Runs the command, and follows its messages until it has succeeded or is no longer needed. A refusal may not come twice."""
        refusals = set()
        while text:
            done = self.run_text(text, host)
            if done.returncode == 0:
                self.follow_success(done.stdout, host)
                return

            refusal = find_refusal(done.stdout)
            if done.follows_kill and "the token holds no domain" in refusal:
                return  # The killed run has removed it.
            if done.follows_kill and "exists; --force replaces it" in refusal:
                continue  # The killed run has written the backup, but the cluster may not know. The next run gets another name.

            if refusal in refusals:
                raise Trouble(f"`{text}` is refused again after the operator has followed its advice: {done.stdout}")
            refusals.add(refusal)
            text = self.follow_refusal(text, host, done.stdout, refusal)

    # ---- messages

    def follow_success(self, output, host):
        for text in PRINTED_COMMAND.findall(output):
            self.obey(text, host)

        if "Erase them" in output:
            for folder in LISTED_STATE.findall(output):
                erase_state(folder)

        backup = " BACKUP" if isinstance(host, Spare) else ""
        for domain in KEPT_DOMAIN.findall(output):
            self.obey(f"cratond -c FILE domain retire{backup} --domain {domain}", host)

    def follow_refusal(self, text, host, output, refusal):
        """Does what the refusal says. Returns the command to run next, or None if there is none."""
        if found := re.search(r"the state (\S+) needs these domain keys", refusal):
            erase_state(found[1])
        elif "an old state on this host may have keys" in refusal:
            for folder in sorted(set(WARNED_STATE.findall(output))):
                erase_state(folder)
        elif found := re.search(r"an old state on the host of (\S+) may have keys", refusal):
            self.erase_unconverted(self.find_host(found[1]))
        elif "name the domain to remove with --domain" in refusal:
            for domain in dict.fromkeys(FORMER_DOMAIN.findall(output)):
                self.obey(f"{text} --domain {domain}", host)
            return None
        elif "does not know the cluster's present domain" in refusal:
            return QUOTED_COMMAND.findall(refusal)[-1]
        elif f"`{SAVE}`" in refusal:
            self.obey(SAVE)
        else:
            return self.follow_spare_refusal(text, host, output, refusal)
        return text

    def follow_spare_refusal(self, text, host, output, refusal):
        if "check it with the cluster's latest backup" in refusal:
            self.obey(SAVE)
            return "cratond -c FILE domain show BACKUP"

        if "is the cluster's present domain according to this backup" in refusal:
            if self.find_backup().domain == self.find_latest_domain():
                return None
            self.obey(SAVE)
        elif LACKING_DOMAIN.search(refusal):
            return self.enrol_again(text, host)
        elif "has no domain keys, as after `cratond extract" in refusal:
            return QUOTED_COMMAND.findall(refusal)[-1]
        else:
            raise Trouble(f"`{text}` has failed on {host and host.name}, with no advice that the operator knows: {output}")
        return text

    def find_latest_domain(self):
        return self.backups.last and self.backups.last.domain

    def enrol_again(self, text, spare):
        """The spare lacks the backup's domain. Either the spare or the backup is out of date, so the operator renews both."""
        self.obey(ENROL.format(spare.name), spare)
        self.obey(SAVE)
        return text if spare in self.tokens.list_registered() else None

    def erase_unconverted(self, node):
        for folder in read(node.path("state/unconverted")).splitlines():
            if os.path.exists(folder):
                erase_state(folder)

    # ---- findings

    def find_host(self, name):
        return {**self.tokens.spares, **{node.name: node for node in self.cluster.nodes}}[name]

    def list_findings(self):
        findings = read_json(self.tokens.make_admin_command("status", "--json"), succeeds=None)["findings"]
        return [finding for finding in findings if TOPICS.match(finding["code"])]

    def list_members_with(self, code):
        return {finding["member"] for finding in self.list_findings() if finding["code"] == code}

    def find_subject(self, finding):
        if finding["code"] == "spare_missing":
            return self.tokens.add_spare()
        if finding["code"].startswith("spare_"):
            return self.tokens.spares[re.search(r"safe-\d+", finding["text"])[0]]
        return self.find_host(finding["member"]) if finding["member"] else None

    def follow_finding(self, finding):
        """The first command of a remedy is for the usual case."""
        host = self.find_subject(finding)
        self.history.add(op="advice", code=finding["code"], host=host and host.name, remedy=finding["remedy"])
        if "once the present domain has a backup" in finding["remedy"] and not self.backups.last:
            self.obey(SAVE)

        if finding["code"] == "unconverted_state":
            self.erase_unconverted(host)
        else:
            self.obey(QUOTED_COMMAND.search(finding["remedy"])[1], host)
        self.cluster.until(f"the remedy has ended the finding {finding}", lambda: finding not in self.list_findings())

    def follow_findings(self):
        """Follows the findings in any order until there is none. Then checkup may have no remedy for the spares either."""
        expected = {node.name for node in self.cluster.nodes if count_domains(node) > 1}
        self.cluster.until(f"status reports a second domain on {sorted(expected)}", lambda: self.list_members_with("second_domain") >= expected)

        while findings := self.list_findings():
            self.follow_finding(self.dice.choice(findings))

        if lines := [line for line in self.tokens.read_checkup() if line["check"] == "spare" and line["level"] != "ok"]:
            raise Trouble(f"checkup objects to the spares, but status does not: {lines}")

    def erase_states(self, *patterns):
        for node in self.cluster.nodes:
            for pattern in patterns:
                for folder in glob.glob(node.path(pattern)):
                    erase_state(folder)
