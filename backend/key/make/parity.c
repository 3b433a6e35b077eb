/* Corrects the parity of a new DES key (FIPS 46-3). The key's value is read from its seal, and is
 * sealed again if a byte has changed. */
#include "backend/key/check/opening.h"
#include "backend/key/make/learn.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/key/wrap.h"

static CK_RV read_value(struct domain *domain, const Craton__Object *object, struct secret **out)
{
	struct token *token = domain_token(domain);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE key = 0;
	CK_RV rv = token_borrow(token, &session);
	if (rv != CKR_OK)
		return rv;

	rv = unseal_key(domain, session, object, &key);
	if (rv == CKR_OK && object_is_stored(object))
		rv = opening_confirm(&(struct sealed_key){ domain, session, object }, key);
	if (rv == CKR_OK)
		rv = transfer_read_twice(token_module(token), session, key, CKA_VALUE, out);

	seal_session_return(domain, session, rv, &key, 1);
	return rv;
}

/* Gives each byte of the DES key `value` odd parity. Returns true if a byte has changed. */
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
