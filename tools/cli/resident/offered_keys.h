/* Merges the members' lists of offers into the keys that they mean. An *instance* is a key as one
 * member has it in its token. Instances are one key if they have the same identity. Those whose
 * identity is not known yet count as one key if all their public attributes are equal.
 *
 * Two merged keys can have the same name, which is their slot, class, label and id:
 *
 * - A key is a *lookalike* if it has no identity yet, and none of its attributes contradicts a key
 *   of that name about which another member knows more. It may be the same key. Its members find
 *   that out by a proof once the other key is attached.
 * - Otherwise the two are *namesakes*: different keys that an application could not tell apart.
 *
 * The functions send no requests. */
#pragma once
#include "tools/cli/key/describe.h"
#include "tools/cli/resident/offer_lists.h"

struct key_instance {
	const struct member_offers *member;
	const Craton__OfferedKey *facts;
	struct merged_key *key;
};

struct merged_key {
	/* The instances, sorted by the names of their members. There is at least one. */
	struct key_instance *instances;
	size_t count;

	/* True if at least one member serves the key, which therefore is attached. */
	bool is_attached;

	/* The head of this file defines both terms. */
	bool is_lookalike;
	bool has_namesake;
};

struct merged_keys {
	/* The keys, sorted by slot, label and id. Attaching a key does not change the order. */
	struct merged_key *list;
	size_t count;

	/* All instances, sorted by their slot's serial and their identity, and pointers to them in
	 * the order of their names. */
	struct key_instance *instances, **by_name;
	size_t instance_count;
};

/* A selection of instances. A field that is 0 or NULL selects all. */
struct offer_filter {
	uint32_t slot;
	const struct key_name *name;
	const struct uri_value *id;

	/* The beginning of the text of offered_format_identity. */
	const char *identity;

	const char *member;
};

/* Merges the instances in `lists` that pass `filter`. The result points into `lists`. The only
 * error is ERR_NO_MEMORY. The caller calls merged_keys_finish also after an error. */
enum err merged_keys_init(struct merged_keys *keys, const struct offer_lists *lists,
                          const struct offer_filter *filter, struct complaint *complaint);

void merged_keys_finish(struct merged_keys *keys);

/* Returns the instances that have the slot, class, label and id of `wanted`, and stores their
 * number in *count. A key without label and id has no name, and so finds none. */
struct key_instance **merged_keys_find_name(const struct merged_keys *keys,
                                            const Craton__OfferedKey *wanted, size_t *count);

/* Returns the key's identity in hex digits. While that is not known, it returns "unproved:" and the
 * member's reference to the key, so that --identity can choose any key. */
struct hex_text offered_format_identity(const Craton__OfferedKey *facts);

/* ---- Output (offered_print.c) */

/* Returns the key's label, or else its id or its identity, for a message. */
struct key_text offered_format_name(const Craton__OfferedKey *facts);

/* Adds the key's slot, label, id and type to the JSON `object`. */
void offered_put_facts(json_t *object, const Craton__OfferedKey *facts);

/* The names of some members. They point into a struct offer_lists. */
struct member_names {
	char *list[MEMBERS_MAX];
	size_t count;

	/* The same names, with commas between them. */
	char text[MEMBERS_MAX * (IDENTITY_NAME_MAX + 1)];
};

/* Returns the members that offer `key`, or with `only_holders` those that serve it. */
struct member_names merged_key_name_members(const struct merged_key *key, bool only_holders);

/* Prints the table of `craton key offered`, and below it the members' refusals. */
void merged_keys_print(FILE *out, const struct catalog *catalog, const struct merged_keys *keys);

json_t *merged_keys_to_json(const struct catalog *catalog, const struct merged_keys *keys);
