/* Turns the sealed objects of a slot into ordinary objects of a token that has the domain keys.
 *
 * Each object is first made as a session object, its draft. The draft shows which attributes the
 * token accepts, and gets its final protection before anything is stored. The stored object is
 * then read back, and must give the same results as the draft. An object that the token has
 * already is not placed again. */
#pragma once
#include "backend/key/extract/journal.h"
#include "backend/key/seal.h"

#define DROPPED_MAX 48

/* The attributes that have another value in the token than in the slot, or are absent there. */
struct dropped_attributes {
	struct dropped_attribute {
		CK_ATTRIBUTE_TYPE type;

		/* True if the object permits more without it. */
		bool is_restriction;
	} list[DROPPED_MAX];
	size_t count;
};

enum placement_outcome {
	PLACEMENT_FAILED,
	PLACEMENT_RESIDENT,
	PLACEMENT_DONE,

	/* The token had the object before this run. */
	PLACEMENT_FOUND,
};

struct placement_result {
	enum placement_outcome outcome;

	/* The cause of PLACEMENT_FAILED or PLACEMENT_RESIDENT. */
	struct complaint reason;

	struct dropped_attributes dropped;

	/* True if the object is a private or secret key that has passed a test. */
	bool is_proved;

	/* True if a secret key has got zeros at its end (backend/key/length.h). */
	bool is_padded;

	/* True if the key's value was in this process's memory, as that of a node-generated key is.
	 */
	bool was_in_memory;

	/* True for a certificate that the token has refused as a session object. A dry run then
	 * cannot tell whether it could be stored. */
	bool is_untried;

	/* True if the token had a different object with the same class, label and id. */
	bool has_namesake;
};

struct placement;

/* Lists the token's objects, and removes those that a killed run has left half-written. The
 * placement holds one of the token's sessions. With `is_dry`, no token object is ever created or
 * destroyed. The caller ends `*out`, also after a failure. */
enum err placement_begin(struct domain *domain, struct extract_journal *journal, bool is_dry,
                         struct placement **out, struct complaint *complaint);

/* Verifies the seal of `object`, and places it. An object that cannot be placed is no error. An
 * error means that the token or the journal has failed, so that the run cannot go on. */
enum err placement_add(struct placement *placement, const Craton__Object *object,
                       struct placement_result *out, struct complaint *complaint);

/* Counts the token's private and secret keys that are neither Craton's nor an added object's. They
 * are the owner's, or an earlier run has placed them from another backup. */
size_t placement_count_other_keys(const struct placement *placement);

/* Counts all objects of a token, which needs no domain keys. */
CK_RV placement_count_objects(struct token *token, size_t *out);

/* Accepts NULL. */
void placement_end(struct placement *placement);
