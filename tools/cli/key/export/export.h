/*
 * `craton key export` gives a copy of an extractable key to another system, as an encrypted file
 * (file.c) or as objects of another token (token.c). The key stays in the slot.
 *
 * The command is an ordinary client. The nodes decide on each C_WrapKey, and record it. The command
 * adds a durable record with the recipient before it delivers the key.
 */
#pragma once
#include "tools/cli/key/describe.h"
#include "tools/cli/key/transfer/export_record.h"
#include "tools/cli/key/transfer/exposure.h"

/* A private or secret key that the command has found. */
struct exported_key {
	const struct options *options;
	const struct key_session *session;
	const struct found_key *found;
	const struct key_object *object;
};

/*
 * Finds the key that `search` names, with the arguments of a key_command. Returns ERR_REFUSED if
 * its attributes or the client's rights forbid an export. The audit trail then has that refusal.
 */
enum err export_find_key(const struct options *options, struct catalog *catalog,
                         struct key_search *search, struct found_keys *keys,
                         struct exported_key *out, struct complaint *complaint);

/* Adds the key and its `record` to the JSON result. */
void export_put_key(const struct exported_key *key, enum record_state record);

/* Tells on `out` how to remove the key from the slot. Call it only after a complete export. */
void export_advise_destruction(const struct exported_key *key, FILE *out);

/* Tells on `out` and in the JSON result whether a node has had the value of the key. */
void export_report_exposure(enum node_exposure exposure, FILE *out);

/* The command's bodies for --for and for --to-module. */
key_command export_write_file, export_copy_to_token;

/* Checks the hash and the place of the file, before the PIN is read and the key is wrapped. */
enum err export_check_file_options(const struct options *options, struct complaint *complaint);
