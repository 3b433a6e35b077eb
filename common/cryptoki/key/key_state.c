#include "common/cryptoki/key/key_state.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/key_types.h"

const struct key_use_flag key_use_flags[KEY_USE_FLAG_COUNT] = {
	{ CKF_ENCRYPT, CKA_ENCRYPT },
	{ CKF_DECRYPT, CKA_DECRYPT },
	{ CKF_SIGN, CKA_SIGN },
	{ CKF_VERIFY, CKA_VERIFY },
	{ CKF_WRAP, CKA_WRAP },
	{ CKF_UNWRAP, CKA_UNWRAP },
	{ CKF_SIGN_RECOVER, CKA_SIGN_RECOVER },
	{ CKF_VERIFY_RECOVER, CKA_VERIFY_RECOVER },
	{ CKF_DERIVE, CKA_DERIVE },
	{ CKF_ENCAPSULATE, CKA_ENCAPSULATE },
	{ CKF_DECAPSULATE, CKA_DECAPSULATE },
};

bool key_is_producing(const struct attribute_list *key)
{
	static const CK_ATTRIBUTE_TYPE uses[] = { KEY_PRODUCING_USES };
	for (size_t i = 0; i < sizeof uses / sizeof *uses; i++)
		if (attribute_list_bool(key, uses[i], false))
			return true;
	return false;
}

bool key_is_stored_or_copy(const struct attribute_list *key)
{
	return attribute_list_bool(key, CKA_TOKEN, false) ||
	       attribute_list_get(key, CKA_CRATON_COPY_SOURCE);
}

bool key_allows_mechanism(const struct attribute_list *key, CK_MECHANISM_TYPE mechanism)
{
	const Craton__Attribute *allowed = attribute_list_get(key, CKA_ALLOWED_MECHANISMS);
	if (!allowed || !allowed->value.len)
		return true;

	for (size_t i = 0; i < allowed->value.len / CANONICAL_ULONG_SIZE; i++)
		if (canonical_get(allowed->value.data + (i * CANONICAL_ULONG_SIZE)) == mechanism)
			return true;
	return false;
}

const Craton__Attribute *key_find_link(const struct attribute_list *key)
{
	const Craton__Attribute *link = attribute_list_get(key, CKA_ID);
	if (!link || link->value.len == 0 ||
	    attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY)
		link = attribute_list_get(key, CKA_LABEL);
	return link && link->value.len ? link : NULL;
}

/* ---- implied attributes */

#define IMPLIED(type_, bytes, size) \
	{ \
		.base = PROTOBUF_C_MESSAGE_INIT(&craton__attribute__descriptor), .type = (type_), \
		.value = { \
			(size), \
			(bytes) \
		} \
	}

static uint8_t zeros[CANONICAL_ULONG_SIZE], one[] = { 1 };

static const Craton__Attribute no_validation = IMPLIED(CKA_OBJECT_VALIDATION_FLAGS, zeros,
                                                       sizeof zeros);
static const Craton__Attribute has_period = IMPLIED(CKA_CRATON_HAS_PERIOD, one, 1);

/* Indexed by the flag's value. */
static const Craton__Attribute encapsulate[] = { IMPLIED(CKA_ENCAPSULATE, zeros, 1),
	                                         IMPLIED(CKA_ENCAPSULATE, one, 1) };
static const Craton__Attribute decapsulate[] = { IMPLIED(CKA_DECAPSULATE, zeros, 1),
	                                         IMPLIED(CKA_DECAPSULATE, one, 1) };

static const Craton__Attribute *find_implied(const struct attribute_list *object,
                                             CK_ATTRIBUTE_TYPE type)
{
	CK_OBJECT_CLASS class = attribute_list_ulong(object, CKA_CLASS, CKO_DATA);
	const struct key_type *key_type = key_type_of(object);
	bool is_key = class == CKO_PUBLIC_KEY || class == CKO_PRIVATE_KEY ||
	              class == CKO_SECRET_KEY;
	if (!is_key || key_type->layout == KEY_LAYOUT_OPAQUE ||
	    key_type_is_pair(key_type) == (class == CKO_SECRET_KEY))
		return NULL;
	if (type == CKA_ENCAPSULATE)
		return class == CKO_PUBLIC_KEY
		               ? &encapsulate[(key_type->uses & CKF_ENCAPSULATE) != 0]
		               : NULL;
	if (type == CKA_DECAPSULATE)
		return class == CKO_PRIVATE_KEY
		               ? &decapsulate[(key_type->uses & CKF_DECAPSULATE) != 0]
		               : NULL;
	return &no_validation;
}

const Craton__Attribute *attribute_get_or_implied(const struct attribute_list *object,
                                                  CK_ATTRIBUTE_TYPE type)
{
	if (type == CKA_CRATON_HAS_PERIOD && key_period_is_running(object))
		return &has_period;

	const Craton__Attribute *stored = attribute_list_get(object, type);
	bool may_be_implied = type == CKA_ENCAPSULATE || type == CKA_DECAPSULATE ||
	                      type == CKA_OBJECT_VALIDATION_FLAGS;
	return stored || !may_be_implied ? stored : find_implied(object, type);
}

bool attribute_is_true(const struct attribute_list *object, CK_ATTRIBUTE_TYPE type)
{
	const Craton__Attribute *flag = attribute_get_or_implied(object, type);
	return flag && flag->value.len && flag->value.data[0];
}
