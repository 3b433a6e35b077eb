/*
 * Formats keys for the output of `craton key`: as words, as rows of a table, and as JSON.
 */
#pragma once
#include "common/base/text/format.h"
#include "common/base/text/json_output.h"
#include "tools/cli/key/lookup.h"
#include "tools/cli/print.h"

struct key_text {
	char text[TABLE_CELL_SIZE];
};

/*
 * Returns an id for the key in hex digits, normally its CKA_ID. It returns the cluster's object id
 * instead if `wants_object` is true, or if the CKA_ID is empty or too long for a table.
 */
struct key_text key_describe_id(const struct key_object *object, bool wants_object);

/*
 * Returns the key's name (key_object_name), escaped and cut to fit a table, or "-" if it has none.
 */
struct key_text key_describe_label(const struct key_object *object);

/* Returns the group of a KMIP object as printable text, or "-" if it has none. */
struct key_text key_describe_group(const struct key_object *object);

/* Adds the state, the identifier and the group of a KMIP object to the JSON object `out`. It adds
 * nothing for any other object. */
void key_describe_put_kmip(json_t *out, const struct key_object *object);

/*
 * Returns the key's type, such as "aes-256", "rsa-3072" or "ec-p256". It uses the names of `craton
 * key create --type` where they exist.
 */
struct key_text key_describe_type(const struct found_key *key);

/*
 * Works like key_describe_type for a key of which only the CKA_KEY_TYPE, the size and the
 * CKA_EC_PARAMS are known. `bits` may be 0, and `curve` may be empty.
 */
struct key_text key_describe_bare_type(uint64_t type, uint64_t bits, struct bytes curve);

/* Returns the object's class in words, such as "secret key" or "certificate". */
const char *key_describe_class(const struct key_object *object);

/*
 * Returns the key's state as a word, such as "active" or "retired". A KMIP object gets its KMIP
 * state, such as "kmip:pre-active" or "kmip:compromised".
 */
struct key_text key_describe_state(const struct found_key *key);

/*
 * Returns a word that says whether the latest backup has the object: "saved", "older" (the object
 * has changed since), "none" or "unknown". A saved resident key gets "record-only".
 */
const char *key_describe_backup(const struct key_object *object);

/* Formats a time, given in milliseconds since 1970, in UTC and to the minute. */
struct date_text key_describe_time(int64_t wall_ms);

/*
 * Prints the time, client and action of one event in a key's history on stdout, without a newline.
 */
void key_describe_print_step(const Craton__HistoryStep *step);

/* Prints the key's last use on stdout, or "never" or "unknown", without a newline. */
void key_describe_print_last_use(const struct found_key *key);

void key_describe_begin_table(struct table *table);

/*
 * Adds a row for `key` to `table`. If `wants_object` is true, the row shows the cluster's object id
 * instead of the CKA_ID.
 */
void key_describe_add_row(struct table *table, const struct catalog *catalog,
                          const struct found_key *key, bool wants_object);

void key_describe_print_table(FILE *out, const struct catalog *catalog,
                              const struct found_key *keys, size_t count, bool wants_objects);
json_t *key_describe_json(const struct catalog *catalog, const struct found_key *key);

/*
 * Prints `keys` in the form of `craton key list --json`, but with `state` as the state of each. A
 * command calls this after it has changed the keys to that state.
 */
void key_describe_print_json(const struct catalog *catalog, const struct found_keys *keys,
                             enum key_state state);

/* Returns `label` as a new JSON string, in which a NUL byte is written as \x00. */
json_t *key_describe_label_json(struct bytes label);

/* The following functions are parts of `craton key show`, `retire` and `destroy`. */

/*
 * Prints the public key of `key`, for --public and --ssh. It warns on stderr unless the public key
 * is proven to belong to a private key in the slot.
 */
enum err show_public(struct catalog *catalog, const struct options *options,
                     const struct key_name *name, const struct found_key *key,
                     struct complaint *complaint);

/*
 * Prints the latest audit records of changes to `keys`, or adds them to the JSON `document` if that
 * is not NULL. It shows no records to a client.
 */
enum err show_records(struct catalog *catalog, const struct found_keys *keys, json_t *document,
                      struct complaint *complaint);
