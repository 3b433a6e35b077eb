/* `craton key import --from-module`, which moves one key or all objects of another token. */
#pragma once
#include "tools/cli/key/import/import.h"
#include "tools/cli/key/move/move.h"

/* ---- One key (from_token.c) */

struct token_import {
	struct key_session source;
	struct move move;

	/* The selected certificates of the source. */
	struct key_file certificates;
};

/*
 * Opens the other token, and selects the key import->source with its companions. They get the label
 * and id of import->name if these are given. Sets import->public_key if it is known. The caller
 * calls token_import_finish also after an error.
 */
enum err token_import_select(struct token_import *token, const struct options *options,
                             const struct key_session *slot, struct import *import,
                             struct complaint *complaint);

/*
 * Moves the selected objects, and describes the result in `import`. The key's certificate is stored
 * from import->chain instead if it comes from a file, or renews one in the slot.
 */
enum err token_import_store(struct token_import *token, struct import *import,
                            struct complaint *complaint);

void token_import_finish(struct token_import *token);

/* ---- All objects (whole_token.c) */

/* Runs `craton key import --all`. */
enum err import_whole_token(const struct options *options, struct complaint *complaint);

/* Runs `move` and prints its report. Only a dry run succeeds although objects are left behind. */
enum err import_run_move(struct move *move, const struct options *options,
                         struct complaint *complaint);

/* ---- Objects that were destroyed in the slot (revival.c) */

/* Finds the missing objects of the planned `move` that the slot has had and destroyed. They are
 * skipped, unless the options have --yes. */
enum err import_check_revivals(struct move *move, const struct options *options,
                               struct complaint *complaint);

/* ---- The report (move_report.c) */

struct object_name {
	char text[320];
};

/* Returns the object's label in quotes, and its id. */
struct object_name move_report_format_name(const struct move_object *object);

/* Appends a sentence to `notes` for each of the `remarks` that an arrived object has. */
void move_report_add_remarks(const struct move *move, unsigned remarks, json_t *notes);

/* Returns a new array with the words for the object's remarks. */
json_t *move_report_list_remarks(const struct move_object *object);

/* Returns the number of selected objects that have neither arrived nor been skipped. */
size_t move_report_count_missing(const struct move *move);

/* Prints the outcomes, the remarks and the next steps. `has_stopped` is true after an error. */
void move_report_print(const struct move *move, bool has_stopped, bool wants_json);
