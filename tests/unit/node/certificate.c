/* The end of a node's certificate, and of its authority's, is said when it comes near, and when it is there; once each. */
#include "node/admin/certificate/certificate.h"
#include "tests/unit/node/house.h"
#include <openssl/asn1.h>
#include <string.h>
#include <time.h>

#define DAY_S (24 * 3600l)

static struct test_authority *authority;
static struct node_config config;
static struct node node;

/* OpenSSL reads the time by itself, so the stepped clock does not reach it. Linked with --wrap. */
static long ahead_s;

int __real_ASN1_TIME_diff(int *days, int *seconds, const ASN1_TIME *from, const ASN1_TIME *to);
int __wrap_ASN1_TIME_diff(int *days, int *seconds, const ASN1_TIME *from, const ASN1_TIME *to);
int __wrap_ASN1_TIME_diff(int *days, int *seconds, const ASN1_TIME *from, const ASN1_TIME *to)
{
	ASN1_TIME *now = ASN1_TIME_set(NULL, time(NULL) + ahead_s);
	int is_done = __real_ASN1_TIME_diff(days, seconds, from ? from : now, to);
	ASN1_TIME_free(now);
	return is_done;
}

/* Good for so many seconds. Read anew, or for the first time. */
static void has_certificate(long until_s)
{
	struct identity who = { IDENTITY_NODE, "a" };
	struct complaint complaint = { "" };
	const char *files[3];
	test_authority_issue(authority, "a", &(struct test_certificate){ .uris = { "craton:node:a" }, .from_s = -DAY_S, .until_s = until_s });
	files[0] = test_authority_file(authority, "authority", "crt");
	files[1] = test_authority_file(authority, "a", "crt");
	files[2] = test_authority_file(authority, "a", "key");
	enum err err = node.tls ? tls_reload(node.tls, files[0], files[1], files[2], NULL, &complaint)
	                        : tls_create(files[0], files[1], files[2], &who, &node.tls, &complaint);
	CU_ASSERT_EQUAL_FATAL(err, ERR_OK);
	config.certificate_file = (char *)(uintptr_t)"a.crt";
	config.authority_file = (char *)(uintptr_t)"authority.crt";
	node.config = &config;
}

static void release_node(void)
{
	if (node.tls)
		tls_destroy(node.tls);
	if (authority)
		test_authority_destroy(authority);
}

/* A node that has said nothing yet. */
static void begin_with_certificate(long until_s)
{
	release_node();
	memset(&node, 0, sizeof node);
	ahead_s = 0;
	authority = test_authority_create();
	has_certificate(until_s);
}

static unsigned says(const char *words)
{
	log_listen();
	certificate_look(&node);
	certificate_look(&node);
	return log_heard(words);
}

static void one_that_is_good_for_long_is_no_news(void)
{
	begin_with_certificate(15 * DAY_S);
	CU_ASSERT_EQUAL(says("certificate"), 0);
	CU_ASSERT_TRUE(certificate_seconds(&node) > CERTIFICATE_SOON_S);
}

static void one_that_ends_soon_is_said_to_once(void)
{
	begin_with_certificate(13 * DAY_S + DAY_S / 2);
	CU_ASSERT_EQUAL(says("certificate expires soon of=node days=13 file=a.crt"), 1);
}

static void a_new_one_is_good_again(void)
{
	begin_with_certificate(DAY_S);
	CU_ASSERT_EQUAL(says("certificate expires soon"), 1);
	has_certificate(30 * DAY_S);
	CU_ASSERT_EQUAL(says("certificate renewed of=node"), 1);
}

static void has_authority(long until_s)
{
	test_authority_renew(authority, until_s);
	has_certificate(30 * DAY_S);
}

static void the_authoritys_is_said_to_end_soon_as_well(void)
{
	begin_with_certificate(30 * DAY_S);
	has_authority(5 * DAY_S + DAY_S / 2);
	CU_ASSERT_TRUE(certificate_authority_seconds(&node) < 6 * DAY_S);
	CU_ASSERT_EQUAL(says("certificate expires soon of=authority days=5 file=authority.crt"), 1);
	CU_ASSERT_EQUAL(says("certificate"), 0);
	has_authority(100 * DAY_S);
	CU_ASSERT_EQUAL(says("certificate renewed of=authority"), 1);
}

static void those_that_have_ended_are_said_to_have(void)
{
	begin_with_certificate(30 * DAY_S);
	has_authority(30 * DAY_S);
	ahead_s = 31 * DAY_S;
	CU_ASSERT_TRUE(certificate_seconds(&node) < 0);
	CU_ASSERT_TRUE(certificate_authority_seconds(&node) < 0);
	CU_ASSERT_EQUAL(says("certificate has expired"), 2);
}

TESTS_WITH("node certificate", NULL, release_node, SAY(one_that_is_good_for_long_is_no_news), SAY(one_that_ends_soon_is_said_to_once), SAY(a_new_one_is_good_again),
      SAY(the_authoritys_is_said_to_end_soon_as_well),
      SAY(those_that_have_ended_are_said_to_have))
