/* CBC decryption with PKCS #7 padding, as plain CBC in the token and the padding removed here. Tokens differ in which paddings they accept, and some
 * report a wrong one like a failure of the device, which takes longer to settle. */
#pragma once
#include "base/buf.h"
#include "wire/cryptoki.h"

/* The mechanism without padding; 0 if `type` is no CBC mode with padding. */
CK_MECHANISM_TYPE unpad_find_mechanism(CK_MECHANISM_TYPE type);
/* Removes the padding from whole blocks (RFC 5652, 6.3), in a time that does not depend on its bytes. CKR_ENCRYPTED_DATA_INVALID. */
CK_RV unpad_remove(struct buf *plain, size_t block_size);
