/* Objects created from a template or from another object: C_CreateObject, C_CopyObject. */
#include "backend/token/answer.h"
#include "node/object/creation.h"
#include "node/object/session_copy.h"
#include "node/request/derive_guard.h"
#include "node/rules/input.h"
#include "common/cryptoki/key/key_types.h"

/* Sets and checks the CKA_PUBLIC_KEY_INFO of a new public key. The node does that itself, because a
 * public key does not reach the token before its first use. */
static CK_RV set_key_info(struct attribute_list *attributes)
{
	bool is_public_key = attribute_list_ulong(attributes, CKA_CLASS, CKO_DATA) ==
	                     CKO_PUBLIC_KEY;
	return is_public_key ? key_info_set(attributes) : CKR_OK;
}

/* Returns true if the node's tests of its token have shown that it cannot generate keys of this
 * type and wrap them for storage. */
static bool is_type_unsupported(const struct context *context, const Craton__Object *object)
{
	struct attribute_list view = object_list(object);
	const struct key_type *type = key_type_of(&view);
	return type->examples[0].name &&
	       !capabilities_find(&context->node->capabilities, type->generation);
}

/* Has the token seal `secret` into `object` if that is a key or private data, which must not be
 * stored in the clear. */
static CK_RV seal_if_needed(struct context *context, const struct attribute_list *secret,
                            Craton__Object *object)
{
	struct attribute_list view = object_list(object);
	if (!rules_is_sealed(&view))
		return CKR_OK;

	struct domain *domain = context->node->domain;
	CK_RV rv = attribute_list_bool(&view, CKA_TOKEN, false)
	                   ? seal_import(domain, secret, object)
	                   : seal_import_for_use(domain, secret, object);
	rv = context_check_sealed(
		context,
		input_fold_code(
			&(struct key_call){ .use = USE_IMPORT, .other = object_list(object) }, rv));

	/* If the token gives no clear reason and does not support this type of key, report the
	 * template as invalid. */
	bool has_no_reason = rv == CKR_DEVICE_ERROR || answer_classify(rv) == ANSWER_AMBIGUOUS;
	return has_no_reason && is_type_unsupported(context, object) ? CKR_ATTRIBUTE_VALUE_INVALID
	                                                             : rv;
}

static CK_RV make_object(struct creation *creation)
{
	struct attribute_list attributes = { NULL, 0 }, secret = { NULL, 0 };
	struct id id = creation_id(creation, 0, creation->has_token_objects);

	CK_RV rv = rules_create(&creation->context->asker, &creation->templates[0], &id,
	                        &attributes);
	if (rv == CKR_OK)
		rv = set_key_info(&attributes);
	if (rv == CKR_OK)
		rv = rules_take_secret(&attributes, &secret);
	if (rv == CKR_OK)
		rv = creation_add(creation, &id, &attributes);
	if (rv == CKR_OK)
		rv = seal_if_needed(creation->context, &secret, creation->objects[0]);

	attribute_list_finish(&attributes);
	attribute_list_finish(&secret);
	return rv;
}

CK_RV answer_create_object(struct context *context)
{
	static const struct creation_kind kind = { make_object, COUNTER_CREATE, false };
	const Craton__CreateObject *body = context->request->create_object;
	return creation_run(context, &kind,
	                    &(struct attribute_list){ body->attributes, body->n_attributes }, 1);
}

/* A stored copy of a retired key's session copy is retired too, apart from the uses in `wanted`. */
static CK_RV inherit_retirement(const struct attribute_list *wanted, struct attribute_list *copy)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < copy->count; i++) {
		CK_ATTRIBUTE_TYPE type = copy->items[i]->type;
		if (retirement_clears(type) && !attribute_list_get(wanted, type))
			err = attribute_list_set_bool(copy, type, false);
	}
	return attribute_list_rv(err);
}

/* Makes the copy. It is a token object if the original is one, unless the template sets CKA_TOKEN.
 * The original may lack its CKA_CHECK_VALUE, which is computed only on demand. `complete` is the
 * original with that attribute added if the copy needs it, and otherwise the original itself. */
static CK_RV copy(struct creation *creation, const struct found_object *found,
                  const Craton__Object *complete)
{
	const Craton__Object *original = found->object;
	struct context *context = creation->context;
	const struct attribute_list *wanted = &creation->templates[0];
	struct attribute_list view = object_list(complete), attributes = { NULL, 0 },
			      secret = { NULL, 0 };
	creation->has_token_objects = attribute_list_bool(
		wanted, CKA_TOKEN, attribute_list_bool(&view, CKA_TOKEN, false));
	struct id id = creation_id(creation, 0, creation->has_token_objects);

	CK_RV rv = rules_copy(&context->asker, &view, wanted, &id, &attributes);
	if (rv == CKR_OK && rights_protect(context->client->rights, &view))
		rv = CKR_ACTION_PROHIBITED;
	if (rv == CKR_OK && found->is_source_retired && creation->has_token_objects)
		rv = inherit_retirement(wanted, &attributes);
	if (rv == CKR_OK)
		rv = derive_guard_apply_change(context, original, &attributes);
	if (rv == CKR_OK)
		rv = object_check_key_info(&view, wanted, &attributes);
	if (rv == CKR_OK)
		rv = attribute_list_rv(usage_set_copy_source(&attributes, original));
	if (rv == CKR_OK)
		rv = rules_take_secret(&attributes, &secret);
	if (rv == CKR_OK)
		rv = creation_add(creation, &id, &attributes);
	if (rv == CKR_OK) {
		creation->objects[0]->defers_check_value = check_value_is_deferred(complete);
		rv = object_seal_anew(context, original, &secret, creation->objects[0]);
	}

	attribute_list_finish(&attributes);
	attribute_list_finish(&secret);
	return rv;
}

static CK_RV make_copy(struct creation *creation)
{
	struct found_object found;
	Craton__Object *complete = NULL;
	CK_RV rv = object_find(creation->context, creation->context->request->copy_object->object,
	                       &found);
	if (rv == CKR_OK)
		rv = deferred_check_prepare_change(creation->context, found.object,
		                                   &creation->templates[0], &complete);
	if (rv == CKR_OK)
		rv = copy(creation, &found, complete ? complete : found.object);

	object_destroy(complete);
	object_destroy(found.object);
	return rv;
}

CK_RV answer_copy_object(struct context *context)
{
	static const struct creation_kind kind = { make_copy, COUNTER_COPY, true };
	const Craton__CopyObject *body = context->request->copy_object;
	return creation_run(context, &kind,
	                    &(struct attribute_list){ body->attributes, body->n_attributes }, 1);
}
