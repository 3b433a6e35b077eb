/* The part of the result of `craton key attach` that tells what an application will find different
 * in the slot. */
#include "common/audit/record.h"
#include "common/base/array.h"
#include "tools/cli/resident/attach.h"
#include <inttypes.h>
#include <string.h>

/* The maximum number of keys that one warning names. */
#define NAMED_KEYS_MAX 5

#define CAUSE(name) CRATON__DIFFERENCE_CAUSE__DIFFERENCE_##name

static const struct cause_words {
	const char *code, *kind, *object, *reason, *remedy;
} causes[] = {
	[CAUSE(UNKNOWN)] = { "unknown", "mechanism", "key",
	                     "a member of a newer release reports a cause that this program lacks",
	                     "repeat the command with that release" },
	[CAUSE(SECOND_TOKEN)] = { "second-token", "use", "key",
	                          "a second token gets no objects, and lacks the domain keys",
	                          "if an application needs this, keep it on the token, or make "
	                          "that "
	                          "token a node's own (`cratond domain check` tries it)" },
	[CAUSE(TEMPLATE_FORBIDS)] = { "template-forbids", "use", "key",
	                              "the key's template keeps each new key inside the token, so "
	                              "the "
	                              "node cannot seal it",
	                              "make such keys in the token and attach them, or use a key "
	                              "whose template allows extractable session keys" },
	[CAUSE(TEMPLATE)] = { "template", "attribute", "key",
	                      "the slot does not show the key's template, and the token applies it "
	                      "to "
	                      "the node's copy of the other key, which has only its type and uses",
	                      "try the application's call through the slot before you switch "
	                      "over" },
	[CAUSE(UNKNOWN_MECHANISM)] = { "unknown-mechanism", "mechanism", "key",
	                               "the token lists them, but the slot does not serve them",
	                               "if an application needs one, choose another mechanism, or "
	                               "keep "
	                               "it on the token" },
	[CAUSE(COPYING_MECHANISM)] = { "copying-mechanism", "mechanism", "key",
	                               "they could reveal the key, so the slot refuses them",
	                               "if an application needs one, derive in the token, and "
	                               "attach "
	                               "the result" },
	[CAUSE(NO_RAW_MECHANISM)] = { "no-raw-mechanism", "mechanism", "key",
	                              "the slot hashes the data itself, but the token lists no "
	                              "mechanism that signs a digest",
	                              "give the key a CKA_ALLOWED_MECHANISMS with only these "
	                              "mechanisms, then detach and attach it" },
	[CAUSE(PUBLIC_MECHANISM)] = { "public-mechanism", "mechanism", "public key",
	                              "the node's own token serves the public key, and lacks them",
	                              "if an application needs one, let it read the public key and "
	                              "do "
	                              "that itself" },
	[CAUSE(PUBLIC_PARAMETERS)] = { "public-parameters", "mechanism", "public key",
	                               "the node's own token serves the public key, and may refuse "
	                               "a label, a context, or another hash than SHA-1",
	                               "if an application needs those, let it read the public key "
	                               "and "
	                               "do that itself" },
	[CAUSE(KEY_TYPE)] = { "key-type", "attribute", "key",
	                      "the token calls it a generic secret, but it is an AES key, and the "
	                      "slot "
	                      "shows it as CKK_AES",
	                      "an application that searches by type must ask for CKK_AES" },
};

static const struct use_words {
	CK_FLAGS use;
	const char *name, *attribute;
} uses[] = {
	{ 0, "", "CKA_KEY_TYPE" },
	{ CKF_SIGN, "sign", "" },
	{ CKF_VERIFY, "verify", "" },
	{ CKF_ENCRYPT, "encrypt", "" },
	{ CKF_DECRYPT, "decrypt", "" },
	{ CKF_SIGN_RECOVER, "sign recover", "" },
	{ CKF_VERIFY_RECOVER, "verify recover", "" },
	{ CKF_WRAP, "wrap", "CKA_WRAP_TEMPLATE" },
	{ CKF_UNWRAP, "unwrap", "CKA_UNWRAP_TEMPLATE" },
	{ CKF_DERIVE, "derive", "CKA_DERIVE_TEMPLATE" },
};

static const char *get_text(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));
	return text ? text : "";
}

/* Prints the strings of `list` with commas between them, and counts those beyond `count_max`. */
static void print_texts(const json_t *list, size_t count_max)
{
	size_t count = json_array_size(list);
	for (size_t i = 0; i < count && i < count_max; i++)
		fprintf(stderr, i ? ", %s" : "%s", json_string_value(json_array_get(list, i)));
	if (count > count_max)
		fprintf(stderr, " and %zu more", count - count_max);
}

/* ---- Keys */

static json_t *describe_difference(const Craton__KeyDifference *difference)
{
	const struct cause_words *cause = &causes[CAUSE(UNKNOWN)];
	if ((size_t)difference->cause < COUNT(causes))
		cause = &causes[difference->cause];

	const struct use_words *use = &uses[0];
	for (size_t i = 0; i < COUNT(uses); i++)
		if (uses[i].use == difference->use)
			use = &uses[i];

	json_t *object = json_object();
	json_put_text(object, "kind", cause->kind);
	json_put_text(object, "object", cause->object);
	json_put_text(object, "use", use->name);
	json_put(object, "mechanisms",
	         json_from_texts(difference->mechanisms, difference->n_mechanisms));
	if (strcmp(cause->kind, "attribute") == 0)
		json_put_text(object, "attribute", use->attribute);

	json_put_text(object, "code", cause->code);
	json_put_text(object, "reason", cause->reason);
	json_put_text(object, "remedy", cause->remedy);
	return object;
}

/* Adds `name` to the array `field` of the element of `list` that otherwise equals `object`. Takes
 * ownership of `object`, which becomes that element if there is none. */
static void merge_object(json_t *list, json_t *object, const char *field, const char *name)
{
	json_t *names = NULL;
	for (size_t i = 0; !names && i < json_array_size(list); i++) {
		json_t *other = json_array_get(list, i);
		json_object_set(object, field, json_object_get(other, field));
		if (json_equal(object, other))
			names = json_object_get(other, field);
	}

	if (names)
		json_decref(object);
	else
		names = json_put(json_append(list, object), field, json_array());
	json_append(names, json_from_text(name));
}

json_t *attachment_list_differences(const struct merged_key *key)
{
	json_t *list = json_array();
	for (size_t i = 0; key && i < key->count; i++) {
		const struct key_instance *instance = &key->instances[i];
		if (i && instance[-1].member == instance->member)
			continue;

		for (size_t n = 0; n < instance->facts->n_differences; n++)
			merge_object(list, describe_difference(instance->facts->differences[n]),
			             "members", instance->member->name);
	}
	return list;
}

static void print_effect(const json_t *difference)
{
	const char *kind = get_text(difference, "kind"), *use = get_text(difference, "use");

	if (strcmp(kind, "use") == 0) {
		fprintf(stderr, "will not %s through the slot", use);
	} else if (strcmp(kind, "attribute") == 0) {
		fprintf(stderr, "will have another %s in the slot",
		        get_text(difference, "attribute"));
		if (*use)
			fprintf(stderr, ", and may not %s as before", use);
	} else {
		bool is_certain = strcmp(get_text(difference, "code"), "public-parameters") != 0;
		fprintf(stderr, "%s not %s through the slot with ", is_certain ? "will" : "may",
		        use);
		print_texts(json_object_get(difference, "mechanisms"), SIZE_MAX);
	}
}

static void print_difference(const json_t *difference)
{
	const json_t *keys = json_object_get(difference, "keys");

	fprintf(stderr, "craton: warning: %s%s ", get_text(difference, "object"),
	        json_array_size(keys) > 1 ? "s" : "");
	print_texts(keys, NAMED_KEYS_MAX);
	fprintf(stderr, " (on ");
	print_texts(json_object_get(difference, "members"), SIZE_MAX);
	fprintf(stderr, ") ");

	print_effect(difference);
	fprintf(stderr, ": %s.\n    Remedy: %s.\n", get_text(difference, "reason"),
	        get_text(difference, "remedy"));
}

static const char *name_key(const json_t *key)
{
	if (*get_text(key, "label"))
		return get_text(key, "label");
	return get_text(key, *get_text(key, "id") ? "id" : "identity");
}

void attachment_warn_of_differences(void)
{
	const json_t *keys = json_result_list("keys");
	json_t *warnings = json_array();

	for (size_t i = 0; i < json_array_size(keys); i++) {
		const json_t *key = json_array_get(keys, i);
		const json_t *differences = json_object_get(key, "differences");

		for (size_t n = 0; n < json_array_size(differences); n++) {
			json_t *warning = json_copy(json_array_get(differences, n));
			if (strcmp(get_text(warning, "kind"), "use") == 0)
				json_object_del(warning, "mechanisms");
			merge_object(warnings, warning, "keys", name_key(key));
		}
	}

	for (size_t i = 0; i < json_array_size(warnings); i++)
		print_difference(json_array_get(warnings, i));
	json_decref(warnings);
}

/* ---- Objects that stay behind */

static const char *name_class(uint64_t class)
{
	if (class == CKO_DATA)
		return "data object";
	return class == CKO_CERTIFICATE ? "certificate" : "public key";
}

static json_t *list_labels(const Craton__LeftBehind *group)
{
	json_t *labels = json_array();
	for (size_t i = 0; i < group->n_labels; i++) {
		struct key_text label;
		audit_escape_text(label.text, sizeof label.text, group->labels[i].data,
		                  group->labels[i].len);
		json_append(labels, json_from_text(label.text));
	}
	return labels;
}

static void report_group(const char *member, const Craton__LeftBehind *group, const char *remedy)
{
	json_t *object = json_append(json_result_list("left_behind"), json_object());
	json_put_text(object, "member", member);
	json_put_text(object, "class", name_class(group->object_class));
	json_put_unsigned(object, "count", group->count);
	const json_t *labels = json_put(object, "labels", list_labels(group));
	json_put_text(object, "remedy", remedy);

	bool is_one = group->count == 1;
	fprintf(stderr, "craton: warning: %" PRIu32 " %s%s behind in the token of %s", group->count,
	        name_class(group->object_class), is_one ? " stays" : "s stay", member);
	if (group->n_labels) {
		fprintf(stderr, group->n_labels < group->count ? ", such as " : ": ");
		print_texts(labels, SIZE_MAX);
	}
	fprintf(stderr, "\n");
}

void attachment_report_left_behind(const struct attachment *job, const struct offer_lists *lists)
{
	char remedy[256];
	snprintf(remedy, sizeof remedy,
	         "if an application needs such objects, run `craton key import --all --from-module "
	         "MODULE --slot %" PRIu32
	         "` on the token's host, first with --dry-run; it also copies "
	         "the extractable keys",
	         job->slot);

	for (size_t i = 0; i < lists->count; i++) {
		const struct member_offers *member = &lists->members[i];
		const Craton__OfferList *list = member->reply ? member->reply->offer_list : NULL;
		for (size_t n = 0; list && n < list->n_left_behind; n++)
			report_group(member->name, list->left_behind[n], remedy);
	}

	if (json_array_size(json_result_list("left_behind")))
		fprintf(stderr, "    Remedy: %s.\n", remedy);
}

/* ---- Members that have not compared */

static bool offers_to_slot(const Craton__OfferList *list, uint32_t slot)
{
	for (size_t i = 0; i < list->n_keys; i++)
		if (list->keys[i]->slot == slot)
			return true;
	return false;
}

void attachment_report_uncompared(const struct attachment *job, const struct offer_lists *lists,
                                  bool is_expected, json_t *members)
{
	for (size_t i = 0; i < lists->count; i++) {
		const struct member_offers *member = &lists->members[i];
		const Craton__OfferList *list = member->reply ? member->reply->offer_list : NULL;
		json_put_bool(json_array_get(members, i), "differences_known",
		              list && list->is_compared && !job->act_count);

		if (is_expected && list && !list->is_compared && offers_to_slot(list, job->slot))
			fprintf(stderr,
			        "craton: warning: %s: has not listed all that differs between its "
			        "token and the slot; repeat this command\n",
			        member->name);
	}
}
