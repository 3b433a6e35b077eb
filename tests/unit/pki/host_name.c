/* The matching of a host against the names in a server certificate. */
#include "common/pki/host_name.h"
#include "tests/check.h"
#include <openssl/x509v3.h>

/* `names` is the subjectAltName, or nullptr for none. */
static bool has_host(const char *common_name, const char *names, const char *host)
{
	X509 *certificate = X509_new();
	X509_NAME *subject = X509_NAME_new();
	CU_ASSERT_FATAL(X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_UTF8,
	                                           (const uint8_t *)common_name, -1, -1, 0));
	CU_ASSERT_FATAL(X509_set_subject_name(certificate, subject));
	if (names) {
		X509_EXTENSION *extension = X509V3_EXT_conf_nid(nullptr, nullptr,
		                                                NID_subject_alt_name, names);
		CU_ASSERT_FATAL(extension && X509_add_ext(certificate, extension, -1));
		X509_EXTENSION_free(extension);
	}

	bool has = pki_certificate_has_host(certificate, host);
	X509_NAME_free(subject);
	X509_free(certificate);
	return has;
}

static bool matches(const char *names, const char *host)
{
	return has_host("a server", names, host);
}

static void dns_name_matches_whole_and_in_any_case(void)
{
	CU_ASSERT_TRUE(matches("DNS:one.example,DNS:two.example", "TWO.example"));
	CU_ASSERT_TRUE(matches("DNS:a", "a"));
	CU_ASSERT_FALSE(matches("DNS:one.example", "one.example.org"));
	CU_ASSERT_FALSE(matches("DNS:one.example", "ne.example"));
	CU_ASSERT_FALSE(matches("URI:one.example", "one.example"));
}

static void dns_name_with_a_null_byte_matches_nothing(void)
{
	CU_ASSERT_TRUE(matches("DER:30:03:82:01:61", "a"));
	CU_ASSERT_FALSE(matches("DER:30:05:82:03:61:00:62", "a"));
}

static void address_matches_by_its_value(void)
{
	CU_ASSERT_TRUE(matches("IP:192.0.2.1,IP:2001:db8::1", "192.0.2.1"));
	CU_ASSERT_TRUE(matches("IP:192.0.2.1,IP:2001:db8::1", "2001:DB8:0::1"));
	CU_ASSERT_FALSE(matches("IP:192.0.2.1,IP:2001:db8::1", "192.0.2.2"));
	CU_ASSERT_FALSE(matches("IP:192.0.2.1", "c000:201::"));
}

static void wildcard_stands_for_one_label(void)
{
	CU_ASSERT_TRUE(matches("DNS:*.one.example", "kmip-1.one.example"));
	CU_ASSERT_TRUE(matches("DNS:*.one.example", "xn--bcher-kva.one.example"));
	CU_ASSERT_FALSE(matches("DNS:*.one.example", "a.b.one.example"));
	CU_ASSERT_FALSE(matches("DNS:*.one.example", "one.example"));
	CU_ASSERT_FALSE(matches("DNS:*.one.example", "kmip.two.example"));
}

static void wildcard_may_begin_or_end_the_first_label(void)
{
	CU_ASSERT_TRUE(matches("DNS:kmip*.one.example", "kmip1.one.example"));
	CU_ASSERT_TRUE(matches("DNS:kmip*.one.example", "kmip.one.example"));
	CU_ASSERT_TRUE(matches("DNS:*mip.one.example", "kmip.one.example"));
	CU_ASSERT_FALSE(matches("DNS:kmip*.one.example", "smip1.one.example"));
	CU_ASSERT_FALSE(matches("DNS:x*.one.example", "xn--bcher-kva.one.example"));
}

static void wildcard_elsewhere_matches_nothing(void)
{
	CU_ASSERT_FALSE(matches("DNS:k*p.one.example", "kmip.one.example"));
	CU_ASSERT_FALSE(matches("DNS:kmip.*.one.example", "kmip.a.one.example"));
	CU_ASSERT_FALSE(matches("DNS:*.example", "one.example"));
	CU_ASSERT_FALSE(matches("DNS:*", "one"));
	CU_ASSERT_FALSE(matches("DNS:*.example.", "one.example."));
}

static void common_name_counts_only_without_dns_names(void)
{
	CU_ASSERT_TRUE(has_host("one.example", nullptr, "one.example"));
	CU_ASSERT_TRUE(has_host("one.example", "IP:192.0.2.1", "one.example"));
	CU_ASSERT_FALSE(has_host("one.example", "DNS:two.example", "one.example"));
	CU_ASSERT_FALSE(has_host("one.example", nullptr, "two.example"));
}

TESTS("pki: host_name", SAY(dns_name_matches_whole_and_in_any_case),
      SAY(dns_name_with_a_null_byte_matches_nothing), SAY(address_matches_by_its_value),
      SAY(wildcard_stands_for_one_label), SAY(wildcard_may_begin_or_end_the_first_label),
      SAY(wildcard_elsewhere_matches_nothing), SAY(common_name_counts_only_without_dns_names))
