"""plant.py COUNT certificate|public|secret LABEL ID [fixed] [destroyed] [POINT]: creates token objects in slot 1 without the PIN.

A public key is an Ed25519 key with this point. `fixed` objects can be neither changed nor destroyed."""
import ctypes
import os
import sys
from ctypes import byref, c_ulong

CKA_CLASS, CKA_TOKEN, CKA_PRIVATE, CKA_LABEL, CKA_VALUE, CKA_CERTIFICATE_TYPE = 0, 1, 2, 3, 0x11, 0x80
CKA_KEY_TYPE, CKA_SUBJECT, CKA_ID, CKA_MODIFIABLE, CKA_DESTROYABLE, CKA_EC_PARAMS, CKA_EC_POINT = 0x100, 0x101, 0x102, 0x170, 0x172, 0x180, 0x181

count, kind, label, key_id, *words = sys.argv[1:]
library, session, handle = ctypes.CDLL(os.environ["CRATON_MODULE"]), c_ulong(), c_ulong()


def call(name, *arguments):
    rv = getattr(library, name)(*(c_ulong(argument) if isinstance(argument, int) else argument for argument in arguments))
    assert rv == 0, f"{name}: {rv:#x}"


values = {CKA_TOKEN: b"\1", CKA_PRIVATE: b"\0", CKA_LABEL: label.encode(), CKA_ID: bytes.fromhex(key_id)}
if "fixed" in words:
    values |= {CKA_MODIFIABLE: b"\0", CKA_DESTROYABLE: b"\0"}
if kind == "certificate":
    values |= {CKA_CLASS: 1, CKA_CERTIFICATE_TYPE: 0, CKA_SUBJECT: b"", CKA_VALUE: b"x"}
elif kind == "public":
    values |= {CKA_CLASS: 2, CKA_KEY_TYPE: 0x40, CKA_EC_PARAMS: bytes.fromhex("06032b6570"), CKA_EC_POINT: bytes.fromhex("0420" + words[-1])}
else:
    values |= {CKA_CLASS: 4, CKA_KEY_TYPE: 0x1f, CKA_VALUE: bytes(32)}
values = {attribute: bytes(c_ulong(value)) if isinstance(value, int) else value for attribute, value in values.items()}
template = [word for attribute, value in values.items() for word in (attribute, ctypes.cast(value, ctypes.c_void_p).value, len(value))]

call("C_Initialize", None)
call("C_OpenSession", 1, 6, None, None, byref(session))
for _ in range(int(count)):
    call("C_CreateObject", session, (c_ulong * len(template))(*template), len(values), byref(handle))
    if "destroyed" in words:
        call("C_DestroyObject", session, handle)
