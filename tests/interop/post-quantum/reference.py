"""OpenSSL 3.5 or later, which checks the slot's results."""
import ctypes
from ctypes import byref, c_char_p, c_int, c_long, c_size_t, c_uint, c_void_p, create_string_buffer

OUTPUT_MAX = 8192
OSSL_PARAM_INTEGER, OSSL_PARAM_OCTET_STRING = 1, 5
library = ctypes.CDLL("libcrypto.so.3")
library.OpenSSL_version.restype = c_char_p
VERSION = library.OpenSSL_version(0).decode()
if library.OPENSSL_version_minor() < 5:
    raise SystemExit(f"{VERSION} has no ML-DSA; run this in `tests/support/with-token opencryptoki`")


class Parameter(ctypes.Structure):
    _fields_ = [("name", c_char_p), ("type", c_uint), ("value", c_char_p), ("size", c_size_t), ("returned_size", c_size_t)]


def encode_parameters(values):
    typed = [(name, OSSL_PARAM_INTEGER, bytes(c_int(value))) if isinstance(value, int) else (name, OSSL_PARAM_OCTET_STRING, value)
             for name, value in values.items()]
    return (Parameter * (len(typed) + 1))(*(Parameter(name.encode(), kind, value, len(value)) for name, kind, value in typed))


def call(function, *arguments):
    if getattr(library, function)(*arguments) <= 0:
        raise AssertionError(f"OpenSSL's {function} failed")


def call_for_pointer(function, *arguments):
    pointer = ctypes.CFUNCTYPE(c_void_p)((function, library))(*arguments)
    if not pointer:
        raise AssertionError(f"OpenSSL's {function} failed")
    return c_void_p(pointer)


def sized(data):
    return data, c_size_t(len(data))


class Output:
    def __init__(self):
        self.buffer, self.size = create_string_buffer(OUTPUT_MAX), c_size_t(OUTPUT_MAX)
        self.arguments = self.buffer, byref(self.size)

    def __bytes__(self):
        return self.buffer.raw[:self.size.value]


def run_cipher(name, key, data, encrypts):
    context, output, size = call_for_pointer("EVP_CIPHER_CTX_new"), create_string_buffer(OUTPUT_MAX), c_int()
    call("EVP_CipherInit", context, call_for_pointer("EVP_get_cipherbyname", name.encode()), key, None, encrypts)
    call("EVP_CipherUpdate", context, output, byref(size), data, len(data))
    library.EVP_CIPHER_CTX_free(context)
    return output.raw[:size.value]


def wrap(key, data):
    return run_cipher("id-aes256-wrap-pad", key, data, True)


def unwrap(key, data):
    return run_cipher("id-aes256-wrap-pad", key, data, False)


def encrypt_block(key, block):
    return run_cipher("aes-256-ecb", key, block, True)


class Key:
    def __init__(self, pointer):
        self.pointer, self.free = pointer, library.EVP_PKEY_free

    def __del__(self):
        self.free(self.pointer)

    @classmethod
    def from_pkcs8(cls, der):
        return cls(call_for_pointer("d2i_AutoPrivateKey", None, byref(c_char_p(der)), c_long(len(der))))

    @classmethod
    def from_public_value(cls, name, value):
        return cls(call_for_pointer("EVP_PKEY_new_raw_public_key_ex", None, name.encode(), None, *sized(value)))

    def read(self, name):
        """`pub`, `priv` or `seed`."""
        output = Output()
        call("EVP_PKEY_get_octet_string_param", self.pointer, name.encode(), *sized(output.buffer), byref(output.size))
        return bytes(output)

    def encode_public_key_info(self):
        output = create_string_buffer(OUTPUT_MAX)
        size = library.i2d_PUBKEY(self.pointer, byref(c_void_p(ctypes.addressof(output))))
        return output.raw[:size]

    def start_signature(self, function, parameters):
        context = call_for_pointer("EVP_MD_CTX_new")
        call(function, context, None, None, None, None, self.pointer, encode_parameters(parameters))
        return context

    def sign(self, message, parameters):
        context, output = self.start_signature("EVP_DigestSignInit_ex", parameters), Output()
        call("EVP_DigestSign", context, *output.arguments, *sized(message))
        library.EVP_MD_CTX_free(context)
        return bytes(output)

    def verify(self, message, signature, parameters):
        context = self.start_signature("EVP_DigestVerifyInit_ex", parameters)
        call("EVP_DigestVerify", context, *sized(signature), *sized(message))
        library.EVP_MD_CTX_free(context)

    def run_kem(self, function, *arguments):
        context = call_for_pointer("EVP_PKEY_CTX_new", self.pointer, None)
        call(function + "_init", context, None)
        call(function, context, *arguments)
        library.EVP_PKEY_CTX_free(context)

    def encapsulate(self):
        ciphertext, secret = Output(), Output()
        self.run_kem("EVP_PKEY_encapsulate", *ciphertext.arguments, *secret.arguments)
        return bytes(ciphertext), bytes(secret)

    def decapsulate(self, ciphertext):
        secret = Output()
        self.run_kem("EVP_PKEY_decapsulate", *secret.arguments, *sized(ciphertext))
        return bytes(secret)
