/* Key management (PKCS#11 2.40, 5.14; 3.2, 5.18), except wrapping (c_wrap.c). One round trip
 * generates a key or key pair on a member; token objects are then stored for all members. */
#include "pkcs11/operation/operation.h"
#include "pkcs11/session/failure.h"
#include "pkcs11/session/request.h"
#include "pkcs11/session/objects.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/parameter_set.h"
#include <string.h>

static CK_RV send_generate_key(struct session *session, Craton__Mechanism *mechanism,
                               const struct attribute_list *wanted, CK_OBJECT_HANDLE *key)
{
	struct request request = REQUEST_INIT;
	Craton__GenerateKey body = CRATON__GENERATE_KEY__INIT;

	body.mechanism = mechanism;
	body.attributes = wanted->items;
	body.n_attributes = wanted->count;
	request.message.body_case = CRATON__REQUEST__BODY_GENERATE_KEY;
	request.message.generate_key = &body;

	return session_create_object(session, &request, key);
}

static CK_RV generate_key(struct session *session, const CK_MECHANISM *mechanism,
                          const CK_ATTRIBUTE *template_, CK_ULONG count, CK_OBJECT_HANDLE *key)
{
	struct mechanism_argument argument = { .wire = NULL };
	struct attribute_list wanted = { NULL, 0 };
	if (!key || (!template_ && count))
		return CKR_ARGUMENTS_BAD;

	CK_RV rv = mechanism_argument_read(session, mechanism, CKF_GENERATE, &argument);
	if (rv == CKR_OK)
		rv = template_read(session, template_, count, &wanted);
	if (rv == CKR_OK)
		rv = send_generate_key(session, argument.wire, &wanted, key);

	template_finish(&wanted);
	mechanism_argument_finish(&argument);
	return rv;
}

CK_RV C_GenerateKey(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                    CK_ATTRIBUTE_PTR template_, CK_ULONG count, CK_OBJECT_HANDLE_PTR key)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	return session_leave(session, generate_key(session, mechanism, template_, count, key));
}

/* The templates of a key pair, and where its handles are returned. */
struct key_pair_request {
	struct attribute_list public_wanted, private_wanted;
	CK_OBJECT_HANDLE *public_key, *private_key;
};

static CK_RV send_generate_key_pair(struct session *session, Craton__Mechanism *mechanism,
                                    const struct key_pair_request *pair)
{
	struct request request = REQUEST_INIT;
	Craton__GenerateKeyPair body = CRATON__GENERATE_KEY_PAIR__INIT;
	Craton__Reply *reply;

	body.mechanism = mechanism;
	body.public_attributes = pair->public_wanted.items;
	body.n_public_attributes = pair->public_wanted.count;
	body.private_attributes = pair->private_wanted.items;
	body.n_private_attributes = pair->private_wanted.count;
	request.message.body_case = CRATON__REQUEST__BODY_GENERATE_KEY_PAIR;
	request.message.generate_key_pair = &body;

	CK_RV rv = session_create_objects(session, &request, &reply);
	if (rv == CKR_OK)
		rv = session_take_object(session, reply, CKO_PUBLIC_KEY, pair->public_key);
	if (rv == CKR_OK)
		rv = session_take_object(session, reply, CKO_PRIVATE_KEY, pair->private_key);

	reply_free(reply);
	return rv;
}

CK_RV C_GenerateKeyPair(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                        CK_ATTRIBUTE_PTR public_template, CK_ULONG public_count,
                        CK_ATTRIBUTE_PTR private_template, CK_ULONG private_count,
                        CK_OBJECT_HANDLE_PTR public_key, CK_OBJECT_HANDLE_PTR private_key)
{
	struct session *session;
	struct key_pair_request pair = { .public_key = public_key, .private_key = private_key };
	struct mechanism_argument argument = { .wire = NULL };
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	if (!public_key || !private_key || (!public_template && public_count) ||
	    (!private_template && private_count))
		rv = CKR_ARGUMENTS_BAD;
	if (rv == CKR_OK)
		rv = mechanism_argument_read(session, mechanism, CKF_GENERATE_KEY_PAIR, &argument);
	if (rv == CKR_OK)
		rv = template_read(session, public_template, public_count, &pair.public_wanted);
	if (rv == CKR_OK)
		rv = template_read(session, private_template, private_count, &pair.private_wanted);
	if (rv == CKR_OK)
		rv = send_generate_key_pair(session, argument.wire, &pair);

	template_finish(&pair.public_wanted);
	template_finish(&pair.private_wanted);
	mechanism_argument_finish(&argument);
	return session_leave(session, rv);
}

/* ---- deriving and unwrapping. One round trip makes the new key on a member, and stores it for all
 * members unless it is a session object. */

/* A key to be made, and its source: the base key, the unwrapping key, or a key of a KEM. */
struct new_key_request {
	struct mechanism_argument mechanism;
	struct attribute_list wanted;
	struct object *source;
};

static CK_RV read_new_key_request(struct session *session, const CK_MECHANISM *mechanism,
                                  CK_FLAGS use, CK_OBJECT_HANDLE source,
                                  const CK_ATTRIBUTE *template_, CK_ULONG count,
                                  struct new_key_request *out)
{
	*out = (struct new_key_request){ .source = NULL };
	if (!template_ && count)
		return CKR_ARGUMENTS_BAD;

	CK_RV rv = mechanism_argument_read(session, mechanism, use, &out->mechanism);
	if (rv != CKR_OK)
		return rv;

	out->source = session_object(session, source);
	if (!out->source)
		return CKR_KEY_HANDLE_INVALID;

	return template_read(session, template_, count, &out->wanted);
}

static void finish_new_key_request(struct new_key_request *key)
{
	template_finish(&key->wanted);
	mechanism_argument_finish(&key->mechanism);
	object_release(key->source);
}

static CK_RV derive_key(struct session *session, const struct new_key_request *new_key,
                        CK_OBJECT_HANDLE *key)
{
	struct request request = REQUEST_INIT;
	Craton__DeriveKey body = CRATON__DERIVE_KEY__INIT;
	Craton__ObjectRef ref;

	request_set_object(&request, new_key->source, &ref);
	request.hint = new_key->source->hint;
	body.base_key = &ref;
	body.mechanism = new_key->mechanism.wire;
	body.attributes = new_key->wanted.items;
	body.n_attributes = new_key->wanted.count;
	request.message.body_case = CRATON__REQUEST__BODY_DERIVE_KEY;
	request.message.derive_key = &body;

	return rv_for_key(session_create_object(session, &request, key));
}

/* Mechanisms that derive several keys return the handles through their parameter. They are not
 * offered. */
CK_RV C_DeriveKey(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism, CK_OBJECT_HANDLE base_key,
                  CK_ATTRIBUTE_PTR template_, CK_ULONG count, CK_OBJECT_HANDLE_PTR key)
{
	struct session *session;
	struct new_key_request new_key;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!key)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	rv = read_new_key_request(session, mechanism, CKF_DERIVE, base_key, template_, count,
	                          &new_key);
	if (rv == CKR_OK)
		rv = derive_key(session, &new_key, key);

	finish_new_key_request(&new_key);
	return session_leave(session, rv);
}

static CK_RV rv_for_unwrapping_key(CK_RV rv)
{
	bool is_gone = rv == CKR_KEY_HANDLE_INVALID || rv == CKR_OBJECT_HANDLE_INVALID;
	return is_gone ? CKR_UNWRAPPING_KEY_HANDLE_INVALID : rv;
}

static CK_RV unwrap_key(struct session *session, const struct new_key_request *new_key,
                        struct bytes wrapped, CK_OBJECT_HANDLE *key)
{
	struct request request = REQUEST_INIT;
	Craton__UnwrapKey body = CRATON__UNWRAP_KEY__INIT;
	Craton__ObjectRef ref;

	request_set_object(&request, new_key->source, &ref);
	request.hint = new_key->source->hint;
	body.unwrapping_key = &ref;
	body.mechanism = new_key->mechanism.wire;
	/* read only */
	body.wrapped = (ProtobufCBinaryData){ wrapped.size, (uint8_t *)(uintptr_t)wrapped.data };
	body.attributes = new_key->wanted.items;
	body.n_attributes = new_key->wanted.count;
	request.message.body_case = CRATON__REQUEST__BODY_UNWRAP_KEY;
	request.message.unwrap_key = &body;

	return session_create_object(session, &request, key);
}

CK_RV C_UnwrapKey(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                  CK_OBJECT_HANDLE unwrapping_key, CK_BYTE_PTR wrapped, CK_ULONG size,
                  CK_ATTRIBUTE_PTR template_, CK_ULONG count, CK_OBJECT_HANDLE_PTR key)
{
	struct session *session;
	struct new_key_request new_key;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!key || !wrapped || check_bytes(wrapped, size) != CKR_OK)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	rv = read_new_key_request(session, mechanism, CKF_UNWRAP, unwrapping_key, template_, count,
	                          &new_key);
	if (rv == CKR_OK)
		rv = unwrap_key(session, &new_key, (struct bytes){ wrapped, size }, key);

	finish_new_key_request(&new_key);
	return session_leave(session, rv_for_unwrapping_key(rv));
}

/* ---- encapsulating and decapsulating */

static CK_RV find_ciphertext_size(const struct object *public_key, size_t *size)
{
	const struct parameter_set *set = parameter_set_of(&public_key->attributes);

	*size = set ? set->ciphertext_size : 0;
	return set ? CKR_OK : CKR_PARAMETER_SET_NOT_SUPPORTED;
}

static CK_RV send_encapsulate_key(struct session *session, const struct new_key_request *new_key,
                                  CK_BYTE_PTR ciphertext, size_t size, CK_OBJECT_HANDLE *key)
{
	struct request request = REQUEST_INIT;
	Craton__EncapsulateKey body = CRATON__ENCAPSULATE_KEY__INIT;
	Craton__ObjectRef ref;
	Craton__Reply *reply;

	request_set_object(&request, new_key->source, &ref);
	body.public_key = &ref;
	body.mechanism = new_key->mechanism.wire;
	body.attributes = new_key->wanted.items;
	body.n_attributes = new_key->wanted.count;
	request.message.body_case = CRATON__REQUEST__BODY_ENCAPSULATE_KEY;
	request.message.encapsulate_key = &body;

	CK_RV rv = session_create_objects(session, &request, &reply);
	if (rv == CKR_OK && reply->created->ciphertext.len != size)
		rv = failure_reject_length();
	if (rv == CKR_OK)
		rv = session_take_object(session, reply, ANY_CLASS, key);
	if (rv == CKR_OK)
		memcpy(ciphertext, reply->created->ciphertext.data, size);

	reply_free(reply);
	return rv_for_key(rv);
}

/* The length follows from the public key, so a length query and CKR_BUFFER_TOO_SMALL create no
 * key. */
static CK_RV encapsulate_key(struct session *session, const struct new_key_request *new_key,
                             CK_BYTE_PTR ciphertext, CK_ULONG_PTR size, CK_OBJECT_HANDLE *key)
{
	size_t needed = 0;
	CK_RV rv = operation_check_key(session, CKA_ENCAPSULATE,
	                               (CK_MECHANISM_TYPE)new_key->mechanism.wire->type,
	                               new_key->source);
	if (rv == CKR_OK)
		rv = find_ciphertext_size(new_key->source, &needed);
	if (rv != CKR_OK)
		return rv;

	if (report_length(needed, ciphertext, size, &rv))
		return rv;

	*size = needed;
	return send_encapsulate_key(session, new_key, ciphertext, needed, key);
}

CK_RV C_EncapsulateKey(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                       CK_OBJECT_HANDLE public_key, CK_ATTRIBUTE_PTR template_, CK_ULONG count,
                       CK_BYTE_PTR ciphertext, CK_ULONG_PTR size, CK_OBJECT_HANDLE_PTR key)
{
	struct session *session;
	struct new_key_request new_key;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!size || (ciphertext && !key))
		return session_leave(session, CKR_ARGUMENTS_BAD);

	rv = read_new_key_request(session, mechanism, CKF_ENCAPSULATE, public_key, template_, count,
	                          &new_key);
	if (rv == CKR_OK)
		rv = encapsulate_key(session, &new_key, ciphertext, size, key);

	finish_new_key_request(&new_key);
	return session_leave(session, rv);
}

static CK_RV decapsulate_key(struct session *session, const struct new_key_request *new_key,
                             struct bytes ciphertext, CK_OBJECT_HANDLE *key)
{
	struct request request = REQUEST_INIT;
	Craton__DecapsulateKey body = CRATON__DECAPSULATE_KEY__INIT;
	Craton__ObjectRef ref;
	if (ciphertext.size > PARAMETER_SET_CIPHERTEXT_SIZE_MAX)
		return CKR_WRAPPED_KEY_LEN_RANGE;

	request_set_object(&request, new_key->source, &ref);
	body.private_key = &ref;
	body.mechanism = new_key->mechanism.wire;
	/* read only */
	body.ciphertext = (ProtobufCBinaryData){ ciphertext.size,
		                                 (uint8_t *)(uintptr_t)ciphertext.data };
	body.attributes = new_key->wanted.items;
	body.n_attributes = new_key->wanted.count;
	request.message.body_case = CRATON__REQUEST__BODY_DECAPSULATE_KEY;
	request.message.decapsulate_key = &body;

	return session_create_object(session, &request, key);
}

/* The standard gives this function the return codes of C_UnwrapKey. */
CK_RV C_DecapsulateKey(CK_SESSION_HANDLE handle, CK_MECHANISM_PTR mechanism,
                       CK_OBJECT_HANDLE private_key, CK_ATTRIBUTE_PTR template_, CK_ULONG count,
                       CK_BYTE_PTR ciphertext, CK_ULONG size, CK_OBJECT_HANDLE_PTR key)
{
	struct session *session;
	struct new_key_request new_key;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;
	if (!key || !ciphertext || check_bytes(ciphertext, size) != CKR_OK)
		return session_leave(session, CKR_ARGUMENTS_BAD);

	rv = read_new_key_request(session, mechanism, CKF_DECAPSULATE, private_key, template_,
	                          count, &new_key);
	if (rv == CKR_OK)
		rv = decapsulate_key(session, &new_key, (struct bytes){ ciphertext, size }, key);

	finish_new_key_request(&new_key);
	return session_leave(session, rv_for_unwrapping_key(rv));
}
