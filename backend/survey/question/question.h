/* The questions of the survey, and the questions that a real call depends on. Pure: no token, no
 * allocation, no lock.
 *
 * A question is a mechanism, a use, a key type (with its curve or parameter set), a variant (the
 * hash or KDF in the parameter) and a case. The plain case is the usual call. Every other case
 * differs from it in one respect, so a call that differs in several depends on several questions.
 * The list follows from the mechanism's row and the form of its parameter
 * (common/cryptoki/mechanism_table.h).
 *
 * Members of different releases compare their answers. So a question's id, name, key and input
 * never change: a changed question is a new case. */
#pragma once
#include "common/cryptoki/mechanism_table.h"

enum question_case {
	CASE_PLAIN = 0,
	/* the input */
	CASE_EMPTY = 1,
	CASE_PARTIAL_BLOCK = 2,
	/* shorter than a block, the modulus of raw RSA, or the group's order */
	CASE_SHORT_INPUT = 3,
	CASE_LONG_INPUT = 4, /* longer than the group's order */
	/* the key */
	CASE_KEY_16 = 5, /* of a type with several sizes; plain is the largest */
	CASE_KEY_24 = 6,
	CASE_TINY_KEY = 7,  /* HMAC: under 16 bytes */
	CASE_SHORT_KEY = 8, /* HMAC: shorter than the hash. RSA: under 2048 bits */
	CASE_LONG_KEY = 9,  /* HMAC: longer than the hash's block */
	/* the parameter */
	CASE_LABEL = 10,
	CASE_OTHER_MGF = 11,
	CASE_NO_SALT = 12,
	CASE_SHORT_SALT = 13,
	CASE_LONG_SALT = 14,
	CASE_SHORT_IV = 15, /* plain is 12 bytes */
	CASE_LONG_IV = 16,
	CASE_HUGE_IV = 17,  /* over 16 bytes */
	CASE_GIVEN_IV = 18, /* where it is optional */
	/* GCM: ulIvBits is not the IV's length. ChaCha20-Poly1305: the length is in bits */
	CASE_IV_BITS = 19,
	CASE_SHORT_TAG = 20, /* also of a *_GENERAL mechanism */
	CASE_TINY_TAG = 21,  /* under 12 bytes; *_GENERAL: under 8 */
	CASE_AAD = 22,
	CASE_NARROW_COUNTER = 23,
	CASE_COUNTER_OVERFLOW = 24,
	CASE_PARAMETER = 25, /* where it is optional: a parameter that asks for nothing */
	CASE_CONTEXT = 26,
	CASE_PREHASH = 27,
	CASE_SHARED_DATA = 28, /* also HKDF's info */
	CASE_DER_POINT = 29,
	CASE_SALT = 30,
	CASE_SALT_KEY = 31,
	CASE_EXTRACT_ONLY = 32,
	CASE_EXPAND_ONLY = 33,
	CASE_LENGTH_FIELD = 34, /* SP 800-108 */
	CASE_LITTLE_ENDIAN = 35,
	CASE_BIT_OFFSET = 36, /* CKM_EXTRACT_KEY_FROM_KEY: not at a byte's boundary */
	/* the derived key; plain is a generic secret whose stated length is all of the result */
	CASE_TRUNCATED = 37,
	CASE_TRUNCATED_AES = 38,
	CASE_LONG_OUTPUT = 39, /* longer than the secret, or than one block of the KDF */
	CASE_NO_LENGTH = 40,
	CASE_NO_LENGTH_AES = 41,
	CASE_DES_KEY = 42, /* parity */
	/* of the shared secret. A call does not show it, so every call that it may affect depends
	 * on it */
	CASE_LEADING_ZERO = 43,
	/* the wrapped key; plain is AES-128 */
	CASE_HALF_BLOCK_SECRET = 44, /* a multiple of 8 bytes, and not of 16 */
	CASE_ODD_SECRET = 45,        /* no multiple of 8 bytes */
	CASE_TINY_SECRET = 46,       /* at most 8 bytes */
	CASE_RSA_KEY = 47,
	CASE_PRIVATE_KEY = 48,   /* of another type; asked with P-256 */
	CASE_STATED_LENGTH = 49, /* unwrapping with CKA_VALUE_LEN */
	CASE_STATED_ODD_LENGTH = 50,
	CASE_ZERO_IV = 51, /* of GCM: some tokens take no other, and replace it */
	CASE_ODD_TAG = 52, /* of GCM: a length that SP 800-38D does not have */
	CASE_ZERO_COUNTER = 53,
	/* the hedging of ML-DSA and SLH-DSA; plain leaves it to the token */
	CASE_DETERMINISTIC = 54,
	CASE_HEDGED = 55,
	/* wrong inputs */
	CASE_WRONG_LENGTH = 56,    /* of data, a ciphertext or a wrapped key */
	CASE_WRONG_SIGNATURE = 57, /* of other data */
	CASE_DAMAGED_SIGNATURE = 58,
	CASE_SIGNATURE_OUT_OF_RANGE = 59,
	CASE_WRONG_SIGNATURE_LENGTH = 60,
	CASE_WRONG_TAG = 61,
	CASE_WRONG_PADDING = 62,
	CASE_DAMAGED_KEY = 63, /* a wrapped one */
	CASE_COUNT
};
#define CASE_BIT(kind) (UINT64_C(1) << (kind))
#define CASES_WRONG (~(CASE_BIT(CASE_WRONG_LENGTH) - 1))

struct question {
	uint32_t mechanism;
	CK_FLAGS use;     /* one of QUESTION_USES */
	uint8_t key_type; /* CKK_* */
	uint8_t curve;   /* the last byte of its object identifier, or the parameter set; 0: none */
	uint8_t variant; /* 0: the parameter names no hash or KDF */
	enum question_case kind;
};
#define QUESTION_USES \
	(CKF_SIGN | CKF_VERIFY | CKF_SIGN_RECOVER | CKF_VERIFY_RECOVER | CKF_ENCRYPT | \
	 CKF_DECRYPT | CKF_WRAP | CKF_UNWRAP | CKF_DERIVE | CKF_ENCAPSULATE | CKF_DECAPSULATE)

/* Ids sort by mechanism first. None is 0. */
uint64_t question_id(const struct question *question);
struct question question_from_id(uint64_t id);
/* The same question about another mechanism. Keys and inputs are the same, so equal meanings show
 * that one mechanism can stand for the other. */
uint64_t question_with_mechanism(uint64_t id, CK_MECHANISM_TYPE mechanism);
/* False for a question of a later release, which is to be ignored. */
bool question_is_known(uint64_t id);

/* MECHANISM/use[/key][/variant][/case], without spaces:
 * "CKM_ECDH1_DERIVE/derive/EC-P-256/truncated-aes". Empty if the question is not known. */
struct question_name {
	char text[128];
};
struct question_name question_name(uint64_t id);

/* The standard's return code for a wrong input (PKCS#11 3.1, 5.1.6). CKR_OK: the question's input
 * is right. */
CK_RV question_standard_rv(uint64_t id);

/* ---- the list */

/* The cases that are asked for the mechanism, use, key and variant of `question`, as CASE_BITs. */
uint64_t question_cases(struct mechanism_row row, const struct question *question);

/* ---- real calls */

#define QUESTION_SIZE_UNKNOWN SIZE_MAX

struct question_call {
	struct mechanism_row row;
	const Craton__Mechanism *mechanism; /* its parameter need not have been checked */
	CK_FLAGS use;                       /* one flag */
	/* the key that signs, encrypts, wraps or unwraps, or the base key */
	const struct attribute_list *key;
	/* the key to be wrapped, or the template of the unwrapped or derived key; else NULL */
	const struct attribute_list *other;
	/* of the data or the wrapped key; QUESTION_SIZE_UNKNOWN in a multi-part operation */
	size_t input_size;
};

#define QUESTIONS_PER_CALL_MAX 12
struct question_set {
	uint64_t ids[QUESTIONS_PER_CALL_MAX];
	size_t count;
};
/* The questions on whose answers the call's result depends; at least one for a use in
 * QUESTION_USES. CASE_WRONG_LENGTH is among them if the length shows it. A curve that the survey
 * does not try counts as the first one of its key type, an SLH-DSA set as the example with its
 * hash. */
void question_classify(const struct question_call *call, struct question_set *out);
/* The wrong inputs that the call may turn out to have. */
void question_list_wrong_inputs(const struct question_call *call, struct question_set *out);
