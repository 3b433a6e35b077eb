"""The wrong results of fault-token.so (token/wrong.h) are really wrong, and come only when they are ordered."""
import os
import sys
import tempfile
import unittest

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../support"))
from clusters import read, run, write  # noqa: E402
from cryptoki import CKK_AES, CKM_AES_ECB, CKO_SECRET_KEY, Module, Refusal, Session, encode_template, make_mechanism  # noqa: E402

CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_RSA_PKCS, CKM_EC_KEY_PAIR_GEN, CKM_ECDSA, CKM_AES_KEY_GEN, CKM_AES_KEY_WRAP = 0, 1, 0x1040, 0x1041, 0x1080, 0x2109
AES = {"object_class": CKO_SECRET_KEY, "key_type": CKK_AES, "sensitive": True, "extractable": True}
P256 = {"ec_params": bytes.fromhex("06082a8648ce3d030107")}


class WrongResults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.control, os.environ["SOFTHSM2_CONF"] = f"{folder}/shim.conf", f"{folder}/softhsm2.conf"
        write(f"{folder}/softhsm2.conf", f"directories.tokendir = {folder}\n")
        run(["softhsm2-util", "--init-token", "--free", "--label", "a", "--pin", "1234", "--so-pin", "12345"])
        cls.session = Session(cls.enterClassContext(Module(os.environ["FAULT_TOKEN"], "a", "1234", is_3_2=False)))

    def setUp(self):
        write(self.control, "")
        write(f"{self.control}.wrong", "")
        self.key = self.create_key()
        self.right = self.encrypt(self.key)

    def order(self, effect, function, **more):
        write(self.control, f"wrong = {effect}\nwrong_function = {function}\n" + "".join(f"wrong_{key} = {value}\n" for key, value in more.items()))

    def create_key(self):
        return self.session.create({**AES, "value": bytes(16)})

    def encrypt(self, key):
        return self.session.encrypt_block(key, bytes(16))

    def wrap_and_unwrap(self):
        mechanism = make_mechanism(CKM_AES_KEY_WRAP)
        wrapped = self.session.call_for_bytes("WrapKey", mechanism, self.key, self.key)
        return self.session.call_for_key("UnwrapKey", mechanism, self.key, wrapped, len(wrapped), *encode_template(AES))

    def verify_pair(self, mechanism, public, private):
        self.session.verify(make_mechanism(mechanism), public, bytes(32), self.session.sign(make_mechanism(mechanism), private, bytes(32)))

    def test_only_the_ordered_results_are_wrong_and_reported(self):
        self.order("result", "C_Encrypt", nth=2, count=2, mechanism=CKM_AES_ECB)
        self.assertEqual([self.encrypt(self.key) == self.right for _ in range(4)], [True, False, False, True])
        self.assertEqual(read(f"{self.control}.wrong").split(), ["C_Encrypt"] * 2)

    def test_other_mechanisms_stay_right(self):
        self.order("result", "C_Encrypt", mechanism=CKM_RSA_PKCS)
        self.assertEqual(self.encrypt(self.key), self.right)

    def test_only_the_spared_thread_gets_right_results(self):
        for thread, is_right in (read("/proc/thread-self/comm").strip(), True), ("another", False):
            self.order("result", "C_Encrypt", spares=thread)
            self.assertEqual(self.encrypt(self.key) == self.right, is_right, thread)

    def test_new_keys_come_out_different(self):
        for effect, function, make in (("result", "C_CreateObject", self.create_key), ("result", "C_UnwrapKey", self.wrap_and_unwrap),
                                       ("key", "C_WrapKey", self.wrap_and_unwrap)):
            self.order(effect, function, count=1)
            self.assertEqual([self.encrypt(make()) == self.right for _ in range(2)], [False, True], function)

    def test_generated_pairs_do_not_match_unless_the_verdict_is_wrong_too(self):
        for generation, signing, shape in ((CKM_EC_KEY_PAIR_GEN, CKM_ECDSA, P256), (CKM_RSA_PKCS_KEY_PAIR_GEN, CKM_RSA_PKCS, {"modulus_bits": 1024})):
            self.order("result", "C_GenerateKeyPair")
            pair = self.session.generate_pair(generation, shape, {"sign": True})
            self.assertRaisesRegex(Refusal, "C_Verify ", self.verify_pair, signing, *pair)
            self.order("result", "C_Verify")
            self.verify_pair(signing, *pair)

    def test_attribute_has_the_ordered_bit_flipped(self):
        self.order("result", "C_GetAttributeValue", bit=0)
        self.assertEqual(self.session.read(self.key, "sensitive"), b"\0")

    def test_stuck_token_repeats_random_bytes_and_keys(self):
        self.order("stuck", "all")
        self.assertEqual(self.session.draw_random(16), self.session.draw_random(16))
        self.assertEqual(*(self.encrypt(self.session.generate(CKM_AES_KEY_GEN, {"value_len": 32})) for _ in range(2)))
        (public, _), (_, private) = (self.session.generate_pair(CKM_EC_KEY_PAIR_GEN, P256, {"sign": True}) for _ in range(2))
        self.verify_pair(CKM_ECDSA, public, private)


if __name__ == "__main__":
    unittest.main()
