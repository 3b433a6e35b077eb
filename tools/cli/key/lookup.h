/*
 * Resolves the name of a key (a label, an id or a URI) to objects. A key pair with its certificates
 * counts as one key. Each version of a master key counts as a key of its own.
 *
 * A client needs no PIN to give a public object any label and id. So a name means the first of
 * these that exists:
 *
 * - the object with this object id,
 * - the private and secret keys that need the PIN,
 * - the other private and secret keys,
 * - public keys,
 * - the private keys whose certificates have the name.
 */
#pragma once
#include "tools/cli/key/catalog.h"
#include "tools/cli/slot/slot_uri.h"
#include "tools/keys/version_store.h"

/* The most objects that a struct found_key holds for one key. */
#define KEY_PARTS_KEPT_MAX 256

/* The most keys that are collected for one name. */
#define KEY_MATCHES_MAX 10000

/*
 * The state of a key. KEY_OLD is a master key's version that a newer one has replaced. KEY_PENDING
 * is a key that was generated but not enabled yet. KEY_DESTROYED is a destroyed key that can still
 * be undeleted.
 */
enum key_state { KEY_ACTIVE, KEY_OLD, KEY_PENDING, KEY_RETIRED, KEY_DESTROYED };

/* One of the objects that make up a key, such as its public half or a certificate. */
struct key_member {
	struct key_object object;

	/* True if the object also belongs to another key with the same CKA_ID. */
	bool is_shared;
};

struct found_key {
	/*
	 * The key's objects. The secret or private key comes first if there is one, then public
	 * keys, then certificates.
	 */
	struct key_member *parts;

	size_t count;
	enum key_state state;

	/*
	 * True if the name matched only a public key or certificate, and not the private key
	 * itself.
	 */
	bool is_named_by_part;

	/*
	 * The number of objects that were dropped because there were more than KEY_PARTS_KEPT_MAX.
	 */
	size_t left_out;
};

/*
 * Returns ERR_REFUSED if `key` was found only by the name of its public part, because any client
 * can give a public key any name. `verb` is the action for the complaint: "destroy", "retire" or
 * "purge".
 */
enum err found_key_check_name(const struct found_key *key, const char *verb,
                              struct complaint *complaint);

struct found_keys {
	/* The keys, sorted by slot, then by version, then by order of creation. */
	struct found_key *list;

	size_t count;
};
void found_keys_finish(struct found_keys *keys);

struct key_search {
	const struct key_name *name;

	/* The id of the slot to search, or 0 for all slots. */
	uint32_t slot;

	/*
	 * The value of --version, which is a number or "all". It is NULL if the option is absent.
	 */
	const char *version;

	/*
	 * If true, search the destroyed objects that can still be undeleted. They may have any
	 * class.
	 */
	bool is_destroyed;

	/* If true, the label of a master key selects all its versions when --version is absent. */
	bool takes_versions;

	/* If true, and the name fits a resident key, the keys that are not resident are ignored. */
	bool prefers_resident;

	/*
	 * If true, secret and private keys without CKA_PRIVATE match beside those that have it,
	 * provided that only a client with the PIN can store objects in the slot. The catalog must
	 * be a module.
	 */
	bool counts_open_twins;
};

/*
 * Finds the one key, or the versions of one master key, that `search` names. Returns ERR_NOT_FOUND
 * if there is none. Returns ERR_CONFIG if --version is invalid, or if the name is ambiguous, in
 * which case the candidates are printed on stderr. The caller calls found_keys_finish also after an
 * error.
 */
enum err key_lookup(struct catalog *catalog, const struct key_search *search,
                    struct found_keys *out, struct complaint *complaint);

/*
 * The body of a command whose operand names a key. `search` is filled from the operand, the slot
 * and --version. The function passes `search` and `keys` to key_lookup, and key_lookup_run frees
 * `keys` afterwards.
 */
typedef enum err key_command(const struct options *options, struct catalog *catalog,
                             struct key_search *search, struct found_keys *keys,
                             struct complaint *complaint);

/*
 * Runs a command whose operand names a key. It parses and checks the name, opens a catalog on
 * `source`, chooses the slot, calls `command`, and cleans up.
 */
enum err key_lookup_run(const struct options *options, enum catalog_source source,
                        key_command *command, struct complaint *complaint);

/*
 * A cache in which key_lookup_state keeps the facts about the master key that it has examined last.
 * Initialise it with zeros.
 */
struct version_cache {
	/*
	 * The caller sets this if it lists all keys of a slot. Unnumbered keys that encrypt are
	 * then not checked for other versions, which would cost a search each.
	 */
	bool is_listing;

	/* A copy of one version, which identifies the master key that the cache describes. */
	struct key_object sample;

	/*
	 * True if the master key has a version that was generated in the slot and is not pending.
	 */
	bool has_generated;

	/* The newest generated version that encrypts. Its `number` is 0 if there is none. */
	struct key_version newest;

	uint64_t newest_place;
	struct id newest_id;
};

/*
 * Determines key->state, and the `backup_state` of the key's first object. After the last call, the
 * caller frees cache->sample with key_object_finish.
 */
enum err key_lookup_state(struct catalog *catalog, struct found_key *key,
                          struct version_cache *cache, struct complaint *complaint);

/*
 * Calls `visit` for the objects that may belong to the same key as `object`, including `object`
 * itself. It visits nothing if `object` is known to be alone, or has no attribute to search by.
 * `count_max` limits the number of objects, unless it is 0.
 */
enum err key_lookup_relatives(struct catalog *catalog, const struct key_object *object,
                              size_t count_max, catalog_visitor *visit, void *context,
                              struct complaint *complaint);
