/* From a name to keys. A pair with its certificates counts as one key; each version of a master key
 * is a key of its own.
 *
 * A client needs no PIN to give a public object any label and id. So a name means the first of
 * these that exist: the object with this object id; the private and secret keys that need the PIN;
 * the other private and secret keys; public keys. */
#pragma once
#include "tools/cli/key/catalog.h"
#include "tools/keys/version_store.h"

#define KEY_PARTS_KEPT_MAX 256 /* objects of one key */
#define KEY_MATCHES_MAX 10000  /* keys of one name */

enum key_state { KEY_ACTIVE, KEY_OLD, KEY_PENDING, KEY_RETIRED, KEY_DESTROYED };

struct key_member {
	struct key_object object;
	bool is_shared; /* it also belongs to another key, which has the same CKA_ID */
};

struct found_key {
	/* the secret or private key, if there is one; then public keys; then certificates */
	struct key_member *parts;
	size_t count;
	enum key_state state;
	bool is_named_by_part; /* the name that was looked up is not the private key's */
	size_t left_out;       /* parts beyond KEY_PARTS_KEPT_MAX */
};
/* ERR_REFUSED if is_named_by_part: any client can give a name to a public key. `verb` is "destroy",
 * "retire" or "purge". */
enum err found_key_check_name(const struct found_key *key, const char *verb,
                              struct complaint *complaint);

struct found_keys {
	struct found_key *list; /* by slot, version and creation */
	size_t count;
};
void found_keys_finish(struct found_keys *keys);

struct key_search {
	const struct key_name *name;
	uint32_t slot;       /* 0: all */
	const char *version; /* --version: a number or "all"; NULL: not given */
	bool is_destroyed; /* among the objects in their grace period; these may be of any class */
	/* without --version, the label of a master key means all its versions */
	bool takes_versions;
};

/* One key, or versions of one master key. ERR_NOT_FOUND. ERR_CONFIG for an invalid --version, and
 * for a name that means more: the candidates are then printed on stderr. Finish `out` after an
 * error, too. */
enum err key_lookup(struct catalog *catalog, const struct key_search *search,
                    struct found_keys *out, struct complaint *complaint);

/* `search` has the operand, the slot and --version. The command gives it to key_lookup, with
 * `keys`. */
typedef enum err key_command(const struct options *options, struct catalog *catalog,
                             struct key_search *search, struct found_keys *keys,
                             struct complaint *complaint);
/* Runs a command whose operand names a key. */
enum err key_lookup_run(const struct options *options, enum catalog_source source,
                        key_command *command, struct complaint *complaint);

/* The versions of the master key whose name was looked at last. All zero at first. */
struct version_cache {
	bool is_listing; /* set by a caller that asks about all keys of a slot */
	struct key_object sample;
	bool has_generated;
	struct key_version newest; /* number 0: no generated version encrypts */
	uint64_t newest_place;
	struct id newest_id;
};
/* Sets key->state, and the backup_state of its first part. Finish cache->sample afterwards. */
enum err key_lookup_state(struct catalog *catalog, struct found_key *key,
                          struct version_cache *cache, struct complaint *complaint);
/* Visits the objects that may be parts of the same key as `object`, itself among them. */
enum err key_lookup_relatives(struct catalog *catalog, const struct key_object *object,
                              size_t count_max, catalog_visitor *visit, void *context,
                              struct complaint *complaint);
