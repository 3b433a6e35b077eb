/* The keys of the calls: token objects whose values the test knows. They follow from the seed, and
 * are imported when a call first needs them. */
#pragma once
#include "tests/conformance/differential/draw.h"
#include "tests/conformance/differential/route.h"

struct pair_kind {
	const char *name;
	CK_KEY_TYPE type;
	const char *algorithm, *group; /* OpenSSL's names; `group` may be NULL */
	size_t bits;                   /* of the modulus, the order or the raw key */
	const char *oid;               /* of a curve */
	/* 0: none. With one, the slot generates the key, and OpenSSL does not have it */
	CK_ULONG parameter_set;
};
enum pair_name {
	RSA_2048,
	RSA_1024,
	RSA_2056,
	RSA_3072,
	P_256,
	P_384,
	P_521,
	SECP256K1,
	P_224,
	BRAINPOOL_256,
	ED25519,
	ED448,
	X25519,
	X448,
	X25519_MONTGOMERY,
	X448_MONTGOMERY,
	DSA_1024,
	DSA_2048,
	DH_2048,
	DH_1024,
	ML_DSA_44,
	ML_DSA_65,
	ML_DSA_87,
	ML_KEM_512,
	ML_KEM_768,
	ML_KEM_1024,
	PAIR_KINDS
};
extern const struct pair_kind pair_kinds[PAIR_KINDS];
#define PAIR_SIZE(kind) (((kind)->bits + 7) / 8)

struct key {
	char label[64];
	CK_KEY_TYPE type;
	bool is_closed;               /* CKA_SENSITIVE; all keys are extractable */
	bool exists;                  /* false: the slot has refused it */
	struct blob value;            /* of a secret key */
	bool is_unknown;              /* only the value's size is known */
	const struct pair_kind *kind; /* NULL for a secret key */
	EVP_PKEY *pair;               /* of a pair that a member generated, only the public key */
	CK_OBJECT_HANDLE handles[ROUTES_MAX][2];
	/* A resident key and its sealed twin point to each other. The sealed key owns both. */
	struct key *resident, *sealed;
	struct key *next;
};

void keys_set_seed(uint64_t seed);
void keys_release(void);
/* Both draw whether the key is closed. */
struct key *key_get_secret(CK_KEY_TYPE type, size_t size);
struct key *key_get_pair(enum pair_name name);
/* `wants_public` is ignored for a secret key. CK_INVALID_HANDLE if the route does not find it. */
CK_OBJECT_HANDLE key_find(struct key *key, size_t route, bool wants_public);

/* Returns true in a run with --resident. */
bool resident_is_tested(void);
/* Returns the uses that such a run tests. */
CK_FLAGS resident_list_uses(void);
/* Returns the resident twin of `sealed`, which is attached on the first call. Returns `sealed` if
 * the run has no resident keys, or none of this kind. */
struct key *resident_replace_key(struct key *sealed, const char *name);

EVP_PKEY *pair_generate(const struct pair_kind *kind);
/* As a peer gets it: a point without OCTET STRING, or a number. */
void pair_get_public_value(EVP_PKEY *pair, struct blob *out);
/* The public key that the slot shows. NULL if OpenSSL refuses it. */
EVP_PKEY *pair_read_public(struct key *key, size_t route);
bool key_has_parity(CK_KEY_TYPE type);
void key_set_parity(struct blob *value);

struct template
{
	CK_ATTRIBUTE list[32];
	CK_ULONG count;
	struct blob values;
};
void template_add(struct template *template, CK_ATTRIBUTE_TYPE type, const void *value,
                  size_t size);
void template_add_number(struct template *template, CK_ATTRIBUTE_TYPE type, CK_ULONG value);
/* Class, type, label and all uses that fit. */
void template_begin(struct template *template, const struct key *key, bool is_public,
                    bool is_token);
/* The curve, group or parameter set. */
void template_add_domain(struct template *template, const struct key *key);
/* All that C_CreateObject needs beside template_begin. */
void template_add_value(struct template *template, const struct key *key, bool is_public);
