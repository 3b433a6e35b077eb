#include "tools/cli/resident/offer_lists.h"
#include <stdlib.h>
#include <string.h>

/* The time that a member may take to search a slow token and to prove its keys. */
#define REFRESH_MS (120 * 1000)

/* The time after which a member that sends no heartbeat is given up. */
#define SILENCE_MS 5000

static int compare_members(const void *first, const void *second)
{
	const struct member_offers *left = first;
	const struct member_offers *right = second;
	return strcmp(left->name, right->name);
}

static void add_members(const struct admin *admin, const Craton__MemberListReply *records,
                        struct offer_lists *lists)
{
	for (size_t i = 0; i < records->n_members && lists->count < MEMBERS_MAX; i++) {
		const Craton__Member *record = records->members[i];
		if (record->is_witness || record->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
			continue;

		struct member_offers *member = &lists->members[lists->count++];
		snprintf(member->name, sizeof member->name, "%s", record->name);
		complaint_set(&member->complaint, "%s: was not asked; put [member %s] into %s",
		              member->name, member->name, admin->config.file);
	}

	qsort(lists->members, lists->count, sizeof *lists->members, compare_members);
}

static void take_result(struct admin *admin, struct member_reply *result,
                        struct member_offers *member)
{
	member->member = result->connection.member;
	member->complaint = result->complaint;
	member->is_too_old = result->connection.is_too_old;
	if (!result->reply)
		return;

	if (result->connection.codes.may_be_stale && admin->needs_current) {
		complaint_set(&member->complaint,
		              "%s: is out of contact with the majority; see `craton status`",
		              member->name);
		return;
	}

	member->reply = result->reply;
	result->reply = NULL;
}

static void ask_members(struct admin *admin, struct offer_query query, struct offer_lists *lists)
{
	Craton__OfferListRequest body = CRATON__OFFER_LIST_REQUEST__INIT;
	body.is_fresh = query.is_fresh;
	body.compared_slot = query.compared_slot;
	Craton__Request *request = REQUEST_FOR(offer_list, &body);
	request->timeout_ms = REFRESH_MS;

	struct member_reply results[MEMBERS_MAX];
	admin_call_all(admin, request, SILENCE_MS, true, results);

	for (size_t i = 0; i < admin->config.member_count; i++) {
		for (size_t k = 0; k < lists->count; k++) {
			struct member_offers *member = &lists->members[k];
			if (!member->reply && strcmp(member->name, results[i].node) == 0)
				take_result(admin, &results[i], member);
		}
		reply_free(results[i].reply);
	}
}

enum err offer_lists_fetch(struct admin *admin, struct offer_query query, struct offer_lists *out,
                           struct complaint *complaint)
{
	*out = (struct offer_lists){ .count = 0 };

	Craton__Reply *records = NULL;
	enum err err = admin_learn_members(admin, &records, complaint);
	if (err != ERR_OK)
		return err;
	add_members(admin, records->member_list, out);
	reply_free(records);

	ask_members(admin, query, out);
	for (size_t i = 0; i < out->count; i++)
		if (out->members[i].reply)
			return ERR_OK;

	offer_lists_warn_of_gaps(out);
	return complain(complaint, ERR_REFUSED, "no member has listed the keys that it offers");
}

void offer_lists_finish(struct offer_lists *lists)
{
	for (size_t i = 0; i < lists->count; i++)
		reply_free(lists->members[i].reply);
	lists->count = 0;
}

void offer_lists_warn_of_gaps(const struct offer_lists *lists)
{
	fflush(stdout);
	for (size_t i = 0; i < lists->count; i++) {
		const struct member_offers *member = &lists->members[i];
		if (!member->reply) {
			fprintf(stderr, "craton: warning: %s\n", member->complaint.text);
			continue;
		}

		if (*member->reply->offer_list->trouble)
			fprintf(stderr, "craton: warning: %s: %s\n", member->name,
			        member->reply->offer_list->trouble);
		if (member->reply->may_be_stale)
			fprintf(stderr,
			        "craton: warning: %s: is out of contact with the majority, and may "
			        "not know which keys are attached\n",
			        member->name);
	}
}

static void put_list(json_t *object, const Craton__OfferList *list)
{
	json_put_text(object, "trouble", list->trouble);
	json_put_text(object, "token_label", list->token_label);
	json_put_bool(object, "second_token", list->is_second_token);

	json_t *offers = json_put(object, "offers", json_array());
	for (size_t i = 0; i < list->n_offers; i++) {
		json_t *offer = json_append(offers, json_object());
		json_put_text(offer, "name", list->offers[i]->name);
		json_put_text(offer, "uri", list->offers[i]->uri);
		json_put_text(offer, "slot_serial", list->offers[i]->slot_serial);
		json_put_unsigned(offer, "keys", list->offers[i]->keys);
	}
}

json_t *offer_lists_to_json(const struct offer_lists *lists)
{
	json_t *array = json_array();
	for (size_t i = 0; i < lists->count; i++) {
		const struct member_offers *member = &lists->members[i];
		json_t *object = json_append(array, json_object());

		json_put_text(object, "name", member->name);
		json_put_bool(object, "answered", member->reply != NULL);
		json_put_bool(object, "too_old", member->is_too_old);
		if (member->reply)
			put_list(object, member->reply->offer_list);
		else
			json_put_text(object, "trouble", member->complaint.text);
	}
	return array;
}
