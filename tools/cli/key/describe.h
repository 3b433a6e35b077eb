/* A key in words, as a row of a table, and as JSON. */
#pragma once
#include "common/base/text/format.h"
#include "common/base/text/json_output.h"
#include "tools/cli/key/lookup.h"
#include "tools/cli/print.h"

struct key_text {
	char text[TABLE_CELL_SIZE];
};

/* A name for the key in hex digits: its CKA_ID, or the object's id if that is empty or too long for
 * a table, or `wants_object` is set. */
struct key_text key_describe_id(const struct key_object *object, bool wants_object);
/* Its name (key_object_name): escaped, and cut if it is long. */
struct key_text key_describe_label(const struct key_object *object);
/* "aes-256", "rsa-3072", "ec-p256": the words of `craton key create --type`, where it has one. */
struct key_text key_describe_type(const struct found_key *key);
/* "secret key", "certificate". */
const char *key_describe_class(const struct key_object *object);
/* "active", "retired"; for a KMIP object "kmip:pre-active", "kmip:compromised". */
struct key_text key_describe_state(const struct found_key *key);
/* "saved", "older" (changed since the latest backup), "none" or "unknown". */
const char *key_describe_backup(const struct key_object *object);
/* In UTC, to the minute. */
struct date_text key_describe_time(int64_t wall_ms);

/* Prints time, client and action on stdout, without a line end. */
void key_describe_print_step(const Craton__HistoryStep *step);
void key_describe_print_last_use(const struct found_key *key);

void key_describe_begin_table(struct table *table);
void key_describe_add_row(struct table *table, const struct catalog *catalog,
                          const struct found_key *key, bool wants_object);
void key_describe_print_table(FILE *out, const struct catalog *catalog,
                              const struct found_key *keys, size_t count, bool wants_objects);
json_t *key_describe_json(const struct catalog *catalog, const struct found_key *key);
/* The result of a command that has brought the keys into this state, in the form of `craton key
 * list --json`. */
void key_describe_print_json(const struct catalog *catalog, const struct found_keys *keys,
                             enum key_state state);
/* A label as a JSON string. */
json_t *key_describe_label_json(struct bytes label);

/* ---- parts of `craton key show`, `retire` and `destroy` */

/* For --public and --ssh. Says on stderr if the result is not proven to belong to a private key of
 * the slot. */
enum err show_public(struct catalog *catalog, const struct options *options,
                     const struct key_name *name, const struct found_key *key,
                     struct complaint *complaint);
/* Prints the latest records of changes, or puts them into `document` if that is not NULL. Does
 * nothing for a client, or while the version gate is closed. */
enum err show_records(struct catalog *catalog, const struct found_keys *keys, json_t *document,
                      struct complaint *complaint);
/* Names the clients that have made or lately used copies of these keys, and the command that ends
 * session copies; on stderr with --json. If the trail cannot be read, it says on stderr how to find
 * out. */
void key_copies_report(const struct options *options, const struct found_keys *keys);
