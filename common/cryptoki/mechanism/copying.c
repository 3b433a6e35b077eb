#include "common/cryptoki/mechanism/copying.h"
#include <stddef.h>

const CK_MECHANISM_TYPE copying_mechanisms[COPYING_MECHANISM_COUNT] = {
	CKM_CONCATENATE_BASE_AND_KEY, CKM_CONCATENATE_BASE_AND_DATA, CKM_CONCATENATE_DATA_AND_BASE,
	CKM_XOR_BASE_AND_DATA,        CKM_EXTRACT_KEY_FROM_KEY,
};

bool mechanism_copies_key(CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < COPYING_MECHANISM_COUNT; i++)
		if (copying_mechanisms[i] == type)
			return true;
	return false;
}
