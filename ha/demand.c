#include "ha/demand.h"
#include "wire/encoding/mechanism_table.h"
#include "wire/request_groups.h"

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

static bool is_template_of_3_2(const struct attribute_list *wanted)
{
	bool is_found = is_post_quantum(get_key_type(wanted));
	for (size_t i = 0; i < wanted->count && !is_found; i++)
		is_found = is_attribute_of_3_2(wanted->items[i]->type);
	return is_found;
}

/* ---- the demand of a request */

static uint64_t hash_subject(const Craton__Request *message, const Craton__Mechanism *mechanism, const struct attribute_list *key)
{
	bool has_context = mechanism && mechanism->parameter_case == CRATON__MECHANISM__PARAMETER_SIGN_CONTEXT;
	uint64_t words[] = {
		message->body_case, get_key_type(key), attribute_list_ulong(key, CKA_PARAMETER_SET, 0), mechanism ? mechanism->type : 0,
		has_context ? mechanism->sign_context->hedge : 0, message->body_case == BODY(CRYPT) ? message->crypt->kind : 0,
	};
	uint64_t hash = 0;
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		hash = (hash ^ words[i]) * 0x9e3779b97f4a7c15u;
	return hash ? hash : 1;
}

/* A token has to make or use the post-quantum key with these attributes. */
static struct demand demand_token(const struct request *request, const Craton__Mechanism *mechanism, const struct attribute_list *key, CK_RV refusal)
{
	return (struct demand){ DEMAND_REQUIRED, refusal, hash_subject(&request->message, mechanism, key) };
}

static struct demand demand_of_use(const struct request *request, const Craton__Mechanism *mechanism, CK_RV refusal)
{
	return is_about_post_quantum(request) ? demand_token(request, mechanism, &request->about->attributes, refusal) : no_demand;
}

static struct demand demand_of_template(const struct request *request, Craton__Attribute **items, size_t count)
{
	bool is_new = is_about_post_quantum(request) || is_template_of_3_2(&(struct attribute_list){ items, count });
	return is_new ? (struct demand){ .level = DEMAND_REQUIRED } : no_demand;
}

/* An outdated node does not know that CKA_SEED is secret, and would store it in the clear. */
static struct demand demand_of_import(const struct request *request, const Craton__Mechanism *mechanism, Craton__Attribute **items, size_t count)
{
	struct attribute_list wanted = { items, count };
	if (is_post_quantum(get_key_type(&wanted)) && attribute_list_ulong(&wanted, CKA_CLASS, CKO_PRIVATE_KEY) == CKO_PRIVATE_KEY)
		return demand_token(request, mechanism, &wanted, CKR_ATTRIBUTE_VALUE_INVALID);
	return demand_of_template(request, items, count);
}

static struct demand demand_of_pair(const struct request *request, const Craton__GenerateKeyPair *pair)
{
	struct attribute_list public_wanted = { pair->public_attributes, pair->n_public_attributes };
	const struct mechanism_facts *facts = pair->mechanism ? mechanism_facts((CK_MECHANISM_TYPE)pair->mechanism->type) : NULL;
	if (facts && is_post_quantum(facts->key_type))
		return demand_token(request, pair->mechanism, &public_wanted, CKR_MECHANISM_INVALID);
	if (is_template_of_3_2(&public_wanted))
		return (struct demand){ .level = DEMAND_REQUIRED };
	return demand_of_template(request, pair->private_attributes, pair->n_private_attributes);
}

static struct demand demand_of_kem(const struct request *request, const Craton__Mechanism *mechanism)
{
	return demand_token(request, mechanism, &request->about->attributes, CKR_MECHANISM_INVALID);
}

static struct demand demand_of_read(bool is_new)
{
	return is_new ? (struct demand){ .level = DEMAND_PREFERRED } : no_demand;
}

static bool has_attribute_of_3_2(const Craton__GetAttributes *get)
{
	bool is_found = false;
	for (size_t i = 0; i < get->n_types && !is_found; i++)
		is_found = is_attribute_of_3_2(get->types[i]);
	return is_found;
}

struct demand demand_of(const struct request *request)
{
	const Craton__Request *message = &request->message;
	switch (message->body_case) {
	case BODY(CRYPT):
		return demand_of_use(request, message->crypt->mechanism, CKR_MECHANISM_INVALID);
	case BODY(WRAP_KEY):
		return demand_of_use(request, message->wrap_key->mechanism, CKR_KEY_NOT_WRAPPABLE);
	case BODY(ENCAPSULATE_KEY):
		return demand_of_kem(request, message->encapsulate_key->mechanism);
	case BODY(DECAPSULATE_KEY):
		return demand_of_kem(request, message->decapsulate_key->mechanism);
	case BODY(GENERATE_KEY_PAIR):
		return demand_of_pair(request, message->generate_key_pair);
	case BODY(CREATE_OBJECT):
		return demand_of_import(request, NULL, message->create_object->attributes, message->create_object->n_attributes);
	case BODY(UNWRAP_KEY):
		return demand_of_import(request, message->unwrap_key->mechanism, message->unwrap_key->attributes, message->unwrap_key->n_attributes);
	case BODY(GENERATE_KEY):
		return demand_of_template(request, message->generate_key->attributes, message->generate_key->n_attributes);
	case BODY(DERIVE_KEY):
		return demand_of_template(request, message->derive_key->attributes, message->derive_key->n_attributes);
	case BODY(COPY_OBJECT):
		return demand_of_template(request, message->copy_object->attributes, message->copy_object->n_attributes);
	case BODY(SET_ATTRIBUTES):
		return demand_of_template(request, message->set_attributes->attributes, message->set_attributes->n_attributes);
	case BODY(GET_ATTRIBUTES):
		return demand_of_read(is_about_post_quantum(request) || has_attribute_of_3_2(message->get_attributes));
	case BODY(FIND):
		return demand_of_read(is_template_of_3_2(&(struct attribute_list){ message->find->attributes, message->find->n_attributes }));
	case BODY(OBJECT_SIZE):
	case BODY(DESTROY_OBJECT):
	case TOKEN_REQUESTS:
	case SLOT_ADMIN_REQUESTS:
	case CLUSTER_ADMIN_REQUESTS:
	case UNDISPATCHED_REQUESTS:
		break;
	}
	return demand_of_read(message->body_case == BODY(MECHANISM_LIST));
}

/* ---- members whose tokens are unable */

/* The entry of this subject, or else the one that expires first. */
static struct inability *find_entry(struct member *member, uint64_t subject)
{
	struct inability *oldest = &member->inabilities[0];
	for (struct inability *entry = member->inabilities; entry < member->inabilities + INABILITIES_MAX; entry++) {
		if (entry->subject == subject)
			return entry;
		oldest = entry->until_ms < oldest->until_ms ? entry : oldest;
	}
	return oldest;
}

/* With Reply.may_differ, the member is unable only for this input. */
void demand_learn(struct member *member, const struct demand *demand, const Craton__Reply *reply, int64_t now_ms)
{
	if (!demand->subject)
		return;
	struct inability *entry = find_entry(member, demand->subject);
	if (reply->fault == CRATON__FAULT__FAULT_UNABLE && !reply->may_differ)
		*entry = (struct inability){ demand->subject, now_ms + INABILITY_MS };
	else if (reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK && entry->subject == demand->subject)
		entry->until_ms = 0;
}

uint32_t demand_find_unable(struct member *const *members, size_t count, const struct demand *demand, int64_t now_ms)
{
	uint32_t unable = 0;
	for (size_t i = 0; i < count && demand->subject; i++) {
		const struct inability *entry = find_entry(members[i], demand->subject);
		unable |= entry->subject == demand->subject && now_ms < entry->until_ms ? members[i]->bit : 0;
	}
	return unable;
}
