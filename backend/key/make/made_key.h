/* Takes a new private or secret key from its creation in the token to its seal (the key wrapped
 * under a domain key, with an HMAC), with few token calls in sequence. The steps are:
 *
 *   1. The caller creates the key.
 *   2. The key is wrapped, its attributes are read, and it is copied for its first use.
 *   3. The HMAC is computed, and the copy is compared with the seal.
 *   4. The original key is destroyed.
 *
 * A lasting key is not copied. Its seal is proved in step 3 (backend/key/check/new_seal.h), and the
 * copy from the seal stays for its first use.
 *
 * On a slow token the calls of one step run in parallel, and the caller does not wait for the last
 * step (backend/token/pool/background.h). Only backend/ includes this file. */
#pragma once
#include "backend/key/check/pair_exchange.h"
#include "backend/key/check_value.h"
#include "backend/key/physical.h"
#include "backend/token/new_keys.h"

/* The ways in which a new key can stay in the token, so that its first use does not have to unwrap
 * it (backend/token/new_keys.h). */
enum key_keeping {
	/* The key does not stay in the token. */
	KEEP_NOTHING,

	/* The key was created in the borrowed session. If possible, a copy of it stays in the
	 * token's keeper session, the long-lived session that owns the loaded keys. */
	KEEP_COPY,

	/* The key itself stays. It was created in the session that owns the loaded keys, with the
	 * attributes that it needs for use. */
	KEEP_ITSELF,
};

struct made_key {
	struct domain *domain;

	/* The key's object, which receives the token's attributes and the seal. The caller owns
	 * it. */
	Craton__Object *object;

	enum key_keeping keeping;

	/* A borrowed token session. The caller sets it, and made_key_end returns it to the pool. */
	CK_SESSION_HANDLE session;

	/* The new key and, for a pair, its public key. The caller sets both. made_key_end destroys
	 * them, except for a key that stays with KEEP_ITSELF. */
	CK_OBJECT_HANDLE handle, public_handle;

	/* True if the seal must be proved. made_key_begin sets it for a lasting seal, and the
	 * caller for the session half of a stored public key. */
	bool needs_proof;

	/* The caller sets this for a random key. No second making can confirm its seal. */
	bool is_random;

	/* The caller sets this for the private key of a generated pair. */
	const struct generated_pair *generated_pair;

	/* The code for a key that the token seals, but refuses to open. The caller may change it.
	 */
	CK_RV unopened_rv;

	/* ---- The fields below are private to made_key.c. */

	/* The plan for obtaining the key's check value. */
	struct check_plan check;

	/* The template with which C_CopyObject makes the copy that stays in the token. */
	struct physical copy_template;

	/* The background job that makes the copy for the key's first use. */
	struct overlap copying;

	/* The key that stays in the token for its first use. Its handle is 0 if there is none. */
	struct token_key kept;

	/* True if made_key_wrap has tried to wrap the key. `wrap_rv` then holds the result. */
	bool is_wrapped;

	/* The kind and format of seal for which `wrapped` was made. */
	struct seal_way way;

	CK_RV wrap_rv;
	struct buf wrapped;
};

/* Initialises `key` before the key is created in the token. `object` must already have the
 * attributes with which the caller will call plan_new_key. made_key_end releases the state. */
void made_key_begin(struct made_key *key, struct domain *domain, Craton__Object *object,
                    enum key_keeping keeping);

/* Wraps the new key while the job `learning`, which completes the key's object, runs in parallel.
 * Returns the result of `learning`. A failure to wrap is reported later, by made_key_end. */
CK_RV made_key_wrap(struct made_key *key, struct overlap *learning);

/* Calls made_key_wrap with a job that reads the key's attributes from the token with learn(). */
CK_RV made_key_learn(struct made_key *key);

/* Seals the completed object if `rv`, the result so far, is CKR_OK. In any case it destroys the
 * keys that do not stay in the token, and returns the session to the pool. Returns `rv` if that is
 * a failure, and otherwise CKR_OK, CKR_WRONG_RESULT or an error of seal_known_key. */
CK_RV made_key_end(struct made_key *key, CK_RV rv);
