/* A private key of ML-DSA, ML-KEM or SLH-DSA from a file: its seed, its expanded form, or both (RFC
 * 9881, 6). */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/secret.h"
#include "common/cryptoki/parameter_set.h"

struct private_value {
	const struct parameter_set *set; /* NULL: no key */
	struct secret *seed, *expanded;  /* at least one of them */
};

/* From the content of the privateKey of PKCS #8, for a key that OpenSSL cannot decode. False if it
 * has none of the forms. */
bool private_value_parse(const struct parameter_set *set, struct bytes content,
                         struct private_value *out);
/* False for a key of another type. */
bool private_value_read_key(const EVP_PKEY *key, struct private_value *out);
bool private_value_is_equal(const struct private_value *a, const struct private_value *b);
/* Call it after a failure, too. */
void private_value_finish(struct private_value *value);
