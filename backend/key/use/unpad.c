#include "backend/key/use/operate.h"
#include "common/base/secret.h"

CK_MECHANISM_TYPE unpad_find_mechanism(CK_MECHANISM_TYPE type)
{
	switch (type) {
	case CKM_AES_CBC_PAD:
		return CKM_AES_CBC;
	case CKM_DES_CBC_PAD:
		return CKM_DES_CBC;
	case CKM_DES3_CBC_PAD:
		return CKM_DES3_CBC;
	case CKM_CAMELLIA_CBC_PAD:
		return CKM_CAMELLIA_CBC;
	case CKM_ARIA_CBC_PAD:
		return CKM_ARIA_CBC;
	case CKM_SEED_CBC_PAD:
		return CKM_SEED_CBC;
	default:
		return 0;
	}
}

/* Returns all ones if a < b, and otherwise 0. It has no branch, so its time reveals nothing. Both
 * numbers must be below 2^31. */
static uint32_t mask_if_less(uint32_t a, uint32_t b)
{
	return 0U - ((a - b) >> 31);
}

CK_RV unpad_remove(struct buf *plain, size_t block_size)
{
	if (plain->size < block_size)
		return CKR_ENCRYPTED_DATA_INVALID;

	uint32_t count = plain->data[plain->size - 1],
		 wrong = mask_if_less(count, 1) | mask_if_less((uint32_t)block_size, count);
	for (uint32_t i = 0; i < block_size; i++)
		wrong |= mask_if_less(i, count) & (plain->data[plain->size - 1 - i] ^ count);
	if (wrong)
		return CKR_ENCRYPTED_DATA_INVALID;

	plain->size -= count;
	secret_wipe(plain->data + plain->size, count);
	return CKR_OK;
}
