"""The interfaces that a release declares, read from its programs, man pages and sources. Each is an item such as "craton slot list --json"."""
import glob
import os
import re
import subprocess


def read_file(*parts):
    with open(os.path.join(*parts)) as file:
        return file.read()


def read_section(page, title):
    return re.search(rf"^\.Sh {title}\n(.*?)(?:^\.Sh |\Z)", page, re.M | re.S)[1]


def list_written_fields(sources):
    parts = ["tools/cli", "tools/admin", "common/status", "tools/commands", "tools/kmip"]
    files = [file for part in parts for file in glob.glob(f"{sources}/{part}/**/*.c", recursive=True)]
    return {"JSON field " + name for file in files for name in re.findall(r'json_put\w*\(\s*\w+,\s+"(\w+)"', read_file(file))}


class Release:
    def __init__(self, version, sources):
        self.version, self.sources, self.build = version, sources, sources + "/build"
        self.commands = {program: self.list_commands(program) for program in ("craton", "cratond", "craton-kmip")}

    def read_help(self, program, *words):
        return subprocess.run([f"{self.build}/{program}", *words, "--help"], check=True, capture_output=True, text=True).stdout

    def read_manual(self, name):
        return read_file(self.sources, "packaging/man", name)

    def list_commands(self, program):
        """Each command with its options. The command "" of cratond runs the node."""
        listing = self.read_help(program)
        if "help --all" in listing:    # --help alone is an overview
            listing = self.read_help(program, "--all")
        names = [re.match(r"[a-z-]+( [a-z-]+)?", line[2:24])[0] for line in listing.splitlines() if re.match(r"  [a-z]", line)]
        commands = {name: set(re.findall(r"^  (--[a-z-]+)", self.read_help(program, *name.split()), re.M)) for name in names}
        if program != "cratond":
            return commands
        return {"": {"-c", "--config", "--check"}} | {name: options - {"--config", "--help"} for name, options in commands.items()}

    def list_exit_codes(self):
        pages = {"craton": "craton.1", "craton-kmip": "craton-kmip.8"}
        return ({f"{program} exits with {code}" for program in pages
                 for code in re.findall(r"\b\d+\b", read_section(self.read_manual(pages[program]), "EXIT STATUS"))} |
                {"cratond exits with " + code for code in re.findall(r"^\.It (\d+)$", read_section(self.read_manual("cratond.8"), "EXIT STATUS"), re.M)})

    def list_metrics(self):
        pages = "".join(read_file(page) for page in glob.glob(self.sources + "/docs/monitoring*.md"))
        rows = re.findall(r"^\| (?:[\w ]+ \| )?(`craton_.*?) \|", pages, re.M)
        return {"metric " + name for row in rows for name in re.findall(r"`(craton_\w+)", row)}

    def list_settings(self):
        """The man pages are a second source, beside the tables from which setting_cases.py takes its cases."""
        pages = {file: self.read_manual(file + ".5") for file in ("craton.conf", "cratond.conf")}
        pages["kmip.conf"] = read_section(self.read_manual("craton-kmip.8"), "SETTINGS")
        return {f"{file} {key}" for file, page in pages.items() for key in re.findall(r"^\.It Cm (\w+)", page, re.M)}

    def list_items(self):
        commands = {" ".join(filter(None, (program, name, option))) for program, table in self.commands.items()
                    for name, options in table.items() for option in options | {""}}
        return commands | self.list_exit_codes() | list_written_fields(self.sources) | self.list_metrics() | self.list_settings()
