/* New keys and domain parameters: C_GenerateKey, C_GenerateKeyPair, C_DeriveKey. */
#include "backend/key/wrap.h"
#include "backend/token/pool/share.h"
#include "node/crypt/crypt.h"
#include "node/crypt/key_call.h"
#include "node/crypt/routing.h"
#include "node/health/health.h"
#include "node/proof/proof.h"
#include "node/object/creation.h"
#include "node/request/derive_guard.h"
#include <stdlib.h>

/* Turns the token's code for a generation into the request's result. If the generation has exceeded
 * its time limit, the client has had its reply already, so the result is discarded. */
static CK_RV check_generated(struct context *context, CK_RV rv)
{
	if (token_is_generation_abandoned(context->node->token))
		return CKR_FUNCTION_CANCELED;
	if (rv == CKR_SESSION_COUNT)
		return context_fail(context, CRATON__FAULT__FAULT_BUSY,
		                    "the token has no session left for a generation");
	return context_check_rv(context, rv);
}

/* Maps the different codes that tokens give for a bad template of `object` to the standard's. */
static CK_RV fold_generated(const Craton__Object *object, CK_RV rv)
{
	return input_fold_code(
		&(struct key_call){ .use = CKF_GENERATE, .other = object_list(object) }, rv);
}

/* ---- C_GenerateKey */

static CK_RV generate(struct context *context, CK_MECHANISM *mechanism, Craton__Object *object)
{
	struct domain *domain = context->node->domain;
	if (rules_makes_parameters(mechanism->mechanism)) {
		CK_RV rv = generate_parameters(domain, mechanism, object);
		return check_generated(context, fold_generated(object, rv));
	}

	CK_RV rv = generate_key(domain, mechanism, object);
	if (rv == CKR_OK)
		rv = repeats_check_key(health_get_repeats(context->node->health), mechanism,
		                       object);
	if (rv == CKR_OK && proofs_are_tokens_unlike(context->node))
		rv = parity_set(domain, object);
	return context_check_sealed(context, fold_generated(object, rv));
}

static CK_RV make_key(struct creation *creation)
{
	struct context *context = creation->context;
	const Craton__Mechanism *wire = context->request->generate_key->mechanism;
	const struct attribute_list *wanted = &creation->templates[0];
	struct attribute_list attributes = { NULL, 0 };
	struct id id = creation_id(creation, 0, creation->has_token_objects);
	CK_MECHANISM *mechanism = NULL;

	CK_RV rv = mechanism_check_size(context, wire->type, wanted, CKA_PRIME_BITS);
	if (rv == CKR_OK)
		rv = mechanism_take(context, wire, NULL, &mechanism);
	if (rv == CKR_OK)
		rv = rules_generate(&context->asker, mechanism->mechanism, wanted, &id,
		                    &attributes);
	if (rv == CKR_OK)
		rv = creation_add(creation, &id, &attributes);

	if (rv == CKR_OK) {
		rv = generate(context, mechanism, creation->objects[0]);
		rv = mechanism_rv_of_size(context, wire->type, wanted, CKA_PRIME_BITS, rv);
	}

	free(mechanism);
	return rv;
}

CK_RV answer_generate_key(struct context *context)
{
	static const struct creation_kind kind = { make_key, COUNTER_GENERATE, false };
	const Craton__GenerateKey *body = context->request->generate_key;
	struct attribute_list wanted = { body->attributes, body->n_attributes };

	CK_RV rv = mechanism_offered(context, body->mechanism, CKF_GENERATE);
	return rv == CKR_OK ? creation_run(context, &kind, &wanted, 1) : rv;
}

/* ---- C_GenerateKeyPair. Each key of the pair may be a token object or a session object. */

/* Adds the objects of the public and the private key to the creation, still without key values. */
static CK_RV make_halves(struct creation *creation, CK_MECHANISM_TYPE mechanism)
{
	const struct attribute_list *wanted = creation->templates;
	struct attribute_list attributes[2] = { { NULL, 0 }, { NULL, 0 } };
	struct id ids[2];
	for (uint8_t i = 0; i < 2; i++)
		ids[i] = creation_id(creation, i,
		                     attribute_list_bool(&wanted[i], CKA_TOKEN, false));

	CK_RV rv = rules_generate_pair(&creation->context->asker, mechanism, &wanted[0], &ids[0],
	                               &wanted[1], &ids[1], &attributes[0], &attributes[1]);
	for (size_t i = 0; rv == CKR_OK && i < 2; i++)
		rv = creation_add(creation, &ids[i], &attributes[i]);

	/* Free the private key's attributes. They are still here if adding the public key has
	 * failed. Otherwise creation_add has taken them. */
	attribute_list_finish(&attributes[1]);
	return rv;
}

/* Returns `rv`, but turns CKR_GENERAL_ERROR into CKR_CURVE_NOT_SUPPORTED if the template names a
 * curve. SoftHSM reports an unknown curve as CKR_GENERAL_ERROR. The caller has already ruled out a
 * failure of the token. */
static CK_RV rv_of_curve(const struct attribute_list *public_wanted, CK_RV rv)
{
	bool names_curve = attribute_list_get(public_wanted, CKA_EC_PARAMS) != NULL;
	return names_curve && rv == CKR_GENERAL_ERROR ? CKR_CURVE_NOT_SUPPORTED : rv;
}

static CK_RV generate_halves(struct creation *creation, const CK_MECHANISM *mechanism)
{
	struct context *context = creation->context;
	const struct attribute_list *wanted = &creation->templates[0];
	CK_RV rv = mechanism_check_size(context, mechanism->mechanism, wanted, CKA_MODULUS_BITS);
	if (rv == CKR_OK)
		rv = mechanism_check_pair(wanted, &creation->templates[1]);
	if (rv != CKR_OK)
		return rv;

	rv = generate_key_pair(context->node->domain, mechanism, creation->objects[0],
	                       creation->objects[1]);
	if (rv == CKR_OK)
		rv = repeats_check_key(health_get_repeats(context->node->health), mechanism,
		                       creation->objects[0]);

	rv = check_generated(context, fold_generated(creation->objects[0], rv));
	rv = rv_of_curve(wanted, rv);
	return mechanism_rv_of_size(context, mechanism->mechanism, wanted, CKA_MODULUS_BITS, rv);
}

static CK_RV make_pair(struct creation *creation)
{
	const Craton__GenerateKeyPair *body = creation->context->request->generate_key_pair;
	CK_MECHANISM *mechanism = NULL;
	CK_RV rv = mechanism_take(creation->context, body->mechanism, NULL, &mechanism);
	if (rv == CKR_OK)
		rv = make_halves(creation, mechanism->mechanism);
	if (rv == CKR_OK)
		rv = generate_halves(creation, mechanism);

	free(mechanism);
	return rv;
}

CK_RV answer_generate_key_pair(struct context *context)
{
	static const struct creation_kind kind = { make_pair, COUNTER_GENERATE, false };
	const Craton__GenerateKeyPair *body = context->request->generate_key_pair;
	struct attribute_list wanted[] = {
		{ body->public_attributes, body->n_public_attributes },
		{ body->private_attributes, body->n_private_attributes },
	};

	CK_RV rv = mechanism_offered(context, body->mechanism, CKF_GENERATE_KEY_PAIR);
	return rv == CKR_OK ? creation_run(context, &kind, wanted, 2) : rv;
}

/* ---- C_DeriveKey */

#define BASE_KEYS_MAX (1 + MECHANISM_KEYS_MAX)

/* The base key, and the keys that the mechanism's parameter names. */
struct base_keys {
	struct loaded_key *list[BASE_KEYS_MAX];
	size_t count;
};

/* Borrows the base key and the keys that the mechanism's parameter names. Holding one key while the
 * next is loaded cannot deadlock: the cache always has space for keys in use, and loading never
 * waits for a thread that holds a key. */
static CK_RV borrow_bases(struct context *context, struct base_keys *keys)
{
	const Craton__DeriveKey *body = context->request->derive_key;
	if (body->mechanism->n_keys > MECHANISM_KEYS_MAX)
		return context_fail(context, CRATON__FAULT__FAULT_MALFORMED,
		                    "the mechanism's parameter names more than %d keys",
		                    MECHANISM_KEYS_MAX);

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i <= body->mechanism->n_keys; i++) {
		const Craton__ObjectRef *ref = i ? body->mechanism->keys[i - 1] : body->base_key;
		rv = key_borrow(context, ref, &keys->list[i]);
		if (rv == CKR_OK)
			keys->count++;
	}
	return rv;
}

/* Builds the mechanism for the token, with the handles of the keys that its parameter names. Fails
 * if the token was reopened between the loading of two keys, because their handles are then not all
 * valid. */
static CK_RV native_mechanism(struct context *context, const struct base_keys *keys,
                              CK_MECHANISM **out)
{
	CK_OBJECT_HANDLE handles[MECHANISM_KEYS_MAX] = { 0 };
	for (size_t i = 1; i < keys->count; i++) {
		if (keys->list[i]->generation != keys->list[0]->generation)
			return context_check_rv(context, CKR_SESSION_CLOSED);
		handles[i - 1] = keys->list[i]->handle;
	}

	return mechanism_take(context, context->request->derive_key->mechanism,
	                      keys->count > 1 ? handles : NULL, out);
}

/* Checks the client's right to derive from `key`. Each key of a derivation needs this check,
 * because key_call_admit covers only the base key. */
static CK_RV check_rights(const struct context *context, const struct loaded_key *key)
{
	struct key_call call = key_call_make(context, CKF_DERIVE,
	                                     context->request->derive_key->mechanism, key, NULL);
	return rights_check_call(context->client->rights, &call);
}

static CK_RV apply_rules(struct creation *creation, const struct base_keys *keys,
                         const struct id *id, struct attribute_list *out)
{
	const struct asker *asker = &creation->context->asker;
	CK_MECHANISM_TYPE mechanism = creation->context->request->derive_key->mechanism->type;
	struct attribute_list views[BASE_KEYS_MAX];

	CK_RV rv = CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < keys->count; i++) {
		views[i] = object_list(keys->list[i]->object);
		rv = rules_use(asker, &views[i], CKF_DERIVE, creation->context->mechanism);
		if (rv == CKR_OK)
			rv = derive_guard_check_use(creation->context, keys->list[i]->object);
		if (rv == CKR_OK)
			rv = key_check_length(creation->context, keys->list[i]);
		if (rv == CKR_OK)
			rv = check_rights(creation->context, keys->list[i]);
	}
	if (rv != CKR_OK)
		return rv;

	return rules_derive(asker, mechanism, views, keys->count, &creation->templates[0], id, out);
}

/* Makes the new key a token object if the CKA_DERIVE_TEMPLATE of one of `keys` says so. */
static void obey_bases(struct creation *creation, const struct base_keys *keys)
{
	for (size_t i = 0; i < keys->count; i++) {
		struct attribute_list view = object_list(keys->list[i]->object);
		creation_obey(creation, &view, CKA_DERIVE_TEMPLATE);
	}
}

/* Derives the key into `object`. The node checks the input before the token call, because
 * derive_key removes the template's CKA_VALUE_LEN from the object. It reports a mistake from that
 * check (`wrong`) only if the token call fails too. */
static CK_RV derive_into(struct context *context, const struct base_keys *keys,
                         CK_MECHANISM *mechanism, Craton__Object *object)
{
	struct key_call call = key_call_make(context, CKF_DERIVE,
	                                     context->request->derive_key->mechanism, keys->list[0],
	                                     object);

	CK_RV rv = key_call_admit(context, &call);
	CK_RV wrong = input_check(&call);
	bool lacks_length = input_lacks_length(&call);
	if (rv == CKR_OK)
		rv = routing_check(context, &call, mechanism, NULL);
	if (rv != CKR_OK)
		return rv;

	rv = derive_key(context->node->domain, mechanism, keys->list[0], object);
	if (rv != CKR_OK && wrong != CKR_OK)
		return wrong;

	call.other = object_list(object);
	rv = key_call_judge(context, &call,
	                    &(struct call_keys){ keys->list, keys->count, mechanism }, rv);
	if (lacks_length && (rv == CKR_ATTRIBUTE_VALUE_INVALID || rv == CKR_TEMPLATE_INCONSISTENT))
		return CKR_TEMPLATE_INCOMPLETE;
	return rv;
}

static CK_RV derive(struct creation *creation, const struct base_keys *keys)
{
	struct context *context = creation->context;
	struct attribute_list attributes = { NULL, 0 };
	obey_bases(creation, keys);
	struct id id = creation_id(creation, 0, creation->has_token_objects);

	CK_MECHANISM *mechanism = NULL;
	CK_RV rv = apply_rules(creation, keys, &id, &attributes);
	if (rv == CKR_OK)
		rv = creation_add(creation, &id, &attributes);
	if (rv == CKR_OK)
		rv = native_mechanism(context, keys, &mechanism);
	if (rv == CKR_OK)
		rv = derive_into(context, keys, mechanism, creation->objects[0]);

	free(mechanism);
	return rv;
}

static CK_RV make_derived(struct creation *creation)
{
	struct base_keys keys = { .count = 0 };
	CK_RV rv = borrow_bases(creation->context, &keys);
	if (rv == CKR_OK)
		rv = derive(creation, &keys);
	keys_return(creation->context, keys.list, keys.count);
	return rv;
}

CK_RV answer_derive_key(struct context *context)
{
	static const struct creation_kind kind = { make_derived, COUNTER_DERIVE, true };
	const Craton__DeriveKey *body = context->request->derive_key;
	struct attribute_list wanted = { body->attributes, body->n_attributes };

	CK_RV rv = mechanism_offered(context, body->mechanism, CKF_DERIVE);
	return rv == CKR_OK ? creation_run(context, &kind, &wanted, 1) : rv;
}
