/* The signing requests that may be passed to a company's PKI. */
#include "common/base/array.h"
#include "common/pki/csr.h"
#include "tests/check.h"
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509v3.h>

#define OWN_NAME "craton:node:a"

static const struct identity node = { IDENTITY_NODE, "a" };

static EVP_PKEY *generate_pss_key(void)
{
	EVP_PKEY *key = NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "RSA-PSS", NULL);
	CU_ASSERT_TRUE(EVP_PKEY_keygen_init(context) == 1 && EVP_PKEY_generate(context, &key) == 1);
	EVP_PKEY_CTX_free(context);
	return key;
}

static void only_the_first_request_of_a_text_is_rebuilt_with_any_key(void)
{
	EVP_PKEY *keys[] = { EVP_EC_gen("P-256"), EVP_EC_gen("P-521"), EVP_RSA_gen(2048),
		             generate_pss_key(), EVP_PKEY_Q_keygen(NULL, NULL, "ED25519") };
	for (size_t i = 0; i < sizeof keys / sizeof(EVP_PKEY *); i++) {
		struct buf text;
		buf_init(&text, PKI_CSR_SIZE_MAX);
		CHECK_EQUAL(pki_csr_create(keys[i], &node, &text, NULL), ERR_OK);
		char *first = strndup((const char *)text.data, text.size);
		CHECK_EQUAL(pki_csr_create(keys[i], &(struct identity){ IDENTITY_ADMIN, "a" },
		                           &text, NULL),
		            ERR_OK);

		char *rebuilt = pki_csr_rebuild(text.data, text.size, &node);
		CU_ASSERT_STRING_EQUAL(rebuilt ? rebuilt : "", first);

		free(rebuilt);
		free(first);
		buf_finish(&text);
		EVP_PKEY_free(keys[i]);
	}
}

/* Adds `copies` extensions with these alternative names, as one more value of the attribute. */
static void add_names(X509_ATTRIBUTE *attribute, const char *names, int copies)
{
	X509_EXTENSIONS *extensions = sk_X509_EXTENSION_new_null();
	for (int i = 0; i < copies; i++)
		sk_X509_EXTENSION_push(
			extensions, X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names));

	unsigned char *der = NULL;
	int size = i2d_X509_EXTENSIONS(extensions, &der);
	CU_ASSERT_TRUE(X509_ATTRIBUTE_set1_data(attribute, V_ASN1_SEQUENCE, der, size));
	OPENSSL_free(der);
	sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
}

/* The differences of a request from one that asks only for the node's name. */
struct request_changes {
	const char *subject, *names, *second_value;
	int attribute_type, more_copies;
};

static bool is_rebuilt(struct request_changes changes)
{
	X509_ATTRIBUTE *attribute = X509_ATTRIBUTE_new();
	X509_ATTRIBUTE_set1_object(
		attribute,
		OBJ_nid2obj(changes.attribute_type ? changes.attribute_type : NID_ext_req));
	add_names(attribute, changes.names ? changes.names : "URI:" OWN_NAME,
	          1 + changes.more_copies);
	if (changes.second_value)
		add_names(attribute, changes.second_value, 1);

	EVP_PKEY *key = EVP_EC_gen("P-256");
	X509_REQ *request = X509_REQ_new();
	X509_NAME *subject = X509_NAME_new();
	const char *common_name = changes.subject ? changes.subject : OWN_NAME;
	X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8, (const uint8_t *)common_name, -1,
	                           -1, 0);
	CU_ASSERT_TRUE(X509_REQ_set_subject_name(request, subject) &&
	               X509_REQ_add1_attr(request, attribute) &&
	               X509_REQ_set_pubkey(request, key) &&
	               X509_REQ_sign(request, key, EVP_sha256()));

	unsigned char *der = NULL;
	size_t size = (size_t)i2d_X509_REQ(request, &der);
	bool is_accepted = pki_csr_is_for(der, size, &node);

	OPENSSL_free(der);
	X509_NAME_free(subject);
	X509_ATTRIBUTE_free(attribute);
	X509_REQ_free(request);
	EVP_PKEY_free(key);
	return is_accepted;
}

static void request_with_anything_beyond_its_name_is_refused(void)
{
	static const struct request_changes refused[] = {
		{ .subject = "login.example.org" },
		{ .subject = "craton:node:A" },
		{ .subject = OWN_NAME " " },
		{ .names = "URI:" OWN_NAME ",DNS:login.example.org" },
		{ .second_value = "DNS:a-longer-name.example.org" },
		{ .attribute_type = NID_ms_ext_req },
		{ .attribute_type = NID_pkcs9_unstructuredName },
		{ .more_copies = 1 },
	};

	CU_ASSERT_TRUE(is_rebuilt((struct request_changes){ .subject = NULL }));
	for (size_t i = 0; i < COUNT(refused); i++)
		CHECK_EQUAL(is_rebuilt(refused[i]) ? i : SIZE_MAX, SIZE_MAX);
}

TESTS("pki: csr", SAY(only_the_first_request_of_a_text_is_rebuilt_with_any_key),
      SAY(request_with_anything_beyond_its_name_is_refused))
