#include "tests/support/standin/pq_keys.h"
#include "tests/support/standin/module.h"
#include "tests/support/standin/objects.h"
#include <string.h>

static CK_FUNCTION_LIST next; /* the stand-in without these keys */

bool pq_is_kind(struct kind kind)
{
	return switch_on(POST_QUANTUM) &&
	       (kind.class == CKO_PUBLIC_KEY || kind.class == CKO_PRIVATE_KEY) &&
	       pq_find_set(kind.type, 1);
}

bool pq_find_object(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, struct pq_object *out)
{
	return object_read_attachment(handle, out, sizeof *out) && object_is_seen(session, handle);
}

/* ---- creation */

void pq_convert_template(struct template *template_)
{
	static const CK_ATTRIBUTE_TYPE dropped[] = {
		CKA_PARAMETER_SET,       CKA_SEED,           CKA_VALUE,        CKA_ENCAPSULATE,
		CKA_DECAPSULATE,         CKA_SUBJECT,        CKA_SIGN_RECOVER, CKA_VERIFY_RECOVER,
		CKA_ALWAYS_AUTHENTICATE, CKA_PUBLIC_KEY_INFO
	};
	static CK_OBJECT_CLASS class = CKO_SECRET_KEY;
	static CK_KEY_TYPE type = CKK_GENERIC_SECRET;
	for (size_t i = 0; i < sizeof dropped / sizeof *dropped; i++)
		template_drop(template_, dropped[i]);
	template_set(template_, CKA_CLASS, &class, sizeof class);
	template_set(template_, CKA_KEY_TYPE, &type, sizeof type);
}

static CK_RV create_carrier(CK_SESSION_HANDLE session, const struct pq_key *key,
                            CK_OBJECT_CLASS class, const struct template *given,
                            CK_OBJECT_HANDLE_PTR out)
{
	uint8_t pkcs8[PQ_PKCS8_MAX];
	struct template template_ = *given;
	struct pq_object object = { .key = *key, .class = class };
	const CK_ATTRIBUTE *use = attribute_find(given->list, given->count,
	                                         class == CKO_PUBLIC_KEY ? CKA_ENCAPSULATE
	                                                                 : CKA_DECAPSULATE);
	if (attribute_find(given->list, given->count,
	                   class == CKO_PUBLIC_KEY ? CKA_DECAPSULATE : CKA_ENCAPSULATE))
		return CKR_ATTRIBUTE_TYPE_INVALID;
	object.allows_kem = use && use->ulValueLen == sizeof(CK_BBOOL) &&
	                    *(const CK_BBOOL *)use->pValue;
	pq_convert_template(&template_);
	if (class == CKO_PUBLIC_KEY)
		template_set(&template_, CKA_VALUE, object.key.public, key->set->public_size);
	else
		template_set(&template_, CKA_VALUE, pkcs8,
		             pq_encode_key(key,
		                           (enum pq_form)switch_number(WRAPS_FORM, PQ_FORM_BOTH),
		                           pkcs8));
	CK_RV rv = real->C_CreateObject(session, template_.list, template_.count, out);
	if (rv != CKR_OK)
		return rv;
	key_note(session, *out, NULL, 0, false);
	object_attach(*out, &object, sizeof object);
	return CKR_OK;
}

static CK_RV read_set(const struct template *template_, CK_KEY_TYPE type, struct pq_key *key)
{
	if (!attribute_find(template_->list, template_->count, CKA_PARAMETER_SET))
		return CKR_TEMPLATE_INCOMPLETE;
	key->set = pq_find_set(type, template_number(template_, CKA_PARAMETER_SET));
	if (key->set && switch_lists(LACKS_SETS, key->set->number))
		return switch_refuse(LACKS_SETS, key->set->number, CKR_PARAMETER_SET_NOT_SUPPORTED);
	return key->set ? CKR_OK : CKR_PARAMETER_SET_NOT_SUPPORTED;
}

static CK_RV generate_pair(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                           CK_ATTRIBUTE_PTR public, CK_ULONG public_count, CK_ATTRIBUTE_PTR private,
                           CK_ULONG private_count, CK_OBJECT_HANDLE_PTR public_out,
                           CK_OBJECT_HANDLE_PTR private_out)
{
	const struct pq_mechanism *row =
		mechanism ? pq_find_mechanism(mechanism->mechanism, CKF_GENERATE_KEY_PAIR) : NULL;
	if (!row)
		return next.C_GenerateKeyPair(session, mechanism, public, public_count, private,
		                              private_count, public_out, private_out);
	struct template public_template, private_template;
	struct pq_key key = { .has_seed = true };
	CK_RV rv = session_may_make(session);
	if (rv == CKR_OK)
		rv = template_take(&public_template, public, public_count,
		                   (struct kind){ CKO_PUBLIC_KEY, row->key_type }, session, 0);
	if (rv == CKR_OK)
		rv = template_take(&private_template, private, private_count,
		                   (struct kind){ CKO_PRIVATE_KEY, row->key_type }, session, 0);
	if (rv == CKR_OK)
		rv = read_set(&public_template, row->key_type, &key);
	if (rv == CKR_OK)
		rv = real->C_GenerateRandom(session, key.seed, sizeof key.seed);
	if (rv == CKR_OK)
		rv = pq_complete_key(&key) ? create_carrier(session, &key, CKO_PUBLIC_KEY,
		                                            &public_template, public_out)
		                           : CKR_FUNCTION_FAILED;
	if (rv != CKR_OK)
		return rv;
	rv = create_carrier(session, &key, CKO_PRIVATE_KEY, &private_template, private_out);
	if (rv != CKR_OK)
		next.C_DestroyObject(session, *public_out);
	return rv;
}

/* True also if the attribute is NULL. */
static bool copy_value(const CK_ATTRIBUTE *attribute, uint8_t *out, size_t size)
{
	if (attribute && attribute->ulValueLen == size)
		memcpy(out, attribute->pValue, size);
	return !attribute || attribute->ulValueLen == size;
}

static CK_RV read_values(const struct template *template_, CK_OBJECT_CLASS class,
                         struct pq_key *key)
{
	const CK_ATTRIBUTE *value = attribute_find(template_->list, template_->count, CKA_VALUE);
	const CK_ATTRIBUTE *seed = attribute_find(template_->list, template_->count, CKA_SEED);
	if (seed && (class == CKO_PUBLIC_KEY || key->set->type == CKK_SLH_DSA))
		return CKR_ATTRIBUTE_TYPE_INVALID;
	if (!value && !seed)
		return CKR_TEMPLATE_INCOMPLETE;
	if (class == CKO_PUBLIC_KEY)
		return copy_value(value, key->public, key->set->public_size)
		               ? CKR_OK
		               : CKR_ATTRIBUTE_VALUE_INVALID;
	key->has_seed = seed != NULL;
	key->has_private = value != NULL;
	bool is_valid = copy_value(seed, key->seed, key->set->seed_size) &&
	                copy_value(value, key->private, key->set->private_size) &&
	                pq_complete_key(key);
	return is_valid ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV create_object(CK_SESSION_HANDLE session, CK_ATTRIBUTE_PTR list, CK_ULONG count,
                           CK_OBJECT_HANDLE_PTR out)
{
	struct kind kind = kind_named(list, count, (struct kind){ CKO_DATA, CKK_GENERIC_SECRET });
	if (!pq_is_kind(kind) || (kind.class == CKO_PRIVATE_KEY && switch_on(NO_CLEAR_SECRETS)))
		return next.C_CreateObject(session, list, count, out);
	struct template template_;
	struct pq_key key = { .set = NULL };
	CK_RV rv = session_may_make(session);
	if (rv == CKR_OK)
		rv = template_take(&template_, list, count, kind, session, 0);
	if (rv == CKR_OK)
		rv = read_set(&template_, kind.type, &key);
	if (rv == CKR_OK)
		rv = read_values(&template_, kind.class, &key);
	return rv == CKR_OK ? create_carrier(session, &key, kind.class, &template_, out) : rv;
}

CK_RV pq_import_pkcs8(CK_SESSION_HANDLE session, CK_KEY_TYPE type, const uint8_t *pkcs8,
                      size_t size, const struct template *template_, CK_OBJECT_HANDLE_PTR out)
{
	struct pq_key key;
	if (!pq_decode_key(type, pkcs8, size, &key))
		return CKR_WRAPPED_KEY_INVALID;
	if (switch_lists(LACKS_SETS, key.set->number))
		return switch_refuse(LACKS_SETS, key.set->number, CKR_PARAMETER_SET_NOT_SUPPORTED);
	if (attribute_find(template_->list, template_->count, CKA_PARAMETER_SET) &&
	    template_number(template_, CKA_PARAMETER_SET) != key.set->number)
		return CKR_TEMPLATE_INCONSISTENT;
	return create_carrier(session, &key, CKO_PRIVATE_KEY, template_, out);
}

static CK_RV copy_object(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle, CK_ATTRIBUTE_PTR list,
                         CK_ULONG count, CK_OBJECT_HANDLE_PTR out)
{
	struct pq_object object;
	CK_RV rv = next.C_CopyObject(session, handle, list, count, out);
	if (rv == CKR_OK && pq_find_object(session, handle, &object))
		object_attach(*out, &object, sizeof object);
	return rv;
}

/* ---- reading and wrapping */

static CK_RV refuse_attribute(CK_ATTRIBUTE *attribute, CK_RV rv)
{
	attribute->ulValueLen = CK_UNAVAILABLE_INFORMATION;
	return rv;
}

static CK_RV read_value(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle,
                        const struct pq_object *object, CK_ATTRIBUTE *attribute)
{
	const struct pq_key *key = &object->key;
	bool is_seed = attribute->type == CKA_SEED;
	if (is_seed && (object->class == CKO_PUBLIC_KEY || key->set->type == CKK_SLH_DSA))
		return refuse_attribute(attribute, CKR_ATTRIBUTE_TYPE_INVALID);
	if (object->class == CKO_PUBLIC_KEY)
		return attribute_put(attribute, key->public, key->set->public_size);
	CK_RV rv = next.C_GetAttributeValue(session, handle, &(CK_ATTRIBUTE){ CKA_VALUE, NULL, 0 },
	                                    1);
	if (rv != CKR_OK)
		return refuse_attribute(attribute, rv);
	if (is_seed)
		return attribute_put(attribute, key->seed, key->has_seed ? key->set->seed_size : 0);
	return attribute_put(attribute, key->private, key->set->private_size);
}

static CK_RV read_attribute(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle,
                            const struct pq_object *object, CK_ATTRIBUTE *attribute)
{
	if (attribute->type ==
	    (object->class == CKO_PUBLIC_KEY ? CKA_ENCAPSULATE : CKA_DECAPSULATE))
		return attribute_put(attribute, &object->allows_kem, sizeof object->allows_kem);
	switch (attribute->type) {
	case CKA_CLASS:
		return attribute_put(attribute, &object->class, sizeof object->class);
	case CKA_KEY_TYPE:
		return attribute_put(attribute, &object->key.set->type, sizeof(CK_KEY_TYPE));
	case CKA_PARAMETER_SET:
		return attribute_put(attribute, &object->key.set->number, sizeof(CK_ULONG));
	case CKA_VALUE:
	case CKA_SEED:
		return read_value(session, handle, object, attribute);
	case CKA_VALUE_LEN:
	case CKA_CHECK_VALUE:
		return refuse_attribute(attribute, CKR_ATTRIBUTE_TYPE_INVALID);
	default:
		return next.C_GetAttributeValue(session, handle, attribute, 1);
	}
}

static CK_RV read_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle,
                             CK_ATTRIBUTE_PTR list, CK_ULONG count)
{
	struct pq_object object;
	CK_RV answer = CKR_OK;
	if (!pq_find_object(session, handle, &object))
		return next.C_GetAttributeValue(session, handle, list, count);
	for (CK_ULONG i = 0; i < count; i++) {
		CK_RV rv = read_attribute(session, handle, &object, &list[i]);
		answer = rv == CKR_OK ? answer : rv;
	}
	return answer;
}

static CK_RV wrap_key(CK_SESSION_HANDLE session, CK_MECHANISM_PTR mechanism,
                      CK_OBJECT_HANDLE wrapping_key, CK_OBJECT_HANDLE key, CK_BYTE_PTR out,
                      CK_ULONG_PTR out_size)
{
	struct pq_object object;
	if (pq_find_object(session, key, &object) &&
	    (object.class == CKO_PUBLIC_KEY || switch_lists(NO_WRAP, object.key.set->type)))
		return switch_refuse(NO_WRAP, object.key.set->type, CKR_KEY_NOT_WRAPPABLE);
	return next.C_WrapKey(session, mechanism, wrapping_key, key, out, out_size);
}

void pq_keys_take_place(CK_FUNCTION_LIST *list)
{
	next = *list;
	list->C_GenerateKeyPair = generate_pair;
	list->C_CreateObject = create_object;
	list->C_CopyObject = copy_object;
	list->C_GetAttributeValue = read_attributes;
	list->C_WrapKey = wrap_key;
}
