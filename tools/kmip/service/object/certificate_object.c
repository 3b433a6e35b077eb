/* The Certificate (KMIP 1.4, 2.2.1). It is a data object in the slot, and Get returns its bytes
 * unchanged. The attributes that follow from its content (3.8 to 3.16) are stored with it, so that
 * a search reads no values. */
#include "common/base/array.h"
#include "common/base/crypto/asn1_string.h"
#include "tools/kmip/service/message/key_block.h"
#include "tools/kmip/service/object/managed_type.h"
#include <openssl/err.h>
#include <openssl/x509v3.h>

#define CERTIFICATE_TYPE_X509 1

/* The bytes of alternative names in one attribute. Further names are only in the certificate, so
 * that the record has space for the client's attributes. */
#define ALTERNATIVE_NAMES_SIZE_MAX 2048

/* The fields that occur only within the attributes of certificates. */
enum certificate_tag {
	TAG_CERTIFICATE_ISSUER_ALTERNATIVE_NAME = TAG_BASE + 0x16,
	TAG_CERTIFICATE_ISSUER_DISTINGUISHED_NAME,
	TAG_CERTIFICATE_SUBJECT_ALTERNATIVE_NAME = TAG_BASE + 0x1b,
	TAG_CERTIFICATE_SUBJECT_DISTINGUISHED_NAME,
	TAG_ISSUER = TAG_BASE + 0x3b,
	TAG_SERIAL_NUMBER = TAG_BASE + 0x87,
	TAG_ISSUER_ALTERNATIVE_NAME = TAG_BASE + 0xb1,
	TAG_SUBJECT_ALTERNATIVE_NAME = TAG_BASE + 0xb3,
};

/* An attribute that names the subject or the issuer. KMIP 1.0 has them as text, and later versions
 * in DER. */
static const struct party_attribute {
	enum attribute_kind kind;
	bool is_subject, is_text;
	uint32_t name_tag, alternative_tag;
} party_attributes[] = {
	{ ATTRIBUTE_CERTIFICATE_SUBJECT, true, true, TAG_CERTIFICATE_SUBJECT_DISTINGUISHED_NAME,
	  TAG_CERTIFICATE_SUBJECT_ALTERNATIVE_NAME },
	{ ATTRIBUTE_CERTIFICATE_ISSUER, false, true, TAG_CERTIFICATE_ISSUER_DISTINGUISHED_NAME,
	  TAG_CERTIFICATE_ISSUER_ALTERNATIVE_NAME },
	{ ATTRIBUTE_X509_SUBJECT, true, false, TAG_SUBJECT_DISTINGUISHED_NAME,
	  TAG_SUBJECT_ALTERNATIVE_NAME },
	{ ATTRIBUTE_X509_ISSUER, false, false, TAG_ISSUER_DISTINGUISHED_NAME,
	  TAG_ISSUER_ALTERNATIVE_NAME },
};

/* OpenSSL's number for each Digital Signature Algorithm (9.1.3.2.7). */
static const int signature_nids[] = {
	[0x01] = NID_md2WithRSAEncryption,
	[0x02] = NID_md5WithRSAEncryption,
	[0x03] = NID_sha1WithRSAEncryption,
	[0x04] = NID_sha224WithRSAEncryption,
	[0x05] = NID_sha256WithRSAEncryption,
	[0x06] = NID_sha384WithRSAEncryption,
	[0x07] = NID_sha512WithRSAEncryption,
	[0x08] = NID_rsassaPss,
	[0x09] = NID_dsaWithSHA1,
	[0x0a] = NID_dsa_with_SHA224,
	[0x0b] = NID_dsa_with_SHA256,
	[0x0c] = NID_ecdsa_with_SHA1,
	[0x0d] = NID_ecdsa_with_SHA224,
	[0x0e] = NID_ecdsa_with_SHA256,
	[0x0f] = NID_ecdsa_with_SHA384,
	[0x10] = NID_ecdsa_with_SHA512,
};

/* Appends the output of an i2d function as a Byte String, and frees it. */
static void add_der(struct buf *out, uint32_t tag, uint8_t *der, int size)
{
	if (size > 0)
		ttlv_add_bytes(out, tag, TTLV_BYTES, (struct bytes){ der, (size_t)size });
	else
		out->failed = true;

	OPENSSL_free(der);
}

static void add_name_der(struct buf *out, uint32_t tag, const X509_NAME *name)
{
	uint8_t *der = NULL;
	int size = i2d_X509_NAME(name, &der);

	add_der(out, tag, der, size);
}

static void add_name_text(struct buf *out, uint32_t tag, const X509_NAME *name)
{
	BIO *memory = BIO_new(BIO_s_mem());
	char *text = NULL;

	if (memory && X509_NAME_print_ex(memory, name, 0, XN_FLAG_RFC2253) >= 0) {
		long size = BIO_get_mem_data(memory, &text);
		ttlv_add_bytes(out, tag, TTLV_TEXT, (struct bytes){ text, (size_t)size });
	} else {
		out->failed = true;
	}

	BIO_free(memory);
}

/* The text form has only the kinds of name that are text in the certificate. */
static void add_alternative_name(struct buf *out, const struct party_attribute *party,
                                 const GENERAL_NAME *name)
{
	if (!party->is_text) {
		uint8_t *der = NULL;
		int size = i2d_GENERAL_NAME(name, &der);
		add_der(out, party->alternative_tag, der, size);
	} else if (name->type == GEN_DNS || name->type == GEN_EMAIL || name->type == GEN_URI) {
		struct bytes text = asn1_string_get_bytes(name->d.ia5);
		ttlv_add_bytes(out, party->alternative_tag, TTLV_TEXT, text);
	}
}

static void describe_party(struct buf *list, const X509 *certificate,
                           const struct party_attribute *party)
{
	const X509_NAME *name = X509_get_issuer_name(certificate);
	int extension = NID_issuer_alt_name;
	if (party->is_subject) {
		name = X509_get_subject_name(certificate);
		extension = NID_subject_alt_name;
	}

	struct attribute_frame frame = attribute_begin(list, party->kind);
	if (party->is_text)
		add_name_text(list, party->name_tag, name);
	else
		add_name_der(list, party->name_tag, name);

	GENERAL_NAMES *names = X509_get_ext_d2i(certificate, extension, NULL, NULL);
	size_t end = list->size + ALTERNATIVE_NAMES_SIZE_MAX;
	for (int i = 0; i < sk_GENERAL_NAME_num(names) && list->size < end; i++)
		add_alternative_name(list, party, sk_GENERAL_NAME_value(names, i));
	GENERAL_NAMES_free(names);

	attribute_end(list, frame);
}

static void describe_identifier_der(struct buf *list, const X509 *certificate)
{
	uint8_t *serial = NULL;
	int size = i2d_ASN1_INTEGER(X509_get0_serialNumber(certificate), &serial);

	struct attribute_frame frame = attribute_begin(list, ATTRIBUTE_X509_IDENTIFIER);
	add_name_der(list, TAG_ISSUER_DISTINGUISHED_NAME, X509_get_issuer_name(certificate));
	add_der(list, TAG_CERTIFICATE_SERIAL_NUMBER, serial, size);
	attribute_end(list, frame);
}

static void describe_identifier_text(struct buf *list, const X509 *certificate)
{
	BIGNUM *number = ASN1_INTEGER_to_BN(X509_get0_serialNumber(certificate), NULL);
	char *serial = number ? BN_bn2hex(number) : NULL;

	BN_free(number);
	if (!serial) {
		list->failed = true;
		return;
	}

	struct attribute_frame frame = attribute_begin(list, ATTRIBUTE_CERTIFICATE_IDENTIFIER);
	add_name_text(list, TAG_ISSUER, X509_get_issuer_name(certificate));
	ttlv_add_text(list, TAG_SERIAL_NUMBER, serial);
	attribute_end(list, frame);

	OPENSSL_free(serial);
}

/* The client's own values stay, because KMIP has several algorithms for one EC key. */
static void describe_public_key(struct buf *list, const EVP_PKEY *key)
{
	if (!attribute_get_value(list, ATTRIBUTE_LENGTH).type)
		attribute_set_number(list, ATTRIBUTE_LENGTH, EVP_PKEY_get_bits(key));

	if (attribute_get_value(list, ATTRIBUTE_ALGORITHM).type)
		return;
	if (EVP_PKEY_is_a(key, "RSA") || EVP_PKEY_is_a(key, "RSA-PSS"))
		attribute_set_number(list, ATTRIBUTE_ALGORITHM, ALGORITHM_RSA);
	else if (EVP_PKEY_is_a(key, "EC"))
		attribute_set_number(list, ATTRIBUTE_ALGORITHM, ALGORITHM_ECDSA);
}

static void describe_content(struct buf *list, const X509 *certificate)
{
	describe_identifier_text(list, certificate);
	describe_identifier_der(list, certificate);
	for (size_t i = 0; i < COUNT(party_attributes); i++)
		describe_party(list, certificate, &party_attributes[i]);

	for (size_t i = 1; i < COUNT(signature_nids); i++)
		if (signature_nids[i] == X509_get_signature_nid(certificate))
			attribute_set_number(list, ATTRIBUTE_SIGNATURE_ALGORITHM, (int64_t)i);

	const EVP_PKEY *key = X509_get0_pubkey(certificate);
	if (key)
		describe_public_key(list, key);
}

/* Returns false unless `der` is exactly one X.509 certificate. */
static bool derive_attributes(struct buf *list, struct bytes der)
{
	const uint8_t *end = der.data;
	X509 *certificate = d2i_X509(NULL, &end, (long)der.size);
	bool is_valid = certificate && end == (const uint8_t *)der.data + der.size;

	if (is_valid)
		describe_content(list, certificate);

	/* The thread's TLS connection would take a queued error for its own. */
	X509_free(certificate);
	ERR_clear_error();

	return is_valid;
}

static enum reason take_certificate(struct batch_item *call, struct ttlv given,
                                    struct kmip_draft *draft)
{
	struct buf *list = &draft->object->attributes;
	int64_t type = ttlv_find_number(given, TAG_CERTIFICATE_TYPE, 0);

	if (!type)
		return call_fail(call, REASON_INVALID_FIELD, "the Certificate Type is missing");
	if (type != CERTIFICATE_TYPE_X509 && !draft->is_imported)
		return call_fail(call, REASON_FEATURE_NOT_SUPPORTED,
		                 "this server stores only X.509 certificates");

	enum reason reason = managed_type_take_value(call, ttlv_find(given, TAG_CERTIFICATE_VALUE),
	                                             draft);
	if (reason)
		return reason;
	if (!derive_attributes(list, draft->plan.value) && !draft->is_imported)
		return call_fail(call, REASON_INVALID_FIELD,
		                 "the Certificate Value is not one X.509 certificate in DER");

	attribute_set_number(list, ATTRIBUTE_CERTIFICATE_TYPE, type);
	attribute_set_number(list, ATTRIBUTE_CERTIFICATE_LENGTH, (int64_t)draft->plan.value.size);
	draft->plan.class = CKO_DATA;

	return REASON_NONE;
}

static enum reason write_certificate(struct batch_item *call, struct kmip_object *object)
{
	int64_t format = key_block_choose_format(call, object);
	if (format != KEY_FORMAT_RAW && format != KEY_FORMAT_X509)
		return call_fail(call, REASON_KEY_FORMAT_NOT_SUPPORTED,
		                 "a certificate is returned only as it was registered");

	enum reason reason = managed_type_require_value(call, object);
	if (reason)
		return reason;

	ttlv_add_number(call->reply, TAG_CERTIFICATE_TYPE, TTLV_ENUMERATION,
	                attribute_get_number(&object->attributes, ATTRIBUTE_CERTIFICATE_TYPE, 0));
	ttlv_add_bytes(call->reply, TAG_CERTIFICATE_VALUE, TTLV_BYTES,
	               (struct bytes){ object->value.data, object->value.size });

	return REASON_NONE;
}

const struct managed_type managed_certificate = {
	.number = OBJECT_CERTIFICATE,
	.tag = TAG_CERTIFICATE,
	.is_public = true,
	.take = take_certificate,
	.write = write_certificate,
};
