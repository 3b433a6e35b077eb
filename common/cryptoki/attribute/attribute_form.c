#include "common/cryptoki/attribute/attribute_form.h"
#include "common/messages/bytes.h"
#include "common/cryptoki/key/curve.h"
#include "common/cryptoki/key/key_types.h"
#include "common/cryptoki/mechanism/mechanism_table.h"

static CK_KEY_TYPE type_of(const struct attribute_list *key)
{
	return (CK_KEY_TYPE)attribute_list_ulong(key, CKA_KEY_TYPE, KEY_TYPE_NONE);
}

/* Of DSA and Diffie-Hellman keys it is a number, on a curve a string of one length, of secret keys
 * the key. */
static bool value_is_number(const struct attribute_list *key)
{
	const struct key_part *part = key_type_find_part(key_type_of(key), CKO_PUBLIC_KEY,
	                                                 CKA_VALUE);
	return part && part->number && key_type_is_pair(key_type_of(key));
}

bool attribute_is_number(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type)
{
	switch (type) {
	case CKA_MODULUS:
	case CKA_PUBLIC_EXPONENT:
	case CKA_PRIVATE_EXPONENT:
	case CKA_PRIME_1:
	case CKA_PRIME_2:
	case CKA_EXPONENT_1:
	case CKA_EXPONENT_2:
	case CKA_COEFFICIENT:
	case CKA_PRIME:
	case CKA_SUBPRIME:
	case CKA_BASE:
		return true;
	case CKA_VALUE:
		return value_is_number(key);
	default:
		return false;
	}
}

static bool is_of_curve(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type)
{
	return (type == CKA_EC_PARAMS || type == CKA_EC_POINT || type == CKA_VALUE) &&
	       key_type_of(key)->layout == KEY_LAYOUT_CURVE;
}

/* "a string of CK_BYTEs representing an unsigned integer of arbitrary size, most-significant byte
 * first (e.g., the integer 32768 is represented as the 2-byte string 0x80 0x00)". There is no such
 * number as 0 in a key. */
static CK_RV number_form(struct bytes value, struct buf *out)
{
	struct bytes number = bytes_skip_zeros(value);
	buf_add(out, number.data, number.size);
	return number.size || !value.size ? CKR_OK : CKR_ATTRIBUTE_VALUE_INVALID;
}

static CK_RV curve_form(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type,
                        struct bytes value, struct buf *out)
{
	struct bytes params = attribute_list_bytes(key, CKA_EC_PARAMS);
	if (type == CKA_EC_PARAMS) {
		CK_RV rv = curve_params(value, out);
		return rv == CKR_OK && !curve_takes_key_type(value, type_of(key))
		               ? CKR_CURVE_NOT_SUPPORTED
		               : rv;
	}
	return type == CKA_EC_POINT ? curve_point_der(params, value, out)
	                            : curve_private(params, value, out);
}

static CK_RV set_form(const struct attribute_list *key, CK_ATTRIBUTE_TYPE type,
                      struct attribute_list *values)
{
	struct bytes value = attribute_list_bytes(values, type);
	struct buf form;
	if (!value.size || !(is_of_curve(key, type) || attribute_is_number(key, type)))
		return CKR_OK;
	buf_init(&form, ATTRIBUTE_SIZE_MAX);
	CK_RV rv = is_of_curve(key, type) ? curve_form(key, type, value, &form)
	                                  : number_form(value, &form);
	if (rv == CKR_OK &&
	    (form.failed || attribute_list_set(values, type, form.data, form.size) != ERR_OK))
		rv = CKR_HOST_MEMORY;
	buf_finish(&form);
	return rv;
}

/* The curve first: what the others are depends on it. */
CK_RV attributes_set_forms(const struct attribute_list *key, struct attribute_list *values)
{
	CK_RV rv = attribute_list_get(values, CKA_EC_PARAMS) ? set_form(key, CKA_EC_PARAMS, values)
	                                                     : CKR_OK;
	for (size_t i = 0; rv == CKR_OK && i < values->count; i++)
		if (values->items[i]->type != CKA_EC_PARAMS)
			rv = set_form(key, (CK_ATTRIBUTE_TYPE)values->items[i]->type, values);
	return rv;
}
