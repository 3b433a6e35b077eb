"""flags.py CRATON ADMIN-CONF: checks a readable key's flags as client:app, while that client's rights change."""
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "support"))
from clusters import must  # noqa: E402
from cryptoki import CKK_AES, CKO_SECRET_KEY, Module, Session, encode_template  # noqa: E402


def check_flag(session, keys, name, expected):
    for key in keys:
        must(session.read(key, name) == bytes([expected]), f"{name} reads as {expected}")
    must(sorted(session.find({"label": b"readable", name: expected})) == keys, f"a search for {name} = {expected} finds the keys")
    must(not session.find({"label": b"readable", name: not expected}), f"a search for {name} = {not expected} finds nothing")


with Module(is_3_2=False) as module:
    session = Session(module)
    keys = [session.create({"object_class": CKO_SECRET_KEY, "key_type": CKK_AES, "token": True, "label": b"readable", "value": bytes(range(16)),
                            "sensitive": False, "extractable": True, "encrypt": True})]
    keys.append(session.call_for_key("CopyObject", keys[0], *encode_template({"token": False})))

    for rights in ("sign", "use", "all"):
        subprocess.run([sys.argv[1], "-c", sys.argv[2], "slot", "access", "craton", "--add", f"client:app={rights}", "--yes"], check=True)
        if rights != "sign":
            session.encrypt_block(keys[0], bytes(16))
        check_flag(session, keys, "sensitive", rights != "all")
        check_flag(session, keys, "extractable", rights == "all")
        check_flag(session, keys, "copyable", rights == "all")
        check_flag(session, keys, "encrypt", rights != "sign")
