/* The catalog is the result of one search for the keys that a node offers. Each later search makes
 * a new catalog, which takes over the unchanged keys together with their proofs. A search makes no
 * proof itself. Catalogs are counted references, which several threads may hold. */
#pragma once
#include "backend/key/resident/source_key.h"
#include "node/resident/object_reader.h"

/* The size of a slot's serial number as a text, with its NUL. */
#define SLOT_SERIAL_SIZE 17

/* One key that is offered to one slot. */
struct catalog_entry {
	/* The hash of the slot's serial number and the key's attributes. It is
	 * OfferedKey.reference, and the catalog is sorted by it. */
	uint8_t reference[SHA256_SIZE];

	/* The hash of the key's public keys and certificates. */
	uint8_t companions[SHA256_SIZE];

	char slot_serial[SLOT_SERIAL_SIZE];
	struct source_key *key;

	/* True if another key of the token has the same attributes, and none of them shows whether
	 * the two are the same key. */
	bool is_ambiguous;

	/* The attached key for which this entry makes the node a holder. `object` is its id in the
	 * directory, or zeros if there is none. This and `proved` are the only parts of a catalog
	 * that change (residents_private.h). */
	struct catalog_binding {
		struct id object;
		uint8_t identity[RESIDENT_IDENTITY_SIZE];
	} binding;

	/* The attached key to which an entry with this reference was last bound, or zeros. It
	 * outlasts failures, so that the node knows which keys should work. Only a turn uses it. */
	struct id proved;
};

struct key_catalog {
	_Atomic size_t references;

	/* The generation of the token that was searched, and that token's description. */
	uint64_t generation;
	struct source_description token;

	struct object_readings readings;

	struct catalog_entry *entries;
	size_t count;

	/* True if the offers cover more than RESIDENT_KEYS_MAX keys, so that some are left out. */
	bool is_cut;
};

struct catalog_search {
	struct key_source *source;
	uint64_t generation;
	bool is_second_token;
	const struct key_offers *offers;

	/* The result of the previous search, or an empty catalog. */
	const struct key_catalog *previous;

	/* True to forget the tests of keys that have fitted no attached key, so that these keys are
	 * tested again. */
	bool forgets_misfits;

	/* True if keys need not wait after the failed tests of an earlier generation. */
	bool ends_pauses;

	/* These three fields are those of struct object_reader. */
	bool reads_all;
	object_reader_pause *pause;
	void *context;
};

/* Returns an empty catalog of generation 0, or NULL if memory runs out. */
struct key_catalog *key_catalog_create(void);

/* Searches the token. The caller releases *out. Returns the token's code. */
CK_RV key_catalog_search(const struct catalog_search *search, struct key_catalog **out);

/* Removes a reference, and frees the catalog with the last one. Accepts NULL. */
void key_catalog_release(struct key_catalog *catalog);

/* Returns the index of the first entry with this `reference`, or `catalog->count` if none has it.
 */
size_t key_catalog_find(const struct key_catalog *catalog, struct bytes reference);

/* Returns true if a key that has fitted no attached key deserves a new test, which takes a new
 * search. Only a turn calls this. */
bool key_catalog_has_due_retest(const struct key_catalog *catalog);

/* Returns true if the proof of a key has failed, and is to be repeated after a pause. */
bool key_catalog_has_paused_proof(const struct key_catalog *catalog);

/* Drops (source_key_drop) each key of `previous` that `next` has not taken over. */
void key_catalog_drop_replaced(const struct key_catalog *previous, const struct key_catalog *next);

/* Drops each key that `offers` no longer offer to its slot. This needs no token call. */
void key_catalog_drop_withdrawn(const struct key_catalog *catalog, const struct key_offers *offers);

/* Returns true if `offer` covers the key and names the slot of `entry`. */
bool key_catalog_is_offered(const struct key_catalog *catalog, const struct catalog_entry *entry,
                            const struct key_offer *offer);

/* Returns true if key_catalog_is_offered is true for one of `offers`. */
bool key_catalog_is_offered_by_any(const struct key_catalog *catalog,
                                   const struct catalog_entry *entry,
                                   const struct key_offers *offers);

/* Returns why the key of `entry` cannot be attached, as a sentence, or NULL. */
const char *key_catalog_explain_refusal(const struct catalog_entry *entry);
