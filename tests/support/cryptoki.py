"""A PKCS#11 application's view of a module. Numbers and layouts are the standard's, and independent of the product's headers."""
import ctypes
import os
from ctypes import POINTER, byref, c_char_p, c_ulong, c_void_p, create_string_buffer

# The position of each function in CK_FUNCTION_LIST_3_2.
FUNCTIONS = {"Initialize": 0, "Finalize": 1, "GetSlotList": 4, "GetTokenInfo": 6, "OpenSession": 12, "Login": 18, "CreateObject": 20, "DestroyObject": 22,
             "GetAttributeValue": 24, "FindObjectsInit": 26, "FindObjects": 27, "FindObjectsFinal": 28, "EncryptInit": 29, "Encrypt": 30,
             "SignInit": 42, "Sign": 43, "SignUpdate": 44, "SignFinal": 45, "VerifyInit": 48, "Verify": 49, "VerifyUpdate": 50, "VerifyFinal": 51,
             "GenerateKeyPair": 59, "WrapKey": 60, "UnwrapKey": 61, "EncapsulateKey": 92, "DecapsulateKey": 93,
             "VerifySignatureInit": 94, "VerifySignature": 95, "VerifySignatureUpdate": 96, "VerifySignatureFinal": 97,
             "GetMechanismInfo": 8, "InitToken": 9, "CloseAllSessions": 14,
             "CopyObject": 21, "SetAttributeValue": 25, "EncryptUpdate": 31, "EncryptFinal": 32, "DecryptInit": 33, "Decrypt": 34, "DeriveKey": 62,
             "DecryptUpdate": 35, "DecryptFinal": 36, "DigestInit": 37, "Digest": 38, "DigestUpdate": 39, "DigestFinal": 41, "GenerateKey": 58,
             "GenerateRandom": 64, "SetPIN": 11, "GetMechanismList": 7, "CloseSession": 13, "Logout": 19,
             "SignRecoverInit": 46, "SignRecover": 47, "VerifyRecoverInit": 52, "VerifyRecover": 53}
# A template is a dictionary with these names.
ATTRIBUTES = {"object_class": 0x0, "token": 0x1, "private": 0x2, "label": 0x3, "value": 0x11, "key_type": 0x100, "sensitive": 0x103, "encrypt": 0x104,
              "wrap": 0x106, "unwrap": 0x107, "sign": 0x108, "verify": 0x10a, "public_key_info": 0x129, "value_len": 0x161, "extractable": 0x162,
              "parameter_set": 0x61d, "encapsulate": 0x633, "decapsulate": 0x634, "seed": 0x637,
              "certificate_type": 0x80, "issuer": 0x81, "trusted": 0x86, "check_value": 0x90, "subject": 0x101, "id": 0x102, "decrypt": 0x105,
              "derive": 0x10c, "modulus": 0x120, "public_exponent": 0x122, "private_exponent": 0x123, "prime_1": 0x124, "prime_2": 0x125,
              "exponent_1": 0x126, "exponent_2": 0x127, "coefficient": 0x128, "local": 0x163, "never_extractable": 0x164, "modifiable": 0x170,
              "copyable": 0x171, "destroyable": 0x172, "ec_params": 0x180, "ec_point": 0x181, "always_authenticate": 0x202,
              "allowed_mechanisms": 0x40000600, "modulus_bits": 0x121}
CKO_CERTIFICATE, CKO_PUBLIC_KEY, CKO_PRIVATE_KEY, CKO_SECRET_KEY = 1, 2, 3, 4
CKK_RSA, CKK_EC, CKK_EC_EDWARDS = 0, 3, 0x40
CKK_GENERIC_SECRET, CKK_AES, CKK_ML_KEM, CKK_ML_DSA = 0x10, 0x1f, 0x49, 0x4a
CKM_ML_KEM_KEY_PAIR_GEN, CKM_ML_KEM, CKM_ML_DSA_KEY_PAIR_GEN, CKM_ML_DSA, CKM_HASH_ML_DSA = 0xf, 0x17, 0x1c, 0x1d, 0x1f
CKM_AES_ECB, CKM_AES_KEY_WRAP_KWP = 0x1081, 0x210b
CKH_HEDGE_PREFERRED, CKH_HEDGE_REQUIRED, CKH_DETERMINISTIC_REQUIRED = 0, 1, 2
CKR_ARGUMENTS_BAD, CKR_ATTRIBUTE_SENSITIVE, CKR_ATTRIBUTE_VALUE_INVALID, CKR_MECHANISM_PARAM_INVALID = 0x7, 0x11, 0x13, 0x71
CKR_SIGNATURE_INVALID, CKR_SIGNATURE_LEN_RANGE, CKR_WRAPPED_KEY_INVALID, CKR_WRAPPED_KEY_LEN_RANGE = 0xc0, 0xc1, 0x110, 0x112
CKF_OS_LOCKING_OK, CKF_RW_SESSION, CKF_SERIAL_SESSION, CKU_USER = 0x2, 0x2, 0x4, 1

# Group 2 of RFC 2409. A slot stores a DH key only in a group of known order, such as this one with a safe prime.
DH_GROUP = dict(base=b"\2", prime=bytes.fromhex(
    "FFFFFFFFFFFFFFFFC90FDAA22168C234C4C6628B80DC1CD129024E088A67CC74020BBEA63B139B22514A08798E3404DDEF9519B3CD3A431B302B0A6DF25F1437"
    "4FE1356D6D51C245E485B576625E7EC6F44C42E9A637ED6B0BFF5CB6F406B7EDEE386BFB5A899FA5AE9F24117C4B1FE649286651ECE65381FFFFFFFFFFFFFFFF"))


class Refusal(Exception):
    def __init__(self, function, code):
        super().__init__(f"C_{function} returned 0x{code:x}")
        self.code = code


class Triple(ctypes.Structure):
    """CK_ATTRIBUTE and CK_MECHANISM."""
    _fields_ = [("type", c_ulong), ("value", c_void_p), ("size", c_ulong)]


class SignContext(ctypes.Structure):
    _fields_ = [("hedge", c_ulong), ("context", c_char_p), ("size", c_ulong)]


class HashSignContext(SignContext):
    _fields_ = [("hash", c_ulong)]


def make_mechanism(number, parameter=None):
    mechanism = Triple(number) if parameter is None else Triple(number, ctypes.addressof(parameter), ctypes.sizeof(parameter))
    mechanism.parameter = parameter    # keeps it alive
    return byref(mechanism)


def with_fields(mechanism, *fields):
    """A mechanism whose parameter consists of numbers and of pointers to bytes."""
    parameter = (c_ulong * len(fields))(*(ctypes.cast(each, c_void_p).value if isinstance(each, bytes) else each for each in fields))
    parameter.fields = fields    # keeps them alive
    return make_mechanism(mechanism, parameter)


def make_signing(number=CKM_ML_DSA, hedge=CKH_HEDGE_PREFERRED, context=b"", digest=None):
    fields = (hedge, context or None, len(context))
    return make_mechanism(number, SignContext(*fields) if digest is None else HashSignContext(*fields, digest))


def encode_template(template):
    """The two arguments for a template."""
    values = [bytes([value]) if isinstance(value, bool) else bytes(c_ulong(value)) if isinstance(value, int) else value for value in template.values()]
    array = (Triple * len(values))(*(Triple(ATTRIBUTES[name], ctypes.cast(value, c_void_p), len(value)) for name, value in zip(template, values)))
    array.values = values    # keeps them alive
    return array, len(values)


class Module:
    """A module that is initialised and logged in to, inside `with`. The defaults come from CRATON_MODULE, CRATON_SLOT_LABEL and CRATON_PIN.
    With `is_3_2` false, only the functions of PKCS#11 2.40 may be called."""

    def __init__(self, path=None, label=None, pin=None, is_3_2=True):
        self.label, self.pin = label or os.environ["CRATON_SLOT_LABEL"], pin or os.environ["CRATON_PIN"]
        library = ctypes.CDLL(path or os.environ["CRATON_MODULE"])
        if is_3_2:
            interface = POINTER(c_void_p * 3)()
            if code := library.C_GetInterface(b"PKCS 11", bytes([3, 2]), byref(interface), c_ulong(0)):
                raise Refusal("GetInterface", code)
            table = ctypes.cast(interface.contents[1], POINTER(c_void_p))
        else:
            table = POINTER(c_void_p)()
            library.C_GetFunctionList(byref(table))
        self.functions = {name: ctypes.CFUNCTYPE(c_ulong)(table[1 + position]) for name, position in FUNCTIONS.items() if is_3_2 or position < 68}

    def __enter__(self):
        self.call("Initialize", (c_ulong * 6)(0, 0, 0, 0, CKF_OS_LOCKING_OK, 0))
        try:
            self.slot = self.find_slot(self.label.encode())
            pin = self.pin.encode()
            Session(self).call("Login", CKU_USER, pin, len(pin))
        except BaseException:
            self.call("Finalize", None)
            raise
        return self

    def __exit__(self, *_):
        self.call("Finalize", None)

    def call(self, function, *arguments):
        if code := self.functions[function](*(c_ulong(each) if isinstance(each, int) else each for each in arguments)):
            raise Refusal(function, code)

    def find_slot(self, label):
        slots, count, info = (c_ulong * 16)(), c_ulong(16), create_string_buffer(256)
        self.call("GetSlotList", 1, slots, byref(count))
        for slot in slots[:count.value]:
            self.call("GetTokenInfo", slot, info)
            if info.raw[:32].rstrip() == label:
                return slot
        raise SystemExit(f"no token has the label {label.decode()}")


class Session:
    def __init__(self, module):
        self.module, self.handle = module, c_ulong()
        module.call("OpenSession", module.slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, None, None, byref(self.handle))

    def call(self, function, *arguments):
        self.module.call(function, self.handle, *arguments)

    def call_for_key(self, function, *arguments):
        key = c_ulong()
        self.call(function, *arguments, byref(key))
        return key.value

    def call_for_bytes(self, function, *arguments, after=()):
        """Asks for the length first."""
        size = c_ulong()
        self.call(function, *arguments, None, byref(size), *after)
        output = create_string_buffer(size.value)
        self.call(function, *arguments, output, byref(size), *after)
        return output.raw[:size.value]

    def create(self, template):
        return self.call_for_key("CreateObject", *encode_template(template))

    def generate(self, mechanism, template):
        return self.call_for_key("GenerateKey", make_mechanism(mechanism), *encode_template(template))

    def change(self, key, template):
        self.call("SetAttributeValue", key, *encode_template(template))

    def draw_random(self, size):
        output = create_string_buffer(size)
        self.call("GenerateRandom", output, size)
        return output.raw

    def generate_pair(self, mechanism, public_template, private_template):
        public = c_ulong()
        private = self.call_for_key("GenerateKeyPair", make_mechanism(mechanism), *encode_template(public_template), *encode_template(private_template),
                                    byref(public))
        return public.value, private

    def destroy(self, *keys):
        for key in keys:
            self.call("DestroyObject", key)

    def read(self, key, name):
        attribute = Triple(ATTRIBUTES[name])
        self.call("GetAttributeValue", key, byref(attribute), 1)
        value = create_string_buffer(attribute.size)
        attribute.value = ctypes.addressof(value)
        self.call("GetAttributeValue", key, byref(attribute), 1)
        return value.raw[:attribute.size]

    def find(self, template):
        found, batch, count = [], (c_ulong * 64)(), c_ulong(1)
        self.call("FindObjectsInit", *encode_template(template))
        while count.value:
            self.call("FindObjects", batch, len(batch), byref(count))
            found += batch[:count.value]
        self.call("FindObjectsFinal")
        return found

    def wrap(self, wrapping_key, key):
        return self.call_for_bytes("WrapKey", make_mechanism(CKM_AES_KEY_WRAP_KWP), wrapping_key, key)

    def unwrap(self, wrapping_key, wrapped, template):
        return self.call_for_key("UnwrapKey", make_mechanism(CKM_AES_KEY_WRAP_KWP), wrapping_key, wrapped, len(wrapped), *encode_template(template))

    def encrypt_block(self, key, block):
        self.call("EncryptInit", make_mechanism(CKM_AES_ECB), key)
        return self.call_for_bytes("Encrypt", block, len(block))

    def sign(self, mechanism, key, data):
        """Here and below, data that is a list goes in several parts."""
        self.call("SignInit", mechanism, key)
        if isinstance(data, bytes):
            return self.call_for_bytes("Sign", data, len(data))
        self.send_parts("SignUpdate", data)
        return self.call_for_bytes("SignFinal")

    def verify(self, mechanism, key, data, signature):
        self.call("VerifyInit", mechanism, key)
        self.finish_verification("Verify", data, signature, len(signature))

    def verify_signature(self, mechanism, key, data, signature):
        self.call("VerifySignatureInit", mechanism, key, signature, len(signature))
        self.finish_verification("VerifySignature", data)

    def finish_verification(self, function, data, *signature):
        if isinstance(data, bytes):
            self.call(function, data, len(data), *signature)
        else:
            self.send_parts(function + "Update", data)
            self.call(function + "Final", *signature)

    def send_parts(self, function, parts):
        for part in parts:
            self.call(function, part, len(part))

    def encapsulate(self, public, template):
        """The ciphertext and the new key."""
        key = c_ulong()
        ciphertext = self.call_for_bytes("EncapsulateKey", make_mechanism(CKM_ML_KEM), public, *encode_template(template), after=[byref(key)])
        return ciphertext, key.value

    def decapsulate(self, private, ciphertext, template):
        return self.call_for_key("DecapsulateKey", make_mechanism(CKM_ML_KEM), private, *encode_template(template), ciphertext, len(ciphertext))
