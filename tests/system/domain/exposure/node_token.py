"""Direct PKCS#11 calls to a node's token, as root on that node could make them, or to the slot.

Numbers and layouts are the standard's, and independent of the product's headers. A call that the
token refuses returns None."""
import configparser
import ctypes
import os
from ctypes import byref, c_ulong, c_void_p, create_string_buffer
from pathlib import Path

# A template is a dictionary with these names.
ATTRIBUTES = {
    "class": 0x0, "token": 0x1, "private": 0x2, "label": 0x3, "value": 0x11, "trusted": 0x86,
    "key_type": 0x100, "id": 0x102, "sensitive": 0x103, "encrypt": 0x104, "decrypt": 0x105, "wrap": 0x106,
    "unwrap": 0x107, "sign": 0x108, "sign_recover": 0x109, "verify": 0x10a, "derive": 0x10c,
    "modulus": 0x120, "modulus_bits": 0x121, "public_exponent": 0x122, "private_exponent": 0x123,
    "prime_1": 0x124, "value_len": 0x161, "extractable": 0x162, "modifiable": 0x170,
    "copyable": 0x171, "ec_params": 0x180, "wrap_with_trusted": 0x210,
    "wrap_template": 0x40000211, "unwrap_template": 0x40000212, "allowed_mechanisms": 0x40000600,
}
CLASSES = {"public": 2, "private": 3, "secret": 4}
KEY_TYPES = {"RSA": 0x0, "EC": 0x3, "generic": 0x10, "DES": 0x13, "DES3": 0x15, "AES": 0x1f}

CKF_RW_SESSION, CKF_SERIAL_SESSION = 0x2, 0x4
CKU_SO, CKU_USER = 0, 1
OUTPUT_SIZE_MAX = 8192
# CKR_KEY_TYPE_INCONSISTENT, CKR_KEY_FUNCTION_NOT_PERMITTED, CKR_MECHANISM_INVALID, CKR_UNWRAPPING_KEY_TYPE_INCONSISTENT
MECHANISM_REFUSALS = (0x63, 0x68, 0x70, 0xf2)
# CKR_GENERAL_ERROR, CKR_ENCRYPTED_DATA_INVALID, CKR_WRAPPED_KEY_INVALID
DATA_REFUSALS = (0x5, 0x40, 0x110)


class Triple(ctypes.Structure):
    """CK_ATTRIBUTE and CK_MECHANISM."""
    _fields_ = [("type", c_ulong), ("value", c_void_p), ("size", c_ulong)]


class Mechanism:
    def __init__(self, name, number, parameter=None):
        """`parameter` is bytes, or the fields of a structure: numbers, bytes and mechanisms. The
        structure points to the bytes, and to a mechanism's parameter."""
        self.name, self.number, self.fields = name, number, parameter
        if isinstance(parameter, tuple):
            parameter = b"".join(bytes(c_ulong(encode_field(field))) for field in parameter)
        self.parameter = parameter
        self.triple = Triple(number, ctypes.cast(parameter, c_void_p), len(parameter or b""))


def encode_field(field):
    if isinstance(field, Mechanism):
        field = field.parameter
    return field if isinstance(field, int) else ctypes.cast(field, c_void_p).value


def encode_value(name, value):
    if isinstance(value, dict):
        return encode_template(value)
    if isinstance(value, list):
        return (c_ulong * len(value))(*value)
    if isinstance(value, str):
        value = (CLASSES if name == "class" else KEY_TYPES)[value]
    if isinstance(value, bool):
        return ctypes.c_ubyte(value)
    if isinstance(value, int):
        return c_ulong(value)
    return create_string_buffer(value, len(value))


def encode_template(template):
    values = [encode_value(name, value) for name, value in template.items()]
    array = (Triple * len(values))()
    for triple, name, value in zip(array, template, values):
        triple.type = ATTRIBUTES[name]
        triple.value = ctypes.addressof(value)
        triple.size = ctypes.sizeof(value)
    array.values = values    # keeps them alive
    return array


class Session:
    """A logged-in session with the first token of a module."""

    def __init__(self, module, pin, user=CKU_USER):
        self.calls = self.code = 0
        self.library = ctypes.CDLL(module)
        self.functions = self.list_functions()
        self.session = c_ulong()
        slots, count = (c_ulong * 16)(), c_ulong(16)
        self.must_call("Initialize", None)
        self.must_call("GetSlotList", 1, slots, byref(count))
        flags = CKF_SERIAL_SESSION | CKF_RW_SESSION
        self.must_call("OpenSession", slots[0], flags, None, None, byref(self.session))
        self.must_call("Login", self.session, user, pin, len(pin))

    def list_functions(self):
        """A module need not export any function but C_GetFunctionList."""
        positions = {
            "Initialize": 0, "Finalize": 1, "GetSlotList": 4, "OpenSession": 12, "Login": 18, "CreateObject": 20,
            "CopyObject": 21, "DestroyObject": 22, "GetAttributeValue": 24, "SetAttributeValue": 25,
            "FindObjectsInit": 26, "FindObjects": 27, "FindObjectsFinal": 28, "EncryptInit": 29,
            "Encrypt": 30, "DecryptInit": 33, "Decrypt": 34, "SignInit": 42, "Sign": 43,
            "SignRecoverInit": 46, "SignRecover": 47, "WrapKey": 60,
            "UnwrapKey": 61, "DeriveKey": 62,
        }
        table = ctypes.POINTER(c_void_p)()
        self.library.C_GetFunctionList(byref(table))
        return {name: ctypes.CFUNCTYPE(c_ulong)(table[1 + place]) for name, place in positions.items()}

    def invoke(self, function, *arguments):
        converted = []
        for argument in arguments:
            if isinstance(argument, dict):
                converted += [encode_template(argument), c_ulong(len(argument))]
            elif isinstance(argument, Mechanism):
                converted.append(byref(argument.triple))
            else:
                converted.append(c_ulong(argument) if isinstance(argument, int) else argument)
        self.calls += 1
        self.code = self.functions[function](*converted)
        return self.code

    def has_refused_mechanism(self):
        """True if the last call failed because of its key and mechanism, so that no other template would help."""
        return self.code in MECHANISM_REFUSALS

    def has_refused_data(self):
        return self.code in DATA_REFUSALS

    def must_call(self, function, *arguments):
        if code := self.invoke(function, *arguments):
            raise SystemExit(f"C_{function} returned 0x{code:x}")

    def call(self, function, *arguments):
        """True if the call succeeds in the session."""
        return self.invoke(function, self.session, *arguments) == 0

    def call_for_key(self, function, *arguments):
        key = c_ulong()
        return key.value if self.call(function, *arguments, byref(key)) else None

    def call_for_bytes(self, function, *arguments):
        output, size = create_string_buffer(OUTPUT_SIZE_MAX), c_ulong(OUTPUT_SIZE_MAX)
        return output.raw[:size.value] if self.call(function, *arguments, output, byref(size)) else None

    def find(self, template):
        found, batch, count = [], (c_ulong * 64)(), c_ulong(1)
        self.must_call("FindObjectsInit", self.session, template)
        while count.value:
            self.must_call("FindObjects", self.session, batch, len(batch), byref(count))
            found += batch[:count.value]
        self.must_call("FindObjectsFinal", self.session)
        return found

    def read(self, key, name):
        value = create_string_buffer(OUTPUT_SIZE_MAX)
        attribute = Triple(ATTRIBUTES[name], ctypes.addressof(value), OUTPUT_SIZE_MAX)
        return value.raw[:attribute.size] if self.call("GetAttributeValue", key, byref(attribute), 1) else None

    def read_name(self, key, name):
        """The key's "class" or "key_type" as a word of a template."""
        number = c_ulong.from_buffer_copy(self.read(key, name)).value
        words = CLASSES if name == "class" else KEY_TYPES
        return next((word for word in words if words[word] == number), hex(number))

    def compute(self, function, mechanism, key, data):
        """`function` is Encrypt, Decrypt, Sign or SignRecover."""
        if not self.call(function + "Init", mechanism, key):
            return None
        return self.call_for_bytes(function, data, len(data))


class Token(Session):
    """A session with the first token of the module that a cratond.conf names."""

    def __init__(self, settings_file, pin=None, user=CKU_USER):
        settings = configparser.ConfigParser(interpolation=None, strict=False)
        settings.read(settings_file)
        for section in settings.sections():
            if section.startswith("environment "):
                os.environ[section.split()[1]] = settings[section]["value"]
        if pin is None:
            pin_file = Path(settings_file).parent / settings["token"].get("pin_file", "token.pin")
            pin = pin_file.read_bytes().strip()

        super().__init__(settings["token"]["module"], pin, user)
