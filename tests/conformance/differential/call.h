/* One call of the differential test: what is sent, and what OpenSSL expects of it.
 *
 * A mechanism's family draws the call. call_judge sends it through every route and compares. The
 * flows (flows.c) then turn it into the inverse call, with the result of one member as its input,
 * and into wrong ones. */
#pragma once
#include "tests/conformance/differential/keys.h"

/* C_CreateObject, beside the CKF_ flags of the other functions */
#define USE_IMPORT CKF_EXTENSION
#define PARTS_MAX 5
#define KEM_SECRET_SIZE 32

struct call;

enum verdict {
	/* the standard leaves it open, or OpenSSL lacks the algorithm: the members only have to
	 * agree */
	VERDICT_OPEN,
	VERDICT_BYTES,    /* the result is `expected` */
	VERDICT_ACCEPTED, /* `accepts` judges the result */
	VERDICT_WRONG,    /* the input is wrong, so the call must fail */
};

struct family {
	unsigned rounds; /* more for more parameters */
	bool has_parts;  /* the standard defines multi-part operations */
	/* Draws key and parameter, unless the call has a key already. For all but a cipher also the
	 * input, and sets the verdict. */
	void (*draw)(struct call *call);
	/* Ciphers: the size of a plaintext, and OpenSSL's result in either direction. */
	size_t (*draw_size)(struct call *call);
	enum verdict (*compute)(struct call *call, bool encrypts, const struct blob *in,
	                        struct blob *out);
};

/* A mechanism under test. */
struct subject {
	CK_MECHANISM_TYPE type;
	const char *name;
	const struct family *family;
	const char *algorithm; /* OpenSSL's name of the hash or cipher; may be NULL */
	CK_KEY_TYPE key_type;
	int mode; /* the family's */
};
/* NULL if the test has no generator for it. */
const struct subject *subject_find(CK_MECHANISM_TYPE type);
extern const struct subject import_subject;

struct hash {
	const char *name;
	CK_MECHANISM_TYPE type, hmac;
	CK_ULONG mgf, kdf;
	size_t size;
};
const struct hash *hash_find(const char *name);
const struct hash *hash_draw(const char *usual);

union parameter {
	CK_ULONG number;
	CK_RSA_PKCS_PSS_PARAMS pss;
	CK_RSA_AES_KEY_WRAP_PARAMS rsa_aes;
	CK_ECDH_AES_KEY_WRAP_PARAMS ecdh_aes;
	CK_EDDSA_PARAMS eddsa;
	CK_SIGN_ADDITIONAL_CONTEXT context;
	CK_HASH_SIGN_ADDITIONAL_CONTEXT hash_context;
	CK_AES_CTR_PARAMS ctr;
	CK_GCM_PARAMS gcm;
	CK_CCM_PARAMS ccm;
	CK_CHACHA20_PARAMS chacha;
	CK_SALSA20_CHACHA20_POLY1305_PARAMS chacha_poly;
	CK_ECDH1_DERIVE_PARAMS ecdh;
	CK_KEY_DERIVATION_STRING_DATA string;
	CK_DES_CBC_ENCRYPT_DATA_PARAMS des_data;
	CK_AES_CBC_ENCRYPT_DATA_PARAMS aes_data;
	CK_HKDF_PARAMS hkdf;
	CK_SP800_108_KDF_PARAMS kdf;
	CK_SP800_108_FEEDBACK_KDF_PARAMS feedback;
};

struct call {
	const struct subject *subject;
	CK_FLAGS use;
	char notes[200]; /* the drawn choices, for the report */

	CK_MECHANISM mechanism; /* points into the following fields */
	union parameter parameter;
	CK_RSA_PKCS_OAEP_PARAMS oaep;
	CK_PRF_DATA_PARAM fields[4];
	CK_SP800_108_COUNTER_FORMAT counter;
	CK_SP800_108_DKM_LENGTH_FORMAT length;
	struct blob iv, extra; /* extra: AAD, label, context or shared data */
	const struct hash *hash, *mask_hash;
	size_t tag_size;

	struct key *key;
	struct key *second_key;          /* to be wrapped, or named in the parameter */
	CK_OBJECT_HANDLE *second_handle; /* its place in the parameter */
	struct blob input, signature;
	size_t part_count; /* 0: single-part */
	size_t part_sizes[PARTS_MAX];

	struct key made;    /* the key that the call should make */
	size_t stated_size; /* CKA_VALUE_LEN in its template; 0: none */

	enum verdict verdict;
	struct blob expected;
	bool (*accepts)(struct call *call, const struct blob *result);
	bool is_randomised; /* right results may differ */
	bool must_work;     /* it undoes a call that has worked */
	/* the call worked before its input was damaged, so the code must be about the input */
	bool must_name_input;
};

void call_begin(struct call *call, const struct subject *subject, CK_FLAGS use);
void call_note(struct call *call, const char *format, ...) __attribute__((format(printf, 2, 3)));
#define CALL_SET_PARAMETER(call, field, ...) \
	do { \
		(call)->parameter.field = (__typeof__((call)->parameter.field))__VA_ARGS__; \
		(call)->mechanism.pParameter = &(call)->parameter.field; \
		(call)->mechanism.ulParameterLen = sizeof(call)->parameter.field; \
	} while (0)
/* Draws `iv` and makes it the parameter. */
void call_draw_iv(struct call *call, size_t size);
bool call_makes_key(const struct call *call);

struct result {
	CK_RV rv;
	bool is_left;    /* the node replied that it leaves the call to others */
	bool may_differ; /* the node replied that `rv` is only its own token's refusal */
	/* also the value of a readable secret key; after an encapsulation, the ciphertext follows
	 * it */
	struct blob output;
	char attributes[512]; /* of a key that was made */
	char label[64];       /* of such a key, if it is a token object */
};
/* Through one route. A key that is made stays, as a token object, if it is closed or one of a
 * pair. */
void call_perform(struct call *call, size_t route, struct result *result);

/* Through all routes; `results` has one for each. Returns the result of a member that has served it
 * with CKR_OK, or NULL. */
const struct result *call_judge(struct call *call, struct result *results);
/* Reports a fault that is found outside call_judge. */
void call_report(const struct call *call, const char *fault, const struct result *results);

struct tally {
	unsigned calls, without_key, refused, differences;
	unsigned resident; /* calls that were compared between a resident key and its sealed twin */
	unsigned unserved; /* refused calls that need more than any one member has */
	unsigned retried;  /* calls that ended with CKR_DEVICE_ERROR, after the library's timeout */
	CK_RV last_rv;     /* through the whole cluster */
};
extern struct tally tally;
/* For the report: the round that is running, and how to repeat it. */
void judge_set_replay(const char *text);

/* One round: a call with this use, and all that follows from it. Returns the uses that have
 * worked. */
CK_FLAGS flow_run(const struct subject *subject, CK_FLAGS use, CK_FLAGS offered);
/* Whether the slot offers the mechanism for this use. */
bool offer_has(CK_MECHANISM_TYPE type, CK_FLAGS use);

/* ---- the families */

enum cipher_mode {
	MODE_ECB,
	MODE_CBC,
	MODE_CBC_PAD,
	MODE_CTR,
	MODE_CTS,
	MODE_OFB,
	MODE_CFB1,
	MODE_CFB8,
	MODE_CFB64,
	MODE_CFB128,
	MODE_XTS
};
enum wrap_mode { WRAP_RFC3394, WRAP_RFC5649, WRAP_PKCS7 };
enum mac_mode {
	MAC_HMAC,
	MAC_CMAC,
	MAC_CBC,
	MAC_XCBC,
	MAC_XCBC_96,
	MAC_GMAC,
	MAC_POLY1305,
	MAC_GENERAL = 0x100
};
enum joining { JOIN_KEY, JOIN_DATA_AFTER, JOIN_DATA_BEFORE, JOIN_XOR, JOIN_EXTRACT };
enum kdf_mode { KDF_COUNTER, KDF_FEEDBACK, KDF_PIPELINE };

extern const struct family digest_family, mac_family, rsa_signature_family, hashed_rsa_family,
	dsa_family, hashed_dsa_family, eddsa_family;
extern const struct family block_family, gcm_family, ccm_family, chacha_family, chacha_poly_family,
	key_wrap_family;
extern const struct family rsa_family, oaep_family, rsa_aes_family, ecdh_aes_family;
extern const struct family ecdh_family, dh_family, encrypt_data_family, joining_family,
	hash_derivation_family, hkdf_family, sp800_108_family;
extern const struct family secret_generation_family, pair_generation_family,
	domain_generation_family, import_family, vendor_family;
extern const struct family ml_dsa_family, hashed_ml_dsa_family, ml_dsa_digest_family, ml_kem_family;
/* C_EncapsulateKey, whose ciphertext becomes the call's input, or C_DecapsulateKey. */
CK_RV kem_make_key(struct call *call, size_t route, struct template *template,
                   CK_OBJECT_HANDLE *handle);

/* Shared by the families. */
struct key *draw_cipher_key(CK_KEY_TYPE type);
struct key *draw_generic_key(void);
struct key *draw_rsa_key(void);
struct key *draw_ec_key(void);
size_t cipher_block_size(CK_KEY_TYPE type);
/* A block cipher without padding. `mode` as in OpenSSL's names: "CBC". False if OpenSSL refuses. */
bool cipher_run(const struct key *key, const char *mode, const uint8_t *iv, bool encrypts,
                const struct blob *in, struct blob *out);
/* OpenSSL's name of the key's cipher in this mode, and the key as it needs it. */
void cipher_name(const struct key *key, const char *mode, char name[32], struct blob *value);
/* The secret of ECDH or DH, as long as the field. */
bool agree_on_secret(EVP_PKEY *private_key, EVP_PKEY *public_key, struct blob *secret);
/* ANSI X9.63, 5.6.3. */
void derive_x963(const struct hash *hash, const struct blob *secret, const struct blob *shared_data,
                 size_t size, struct blob *out);
void draw_rsa_signature(struct call *call);
