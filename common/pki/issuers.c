#include "common/pki/issuers.h"
#include "common/base/crypto/asn1_string.h"
#include <openssl/x509v3.h>
#include <string.h>

#define MARK_SIZE 8

static void add_mark(struct issuer_marks *marks, const X509_NAME *name,
                     const ASN1_OCTET_STRING *key_id)
{
	const unsigned char *der = (const unsigned char *)"";
	size_t size = 0;
	if (!key_id)
		X509_NAME_get0_der(name, &der, &size);

	struct bytes marked = key_id ? asn1_string_get_bytes(key_id) : (struct bytes){ der, size };
	uint8_t hash[SHA256_SIZE];
	sha256(&marked, 1, hash);
	memcpy(marks->bytes + marks->size, hash, MARK_SIZE);
	marks->size += MARK_SIZE;
}

struct issuer_marks issuers_mark_chain(const pki_certificates *chain)
{
	struct issuer_marks marks = { .size = 0 };
	for (int i = 0; i < sk_X509_num(chain) && marks.size < sizeof marks.bytes; i++)
		add_mark(&marks, X509_get_issuer_name(sk_X509_value(chain, i)),
		         X509_get0_authority_key_id(sk_X509_value(chain, i)));
	return marks;
}

struct issuer_marks issuers_mark_authority(X509 *authority)
{
	struct issuer_marks marks = { .size = 0 };
	add_mark(&marks, X509_get_subject_name(authority), X509_get0_subject_key_id(authority));
	add_mark(&marks, X509_get_subject_name(authority), NULL);
	return marks;
}

bool issuers_match(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
	for (size_t i = 0; i + MARK_SIZE <= a.len; i += MARK_SIZE)
		for (size_t j = 0; j + MARK_SIZE <= b.len; j += MARK_SIZE)
			if (memcmp(a.data + i, b.data + j, MARK_SIZE) == 0)
				return true;
	return false;
}
