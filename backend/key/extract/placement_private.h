/* The parts of a placement (placement.h). */
#pragma once
#include "backend/key/check_value.h"
#include "backend/key/extract/placement.h"
#include "backend/key/resident/key_test.h"
#include "backend/key/seal_private.h"
#include "common/cryptoki/attribute/portable.h"

struct placement {
	struct domain *domain;
	const struct module *module;
	CK_SESSION_HANDLE session;
	struct extract_journal *journal;
	bool is_dry;

	/* The random input on which this run tests secret keys. */
	uint8_t test_input[PROOF_SEED_SIZE];

	/* The token's objects, as a tree of struct namesakes for tsearch(3). */
	void *census;

	/* The keys in the census that match no object of the slot so far, without Craton's own. */
	size_t other_keys;

	/* Whether a new key replaces one with the same id, once that has been tried. */
	bool is_overwriting_known, overwrites;
};

/* ---- Examining an object in the token (inspection.c) */

/* A digest of an object's value. For a private or secret key, a test yields it. */
struct value_proof {
	bool is_known;
	uint8_t digest[SHA256_SIZE];

	/* A few bytes of the token's digest of a secret key that permits no test, or zeros. They
	 * reveal a wrong copy, but are too short to identify a key. */
	uint8_t check[CHECK_VALUE_SIZE];
};

/* Computes the proof of `handle`, which is expected to be `object`. Returns CKR_SIGNATURE_INVALID
 * if a private key does not fit the object's public key. A key that the token refuses to test has
 * no proof, which is no error. */
CK_RV inspection_prove(struct placement *placement, const Craton__Object *object,
                       CK_OBJECT_HANDLE handle, struct value_proof *out);

/* Compares two proofs. Two unknown proofs count as equal. */
bool inspection_is_same_proof(const struct value_proof *first, const struct value_proof *second);

/* Returns true if the key is as sensitive and as unextractable as `object` demands. */
bool inspection_is_guarded(const struct placement *placement, const Craton__Object *object,
                           CK_OBJECT_HANDLE key);

/* Lists the attributes of `object` that `handle` lacks. For a draft, see draft_omits. */
CK_RV inspection_compare(const struct placement *placement, const Craton__Object *object,
                         CK_OBJECT_HANDLE handle, bool is_draft, struct dropped_attributes *out);

/* ---- The objects that the token has (census.c) */

/* The objects with one class, key type, label and id. */
struct namesakes {
	uint8_t name[SHA256_SIZE];

	/* The objects from before this run that no object of the slot has been matched with. */
	struct namesake {
		CK_OBJECT_HANDLE handle;
		bool is_tested;
		struct value_proof proof;
	} *list;
	size_t count;

	/* The objects without a proof that this run has matched or placed. */
	uint32_t unproved;
};

/* Reads the names of all objects, and removes the half-written ones of a killed run. */
enum err census_take(struct placement *placement, struct complaint *complaint);

/* Returns the group of objects that are named like `object`, or NULL if memory runs out. */
struct namesakes *census_find(struct placement *placement, const struct attribute_list *object);

/* Notes that the token has `object`, for census_check_overwriting. */
CK_RV census_note_id(struct placement *placement, const struct attribute_list *object);

/* Returns CKR_ACTION_PROHIBITED if storing `object` would replace another object. NSS keeps only
 * one key of a class for each id, and one certificate for each issuer and serial number. */
CK_RV census_check_overwriting(struct placement *placement, const struct attribute_list *object);

void census_free(struct placement *placement);

/* ---- Making an object (draft.c) */

struct object_draft {
	const struct placement *placement;
	const Craton__Object *object;

	/* The session object, and the template that the token has accepted for it. */
	CK_OBJECT_HANDLE handle;
	struct physical accepted;

	/* The object's portable attributes, and a private data object's value. */
	CK_ATTRIBUTE *wanted;
	CK_ULONG wanted_count;
	struct secret *value;

	/* True if the key lacked its protection for a moment after it was unwrapped. */
	bool is_guarded_late;

	bool is_padded;

	/* True for a certificate if the token has no session certificates, as CloudHSM. The draft
	 * is then only a template, and `handle` is 0. */
	bool is_untried;
};

/* Returns true for an attribute that only the stored object gets. These are CKA_ID, which some
 * tokens allow only once, and the locks: CKA_MODIFIABLE, CKA_COPYABLE and CKA_DESTROYABLE. */
bool draft_omits(CK_ATTRIBUTE_TYPE type);

/* Makes the draft of `object`, whose MAC the caller has verified. Returns CKR_KEY_UNEXTRACTABLE if
 * the token does not give a key its protection. The caller finishes `out`, also on failure. */
CK_RV draft_make(const struct placement *placement, const Craton__Object *object,
                 struct object_draft *out);

/* Stores the draft as a token object, with as many of its attributes as the token accepts. */
CK_RV draft_store(struct object_draft *draft, CK_OBJECT_HANDLE *out);

void draft_finish(struct object_draft *draft);

/* Computes the proof of an object that is no private or secret key from its attributes. */
void inspection_digest_content(const struct attribute_list *object, struct value_proof *out);
