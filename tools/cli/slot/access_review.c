#include "tools/cli/slot/access_review.h"
#include <inttypes.h>
#include <pwd.h>
#include <string.h>

#define USER_PREFIX "user:"

struct access_review {
	const Craton__SlotListReply *slots;
	const Craton__SlotInfo *slot;
	const struct access_plan *plan;

	/* Each name that has a recorded certificate or has connected. Its value is true if it is
	 * connected now. */
	json_t *names;

	/* True if a member cannot tell which local users are connected. */
	bool lacks_users;

	struct access_doubts doubts;
};

/* ---- the effects */

static void print_effect(const struct access_effect *effect, const char *subject, json_t *list)
{
	printf("  %s %s\n", subject, rights_describe_change(effect->before, effect->after).text);

	json_t *item = json_append(list, json_object());
	json_put_text(item, "name", effect->name);
	json_put_text(item, "before", rights_name(effect->before));
	json_put_text(item, "after", rights_name(effect->after));
}

/* Prints either the losses or the gains, and returns their number. */
static size_t print_effects(const struct access_plan *plan, bool are_losses)
{
	json_t *list = json_result_list(are_losses ? "loses" : "gains");
	size_t count = 0;

	for (size_t i = 0; i <= plan->count; i++) {
		bool is_named = i < plan->count;
		const struct access_effect *effect = is_named ? &plan->effects[i] : &plan->others;
		if (effect->after == effect->before ||
		    (effect->after < effect->before) != are_losses)
			continue;

		print_effect(effect, is_named ? effect->name : "every client that is not listed",
		             list);
		count++;
	}
	return count;
}

/* ---- the names that the cluster knows */

static void note_name(struct access_review *review, const char *name, bool is_connected)
{
	if (is_connected || !json_object_get(review->names, name))
		json_object_set_new(review->names, name, json_boolean(is_connected));
}

static void note_table(struct access_review *review, const Craton__ClientListReply *table)
{
	for (size_t i = 0; i < table->n_clients; i++) {
		char name[ACCESS_ENTRY_SIZE];
		snprintf(name, sizeof name, "client:%s", table->clients[i]->name);
		note_name(review, name, table->clients[i]->connections > 0);
	}

	for (size_t i = 0; i < table->n_users; i++)
		note_name(review, table->users[i], true);
	review->lacks_users |= !table->lists_users;
}

static void fetch_connections(struct admin *admin, struct access_review *review)
{
	struct member_reply results[MEMBERS_MAX];
	/* The members of the file have to do. */
	(void)admin_learn_members(admin, NULL, &(struct complaint){ "" });
	admin_call_all(admin, REQUEST_FOR(client_list, NULL), admin->config.connect_ms, true,
	               results);

	for (size_t i = 0; i < admin->config.member_count; i++) {
		if (results[i].reply)
			note_table(review, results[i].reply->client_list);
		else
			fprintf(stderr, "craton: the connections to member %s are not known: %s\n",
			        admin->config.members[i].name, results[i].complaint.text);
		reply_free(results[i].reply);
	}
}

static void fetch_records(struct admin *admin, struct access_review *review)
{
	Craton__Reply *reply = NULL;
	if (admin_read(admin, REQUEST_FOR(certificate_list, NULL), &reply, NULL) != ERR_OK)
		return;

	const Craton__CertificateListReply *list = reply->certificate_list;
	for (size_t i = 0; i < list->n_entries; i++)
		if (!list->entries[i]->revoked_ms)
			note_name(review, list->entries[i]->identity, false);
	reply_free(reply);
}

/* ---- warnings */

static bool is_user(const char *name)
{
	return strncmp(name, USER_PREFIX, strlen(USER_PREFIX)) == 0;
}

/* Returns the reason to suspect a typing error in the name, or NULL. */
static const char *find_doubt(const struct access_review *review,
                              const struct access_effect *effect)
{
	const char *name = effect->name;
	if (slot_lists(review->slot, name) || access_is_own_user(review->slots, name))
		return NULL;
	if (effect->after == RIGHTS_NONE)
		return "is not on the slot's list";
	if (json_object_get(review->names, name))
		return NULL;

	if (!is_user(name))
		return "is unknown: it has no recorded certificate, and has not connected";
	if (!getpwnam(name + strlen(USER_PREFIX)))
		return "is unknown: it is not connected, and this host has no such user";
	return NULL;
}

static void warn_of_unknown(struct access_review *review)
{
	json_t *list = json_result_list("unknown");

	for (size_t i = 0; i < review->plan->count; i++) {
		const struct access_effect *effect = &review->plan->effects[i];
		const char *doubt = find_doubt(review, effect);
		if (!doubt)
			continue;

		fprintf(stderr, "craton: warning: %s %s; check the spelling\n", effect->name,
		        doubt);
		json_append(list, json_from_text(effect->name));
		if (effect->after == RIGHTS_NONE && !json_object_get(review->names, effect->name))
			review->doubts.removes_unknown = true;
	}
}

static void note_loss(struct access_review *review, const struct access_effect *effect)
{
	review->doubts.stops_client = true;
	if (effect->after == RIGHTS_NONE)
		review->doubts.shuts_out_client = true;
}

static void warn_of_connected(struct access_review *review)
{
	json_t *list = json_result_list("connected");
	const char *name;
	json_t *is_connected;

	json_object_foreach(review->names, name, is_connected)
	{
		const struct access_effect *effect = access_plan_find(review->plan, name);
		bool is_exempt = effect->after == RIGHTS_NONE &&
		                 access_is_own_user(review->slots, name);
		if (!json_is_true(is_connected) || effect->after >= effect->before || is_exempt)
			continue;

		fprintf(stderr,
		        "craton: warning: %s is connected, and %s; its applications may stop\n",
		        name, rights_describe_change(effect->before, effect->after).text);
		json_append(list, json_from_text(name));
		note_loss(review, effect);
	}
}

static void warn_of_users(struct access_review *review)
{
	for (size_t i = 0; review->lacks_users && i < review->plan->count; i++) {
		const struct access_effect *effect = &review->plan->effects[i];
		if (!is_user(effect->name) || effect->after >= effect->before)
			continue;

		fprintf(stderr, "craton: warning: a member cannot tell whether %s is connected\n",
		        effect->name);
		note_loss(review, effect);
	}
}

struct access_doubts access_review_plan(struct admin *admin, const Craton__SlotListReply *slots,
                                        const Craton__SlotInfo *slot,
                                        const struct access_plan *plan)
{
	printf("With this change of slot %" PRIu32 " \"%s\":\n", slot->slot, slot->label);
	size_t count = print_effects(plan, true);
	count += print_effects(plan, false);
	if (!count)
		printf("  all clients keep their rights\n");
	fflush(stdout);

	struct access_review review = { slots, slot, plan, .names = json_object() };
	fetch_connections(admin, &review);
	fetch_records(admin, &review);

	warn_of_unknown(&review);
	warn_of_connected(&review);
	warn_of_users(&review);
	json_decref(review.names);
	return review.doubts;
}
