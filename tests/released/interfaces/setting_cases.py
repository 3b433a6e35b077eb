"""Cases for each row of the release's tables of settings: its default, its limits and its choices. The library reads craton.conf, cratond its own file."""
import ast
import configparser
import io
import os
import re
import sys

from declared import read_file
from host_cases import make_host

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
CONSTANTS = {"INT32_MAX": 2**31 - 1, "DAY_MS": 86400000, "1 << 30": 2**30, "TIME_MAX_MS": "8760h", "ROSTER_CONNECTIONS_MAX": 4096}
SECTIONS = {"founder *": "founder s", "environment *": "environment SOFTHSM2_CONF", "mechanism *": "mechanism 0x80000001", "member *": "member a",
            "resident-environment *": "resident-environment SOFTHSM2_CONF", "offer *": "offer first", "client *": "client other"}
# Values for the settings whose rows suggest none, and that the files of the cases lack.
SAMPLES = {"token init_arguments": ["configdir='sql:/none'"], "token wrap_mechanism": ["0x80000001"], "token node_generated": ["ed25519, ed448, x25519, x448"],
           "listen unix_mode": ["0600", "0666"], "listen users": ["root, @root"], "listen tls": ["127.0.0.1:{port}", "localhost:{port}"],
           "listen advertise": ["localhost:{port}"], "http listen": ["{port}", "127.0.0.1:{port}"], "slot label": ["two words"],
           "token entry_point": ["C_GetFunctionList"], "slot conf": ["dev/craton.conf"], "slot module": ["{library}"], "slot pin_file": ["dev/slot.pin"],
           "node host": ["rack-1", "independent"], "token device": ["luna-1", "independent"], "resident device": ["luna-1", "independent"],
           "resident entry_point": ["C_GetFunctionList"], "resident init_arguments": ["configdir='sql:/none'"]}
SECOND_TOKEN = """
[resident]
module = {softhsm}
uri = pkcs11:token=second
pin_file = dev/a/token.pin
[resident-environment SOFTHSM2_CONF]
value = {here}/s/softhsm2.conf
"""
# A setting of one of these sections is tried in a file that also has this text.
FURTHER_TEXTS = {"resident": SECOND_TOKEN, "resident-environment *": SECOND_TOKEN, "client *": "[client other]\nfile = dev/craton.conf\n",
                 "offer *": "[offer first]\nuri = pkcs11:object=first\nslot = 0123456789abcdef\n"}
INITIALIZE = """
import ctypes, os, sys
library, functions = ctypes.CDLL(sys.argv[1]), ctypes.POINTER(ctypes.c_void_p * 3)()
library.C_GetFunctionList(ctypes.byref(functions))
initialize, finalize = (ctypes.CFUNCTYPE(ctypes.c_ulong, ctypes.c_void_p)(address) for address in functions.contents[1:])
for os.environ["CRATON_CONF"] in sys.argv[2:]:
    print(initialize(None))
    finalize(None)
"""


def expand_row(match):
    """A row of craton-kmip's table, in the form of the other tables."""
    preset = f" .preset = {match[2]}," if match[2] else ""
    return "{ " + match[1] + "," + preset


def read_table(sources, table):
    """The fields of each row, by section and key."""
    text = read_file(sources, table)
    text = " ".join(text.split())
    text = re.sub(r'ROW\(("\w+", "\w+", \w+), \w+, (?:NULL|("[^"]*")),', expand_row, text)
    rows = {}
    for section, key, kind, rest in re.findall(r'\{ (?:\.section = )?"([^"]+)", (?:\.key = )?"(\w+)", (?:\.type = )?CONFIG_(\w+),(.*?)\.hint', text, re.S):
        row = rows[section, key] = {"type": kind, **dict(re.findall(r"\.(preset|min|max|choices) = ([^,]+),", rest))}
        choices = re.search(r"%s\[\] = \{(.*?)\}" % row.get("choices", "none"), text, re.S)
        row["choices"] = re.findall(r'"(\w+)"', choices[1]) if choices else []
    return rows


def list_values(section, key, row, written):
    values = [written, ast.literal_eval(row.get("preset", "None")), *row["choices"], *SAMPLES.get(f"{section} {key}", [])]
    values += [str(CONSTANTS.get(row[limit], row[limit])) for limit in ("min", "max") if limit in row]
    values += {"MS": ["500ms", "2s"], "BOOL": ["yes", "no", "true", "false"]}.get(row["type"], [])
    return sorted(set(filter(None, values)))


def compare_table(w, file, base, judge, table):
    """`judge` takes the names of files, and returns a code for each. A value that the release refuses may be accepted later."""
    own_rows = read_table(w.release.sources if w.is_reference else SOURCES, table)
    for (section, key), row in read_table(w.release.sources, table).items():
        settings, title = configparser.ConfigParser(interpolation=None), SECTIONS.get(section, section)
        settings.read_string(base + FURTHER_TEXTS.get(section, "").format(**w.names))
        w.names["written"] = settings.get(title, key, fallback=None)
        values = list_values(section, key, row, w.names["written"] and "{written}")
        wrong = ["nonsense"] if row["type"] in ("NUMBER", "MS", "BOOL", "CHOICE") else []
        for number, value in enumerate(values + wrong):
            settings.read_dict({title: {key: value.format(**w.names)}})
            settings.write(text := io.StringIO())
            w.write(f"trial-{number}.conf", text.getvalue())
        codes = judge([f"trial-{number}.conf" for number in range(len(values + wrong))])
        facts = {"accepts " + value for value, code in zip(values, codes) if code == 0}
        if facts:
            w.covered.add(f"{file} {key}")
        elif w.is_reference:
            w.mistakes.append(f"{file} [{section}] {key}: the release accepts none of {values}")
        facts |= {f"refuses nonsense with {code}" for code in codes[len(values):]}
        if "preset" in own_rows.get((section, key), {}):
            facts.add("has the default " + own_rows[section, key]["preset"])
        w.record(f"{file} [{section}] {key}", facts)


def run_settings(w):
    make_host(w, "s")
    w.names["port"] = w.reserve_port()
    base = w.read("s.conf").replace("[listen]\n", f"[listen]\ntls = 127.0.0.1:{w.reserve_port()}\n")
    compare_table(w, "cratond.conf", base, lambda names: [w.start(f"cratond -c {name} --check").wait() for name in names],
                  "node/config/config.c")

    def initialize(names):
        return [int(code) for code in w.prepare(f"{sys.executable} -IS initialize.py {{library}} {' '.join(names)}").split()]
    w.write("initialize.py", INITIALIZE)
    base = w.read("s-admin.conf").replace("member s", "member a")
    base += "[tls]\nauthority = dev/authority/certificate.pem\ncertificate = dev/certificates/client.pem\nkey = dev/certificates/client.key\n"
    compare_table(w, "craton.conf", base, initialize, "common/wire/client_config.c")
