/* The same key under other attributes. */
#include "backend/key/make/learn.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/key/wrap.h"

/* Out from under the open key and in under the closed one. */
static CK_RV close_key(struct domain *domain, CK_SESSION_HANDLE session,
                       const Craton__Object *before, Craton__Object *after, CK_OBJECT_HANDLE *key)
{
	struct plan_token token = seal_token(domain);
	struct physical physical = { .count = 0 };
	CK_RV rv = plan_closed_key(&physical, &token, after);
	if (rv == CKR_OK)
		rv = seal_open(domain, session, before, &physical, key);
	return rv == CKR_OK ? seal_known_key(domain, session, *key, after) : rv;
}

/* A key that no token of ours wraps stays the value it is, whatever its attributes. */
static bool can_be_closed(const Craton__Object *before)
{
	return before->sealed->kind == SEAL_OPEN ||
	       (before->sealed->kind == SEAL_VALUE && object_class(before) == CKO_SECRET_KEY);
}

CK_RV reseal_key(struct domain *domain, const Craton__Object *before, Craton__Object *after)
{
	struct token *token = domain_token(domain);
	enum seal_kind kind = seal_kind_for(after);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;
	rv = seal_check_on(domain, session, before);
	if (rv == CKR_OK && before->sealed->kind == SEAL_CLOSED && kind == SEAL_OPEN)
		rv = CKR_ATTRIBUTE_READ_ONLY; /* CKA_EXTRACTABLE and CKA_SENSITIVE go one way */
	else if (rv == CKR_OK && kind == SEAL_CLOSED && can_be_closed(before))
		rv = close_key(domain, session, before, after, &key);
	else if (rv == CKR_OK)
		rv = seal_set_copy(domain, session, before->sealed, after);
	seal_session_return(domain, session, rv, &key, 1);
	return rv;
}

/* ---- the parity of DES keys */

static CK_RV read_value(struct domain *domain, const Craton__Object *object, struct secret **out)
{
	struct token *token = domain_token(domain);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;
	rv = unseal_key(domain, session, object, &key);
	if (rv == CKR_OK)
		rv = transfer_read_value(token_module(token), session, key, CKA_VALUE, out);
	seal_session_return(domain, session, rv, &key, 1);
	return rv;
}

/* Returns whether a byte has changed. */
static bool correct_bytes(struct secret *value)
{
	uint8_t changed = 0;
	for (size_t i = 0; i < value->size; i++) {
		uint8_t flip = (uint8_t)(__builtin_parity(value->data[i]) ^ 1);
		value->data[i] ^= flip;
		changed |= flip;
	}
	return changed;
}

static CK_RV replace_seal(struct domain *domain, struct secret *value, Craton__Object *object)
{
	Craton__Attribute attribute = CRATON__ATTRIBUTE__INIT, *items[] = { &attribute };
	Craton__Sealed *before = object->sealed;
	attribute.type = CKA_VALUE;
	attribute.value = (ProtobufCBinaryData){ value->size, value->data };
	object->sealed = NULL;
	CK_RV rv = seal_import(domain, &(struct attribute_list){ items, 1 }, object);
	craton__sealed__free_unpacked(rv == CKR_OK ? before : object->sealed, NULL);
	if (rv != CKR_OK)
		object->sealed = before;
	return rv;
}

CK_RV parity_set(struct domain *domain, Craton__Object *object)
{
	struct secret *value = NULL;
	if (!has_fixed_length(object_key_type(object)) ||
	    !object_flag(object, CKA_EXTRACTABLE, false))
		return CKR_OK;
	CK_RV rv = read_value(domain, object, &value);
	if (rv == CKR_OK && correct_bytes(value))
		rv = replace_seal(domain, value, object);
	secret_destroy(value);
	return rv == CKR_FUNCTION_NOT_SUPPORTED ? CKR_OK : rv;
}
