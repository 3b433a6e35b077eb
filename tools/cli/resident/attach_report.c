/* The result of `craton key attach`: each key's holders, and the warnings. */
#include "common/messages/bytes.h"
#include "tools/cli/resident/attach.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static bool is_attached(const struct attach_item *item)
{
	return item->state == ATTACH_DONE || item->state == ATTACH_DONE_EARLIER;
}

static size_t count_items(const struct attachment *job, enum attach_state state)
{
	size_t count = 0;
	for (size_t i = 0; i < job->keys.count; i++)
		count += job->items[i].state == state;
	return count;
}

/* ---- Holders */

static int compare_identity(const void *identity, const void *element)
{
	const Craton__OfferedKey *facts = ((const struct key_instance *)element)->facts;
	return strcmp(identity, hex_format(facts->identity.data, facts->identity.len).text);
}

/* The instances in `present` are of one slot, and therefore sorted by identity. */
static const struct merged_key *find_key(const struct merged_keys *present,
                                         const struct attach_item *item)
{
	const struct key_instance *found = NULL;
	if (present->instance_count)
		found = bsearch(item->identity.text, present->instances, present->instance_count,
		                sizeof *present->instances, compare_identity);
	return found ? found->key : NULL;
}

static struct member_names find_holders(const struct merged_keys *present,
                                        const struct attach_item *item)
{
	const struct merged_key *key = is_attached(item) ? find_key(present, item) : NULL;
	if (!key)
		return (struct member_names){ .count = 0 };
	return merged_key_name_members(key, true);
}

/* A key that waits for approval may have no identity yet, or another one than in the first list. */
static const struct merged_key *find_compared_key(const struct merged_keys *present,
                                                  const struct attach_item *item)
{
	if (is_attached(item))
		return find_key(present, item);

	struct bytes reference = bytes_of_field(item->instance->facts->reference);
	for (size_t i = 0; i < present->instance_count; i++)
		if (bytes_equal(bytes_of_field(present->instances[i].facts->reference), reference))
			return present->instances[i].key;
	return NULL;
}

static bool has_name(const struct member_names *names, const char *name)
{
	for (size_t i = 0; i < names->count; i++)
		if (strcmp(names->list[i], name) == 0)
			return true;
	return false;
}

static const char *explain_non_holder(const struct key_instance *instance,
                                      const struct attach_item *item)
{
	bool is_same = compare_identity(item->identity.text, instance) == 0;
	bool may_be_same = !instance->facts->identity.len &&
	                   *instance->member->reply->offer_list->trouble;

	if (*instance->facts->refusal)
		return instance->facts->refusal;
	if (is_same || may_be_same)
		return "it has not proved the key yet";
	if (instance->facts->object.len)
		return "its key of that label and id is another key, which is attached too; "
		       "`craton "
		       "key detach` removes one";
	return "its key of that label and id is another key";
}

static void warn_of_non_holders(const struct merged_keys *present, const struct attach_item *item,
                                const struct member_names *holders)
{
	size_t count;
	struct key_instance **named = merged_keys_find_name(present, item->instance->facts, &count);

	for (size_t i = 0; i < count; i++)
		if (!has_name(holders, named[i]->member->name))
			fprintf(stderr, "craton: warning: %s does not serve key %s: %s\n",
			        named[i]->member->name, offered_format_name(named[i]->facts).text,
			        explain_non_holder(named[i], item));
}

/* ---- One key */

static const char *explain_failure(const struct attach_item *item)
{
	bool has_failed = item->state == ATTACH_OPEN || item->state == ATTACH_AMBIGUOUS;

	return has_failed ? item->failure.text : "";
}

static void put_item(const struct merged_keys *present, const struct attach_item *item,
                     const struct member_names *holders)
{
	static const char *const results[] = {
		[ATTACH_OPEN] = "failed",       [ATTACH_AMBIGUOUS] = "ambiguous",
		[ATTACH_IMPORTED] = "imported", [ATTACH_WAITS_FOR_VOTES] = "waiting",
		[ATTACH_DONE] = "attached",     [ATTACH_DONE_EARLIER] = "unchanged",
	};
	json_t *object = json_append(json_result_list("keys"), json_object());

	offered_put_facts(object, item->instance->facts);
	json_put_text(object, "identity", item->identity.text);
	json_put_text(object, "result", results[item->state]);
	json_put(object, "holders", json_from_texts(holders->list, holders->count));
	if (is_attached(item))
		json_put(object, "object", json_from_bytes(item->object.bytes, ID_SIZE));
	else if (*explain_failure(item))
		json_put_text(object, "reason", explain_failure(item));

	if (is_attached(item) || item->state == ATTACH_WAITS_FOR_VOTES)
		json_put(object, "differences",
		         attachment_list_differences(find_compared_key(present, item)));
}

static void print_attached(const struct attach_item *item, const struct member_names *holders)
{
	struct key_text name = offered_format_name(item->instance->facts);

	printf("Key %s is %s to slot %" PRIu32 ". Holders: %s\n", name.text,
	       item->state == ATTACH_DONE ? "attached" : "already attached",
	       item->instance->facts->slot, holders->count ? holders->text : "none yet");
	fflush(stdout);
}

/* Returns the number of the key's holders. */
static size_t report_item(const struct merged_keys *present, const struct attach_item *item)
{
	struct member_names holders = find_holders(present, item);
	put_item(present, item, &holders);

	if (is_attached(item)) {
		print_attached(item, &holders);
		warn_of_non_holders(present, item, &holders);
	} else if (item->state == ATTACH_IMPORTED && !item->is_import_private) {
		fprintf(stderr,
		        "craton: warning: key %s is left out, because the slot has a key of that "
		        "name; but any client may have stored that one, without the PIN. `craton "
		        "key import --all --dry-run` compares the two\n",
		        offered_format_name(item->instance->facts).text);
	} else if (*explain_failure(item)) {
		fprintf(stderr, "craton: key %s (%.24s) is not attached: %s\n",
		        offered_format_name(item->instance->facts).text, item->identity.text,
		        explain_failure(item));
	}
	return holders.count;
}

/* ---- All keys */

static enum err report_items(const struct attachment *job, const struct offer_lists *lists,
                             struct complaint *complaint)
{
	struct merged_keys present;
	const struct offer_filter filter = { .slot = job->slot };
	enum err err = merged_keys_init(&present, lists, &filter, complaint);

	size_t with_one_holder = 0;
	for (size_t i = 0; err == ERR_OK && i < job->keys.count; i++)
		if (job->items[i].state != ATTACH_SKIPPED)
			with_one_holder += report_item(&present, &job->items[i]) == 1;
	merged_keys_finish(&present);

	if (with_one_holder)
		fprintf(stderr,
		        "craton: warning: %zu %s only one holder, and no backup has a resident "
		        "key. "
		        "Put it into another member's token, and run `cratond offer` there\n",
		        with_one_holder, with_one_holder == 1 ? "key has" : "keys have");
	return err;
}

/* While a key waits for approval, its own public key and certificates would count as left behind.
 */
static void report_differences(const struct attachment *job, const struct offer_lists *lists,
                               bool was_asked)
{
	json_t *members = json_put(json_result(), "members", offer_lists_to_json(lists));

	attachment_warn_of_differences();
	json_result_list("left_behind");
	if (!count_items(job, ATTACH_WAITS_FOR_VOTES))
		attachment_report_left_behind(job, lists);
	attachment_report_uncompared(job, lists, was_asked, members);
}

static void report_acts(const struct attachment *job)
{
	json_t *acts = json_result_list("acts");
	for (size_t i = 0; i < job->act_count; i++) {
		json_append(acts, json_integer(job->acts[i]));
		fprintf(stderr,
		        "craton: act %" PRIu32 " waits for approval: have approvers run `craton "
		        "approve %" PRIu32 "`, then repeat this command\n",
		        job->acts[i], job->acts[i]);
	}
}

enum err attachment_report(struct attachment *job, struct complaint *complaint)
{
	struct offer_lists refreshed = { .count = 0 };
	const struct offer_lists *lists = &job->lists;
	struct complaint why = { "" };

	size_t attached = count_items(job, ATTACH_DONE) + count_items(job, ATTACH_DONE_EARLIER);
	const struct offer_query query = { .is_fresh = count_items(job, ATTACH_DONE) > 0,
		                           .compared_slot = job->slot };
	bool is_asked = attached || count_items(job, ATTACH_WAITS_FOR_VOTES);

	if (is_asked && offer_lists_fetch(&job->catalog.admin, query, &refreshed, &why) == ERR_OK) {
		lists = &refreshed;
	} else if (is_asked && query.is_fresh) {
		fprintf(stderr, "craton: warning: the holders are not known: %s\n", why.text);
		offer_lists_finish(&refreshed);
		lists = &refreshed;
	}

	enum err err = report_items(job, lists, complaint);
	json_put_bool(json_result(), "changed", count_items(job, ATTACH_DONE) > 0);
	report_differences(job, lists, is_asked);
	offer_lists_warn_of_gaps(lists);
	report_acts(job);
	offer_lists_finish(&refreshed);
	if (err != ERR_OK)
		return err;

	size_t imported = count_items(job, ATTACH_IMPORTED);
	if (imported)
		printf("Left out %zu %s that the slot has already, with the same label and id. To "
		       "attach such a key too, name it with --force.\n",
		       imported, imported == 1 ? "key" : "keys");

	size_t chosen = job->keys.count - count_items(job, ATTACH_SKIPPED) - imported;
	if (attached == chosen)
		return ERR_OK;
	if (chosen == 1)
		return complain(complaint, ERR_REFUSED, "the key is not attached");
	return complain(complaint, ERR_REFUSED, "only %zu of %zu keys are attached", attached,
	                chosen);
}
