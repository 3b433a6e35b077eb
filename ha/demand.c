#include "ha/demand.h"
#include "common/base/array.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

static const struct demand no_demand = { .level = DEMAND_NONE };

static bool is_post_quantum(uint64_t key_type)
{
	return key_type == CKK_ML_DSA || key_type == CKK_ML_KEM || key_type == CKK_SLH_DSA;
}

static bool is_attribute_of_3_2(uint64_t type)
{
	return type >= CKA_PARAMETER_SET && type <= CKA_SEED;
}

static uint64_t get_key_type(const struct attribute_list *attributes)
{
	return attribute_list_ulong(attributes, CKA_KEY_TYPE, KEY_TYPE_NONE);
}

static bool is_about_post_quantum(const struct request *request)
{
	return request->about && is_post_quantum(get_key_type(&request->about->attributes));
}

static bool has_template_of_3_2(const struct request *request, size_t index)
{
	struct attribute_list wanted = request_get_template(&request->message, index);
	if (is_post_quantum(get_key_type(&wanted)))
		return true;

	for (size_t i = 0; i < wanted.count; i++)
		if (is_attribute_of_3_2(wanted.items[i]->type))
			return true;
	return false;
}

/* ---- the demand of a request */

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

/* A token has to make or use the post-quantum key with these attributes. */
static struct demand demand_token(const struct request *request, const struct attribute_list *key,
                                  CK_RV refusal)
{
	return (struct demand){ DEMAND_REQUIRED, refusal, hash_subject(&request->message, key) };
}

static struct demand demand_of_use(const struct request *request, CK_RV refusal)
{
	if (!is_about_post_quantum(request))
		return no_demand;
	return demand_token(request, &request->about->attributes, refusal);
}

static struct demand demand_of_templates(const struct request *request)
{
	bool is_new = is_about_post_quantum(request) || has_template_of_3_2(request, 0) ||
	              has_template_of_3_2(request, 1);
	return is_new ? (struct demand){ .level = DEMAND_REQUIRED } : no_demand;
}

/* An outdated node does not know that CKA_SEED is secret, and would store it in the clear. */
static struct demand demand_of_import(const struct request *request)
{
	struct attribute_list wanted = request_get_template(&request->message, 0);
	if (is_post_quantum(get_key_type(&wanted)) &&
	    attribute_list_ulong(&wanted, CKA_CLASS, CKO_PRIVATE_KEY) == CKO_PRIVATE_KEY)
		return demand_token(request, &wanted, CKR_ATTRIBUTE_VALUE_INVALID);
	return demand_of_templates(request);
}

static struct demand demand_of_pair(const struct request *request)
{
	struct attribute_list public_wanted = request_get_template(&request->message, 0);
	const Craton__Mechanism *mechanism = request_get_mechanism(&request->message);
	const struct mechanism_facts *facts =
		mechanism ? mechanism_facts((CK_MECHANISM_TYPE)mechanism->type) : NULL;

	if (facts && is_post_quantum(facts->key_type))
		return demand_token(request, &public_wanted, CKR_MECHANISM_INVALID);
	return demand_of_templates(request);
}

static struct demand demand_of_read(bool is_new)
{
	return is_new ? (struct demand){ .level = DEMAND_PREFERRED } : no_demand;
}

static bool has_attribute_of_3_2(const Craton__GetAttributes *get)
{
	for (size_t i = 0; i < get->n_types; i++)
		if (is_attribute_of_3_2(get->types[i]))
			return true;
	return false;
}

struct demand demand_of(const struct request *request)
{
	switch (request_type(&request->message)->demand) {
	case DEMAND_BY_USE:
		return demand_of_use(request, CKR_MECHANISM_INVALID);
	case DEMAND_BY_WRAP:
		return demand_of_use(request, CKR_KEY_NOT_WRAPPABLE);
	case DEMAND_BY_KEM:
		return demand_token(request, &request->about->attributes, CKR_MECHANISM_INVALID);
	case DEMAND_BY_PAIR:
		return demand_of_pair(request);
	case DEMAND_BY_IMPORT:
		return demand_of_import(request);
	case DEMAND_BY_TEMPLATE:
		return demand_of_templates(request);
	case DEMAND_BY_READ:
		return demand_of_read(is_about_post_quantum(request) ||
		                      has_attribute_of_3_2(request->message.get_attributes));
	case DEMAND_BY_SEARCH:
		return demand_of_read(has_template_of_3_2(request, 0));
	case DEMAND_BY_OFFER:
		return demand_of_read(true);
	case DEMAND_BY_NOTHING:
		break;
	}
	return no_demand;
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
void demand_learn(struct member *member, const struct demand *demand, const Craton__Reply *reply,
                  int64_t now_ms)
{
	if (!demand->subject)
		return;

	struct inability *entry = find_entry(member, demand->subject);
	if (reply->fault == CRATON__FAULT__FAULT_UNABLE && !reply->may_differ)
		*entry = (struct inability){ demand->subject, now_ms + INABILITY_MS };
	else if (reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK &&
	         entry->subject == demand->subject)
		entry->until_ms = 0;
}

uint32_t demand_find_unable(struct member *const *members, size_t count,
                            const struct demand *demand, int64_t now_ms)
{
	uint32_t unable = 0;
	for (size_t i = 0; i < count && demand->subject; i++) {
		const struct inability *entry = find_entry(members[i], demand->subject);
		if (entry->subject == demand->subject && now_ms < entry->until_ms)
			unable |= members[i]->bit;
	}
	return unable;
}
