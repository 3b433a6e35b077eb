/* A question is one test call that the survey (backend/survey/survey.h) makes to a token, with
 * fixed keys and inputs. Tokens differ in which calls they accept and in what they compute, and
 * their answers show these differences. This file identifies the questions, and finds the questions
 * that predict the result of an application's call. Its functions call no token, allocate no memory
 * and take no lock.
 *
 * A question consists of a mechanism, a use, a key type (with its curve or parameter set), a
 * variant (the hash or KDF in the parameter) and a case. The plain case is the mechanism's usual
 * call. Every other case differs from it in one respect, so a call that differs in several respects
 * depends on several questions. The list of questions follows from the mechanism's entry in
 * common/cryptoki/mechanism/mechanism_table.h and from the form of its parameter.
 *
 * Members of different releases compare their answers. So a question's id, name, key and input
 * never change, and a changed test must become a new case. */
#pragma once
#include "common/cryptoki/mechanism/mechanism_table.h"

/* The one respect in which a test call differs from the mechanism's usual call. The numbers are
 * part of the questions' ids, and must not change. */
enum question_case {
	/* The mechanism's usual call, with a typical key, parameter and input. */
	CASE_PLAIN = 0,

	/* ---- Variations of the input */

	/* The input data is empty. */
	CASE_EMPTY = 1,

	/* The input's length is not a multiple of the cipher's block size. */
	CASE_PARTIAL_BLOCK = 2,

	/* The input is shorter than a cipher's block, than the modulus for raw RSA, or than the
	 * group's order for ECDSA and DSA. */
	CASE_SHORT_INPUT = 3,

	/* The digest that ECDSA or DSA signs is longer than the group's order. */
	CASE_LONG_INPUT = 4,

	/* ---- Variations of the key */

	/* The AES key has 16 bytes. The usual call uses the largest size. */
	CASE_KEY_16 = 5,

	/* The AES key has 24 bytes. */
	CASE_KEY_24 = 6,

	/* The HMAC key is shorter than 16 bytes. */
	CASE_TINY_KEY = 7,

	/* The HMAC key is shorter than the hash's output, or the RSA key has fewer than 2048
	 * bits. */
	CASE_SHORT_KEY = 8,

	/* The HMAC key is longer than the hash's block. */
	CASE_LONG_KEY = 9,

	/* ---- Variations of the mechanism's parameter */

	/* The OAEP parameter has a label. */
	CASE_LABEL = 10,

	/* The MGF1 of OAEP or PSS uses a different hash than the rest of the parameter. */
	CASE_OTHER_MGF = 11,

	/* The PSS salt length is 0. The usual call has a salt as long as the hash. */
	CASE_NO_SALT = 12,

	/* The PSS salt is shorter than the hash. */
	CASE_SHORT_SALT = 13,

	/* The PSS salt is longer than the hash. */
	CASE_LONG_SALT = 14,

	/* The IV or nonce is shorter than the usual 12 bytes. */
	CASE_SHORT_IV = 15,

	/* The IV or nonce has 13 to 16 bytes. */
	CASE_LONG_IV = 16,

	/* The IV or nonce is longer than 16 bytes. */
	CASE_HUGE_IV = 17,

	/* The call gives an IV to a mechanism for which the IV is optional. */
	CASE_GIVEN_IV = 18,

	/* The GCM parameter's ulIvBits does not match the IV's length, or the ChaCha20-Poly1305
	 * parameter gives the nonce's length in bits. */
	CASE_IV_BITS = 19,

	/* The authentication tag, or the MAC of a *_GENERAL mechanism, is shorter than its full
	 * length. */
	CASE_SHORT_TAG = 20,

	/* The authentication tag is shorter than 12 bytes, or the MAC of a *_GENERAL mechanism is
	 * shorter than 8 bytes. */
	CASE_TINY_TAG = 21,

	/* The parameter has additional authenticated data. */
	CASE_AAD = 22,

	/* The counter has fewer bits than usual: under 128 in CTR mode, or under 32 in a KDF of
	 * SP 800-108. */
	CASE_NARROW_COUNTER = 23,

	/* The input is so long that the counter of CTR mode overflows. */
	CASE_COUNTER_OVERFLOW = 24,

	/* The call passes an optional parameter, but with only default values in it. */
	CASE_PARAMETER = 25,

	/* The signature parameter has a context string. */
	CASE_CONTEXT = 26,

	/* The EdDSA parameter asks for prehashing. */
	CASE_PREHASH = 27,

	/* The ECDH parameter has shared data, or the HKDF parameter has an info string. */
	CASE_SHARED_DATA = 28,

	/* The other party's ECDH point is encoded as a DER OCTET STRING, not as raw bytes. */
	CASE_DER_POINT = 29,

	/* The HKDF parameter gives a salt as bytes. */
	CASE_SALT = 30,

	/* The HKDF parameter gives a key as the salt. */
	CASE_SALT_KEY = 31,

	/* HKDF performs only its extract step. */
	CASE_EXTRACT_ONLY = 32,

	/* HKDF performs only its expand step. */
	CASE_EXPAND_ONLY = 33,

	/* The input of a KDF of SP 800-108 includes the length of the derived key. */
	CASE_LENGTH_FIELD = 34,

	/* A KDF of SP 800-108 encodes its counter or length as a little-endian number. */
	CASE_LITTLE_ENDIAN = 35,

	/* CKM_EXTRACT_KEY_FROM_KEY starts at a bit that is not on a byte boundary. */
	CASE_BIT_OFFSET = 36,

	/* ---- Variations of the derived key. The usual call derives a generic secret whose
	 * CKA_VALUE_LEN covers the whole result. */

	/* The derived generic secret is shorter than the mechanism's result. */
	CASE_TRUNCATED = 37,

	/* The derived key is an AES key that is shorter than the mechanism's result. */
	CASE_TRUNCATED_AES = 38,

	/* The derived key is longer than the shared secret, or than one block of the KDF. */
	CASE_LONG_OUTPUT = 39,

	/* The template of the derived generic secret has no CKA_VALUE_LEN. */
	CASE_NO_LENGTH = 40,

	/* The template of the derived AES key has no CKA_VALUE_LEN. */
	CASE_NO_LENGTH_AES = 41,

	/* The derived key is a DES key, whose parity bits the token has to set. */
	CASE_DES_KEY = 42,

	/* The shared secret of a key agreement begins with a zero byte. The arguments of a call do
	 * not show this, so the result of this test is consulted for every application's call that
	 * such a secret could affect. */
	CASE_LEADING_ZERO = 43,

	/* ---- Variations of the key that is wrapped or unwrapped. The usual call wraps an AES-128
	 * key. */

	/* The length of the wrapped secret key is a multiple of 8 bytes, but not of 16. */
	CASE_HALF_BLOCK_SECRET = 44,

	/* The length of the wrapped secret key is not a multiple of 8 bytes. */
	CASE_ODD_SECRET = 45,

	/* The wrapped secret key has at most 8 bytes. */
	CASE_TINY_SECRET = 46,

	/* The wrapped key is an RSA private key. */
	CASE_RSA_KEY = 47,

	/* The wrapped key is a private key of another type than RSA. The test uses P-256. */
	CASE_PRIVATE_KEY = 48,

	/* The template for unwrapping has a CKA_VALUE_LEN that is a multiple of 8. */
	CASE_STATED_LENGTH = 49,

	/* The template for unwrapping has a CKA_VALUE_LEN that is not a multiple of 8. */
	CASE_STATED_ODD_LENGTH = 50,

	/* ---- Further variations of the mechanism's parameter */

	/* The GCM IV is all zeros. Some tokens accept no other IV, and replace it with their
	 * own. */
	CASE_ZERO_IV = 51,

	/* The GCM tag has a length that SP 800-38D does not allow. */
	CASE_ODD_TAG = 52,

	/* The counter of CTR mode has fewer than 128 bits, and starts at zero. */
	CASE_ZERO_COUNTER = 53,

	/* The ML-DSA or SLH-DSA parameter requires a deterministic signature. The usual call leaves
	 * that choice to the token. */
	CASE_DETERMINISTIC = 54,

	/* The ML-DSA or SLH-DSA parameter requires a hedged (randomised) signature. */
	CASE_HEDGED = 55,

	/* ---- Wrong inputs, which the token should reject */

	/* The data, ciphertext or wrapped key has a length that the mechanism does not allow. */
	CASE_WRONG_LENGTH = 56,

	/* The signature is well formed, but was made over other data. */
	CASE_WRONG_SIGNATURE = 57,

	/* The signature has the right length, but its bytes were altered. */
	CASE_DAMAGED_SIGNATURE = 58,

	/* The signature consists of 0xff bytes, so its numbers are too large for the key. */
	CASE_SIGNATURE_OUT_OF_RANGE = 59,

	/* The signature has the wrong length. */
	CASE_WRONG_SIGNATURE_LENGTH = 60,

	/* The authentication tag of the ciphertext is wrong. */
	CASE_WRONG_TAG = 61,

	/* The ciphertext decrypts to a plaintext with invalid padding. */
	CASE_WRONG_PADDING = 62,

	/* The wrapped key has the right length, but its bytes were altered. */
	CASE_DAMAGED_KEY = 63,

	CASE_COUNT
};

/* The bit that stands for `kind`, a variation of a test call (enum question_case), in a 64-bit set
 * of such variations. */
#define CASE_BIT(kind) (UINT64_C(1) << (kind))

/* The set of all variations of a test call that give the token a deliberately wrong input, as a
 * mask of CASE_BIT values. */
#define CASES_WRONG (~(CASE_BIT(CASE_WRONG_LENGTH) - 1))

/* The description of one test call, with fixed keys and inputs, by which a node finds out what its
 * token accepts and computes. */
struct question {
	uint32_t mechanism;

	/* The function that is tested, as one flag of QUESTION_USES. */
	CK_FLAGS use;

	/* The type of the key, as a CKK_* value. */
	uint8_t key_type;

	/* The last byte of the object identifier of the key's curve, or the key's parameter set. It
	 * is 0 if the key has neither. */
	uint8_t curve;

	/* The number of the hash or KDF that the mechanism's parameter names (question_private.h),
	 * or 0 if it names none. */
	uint8_t variant;

	/* The respect in which this call differs from the mechanism's usual call. */
	enum question_case kind;
};

/* The uses of a mechanism that a node tries on its token with test calls. */
#define QUESTION_USES \
	(CKF_SIGN | CKF_VERIFY | CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER | CKF_ENCRYPT | \
	 CKF_DECRYPT | CKF_WRAP | CKF_UNWRAP | CKF_DERIVE | CKF_ENCAPSULATE | CKF_DECAPSULATE)

/* Packs `question`, the description of a test call to a token, into a 64-bit id, which is never 0.
 * Ids sort by mechanism first. */
uint64_t question_id(const struct question *question);

/* Unpacks an id that question_id has made. */
struct question question_from_id(uint64_t id);

/* Returns the id of the test call that is like `id`, but uses `mechanism`. Both calls have the same
 * keys and inputs, so equal results show that one mechanism can replace the other. */
uint64_t question_with_mechanism(uint64_t id, CK_MECHANISM_TYPE mechanism);

/* Returns true if this release knows the test call `id`. A member with a later release may send
 * unknown ids, which the caller ignores. */
bool question_is_known(uint64_t id);

/* The readable name of a test call, without spaces. Its form is
 * MECHANISM/use[/key][/variant][/case], as in "CKM_ECDH1_DERIVE/derive/EC-P-256/truncated-aes". */
struct question_name {
	char text[128];
};

/* Returns the readable name of the test call `id`. The name is empty if the id is unknown. */
struct question_name question_name(uint64_t id);

/* Returns the error code that the standard prescribes (PKCS#11 3.1, 5.1.6) for the test call `id`,
 * if that call gives the token a deliberately wrong input. Returns CKR_OK for a test call with a
 * correct input. */
CK_RV question_standard_rv(uint64_t id);

/* ---- The list of questions */

/* Returns the variations of a call, such as an empty input or a short IV, that are tested on a
 * token for the mechanism, use, key type and hash or KDF of `question`. The result is a mask of
 * CASE_BIT values. `row` is the mechanism's entry in the table of mechanisms. */
uint64_t question_cases(struct mechanism_row row, const struct question *question);

/* ---- Applications' calls */

/* The value of question_call.input_size for a multi-part operation, whose total size is not known
 * in advance. */
#define QUESTION_SIZE_UNKNOWN SIZE_MAX

/* The description of an application's call, for finding similar calls among those with which the
 * node has tested its token. */
struct question_call {
	/* The mechanism's entry in the table of mechanisms, from mechanism_find. */
	struct mechanism_row row;

	/* The mechanism of the call. Its parameter need not have been validated. */
	const Craton__Mechanism *mechanism;

	/* The function that is called, as a single flag such as CKF_SIGN. */
	CK_FLAGS use;

	/* The attributes of the key that performs the operation, or of the base key of a
	 * derivation. */
	const struct attribute_list *key;

	/* The attributes of the key to be wrapped, or the template of the key to be unwrapped or
	 * derived. It is NULL for other calls. */
	const struct attribute_list *other;

	/* The size in bytes of the data or the wrapped key, or QUESTION_SIZE_UNKNOWN in a
	 * multi-part operation. */
	size_t input_size;
};

/* The maximum number of test calls whose results are consulted to predict how a token handles one
 * call of an application. */
#define QUESTIONS_PER_CALL_MAX 12

/* The ids of the test calls that resemble one call of an application. A token's results for them
 * predict how it handles that call. */
struct question_set {
	uint64_t ids[QUESTIONS_PER_CALL_MAX];
	size_t count;
};

/* Lists in `*out` the ids of the test calls whose recorded results predict how a token handles the
 * application's `call`. The list is not empty if `call->use` is in QUESTION_USES. If the mechanism
 * does not allow the input's length, the list includes the test with a wrong length
 * (CASE_WRONG_LENGTH).
 *
 * A key on a curve without tests is matched with the tests of the first curve that is listed for
 * its key type. An SLH-DSA key is matched with the tested parameter set that has the same hash. */
void question_classify(const struct question_call *call, struct question_set *out);

/* Lists in `*out` the ids of the test calls with a deliberately wrong input, such as a damaged
 * signature, that apply to the mechanism, use and key of `call`. A token's results for them show
 * which error codes it returns if the input of `call` turns out to be wrong. */
void question_list_wrong_inputs(const struct question_call *call, struct question_set *out);
