/* The identity that a certificate's subjectAltName gives. */
#include "tests/check.h"
#include "common/wire/transport/identity.h"
#include <openssl/x509v3.h>

/* The identity as text, or "none". `names` is in the syntax of openssl.cnf. */
static const char *read_identity(const char *names)
{
	static char text[IDENTITY_TEXT_SIZE];
	struct identity identity;
	X509 *certificate = X509_new();
	X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name, names);
	CU_ASSERT_EQUAL_FATAL(X509_add_ext(certificate, extension, -1), 1);
	snprintf(text, sizeof text, "none");
	if (identity_of_certificate(&identity, certificate))
		identity_text(&identity, text);
	X509_EXTENSION_free(extension);
	X509_free(certificate);
	return text;
}

static void names_for_other_purposes_are_ignored(void)
{
	CU_ASSERT_STRING_EQUAL(read_identity("DNS:localhost,URI:urn:other,URI:craton:client:web"),
	                       "craton:client:web");
}

static void only_a_uri_gives_an_identity(void)
{
	CU_ASSERT_STRING_EQUAL(read_identity("DNS:craton:admin:operator"), "none");
	CU_ASSERT_STRING_EQUAL(read_identity("email:craton:admin:operator"), "none");
}

static void malformed_uri_gives_no_identity_alone_or_beside_a_valid_one(void)
{
	CU_ASSERT_STRING_EQUAL(read_identity("URI:craton:admin:a/b"), "none");
	CU_ASSERT_STRING_EQUAL(read_identity("URI:craton:client:web,URI:craton:admin:a/b"), "none");
}

static void expected_name_must_match_in_full(void)
{
	struct identity shorter = { IDENTITY_NODE, "a" }, longer = { IDENTITY_NODE, "ab" };
	CU_ASSERT_FALSE(identity_is(&shorter, &longer));
	CU_ASSERT_FALSE(identity_is(&longer, &shorter));
}

TESTS("wire: certificate_names", SAY(names_for_other_purposes_are_ignored),
      SAY(only_a_uri_gives_an_identity),
      SAY(malformed_uri_gives_no_identity_alone_or_beside_a_valid_one),
      SAY(expected_name_must_match_in_full))
