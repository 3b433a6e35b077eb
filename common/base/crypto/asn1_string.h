/* The contents of an ASN1_STRING, with every version of OpenSSL. */
#pragma once
#include "common/base/crypto/digest.h"
#include <openssl/asn1.h>
#include <openssl/opensslv.h>

/* The bytes belong to `string`. */
static inline struct bytes asn1_string_get_bytes(const ASN1_STRING *string)
{
#if OPENSSL_VERSION_PREREQ(4, 1)
	size_t size = ASN1_STRING_get_length(string);
#else
	size_t size = (size_t)ASN1_STRING_length(string);
#endif
	return (struct bytes){ ASN1_STRING_get0_data(string), size };
}
