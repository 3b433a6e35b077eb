/* craton key attach: the command line, and the choice among the offered keys. */
#include "tools/cli/resident/attach.h"
#include "tools/cli/slot/slot_uri.h"
#include "common/messages/bytes.h"
#include "tools/cli/slot/slots.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A shorter beginning of an identity could fit another key by chance. */
#define IDENTITY_GIVEN_SIZE_MIN 12

/* The parsed command line. `filter` points to the other fields. */
struct attach_choice {
	struct key_name name, id;
	struct offer_filter filter;
	bool wants_all, is_forced;
};

static enum err parse_id(const char *text, struct attach_choice *choice,
                         struct complaint *complaint)
{
	if (key_name_parse(text, &choice->id, NULL) == ERR_OK)
		for (size_t i = 0; i < choice->id.filter_count; i++)
			if (choice->id.filters[i].id.is_set)
				choice->filter.id = &choice->id.filters[i].id;

	if (!choice->filter.id)
		return complain(complaint, ERR_USAGE,
		                "key attach: --id takes pairs of hex digits, such as 0a1b");

	struct complaint why;
	if (uri_check_skipped(&choice->id.uri, 0, ~URI_BIT(URI_ID), &why) != ERR_OK)
		return complain(complaint, ERR_USAGE,
		                "key attach: --id: %s; give such a URI as the key's name",
		                why.text);
	return ERR_OK;
}

static enum err parse_choice(const struct options *options, struct attach_choice *out,
                             struct complaint *complaint)
{
	*out = (struct attach_choice){ .wants_all = options->all, .is_forced = options->force };
	out->filter.identity = options->identity;
	out->filter.member = options->member;

	bool names_key = options->operand || options->id || options->identity;
	if (names_key == options->all)
		return complain(complaint, ERR_USAGE,
		                "key attach: either name a key or say --all; `craton key offered` "
		                "lists the keys");
	if (options->all && options->force)
		return complain(complaint, ERR_USAGE, "key attach: --force is for one named key");
	if (options->identity && strlen(options->identity) < IDENTITY_GIVEN_SIZE_MIN)
		return complain(complaint, ERR_USAGE,
		                "key attach: --identity takes at least the first %d characters "
		                "that `craton key offered` shows",
		                IDENTITY_GIVEN_SIZE_MIN);

	enum err err = ERR_OK;
	if (options->operand) {
		err = key_name_parse(options->operand, &out->name, complaint);
		out->filter.name = &out->name;
	}
	if (err == ERR_OK)
		err = slot_uri_check(&out->name.uri, options, URI_BIT(URI_PIN_SOURCE), complaint);
	if (err == ERR_OK && options->id)
		err = parse_id(options->id, out, complaint);
	return err;
}

/* ---- Choosing */

static enum err check_member(const struct offer_lists *lists, const char *name,
                             struct complaint *complaint)
{
	for (size_t i = 0; i < lists->count; i++) {
		const struct member_offers *member = &lists->members[i];
		if (strcmp(member->name, name) != 0)
			continue;
		if (!member->reply)
			return complain(complaint, ERR_CLOSED, "%s", member->complaint.text);
		return ERR_OK;
	}

	return complain(complaint, ERR_NOT_FOUND,
	                "the cluster has no member %s with a token; `craton member list` shows all",
	                name);
}

static enum err refuse_missing_key(const struct attachment *job, const struct attach_choice *choice,
                                   struct complaint *complaint)
{
	struct offer_filter any_slot = choice->filter;
	any_slot.slot = 0;

	struct merged_keys others;
	const char *remark = "";
	if (merged_keys_init(&others, &job->lists, &any_slot, NULL) == ERR_OK && others.count)
		remark = ", only to another slot";
	merged_keys_finish(&others);

	offer_lists_warn_of_gaps(&job->lists);
	return complain(complaint, ERR_NOT_FOUND,
	                "no %s is offered to slot %" PRIu32 " \"%s\"%s; see `craton key offered`. "
	                "Root offers a key with `cratond offer URI --slot %" PRIu32
	                "`, on each node that holds it",
	                choice->wants_all ? "key" : "such key", job->slot,
	                catalog_get_slot_label(&job->catalog, job->slot), remark, job->slot);
}

static enum err check_one_key(const struct attachment *job, struct complaint *complaint)
{
	size_t different = 0;
	for (size_t i = 0; i < job->keys.count; i++)
		different += !job->keys.list[i].is_lookalike;
	if (different <= 1)
		return ERR_OK;

	merged_keys_print(stderr, &job->catalog, &job->keys);
	return complain(complaint, ERR_CONFIG,
	                "the name fits %zu different keys, so none was attached; choose one with "
	                "--id, --identity or --member",
	                different);
}

static enum err choose_keys(struct attachment *job, const struct attach_choice *choice,
                            struct complaint *complaint)
{
	const struct offer_query query = { .is_fresh = true };
	enum err err = offer_lists_fetch(&job->catalog.admin, query, &job->lists, complaint);
	if (err == ERR_OK && choice->filter.member)
		err = check_member(&job->lists, choice->filter.member, complaint);
	if (err == ERR_OK)
		err = merged_keys_init(&job->keys, &job->lists, &choice->filter, complaint);
	if (err != ERR_OK)
		return err;

	if (!job->keys.count)
		return refuse_missing_key(job, choice, complaint);
	if (choice->wants_all)
		return ERR_OK;
	return check_one_key(job, complaint);
}

/* ---- Planning */

static ProtobufCBinaryData get_field(const struct key_object *object, CK_ATTRIBUTE_TYPE type)
{
	struct bytes value = key_object_bytes(object, type);
	return (ProtobufCBinaryData){ value.size, (uint8_t *)(uintptr_t)value.data };
}

/* Returns the chosen instances that have the name of `object`, and sets *count. */
static struct key_instance **find_named(const struct attachment *job,
                                        const struct key_object *object, size_t *count)
{
	const Craton__OfferedKey wanted = { .slot = object->slot,
		                            .label = get_field(object, CKA_LABEL),
		                            .key_id = get_field(object, CKA_ID),
		                            .object_class = key_object_class(object) };
	return merged_keys_find_name(&job->keys, &wanted, count);
}

enum key_match { MATCH_DIFFERENT, MATCH_POSSIBLE, MATCH_CERTAIN };

/* Compares a key of the slot with an offered key. A sealed key has only its public attributes. */
static enum key_match compare_keys(const struct key_object *object,
                                   const Craton__OfferedKey *offered)
{
	struct bytes identity = key_object_identity(object);
	if (identity.size)
		return bytes_equal(identity, bytes_of_field(offered->identity)) ? MATCH_CERTAIN
		                                                                : MATCH_DIFFERENT;
	if (attribute_list_ulong(&object->attributes, CKA_KEY_TYPE, CKK_VENDOR_DEFINED) !=
	    offered->key_type)
		return MATCH_DIFFERENT;

	struct bytes info = key_object_bytes(object, CKA_PUBLIC_KEY_INFO);
	if (!info.size || offered->identity.len != SHA256_SIZE)
		return MATCH_POSSIBLE;

	uint8_t hash[SHA256_SIZE];
	sha256(&info, 1, hash);
	return memcmp(hash, offered->identity.data, SHA256_SIZE) == 0 ? MATCH_CERTAIN
	                                                              : MATCH_DIFFERENT;
}

static void note_namesake(const struct key_object *object, const Craton__OfferedKey *offered,
                          struct attach_item *item)
{
	enum key_match match = compare_keys(object, offered);
	item->has_rival |= match != MATCH_CERTAIN;

	if (key_object_identity(object).size) {
		item->has_attached_namesake |= match == MATCH_DIFFERENT;
	} else if (match != MATCH_DIFFERENT) {
		item->is_imported = true;
		item->is_import_private |= attribute_list_bool(&object->attributes, CKA_PRIVATE,
		                                               false);
	}
}

static bool takes_chosen_label(const struct attachment *job, const struct key_object *object)
{
	CK_OBJECT_CLASS class = key_object_class(object);
	struct bytes label = key_object_bytes(object, CKA_LABEL);
	if (!job->chosen_label || (class != CKO_PRIVATE_KEY && class != CKO_SECRET_KEY) ||
	    !uri_value_matches(job->chosen_label, label.data, label.size))
		return false;

	for (size_t i = 0; i < job->keys.count; i++) {
		if (compare_keys(object, job->keys.list[i].instances->facts) == MATCH_CERTAIN)
			return false;
	}
	return true;
}

/* Compares an object of the slot with the offered keys of its name. The members' lists alone are
 * not enough: they lack sealed keys, and an attached key whose holders are down or have lost it. */
static enum err note_slot_object(void *context, struct key_object *object,
                                 struct complaint *complaint)
{
	struct attachment *job = context;
	(void)complaint;

	size_t count;
	struct key_instance **named = find_named(job, object, &count);
	for (size_t i = 0; i < count; i++)
		note_namesake(object, named[i]->facts, &job->items[named[i]->key - job->keys.list]);

	job->is_label_taken |= takes_chosen_label(job, object);
	return ERR_OK;
}

/* Returns the reason why attaching the key would make its name ambiguous, or NULL. */
static const char *explain_ambiguity(const struct attachment *job,
                                     const struct attach_choice *choice,
                                     const struct merged_key *key, const struct attach_item *item)
{
	if (choice->is_forced)
		return nullptr;
	if (item->has_rival)
		return "the slot has a key with the same label and id that is not known to be this "
		       "one, and an application might find either; detach or destroy that key, or "
		       "name this one with --force";
	if (job->is_label_taken)
		return "another key of the slot has this label; if the slot is to have both, "
		       "choose "
		       "this one with --id or --identity";
	if (choice->wants_all && key->has_namesake)
		return "a different key has the same label and id; attach the right one by its "
		       "name, with --identity or --member";
	return nullptr;
}

static void plan_item(const struct attachment *job, const struct attach_choice *choice,
                      const struct merged_key *key, struct attach_item *item)
{
	item->instance = key->instances;
	item->identity = offered_format_identity(key->instances->facts);

	for (size_t i = 0; i < key->count; i++) {
		const Craton__OfferedKey *facts = key->instances[i].facts;
		if (facts->object.len)
			id_from_bytes(&item->object, facts->object.data, facts->object.len);
		if (*facts->refusal && !*item->failure.text)
			complaint_set(&item->failure, "%s: %s", key->instances[i].member->name,
			              facts->refusal);
	}

	const char *ambiguity = explain_ambiguity(job, choice, key, item);
	if (key->is_attached) {
		item->state = ATTACH_DONE_EARLIER;
	} else if (key->is_lookalike) {
		item->state = ATTACH_SKIPPED;
	} else if (choice->wants_all && item->is_imported) {
		item->state = ATTACH_IMPORTED;
	} else if (ambiguity) {
		item->state = ATTACH_AMBIGUOUS;
		complaint_set(&item->failure, "%s", ambiguity);
	}
}

/* Returns NULL unless a label alone has chosen the key. */
static const struct uri_value *find_chosen_label(const struct attach_choice *choice)
{
	const struct key_filter *named = &choice->name.filters[0];
	if (!choice->filter.name || choice->filter.id || choice->filter.identity)
		return nullptr;
	return named->label.size && !named->id.is_set ? &named->label : nullptr;
}

static enum err plan_items(struct attachment *job, const struct attach_choice *choice,
                           struct complaint *complaint)
{
	job->items = calloc(job->keys.count + 1, sizeof *job->items);
	if (!job->items)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	const struct catalog_query query = { .slot = job->slot };
	job->chosen_label = find_chosen_label(choice);
	enum err err = catalog_walk(&job->catalog, &query, note_slot_object, job, complaint);

	for (size_t i = 0; i < job->keys.count; i++)
		plan_item(job, choice, &job->keys.list[i], &job->items[i]);
	return err;
}

/* ---- Requests without a result */

/* Returns true if the slot's key with this `identity` is the one that `item` was to attach. If the
 * item's identity is unknown, the name decides, unless the slot had another key of that name
 * before. */
static bool is_result_of(const struct attach_item *item, struct bytes identity)
{
	struct bytes offered = bytes_of_field(item->instance->facts->identity);
	if (offered.size)
		return bytes_equal(identity, offered);
	return identity.size && !item->has_attached_namesake;
}

static enum err note_attached_key(void *context, struct key_object *object,
                                  struct complaint *complaint)
{
	struct attachment *job = context;
	struct bytes identity = key_object_identity(object);
	(void)complaint;

	size_t count;
	struct key_instance **named = find_named(job, object, &count);

	for (size_t i = 0; i < count; i++) {
		struct attach_item *item = &job->items[named[i]->key - job->keys.list];
		if (item->state != ATTACH_OPEN || !item->is_in_doubt ||
		    !is_result_of(item, identity))
			continue;

		item->state = ATTACH_DONE;
		item->object = object->id;
		item->identity = hex_format(identity.data, identity.size);
	}
	return ERR_OK;
}

/* Searches the slot for the keys that a member may have attached before it failed. */
static void resolve_doubts(struct attachment *job)
{
	bool has_doubt = false;
	for (size_t i = 0; i < job->keys.count; i++)
		has_doubt |= job->items[i].state == ATTACH_OPEN && job->items[i].is_in_doubt;
	if (!has_doubt)
		return;

	const CK_ATTRIBUTE resident[] = { CATALOG_RESIDENT_KEYS };
	const struct catalog_query query = { job->slot, KEY_TEMPLATE(resident), false, 0 };
	struct complaint why = { "" };
	if (catalog_walk(&job->catalog, &query, note_attached_key, job, &why) != ERR_OK)
		fprintf(stderr, "craton: warning: the slot's keys are not known: %s\n", why.text);
}

/* ---- The command */

static enum err open_slot(struct attachment *job, const struct options *options,
                          const struct key_name *name, struct complaint *complaint)
{
	struct catalog *catalog = &job->catalog;

	enum err err = catalog_open(options, CATALOG_CURRENT_INVENTORY, NULL, catalog, complaint);
	if (err == ERR_OK)
		err = catalog_choose_slot(catalog, options, name, &job->slot, complaint);

	if (err == ERR_OK && !job->slot)
		return complain(complaint, ERR_USAGE,
		                "key attach: --slot is missing; `craton key offered` shows the "
		                "slot to which each key is offered");
	return err;
}

/* The keys before a refused request are attached, so they are reported in any case. */
static enum err attach_keys(struct attachment *job, struct complaint *complaint)
{
	struct complaint refusal = { "" };
	if (attachment_send(job, &refusal) != ERR_OK)
		command_failed(&refusal);
	resolve_doubts(job);

	enum err err = attachment_report(job, complaint);
	if (err != ERR_OK)
		json_result_print();
	return err;
}

COMMAND(key_attach_run)(const struct options *options, struct complaint *complaint)
{
	struct attach_choice choice;
	enum err err = parse_choice(options, &choice, complaint);
	if (err != ERR_OK)
		return err;

	struct attachment job = { .slot = 0 };
	err = open_slot(&job, options, &choice.name, complaint);
	choice.filter.slot = job.slot;
	if (err == ERR_OK)
		err = choose_keys(&job, &choice, complaint);
	if (err == ERR_OK)
		err = plan_items(&job, &choice, complaint);
	if (err == ERR_OK)
		err = attach_keys(&job, complaint);

	free(job.acts);
	free(job.items);
	merged_keys_finish(&job.keys);
	offer_lists_finish(&job.lists);
	catalog_close(&job.catalog);
	return err;
}
