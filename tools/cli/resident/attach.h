/* The state of one `craton key attach`. attach.c chooses the keys, attach_send.c has the members
 * attach them, and attach_report.c prints the result. */
#pragma once
#include "tools/cli/resident/offered_keys.h"

enum attach_state {
	/* The key is still to be attached. If it stays so, every attempt has failed. */
	ATTACH_OPEN,

	/* The key is a lookalike of another chosen key, and is neither sent nor reported. */
	ATTACH_SKIPPED,

	/* Another key has its name, so that an application might find either. */
	ATTACH_AMBIGUOUS,

	/* The slot has the key as a sealed key, so it too is attached only if the command names it.
	 */
	ATTACH_IMPORTED,

	ATTACH_WAITS_FOR_VOTES,
	ATTACH_DONE,
	ATTACH_DONE_EARLIER,
};

/* The progress of one chosen key. */
struct attach_item {
	enum attach_state state;

	/* The instance that was sent last, or else the first one. */
	const struct key_instance *instance;

	/* True if the slot has another resident key with the same label and id. */
	bool has_attached_namesake;

	/* True if the slot has any key with the same label and id that is not known to be this one.
	 */
	bool has_rival;

	/* True if a member has failed after it may have attached the key. */
	bool is_in_doubt;

	/* True if a sealed key of the slot seems to be this key, which was then imported. */
	bool is_imported;

	/* True if that sealed key has CKA_PRIVATE, so that storing it took the PIN. */
	bool is_import_private;

	/* The attached key's object id and identity. */
	struct id object;
	struct hex_text identity;

	/* The reason why the last attempt failed. It is empty if there was none. */
	struct complaint failure;
};

struct attachment {
	struct catalog catalog;
	uint32_t slot;
	struct offer_lists lists;

	/* The chosen keys, and an item for each of them. */
	struct merged_keys keys;
	struct attach_item *items;

	/* The label by which alone the command has chosen its key, or NULL, and whether another key
	 * of the slot has it. */
	const struct uri_value *chosen_label;
	bool is_label_taken;

	/* The ids of the acts that wait for approval. */
	uint32_t *acts;
	size_t act_count;
};

/* Sends each key that has no result yet to the members that offer it, in the order of their names,
 * until one does not fail. If a failed member may have attached the key, the next one gets it only
 * if it is known to have the same key. Returns an error only if the cluster has refused a request,
 * so that further ones would be of no use. */
enum err attachment_send(struct attachment *job, struct complaint *complaint);

/* Makes all members prove the attached keys, and prints the result for each key. Returns an error
 * unless all keys are attached. */
enum err attachment_report(struct attachment *job, struct complaint *complaint);

/* ---- What will differ between the tokens and the slot (attach_differences.c) */

/* Returns a new JSON array with the differences that the members report for `key`, which may be
 * NULL. */
json_t *attachment_list_differences(const struct merged_key *key);

/* Warns of the differences in the JSON result's `keys`. Equal ones are printed once. */
void attachment_warn_of_differences(void);

/* Warns of the objects that stay behind, and adds them to the JSON result. */
void attachment_report_left_behind(const struct attachment *job, const struct offer_lists *lists);

/* Warns of each member that offers keys to the slot but has not compared them, and adds
 * `differences_known` to the JSON array `members`, which describes `lists`. */
void attachment_report_uncompared(const struct attachment *job, const struct offer_lists *lists,
                                  bool is_expected, json_t *members);
