#include "wire/encoding/key_state.h"

bool key_is_producing(const struct attribute_list *key)
{
	static const CK_ATTRIBUTE_TYPE uses[] = { KEY_PRODUCING_USES };
	for (size_t i = 0; i < sizeof uses / sizeof *uses; i++)
		if (attribute_list_bool(key, uses[i], false))
			return true;
	return false;
}
