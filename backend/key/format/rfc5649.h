/* AES key wrap with padding (RFC 5649), computed by the node instead of by a token's key wrap
 * mechanism. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/cryptoki.h"

/* The size in bytes of the AES key that rfc5649_wrap and rfc5649_unwrap take. */
#define RFC5649_KEY_SIZE 32

/* Returns `size` rounded up to a multiple of eight bytes. The wrapped value is eight bytes longer
 * than that. */
size_t rfc5649_pad_size(size_t size);

/* Wraps `value`, which must not be empty, under `key`, and appends the result to `out`. Returns
 * CKR_HOST_MEMORY on any failure. */
CK_RV rfc5649_wrap(const struct secret *key, struct bytes value, struct buf *out);

/* Unwraps `wrapped` with `key`. On success the caller destroys *out. Returns
 * CKR_ENCRYPTED_DATA_INVALID if the integrity check fails, or CKR_HOST_MEMORY. */
CK_RV rfc5649_unwrap(const struct secret *key, struct bytes wrapped, struct secret **out);

/* Wraps `value` under the token's AES key `key`, and appends the result to `out`. The node runs the
 * algorithm, and the token encrypts each block with CKM_AES_ECB. That takes six encryptions for
 * every eight bytes. Returns the token's code, CKR_KEY_SIZE_RANGE if a value of this size cannot be
 * wrapped, or CKR_HOST_MEMORY. */
CK_RV rfc5649_wrap_by_ecb(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE key,
                          struct bytes value, struct buf *out);
