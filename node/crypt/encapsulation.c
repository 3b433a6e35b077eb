/* C_EncapsulateKey and C_DecapsulateKey. Each creates a secret key (node/object/creation.h). */
#include "backend/key/wrap.h"
#include "node/object/session_copy.h"
#include "node/crypt/crypt.h"
#include "node/crypt/key_call.h"
#include "node/crypt/routing.h"
#include "node/object/creation.h"
#include "node/rules/rules.h"
#include <stdlib.h>

/* The fields of an EncapsulateKey or DecapsulateKey request, in a form that fits both. */
struct kem_request {
	CK_FLAGS use;
	const Craton__ObjectRef *key;
	const Craton__Mechanism *mechanism;
	struct attribute_list wanted;
	struct bytes ciphertext; /* empty for an encapsulation */
};

static struct kem_request read_request(const Craton__Request *request)
{
	if (request->body_case == CRATON__REQUEST__BODY_ENCAPSULATE_KEY) {
		const Craton__EncapsulateKey *body = request->encapsulate_key;
		return (struct kem_request){ CKF_ENCAPSULATE,
			                     body->public_key,
			                     body->mechanism,
			                     { body->attributes, body->n_attributes },
			                     { NULL, 0 } };
	}

	const Craton__DecapsulateKey *body = request->decapsulate_key;
	return (struct kem_request){ CKF_DECAPSULATE,
		                     body->private_key,
		                     body->mechanism,
		                     { body->attributes, body->n_attributes },
		                     { body->ciphertext.data, body->ciphertext.len } };
}

/* Renames an error about the private key of a decapsulation to its CKR_UNWRAPPING_KEY_ code,
 * because the standard gives C_DecapsulateKey the return codes of C_UnwrapKey. */
static CK_RV name_key_error(const struct kem_request *request, CK_RV rv)
{
	return request->use == CKF_DECAPSULATE ? key_name_unwrapping_error(rv) : rv;
}

static CK_RV call_token(struct creation *creation, const struct kem_request *request,
                        CK_MECHANISM *mechanism, const struct loaded_key *key)
{
	struct domain *domain = creation->context->node->domain;
	if (request->use == CKF_DECAPSULATE)
		return decapsulate_key(domain, mechanism, key, request->ciphertext,
		                       creation->objects[0]);

	buf_reset(&creation->ciphertext);
	return encapsulate_key(domain, mechanism, key, creation->objects[0], &creation->ciphertext);
}

static CK_RV fill_secret(struct creation *creation, const struct kem_request *request,
                         CK_MECHANISM *mechanism, struct loaded_key *key)
{
	struct context *context = creation->context;
	struct key_call call = key_call_make(context, request->use, request->mechanism, key,
	                                     creation->objects[0]);
	call.data = request->ciphertext;

	CK_RV rv = key_call_admit(context, &call);
	if (rv == CKR_OK)
		rv = routing_check(context, &call, mechanism, NULL);
	if (rv != CKR_OK)
		return rv;

	rv = call_token(creation, request, mechanism, key);
	call.other = object_list(creation->objects[0]); /* the token call has changed the list */
	return key_call_judge(context, &call, &(struct call_keys){ &key, 1, mechanism }, rv);
}

static CK_RV make_with_key(struct creation *creation, const struct kem_request *request,
                           struct loaded_key *key)
{
	struct context *context = creation->context;
	struct attribute_list view = object_list(key->object), attributes = { NULL, 0 };
	creation_obey(creation, &view, rules_get_kem_template(request->use));
	struct id id = creation_id(creation, 0, creation->has_token_objects);

	CK_MECHANISM *mechanism = NULL;
	CK_RV rv = name_key_error(
		request, rules_use_kem(&context->asker, &view, request->use, context->mechanism));
	if (rv == CKR_OK)
		rv = rules_make_shared_secret(&context->asker, &view, request->use,
		                              &creation->templates[0], &id, &attributes);
	if (rv == CKR_OK)
		rv = creation_add(creation, &id, &attributes);
	if (rv == CKR_OK)
		rv = mechanism_take(context, request->mechanism, NULL, &mechanism);
	if (rv == CKR_OK)
		rv = fill_secret(creation, request, mechanism, key);

	free(mechanism);
	return rv;
}

static CK_RV make_shared_secret(struct creation *creation)
{
	struct context *context = creation->context;
	const struct kem_request request = read_request(context->request);
	struct loaded_key *key = NULL;

	CK_RV rv = name_key_error(&request, key_borrow(context, request.key, &key));
	if (rv == CKR_OK)
		rv = name_key_error(&request, session_copy_check_use(context, key, request.use));
	if (rv == CKR_OK)
		rv = make_with_key(creation, &request, key);

	keys_return(context, &key, 1);
	return rv;
}

static CK_RV answer_request(struct context *context, enum counter counter)
{
	const struct creation_kind kind = { make_shared_secret, counter, true };
	const struct kem_request request = read_request(context->request);
	CK_RV rv = mechanism_offered(context, request.mechanism, request.use);
	return rv == CKR_OK ? creation_run(context, &kind, &request.wanted, 1) : rv;
}

/* Handles C_EncapsulateKey. Fails if the reply would have the new key but no ciphertext. That can
 * happen to a late retry, which is answered from the stored result of the first attempt. The
 * ciphertext is stored only for a limited time, and a backup does not contain it. */
CK_RV answer_encapsulate_key(struct context *context)
{
	CK_RV rv = answer_request(context, COUNTER_ENCAPSULATE);
	return rv == CKR_OK && !context->reply->created->ciphertext.len ? CKR_FUNCTION_FAILED : rv;
}

CK_RV answer_decapsulate_key(struct context *context)
{
	return answer_request(context, COUNTER_DECAPSULATE);
}
