/* Finds what an offered key does in its token, but will not do through the slot. The result rests
 * on the key's attributes and on the token's list of mechanisms. No key is used. */
#pragma once
#include "backend/survey/capabilities.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include "backend/key/resident/source_key.h"

/* The two tokens of a node. They are the same one unless it has a second token. */
struct compared_tokens {
	const struct source_description *owners;
	const struct capabilities *own;
};

/* Appends the differences of `key` and of its public key to `out`. `slot_type` is the key's type in
 * the slot. It may read the key's templates, and returns the token's code. */
CK_RV differences_list(const struct compared_tokens *tokens, const struct source_key *key,
                       CK_KEY_TYPE slot_type, Craton__OfferedKey *out);

/* Returns the CKF_ flags of the uses of `mechanism` that a node performs itself for the copy of a
 * public key, if its token refuses them (node/crypt/public_copy.h). */
CK_FLAGS differences_list_software_uses(struct mechanism_row mechanism);
