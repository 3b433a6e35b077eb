#include "wire/encoding/key_state.h"

bool key_is_producing(const struct attribute_list *key)
{
	static const CK_ATTRIBUTE_TYPE uses[] = { KEY_PRODUCING_USES };
	for (size_t i = 0; i < sizeof uses / sizeof *uses; i++)
		if (attribute_list_bool(key, uses[i], false))
			return true;
	return false;
}

const Craton__Attribute *key_find_link(const struct attribute_list *key)
{
	const Craton__Attribute *link = attribute_list_get(key, CKA_ID);
	if (!link || link->value.len == 0 || attribute_list_ulong(key, CKA_CLASS, CKO_DATA) == CKO_SECRET_KEY)
		link = attribute_list_get(key, CKA_LABEL);
	return link && link->value.len ? link : NULL;
}
