#include "ha/inability.h"
#include "common/base/array.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

static bool is_post_quantum(uint64_t key_type)
{
	return key_type == CKK_ML_DSA || key_type == CKK_ML_KEM || key_type == CKK_SLH_DSA;
}

static uint64_t get_key_type(const struct attribute_list *attributes)
{
	return attribute_list_ulong(attributes, CKA_KEY_TYPE, KEY_TYPE_NONE);
}

/* ---- the subject of a request */

static uint64_t hash_subject(const Craton__Request *message, const struct attribute_list *key)
{
	const Craton__Mechanism *mechanism = request_get_mechanism(message);
	bool has_context = mechanism &&
	                   mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT;
	uint64_t words[] = {
		message->body_case,
		get_key_type(key),
		attribute_list_ulong(key, CKA_PARAMETER_SET, 0),
		mechanism ? mechanism->type : 0,
		has_context ? mechanism->sign_context->hedge : 0,
		message->body_case == BODY(CRYPT) ? message->crypt->kind : 0,
	};

	uint64_t hash = 0;
	for (size_t i = 0; i < COUNT(words); i++)
		hash = (hash ^ words[i]) * 0x9e3779b97f4a7c15u;
	return hash ? hash : 1;
}

static uint64_t hash_use(const struct request *request)
{
	if (!request->about || !is_post_quantum(get_key_type(&request->about->attributes)))
		return 0;
	return hash_subject(&request->message, &request->about->attributes);
}

static uint64_t hash_import(const Craton__Request *message)
{
	struct attribute_list wanted = request_get_template(message, 0);
	if (!is_post_quantum(get_key_type(&wanted)) ||
	    attribute_list_ulong(&wanted, CKA_CLASS, CKO_PRIVATE_KEY) != CKO_PRIVATE_KEY)
		return 0;
	return hash_subject(message, &wanted);
}

static uint64_t hash_pair(const Craton__Request *message)
{
	const Craton__Mechanism *mechanism = request_get_mechanism(message);
	const struct mechanism_facts *facts =
		mechanism ? mechanism_facts((CK_MECHANISM_TYPE)mechanism->type) : nullptr;
	if (!facts || !is_post_quantum(facts->key_type))
		return 0;

	struct attribute_list public_wanted = request_get_template(message, 0);
	return hash_subject(message, &public_wanted);
}

uint64_t inability_hash_request(const struct request *request)
{
	const Craton__Request *message = &request->message;
	const struct request_type *type = request_type(message);

	if (type->creation == CREATION_IMPORT || type->creation == CREATION_UNWRAP)
		return hash_import(message);
	if (type->creation == CREATION_GENERATE)
		return hash_pair(message);
	if (type->metric == STATS_ENCAPSULATE || type->metric == STATS_DECAPSULATE)
		return hash_subject(message, &request->about->attributes);
	return type->mechanism_at ? hash_use(request) : 0;
}

/* ---- members whose tokens are unable */

/* Returns the member's entry for this subject, or else the entry that expires first. */
static struct inability *find_entry(struct member *member, uint64_t subject)
{
	struct inability *oldest = &member->inabilities[0];
	for (struct inability *entry = member->inabilities;
	     entry < member->inabilities + INABILITIES_MAX; entry++) {
		if (entry->subject == subject)
			return entry;
		if (entry->until_ms < oldest->until_ms)
			oldest = entry;
	}
	return oldest;
}

/* With Reply.may_differ, the member is unable only for this input. */
void inability_learn(struct member *member, uint64_t subject, const Craton__Reply *reply,
                     int64_t now_ms)
{
	if (!subject)
		return;

	struct inability *entry = find_entry(member, subject);
	if (reply->fault == CRATON__FAULT__FAULT_UNABLE && !reply->may_differ)
		*entry = (struct inability){ subject, now_ms + INABILITY_MS };
	else if (reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK &&
	         entry->subject == subject)
		entry->until_ms = 0;
}

uint32_t inability_find_members(struct member *const *members, size_t count, uint64_t subject,
                                int64_t now_ms)
{
	uint32_t unable = 0;
	for (size_t i = 0; i < count && subject; i++) {
		const struct inability *entry = find_entry(members[i], subject);
		if (entry->subject == subject && now_ms < entry->until_ms)
			unable |= members[i]->bit;
	}
	return unable;
}
