/* The flags of a stored key that can read differently for a client with limited rights
 * (node/rules/rights.h). Only a node knows their values for a client. */
#pragma once
#include "common/cryptoki/key/key_state.h"

static inline bool attribute_depends_on_rights(uint64_t type)
{
	for (size_t i = 0; i < KEY_USE_FLAG_COUNT; i++)
		if (key_use_flags[i].type == type)
			return true;

	return type == CKA_SENSITIVE || type == CKA_EXTRACTABLE || type == CKA_COPYABLE ||
	       type == CKA_LOCAL;
}
