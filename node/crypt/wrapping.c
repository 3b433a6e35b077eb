/* C_WrapKey and C_UnwrapKey. */
#include "backend/key/held.h"
#include "backend/key/seal.h"
#include "node/object/session_copy.h"
#include "node/crypt/crypt.h"
#include "node/crypt/key_call.h"
#include "node/crypt/result.h"
#include "node/crypt/routing.h"
#include "node/proof/proof.h"
#include "node/object/creation.h"
#include <stdlib.h>

#define WRAPPED_SIZE_MAX (1u << 20) /* bytes */

/* Turns a general error about a key into the CKR_WRAPPING_KEY_ code of the same name. */
static CK_RV of_wrapping_key(CK_RV rv)
{
	switch (rv) {
	case CKR_KEY_HANDLE_INVALID:
		return CKR_WRAPPING_KEY_HANDLE_INVALID;
	case CKR_KEY_TYPE_INCONSISTENT:
		return CKR_WRAPPING_KEY_TYPE_INCONSISTENT;
	default:
		return rv;
	}
}

/* Returns true if the members might wrap `object` differently. That is so if the node has generated
 * the key in software, and the members have different token models. Tokens encode such a key in
 * different ways, or as a key of another curve, and the node's tests of the tokens do not cover
 * this. */
static bool has_no_common_format(const struct context *context, const Craton__Object *object)
{
	bool is_node_generated = object->sealed && object->sealed->kind == SEAL_VALUE &&
	                         held_kind(object);
	return is_node_generated && proofs_are_tokens_unlike(context->node);
}

/* Checks that the client may wrap keys[1] under keys[0]. */
static CK_RV may_wrap(struct context *context, struct loaded_key *const keys[2])
{
	struct attribute_list wrapper = object_list(keys[0]->object);
	Craton__Object *complete = NULL;
	CK_RV rv =
		of_wrapping_key(rules_use(&context->asker, &wrapper, CKF_WRAP, context->mechanism));
	if (rv == CKR_OK)
		rv = of_wrapping_key(session_copy_check_use(context, keys[0], CKF_WRAP));
	if (rv == CKR_OK)
		rv = deferred_check_prepare_wrap(context, keys[1]->object, &wrapper, &complete);

	struct attribute_list target = object_list(complete ? complete : keys[1]->object);
	if (rv == CKR_OK)
		rv = rules_wrap(&context->asker, &wrapper, &target);
	object_destroy(complete);

	return rv == CKR_OK && has_no_common_format(context, keys[1]->object)
	               ? CKR_KEY_NOT_WRAPPABLE
	               : rv;
}

static CK_RV wrap(struct context *context, struct loaded_key *const keys[2])
{
	const Craton__Mechanism *asked = context->request->wrap_key->mechanism;
	CK_MECHANISM *mechanism = NULL;
	struct buf out;

	CK_RV rv = may_wrap(context, keys);
	if (rv == CKR_OK)
		rv = mechanism_check_use(asked, CKF_WRAP);
	if (rv == CKR_OK)
		rv = mechanism_take(context, asked, NULL, &mechanism);
	if (rv != CKR_OK)
		return rv;

	buf_init(&out, WRAPPED_SIZE_MAX);
	struct key_call call = key_call_make(context, CKF_WRAP, asked, keys[0], keys[1]->object);
	rv = key_call_admit(context, &call);
	if (rv == CKR_OK)
		rv = routing_check(context, &call, mechanism, NULL);
	if (rv == CKR_OK) {
		const struct token_operation operation = { &call, mechanism, keys[0], keys[1] };
		rv = result_compute(context, &operation, &out);
		rv = result_judge(context, &call, &(struct call_keys){ keys, 2, mechanism }, rv);
	}

	if (rv == CKR_OK)
		rv = cipher_body(context, mechanism, &out);

	buf_finish(&out);
	free(mechanism);
	return rv;
}

CK_RV answer_wrap_key(struct context *context)
{
	const Craton__WrapKey *body = context->request->wrap_key;
	struct loaded_key *keys[2] = { NULL, NULL };

	CK_RV rv = mechanism_offered(context, body->mechanism, CKF_WRAP);
	if (rv == CKR_OK)
		rv = of_wrapping_key(key_borrow(context, body->wrapping_key, &keys[0]));
	if (rv == CKR_OK)
		rv = key_borrow(context, body->key, &keys[1]);
	if (rv == CKR_OK)
		rv = wrap(context, keys);

	keys_return(context, keys, 2);
	if (rv == CKR_OK)
		count_one(&context->node->counters, COUNTER_WRAP);
	return rv;
}

static CK_RV unwrap_into(struct context *context, struct loaded_key *key, CK_MECHANISM *mechanism,
                         Craton__Object *object)
{
	const Craton__UnwrapKey *body = context->request->unwrap_key;
	struct key_call call = key_call_make(context, CKF_UNWRAP, body->mechanism, key, object);
	call.data = (struct bytes){ body->wrapped.data, body->wrapped.len };

	struct route route;
	CK_RV rv = key_call_admit(context, &call);
	if (rv == CKR_OK)
		rv = routing_check(context, &call, mechanism, &route);
	if (rv != CKR_OK)
		return rv;

	rv = routing_unwrap(context, &route, mechanism, key, object);
	call.other = object_list(object); /* the token call has changed the list */
	return routing_pass_on(
		context, &route,
		key_call_judge(context, &call, &(struct call_keys){ &key, 1, mechanism }, rv));
}

static CK_RV unwrap(struct creation *creation, struct loaded_key *key)
{
	struct context *context = creation->context;
	const Craton__UnwrapKey *body = context->request->unwrap_key;
	struct attribute_list view = object_list(key->object), attributes = { NULL, 0 };
	creation_obey(creation, &view, CKA_UNWRAP_TEMPLATE);
	struct id id = creation_id(creation, 0, creation->has_token_objects);

	CK_MECHANISM *mechanism = NULL;
	CK_RV rv = key_name_unwrapping_error(
		rules_use(&context->asker, &view, CKF_UNWRAP, context->mechanism));
	if (rv == CKR_OK)
		rv = rules_unwrap(&context->asker, &view, &creation->templates[0], &id,
		                  &attributes);
	if (rv == CKR_OK)
		rv = creation_add(creation, &id, &attributes);
	if (rv == CKR_OK)
		rv = mechanism_take(context, body->mechanism, NULL, &mechanism);
	if (rv == CKR_OK)
		rv = unwrap_into(context, key, mechanism, creation->objects[0]);

	free(mechanism);
	return rv;
}

static CK_RV make_unwrapped(struct creation *creation)
{
	struct context *context = creation->context;
	struct loaded_key *key = NULL;

	CK_RV rv = key_name_unwrapping_error(
		key_borrow(context, context->request->unwrap_key->unwrapping_key, &key));
	if (rv == CKR_OK)
		rv = unwrap(creation, key);

	keys_return(context, &key, 1);
	return rv;
}

CK_RV answer_unwrap_key(struct context *context)
{
	static const struct creation_kind kind = { make_unwrapped, COUNTER_UNWRAP, true };
	const Craton__UnwrapKey *body = context->request->unwrap_key;
	struct attribute_list wanted = { body->attributes, body->n_attributes };

	CK_RV rv = mechanism_offered(context, body->mechanism, CKF_UNWRAP);
	if (rv == CKR_OK && (body->wrapped.len == 0 || body->wrapped.len > WRAPPED_SIZE_MAX))
		rv = CKR_WRAPPED_KEY_LEN_RANGE;
	return rv == CKR_OK ? creation_run(context, &kind, &wanted, 1) : rv;
}
