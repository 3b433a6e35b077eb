/* C_SignInit, C_EncryptInit and the like: check that the mechanism is offered and that the key
 * permits the use, and choose what the library does itself. */
#include "pkcs11/operation/operations.h"
#include "pkcs11/session/objects.h"
#include "pkcs11/session/request.h"
#include "ha/request.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_types.h"
#include <string.h>

static const struct {
	CK_FLAGS use;
	CK_ATTRIBUTE_TYPE permission;
} uses[] = {
	[CRATON__CRYPT_KIND__SIGN] = { CKF_SIGN, CKA_SIGN },
	[CRATON__CRYPT_KIND__VERIFY] = { CKF_VERIFY, CKA_VERIFY },
	[CRATON__CRYPT_KIND__ENCRYPT] = { CKF_ENCRYPT, CKA_ENCRYPT },
	[CRATON__CRYPT_KIND__DECRYPT] = { CKF_DECRYPT, CKA_DECRYPT },
	[CRATON__CRYPT_KIND__SIGN_RECOVER] = { CKF_SIGN_RECOVER, CKA_SIGN_RECOVER },
	[CRATON__CRYPT_KIND__VERIFY_RECOVER] = { CKF_VERIFY_RECOVER, CKA_VERIFY_RECOVER },
};

CK_FLAGS operation_use(Craton__CryptKind kind)
{
	return uses[kind].use;
}

/* The attributes known to the library may be outdated: read the permission from a member before
 * refusing the key. */
static CK_RV request_permission(struct session *session, struct object *key, CK_ATTRIBUTE_TYPE type)
{
	Craton__Reply *reply;
	const ProtobufCBinaryData *value;
	CK_RV rv = session_read_value(session, key, type, &reply, &value);
	bool is_permitted = value && value->len == 1 && value->data[0];
	reply_free(reply);

	if (rv != CKR_OK)
		return rv;
	return is_permitted ? CKR_OK : CKR_KEY_FUNCTION_NOT_PERMITTED;
}

static bool is_key(const struct object *object)
{
	CK_OBJECT_CLASS class = object->brief->class;
	return class == CKO_PUBLIC_KEY || class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
}

static bool is_allowed(const struct object *key, CK_MECHANISM_TYPE mechanism)
{
	const ProtobufCBinaryData *allowed = key->brief->allowed;
	if (!allowed)
		return true;

	for (size_t at = 0; at + CANONICAL_ULONG_SIZE <= allowed->len; at += CANONICAL_ULONG_SIZE)
		if (canonical_get(allowed->data + at) == mechanism)
			return true;
	return false;
}

/* Some modules list only the mechanism that signs a digest, and hash for it all the same. Hashing
 * gives the application nothing that it could not do itself. `key->hint` names the holders, and so
 * marks a resident key. */
static bool may_hash_for_resident(const struct object *key, CK_MECHANISM_TYPE mechanism)
{
	const struct mechanism_facts *facts = key->hint ? mechanism_facts(mechanism) : NULL;
	return facts && facts->is_split && is_allowed(key, facts->raw);
}

CK_RV operation_check_key(struct session *session, CK_ATTRIBUTE_TYPE permission,
                          CK_MECHANISM_TYPE mechanism, struct object *key)
{
	if (!is_key(key))
		return CKR_KEY_HANDLE_INVALID;
	if (!mechanism_takes_key_type(mechanism, key->brief->key_type))
		return CKR_KEY_TYPE_INCONSISTENT;

	if (!attribute_is_true(&key->attributes, permission)) {
		CK_RV rv = request_permission(session, key, permission);
		if (rv != CKR_OK)
			return rv;
	}

	if (is_allowed(key, mechanism) || may_hash_for_resident(key, mechanism))
		return CKR_OK;
	return CKR_MECHANISM_INVALID;
}

/* Whether the library hashes the data and a member signs the hash. Data of any size then takes one
 * short round trip, and every token that signs hashes can serve. Nodes accept the hash also for
 * keys whose CKA_ALLOWED_MECHANISMS has only mechanisms that hash and sign. */
static bool may_hash_here(struct session *session, const struct operation *operation)
{
	struct offered raw;
	if (!operation->facts || !operation->facts->is_split)
		return false;

	/* The owner's token enforces a resident key's list itself, and would refuse the hash. */
	if (operation->key->hint && !is_allowed(operation->key, operation->facts->raw))
		return false;

	CK_RV rv = offer_find(session->library, operation->facts->raw, 0, &raw);
	return rv == CKR_OK && raw.remote & uses[operation->kind].use;
}

CK_RV operation_find_key(struct session *session, Craton__CryptKind kind,
                         CK_MECHANISM_TYPE mechanism, CK_OBJECT_HANDLE handle,
                         struct offered *offered, struct object **key)
{
	*key = NULL;
	CK_RV rv = offer_find(session->library, mechanism, uses[kind].use, offered);
	if (rv != CKR_OK)
		return rv;

	*key = session_object(session, handle);
	if (!*key)
		return CKR_KEY_HANDLE_INVALID;

	rv = operation_check_key(session, uses[kind].permission, mechanism, *key);
	if (rv != CKR_OK) {
		object_release(*key);
		*key = NULL;
	}
	return rv;
}

/* Mechanisms that sign, encrypt or wrap their input directly, without a hash. The standard defines
 * them for single-part operations only, and no token accepts parts. */
static bool is_one_part(const struct mechanism_facts *facts)
{
	if (!facts || facts->hash || facts->takes_parts)
		return false;

	const struct key_type *type = key_type_find(facts->key_type);
	return facts->result == RESULT_WRAPPED || (type && key_type_is_pair(type));
}

/* Computes the length of the result now if it does not depend on the data, so that the call with
 * the data need not. */
static void set_fixed_size(struct operation *operation)
{
	enum result_rule rule = operation->facts ? operation->facts->result : RESULT_UNKNOWN;
	struct result_size *fixed = &operation->fixed_size;
	operation->has_fixed_size = rule == RESULT_FIXED || rule == RESULT_GENERAL ||
	                            rule == RESULT_MODULUS || rule == RESULT_ORDER_TWICE ||
	                            rule == RESULT_PARAMETER_SET;

	if (operation->has_fixed_size)
		fixed->size = mechanism_result_size(operation->mechanism, uses[operation->kind].use,
		                                    &operation->key->attributes, 0,
		                                    &fixed->is_exact);
}

void operation_start(struct session *session, struct operation *operation, Craton__CryptKind kind,
                     Craton__Mechanism *mechanism, struct object *key)
{
	operation->kind = kind;
	operation->is_active = true;
	operation->login = login_ends(&session->library->login);
	operation->key = key;
	operation->is_private = object_is_private(key);
	operation->mechanism = mechanism;
	operation->needs_pin = key->brief->needs_pin;

	operation->facts = mechanism_facts((CK_MECHANISM_TYPE)mechanism->type);
	operation->hashes_here = may_hash_here(session, operation);
	set_fixed_size(operation);

	parts_init(&operation->parts, is_one_part(operation->facts),
	           (size_t)session->library->config.replay_size);
	operation->parts.is_once = crypt_is_once(operation->kind, mechanism->type);
}

/* PKCS#11 3.0: "C_EncryptInit can be called with pMechanism set to NULL_PTR to terminate an active
 * encryption operation." */
CK_RV operation_begin(struct session *session, Craton__CryptKind kind,
                      const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE handle)
{
	struct operation *operation = &session->operations->crypt[kind];
	struct offered offered;
	Craton__Mechanism *wire = NULL;
	struct object *key;

	if (!mechanism && operation->is_active)
		return operation_end_with(operation, CKR_OK);
	if (!mechanism)
		return CKR_ARGUMENTS_BAD;
	if (operation->is_active)
		return CKR_OPERATION_ACTIVE;

	CK_RV rv = operation_find_key(session, kind, mechanism->mechanism, handle, &offered, &key);
	if (rv == CKR_OK)
		rv = mechanism_to_wire(mechanism, offered.takes_bytes, &wire);
	if (rv == CKR_OK)
		rv = mechanism_check_use(wire, operation_use(kind));
	if (rv != CKR_OK) {
		mechanism_free(wire);
		object_release(key);
		return rv;
	}

	operation_start(session, operation, kind, wire, key);
	if (kind == CRATON__CRYPT_KIND__ENCRYPT)
		operation->iv = mechanism_iv(mechanism);

	rv = fitness_check(session, operation);
	if (rv != CKR_OK)
		return operation_end_with(operation, rv);
	return CKR_OK;
}

CK_RV operation_init(CK_SESSION_HANDLE handle, Craton__CryptKind kind,
                     const CK_MECHANISM *mechanism, CK_OBJECT_HANDLE key)
{
	struct session *session;
	CK_RV rv = session_enter(handle, &session);
	if (rv != CKR_OK)
		return rv;

	rv = operation_begin(session, kind, mechanism, key);
	return session_leave(session, rv);
}
