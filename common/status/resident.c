#include "common/status/resident.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/status/status_private.h"
#include <string.h>

/* The number of bytes of a label that are shown. */
#define LABEL_SHOWN_SIZE 64

static const Craton__ResidentStatus *get_resident(const struct cluster_view *view)
{
	static const Craton__ResidentStatus none = CRATON__RESIDENT_STATUS__INIT;
	return view->facts && view->facts->resident ? view->facts->resident : &none;
}

const Craton__MemberHoldings *view_find_holdings(const struct cluster_view *view, const char *node)
{
	const Craton__ResidentStatus *resident = get_resident(view);
	for (size_t i = 0; i < resident->n_members; i++)
		if (strcmp(resident->members[i]->node, node) == 0)
			return resident->members[i];
	return NULL;
}

/* ---- Counting */

/* Returns NULL unless the member `node` works. Libraries refuse a member that is revoked. */
static const struct view_member *find_working(const struct cluster_view *view, const char *node)
{
	for (size_t i = 0; i < view->count; i++) {
		const struct view_member *member = &view->members[i];
		bool is_revoked = member->record && member->record->is_revoked;
		if (strcmp(view_get_node(member), node) == 0 && view_may_serve(member) &&
		    !is_revoked)
			return member;
	}
	return NULL;
}

bool view_is_working_holder(const struct cluster_view *view, const char *node)
{
	return find_working(view, node) != NULL;
}

void key_tally_add(struct key_tally *tally, const Craton__HolderGroup *group)
{
	tally->keys += group->keys;
	for (size_t i = 0; i < group->n_examples && tally->example_count < TALLY_NAMES_MAX; i++)
		tally->examples[tally->example_count++] = group->examples[i];
}

struct resident_counts view_count_resident_keys(const struct cluster_view *view)
{
	const Craton__ResidentStatus *resident = get_resident(view);
	struct resident_counts counts = { .all.keys = 0 };

	for (size_t i = 0; i < resident->n_groups; i++) {
		const Craton__HolderGroup *group = resident->groups[i];
		size_t working = 0;
		for (size_t k = 0; k < group->n_nodes; k++)
			working += view_is_working_holder(view, group->nodes[k]);

		key_tally_add(&counts.all, group);
		if (working == 0)
			key_tally_add(&counts.without_holder, group);
		else if (working == 1)
			key_tally_add(&counts.with_one_holder, group);
	}
	return counts;
}

static bool depends_on(const struct cluster_view *view, const Craton__HolderGroup *group,
                       const char *node, bool ignores_draining)
{
	bool is_holder = false;
	for (size_t i = 0; i < group->n_nodes; i++) {
		if (strcmp(group->nodes[i], node) == 0) {
			is_holder = true;
			continue;
		}

		const struct view_member *other = find_working(view, group->nodes[i]);
		if (other && !(ignores_draining && other->duty == CRATON__DUTY__DUTY_DRAINING))
			return false;
	}
	return is_holder;
}

struct key_tally view_find_sole_keys(const struct cluster_view *view, const char *node,
                                     bool ignores_draining)
{
	const Craton__ResidentStatus *resident = get_resident(view);
	struct key_tally tally = { .keys = 0 };

	for (size_t i = 0; i < resident->n_groups; i++)
		if (depends_on(view, resident->groups[i], node, ignores_draining))
			key_tally_add(&tally, resident->groups[i]);
	return tally;
}

/* ---- Text */

static struct status_words format_label(const Craton__InventoryEntry *example)
{
	const struct attribute_list attributes = { example->attributes, example->n_attributes };
	struct bytes label = attribute_list_bytes(&attributes, CKA_LABEL);
	struct status_words out = { "" };

	if (label.size > LABEL_SHOWN_SIZE)
		label.size = LABEL_SHOWN_SIZE;
	if (label.size)
		memcpy(out.text, label.data, label.size);
	return out;
}

/* A key without a label is named by its object id, which `craton key` takes as well. */
static struct status_words format_example(const Craton__InventoryEntry *example)
{
	struct status_words label = format_label(example);
	struct status_words out;

	if (*label.text)
		snprintf(out.text, sizeof out.text, "\"%.*s\" in slot %u", LABEL_SHOWN_SIZE,
		         label.text, example->slot);
	else
		snprintf(out.text, sizeof out.text, "%.*s in slot %u", 2 * ID_SIZE,
		         hex_format(example->id.data, example->id.len).text, example->slot);
	return out;
}

struct tally_text key_tally_format(const struct key_tally *tally)
{
	return key_tally_format_as(tally, tally->keys == 1 ? "resident key" : "resident keys");
}

struct tally_text key_tally_format_as(const struct key_tally *tally, const char *noun)
{
	struct tally_text out;
	if (!tally->example_count) {
		snprintf(out.text, sizeof out.text, "%zu %s", tally->keys, noun);
		return out;
	}

	struct status_words examples[TALLY_NAMES_MAX];
	char *texts[TALLY_NAMES_MAX];
	for (size_t i = 0; i < tally->example_count; i++) {
		examples[i] = format_example(tally->examples[i]);
		texts[i] = examples[i].text;
	}

	snprintf(out.text, sizeof out.text, "%zu %s (%s%s)", tally->keys, noun,
	         status_join_texts(texts, tally->example_count, ", ").text,
	         tally->keys > tally->example_count ? ", ..." : "");
	return out;
}

/* CKF_HW_SLOT is only the module's claim: a simulated TPM has that flag too. */
struct status_sentence status_describe_holdings(const struct cluster_view *view,
                                                const struct view_member *member)
{
	const Craton__MemberHoldings *holdings = view_find_holdings(view, view_get_node(member));
	struct status_sentence out = { "" };
	if (!holdings || !view_belongs(member) || (!holdings->keys && !holdings->has_second_token))
		return out;

	const char *claim = "does not call itself hardware";
	if (*holdings->trouble)
		claim = "is out of service";
	else if (holdings->is_hardware)
		claim = "calls itself hardware";

	snprintf(out.text, sizeof out.text, "%u resident key%s in %s token, which %s",
	         holdings->keys, holdings->keys == 1 ? "" : "s",
	         holdings->has_second_token ? "a second" : "its", claim);
	return out;
}

struct status_words status_describe_second_token(const Craton__MemberHoldings *holdings)
{
	struct status_words out = { "" };
	if (holdings->setup && *holdings->setup->token_label)
		snprintf(out.text, sizeof out.text, " in its second token \"%.32s\"",
		         holdings->setup->token_label);
	else if (holdings->has_second_token)
		snprintf(out.text, sizeof out.text, " in its second token");
	return out;
}

static const char *describe_other_keys(const struct cluster_view *view,
                                       const struct view_member *member)
{
	const Craton__MemberHoldings *holdings = view_find_holdings(view, view_get_node(member));
	const char *model = member->vitals.texts[VITAL_TOKEN_MODEL];

	if (!holdings || !holdings->has_second_token)
		return "";
	if (text_has_prefix(model, strlen(model), "SoftHSM"))
		return "; all other keys are software keys in SoftHSM";
	return "; that token protects no other key";
}

void status_print_holdings(FILE *out, const struct cluster_view *view)
{
	for (size_t i = 0; i < view->count; i++) {
		const struct view_member *member = &view->members[i];
		struct status_sentence holdings = status_describe_holdings(view, member);
		if (*holdings.text)
			fprintf(out, "%s: holds %s%s\n", member->answer.name, holdings.text,
			        describe_other_keys(view, member));
	}
}

/* ---- JSON */

static void put_group(json_t *object, const struct cluster_view *view,
                      const Craton__HolderGroup *group)
{
	json_put(object, "holders", json_from_texts(group->nodes, group->n_nodes));
	json_t *working = json_put(object, "holders_working", json_array());
	for (size_t i = 0; i < group->n_nodes; i++)
		if (view_is_working_holder(view, group->nodes[i]))
			json_append(working, json_from_text(group->nodes[i]));

	json_put_unsigned(object, "keys", group->keys);
	json_t *examples = json_put(object, "examples", json_array());
	for (size_t i = 0; i < group->n_examples; i++) {
		const Craton__InventoryEntry *entry = group->examples[i];
		json_t *example = json_append(examples, json_object());
		json_put_unsigned(example, "slot", entry->slot);
		json_put_text(example, "label", format_label(entry).text);
		json_put(example, "object", json_from_bytes(entry->id.data, entry->id.len));
	}
}

static void put_member(json_t *object, const Craton__MemberHoldings *holdings)
{
	json_put_text(object, "node", holdings->node);
	json_put_unsigned(object, "keys", holdings->keys);
	json_put_bool(object, "second_token", holdings->has_second_token);
	if (*holdings->trouble)
		json_put(object, "hardware", json_null());
	else
		json_put_bool(object, "hardware", holdings->is_hardware);
	json_put_text(object, "trouble", holdings->trouble);
}

json_t *status_resident_to_json(const struct cluster_view *view)
{
	const Craton__ResidentStatus *resident = get_resident(view);
	struct resident_counts counts = view_count_resident_keys(view);

	json_t *object = json_object();
	json_put_unsigned(object, "keys", counts.all.keys);
	json_put_unsigned(object, "keys_with_one_holder", counts.with_one_holder.keys);
	json_put_unsigned(object, "keys_without_holder", counts.without_holder.keys);

	json_t *groups = json_put(object, "groups", json_array());
	for (size_t i = 0; i < resident->n_groups; i++)
		put_group(json_append(groups, json_object()), view, resident->groups[i]);

	json_t *members = json_put(object, "members", json_array());
	for (size_t i = 0; i < resident->n_members; i++)
		put_member(json_append(members, json_object()), resident->members[i]);
	return object;
}
