/* AES key wrap with padding (RFC 5649), computed by the node. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"

#define RFC5649_KEY_SIZE 32

/* The size of a value with zeros up to a multiple of eight bytes; its wrapping has eight more. */
size_t rfc5649_pad_size(size_t size);

/* Adds the wrapping of a value that is not empty to `out`. CKR_HOST_MEMORY. */
CK_RV rfc5649_wrap(const struct secret *key, struct bytes value, struct buf *out);
/* The caller destroys `*out`. CKR_ENCRYPTED_DATA_INVALID, CKR_HOST_MEMORY. */
CK_RV rfc5649_unwrap(const struct secret *key, struct bytes wrapped, struct secret **out);

/* Wraps under a key in a token, which encrypts six blocks with CKM_AES_ECB for every eight bytes.
 * The token's codes. */
CK_RV rfc5649_wrap_by_ecb(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                          struct bytes value, struct buf *out);
