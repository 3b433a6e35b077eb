/* A value by itself: a generic secret under the open key, with its length before it, for a secret of no length is none, and not every
 * token gives back the length it was given (traits.keeps_length). */
#include "backend/domain/domain_private.h"
#include "backend/key/held.h"
#include "backend/key/held_set.h"
#include "backend/key/seal_private.h"
#include "backend/key/transfer.h"
#include "backend/token/answer.h"
#include "wire/encoding/curve.h"
#include <string.h>

#define LENGTH_SIZE 8

static void readable(struct physical *physical)
{
	*physical = (struct physical){ .count = 0 };
	physical_number(physical, CKA_CLASS, CKO_SECRET_KEY);
	physical_number(physical, CKA_KEY_TYPE, CKK_GENERIC_SECRET);
	physical_flag(physical, CKA_TOKEN, false);
	physical_flag(physical, CKA_PRIVATE, true);
	physical_flag(physical, CKA_SENSITIVE, false);
	physical_flag(physical, CKA_EXTRACTABLE, true);
}

/* A token that refuses a value, mostly for its length, leaves it to other members. */
static CK_RV decline_refused(CK_RV rv)
{
	return rv != CKR_OK && rv != CKR_ENCRYPTED_DATA_INVALID && answer_classify(rv) == ANSWER_CALL ? CKR_FUNCTION_NOT_SUPPORTED : rv;
}

struct secret *value_frame(const struct bytes *value)
{
	struct secret *framed = secret_create(NULL, LENGTH_SIZE + value->size);
	if (!framed)
		return NULL;
	for (size_t i = 0; i < LENGTH_SIZE; i++)
		framed->data[i] = (uint8_t)((uint64_t)value->size >> (8 * (LENGTH_SIZE - 1 - i)));
	if (value->size)
		memcpy(framed->data + LENGTH_SIZE, value->data, value->size);
	return framed;
}

static CK_RV create_readable(const struct module *module, CK_SESSION_HANDLE session, const struct bytes *value, CK_OBJECT_HANDLE *out)
{
	struct physical physical;
	struct secret *framed = value_frame(value);
	if (!framed)
		return CKR_HOST_MEMORY;
	readable(&physical);
	physical_bytes(&physical, CKA_VALUE, framed->data, framed->size);
	CK_RV rv = transfer_create_key(module, session, physical.list, physical.count, out);
	secret_destroy(framed);
	return rv;
}

CK_RV seal_value(struct domain *domain, CK_SESSION_HANDLE session, enum seal_kind kind, const struct bytes *value,
                 Craton__Object *object)
{
	const struct module *module = token_module(domain_token(domain));
	CK_OBJECT_HANDLE framed;
	CK_RV rv = create_readable(module, session, value, &framed);
	if (rv != CKR_OK)
		return decline_refused(rv);
	rv = decline_refused(seal_as(domain, session, (struct seal_way){ .kind = kind }, framed, object));
	CK_RV destroyed = module->p11->C_DestroyObject(session, framed);
	return rv == CKR_OK ? destroyed : rv;
}

/* Its owner asked for a key that may leave, and what is about to be sealed is extractable (plan_new_key). */
CK_RV seal_value_of(struct domain *domain, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key, Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	struct secret *secret = NULL;
	CK_RV rv = transfer_read_value(token_module(domain_token(domain)), session, key, CKA_VALUE, &secret);
	if (rv != CKR_OK)
		return rv;
	uint64_t length = attribute_list_ulong(&list, CKA_VALUE_LEN, secret->size);
	struct bytes value = { secret->data, length < secret->size ? length : secret->size };
	rv = seal_value(domain, session, SEAL_VALUE, &value, object);
	secret_destroy(secret);
	return rv;
}

CK_RV value_unframe(const struct secret *framed, struct secret **out)
{
	struct cursor cursor = cursor_over(framed->data, framed->size);
	uint64_t size = cursor_u64(&cursor);
	if (cursor.failed || size > cursor.size)
		return CKR_ENCRYPTED_DATA_INVALID;
	*out = secret_create(cursor.data, (size_t)size);
	return *out ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV unseal_bare(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Sealed *sealed, struct secret **out)
{
	const struct module *module = token_module(domain_token(domain));
	CK_OBJECT_HANDLE key;
	struct secret *framed = NULL;
	struct physical physical;
	readable(&physical);
	CK_RV rv = seal_unwrap(domain, session, sealed, &physical, &key);
	if (rv != CKR_OK)
		return decline_refused(rv);
	rv = decline_refused(transfer_read_value(module, session, key, CKA_VALUE, &framed));
	CK_RV destroyed = module->p11->C_DestroyObject(session, key);
	if (rv == CKR_OK)
		rv = destroyed;
	if (rv == CKR_OK)
		rv = value_unframe(framed, out);
	secret_destroy(framed);
	return rv;
}

/* Not every token knows the name that the application gave. */
static void add_curve(struct physical *physical, const Craton__Object *object)
{
	struct attribute_list list = object_list(object);
	const Craton__Attribute *params = attribute_list_get(&list, CKA_EC_PARAMS);
	struct bytes oid = params ? curve_named((struct bytes){ params->value.data, params->value.len }) : (struct bytes){ NULL, 0 };
	if (oid.size)
		physical_bytes(physical, CKA_EC_PARAMS, oid.data, oid.size);
}

static CK_RV create_from_value(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object, const struct secret *value,
                               struct physical *physical, CK_OBJECT_HANDLE *out)
{
	struct attribute_list list = object_list(object);
	if (parameter_set_of(&list))
		return held_set_load(domain, session, object, value, physical, out);
	add_curve(physical, object);
	physical_bytes(physical, CKA_VALUE, value->data, value->size);
	return transfer_create_key(token_module(domain_token(domain)), session, physical->list, physical->count, out);
}

CK_RV value_import(struct domain *domain, CK_SESSION_HANDLE session, const Craton__Object *object, struct physical *physical,
                   CK_OBJECT_HANDLE *out)
{
	struct secret *value = NULL;
	if (object_class(object) == CKO_PRIVATE_KEY && !(held_kind(object) & domain_held_allowed(domain)))
		return CKR_KEY_FUNCTION_NOT_PERMITTED; /* this node's operator does not want to see it */
	CK_RV rv = unseal_data(domain, session, object->sealed, &value);
	if (rv == CKR_OK)
		rv = create_from_value(domain, session, object, value, physical, out);
	secret_destroy(value);
	return rv;
}
