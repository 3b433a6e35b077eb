/* `craton key import` of pairs and from another token, on a slot in memory. */
#include "common/pki/authority.h"
#include "tests/check.h"
#include "tests/unit/cli/key_case.h"
#include <limits.h>

/* a.key, with the certificates a.pem and, from a day earlier, earlier.pem; and other.key with
 * other.pem. */
static void write_key_files(void)
{
	struct authority_files files;
	struct authority authority = { .key = NULL };
	pki_certificates *chain = NULL;
	const struct identity identity = { IDENTITY_CLIENT, "a" };
	CU_ASSERT_TRUE_FATAL(authority_locate("ca", &files, NULL) == ERR_OK &&
	                     authority_create(&files, NULL, &authority, NULL) == ERR_OK);
	CHECK_EQUAL(authority_issue_files(&authority, &identity, 0, "a.pem", "a.key", NULL),
	            ERR_OK);
	CHECK_EQUAL(authority_issue_files(&authority, &identity, 0, "other.pem", "other.key", NULL),
	            ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pki_certificates_read("a.pem", &chain, NULL), ERR_OK);
	X509 *earlier = sk_X509_value(chain, 0);
	CU_ASSERT_TRUE(X509_gmtime_adj(X509_getm_notBefore(earlier), -86400) &&
	               X509_sign(earlier, authority.key, EVP_sha256()));
	CHECK_EQUAL(pki_certificates_save(chain, "earlier.pem", NULL), ERR_OK);
	pki_certificates_free(chain);
	authority_close(&authority);
}

static void imported_key_is_extractable_only_on_request(void)
{
	begin_case();
	write_key_files();
	runner_check("key import a.key", 0, "created");
	check_protected(fake_slot->count);
	CHECK_EQUAL(fake_slot_count_stored(), 2);
	runner_check("key import other.key --extractable", 0, "created");
	CHECK_FLAGS(fake_slot->count, CK_TRUE, CKA_EXTRACTABLE, CKA_SENSITIVE, CKA_PRIVATE);
	runner_check("key import other.key", 0, "stays extractable");
}

static void import_takes_no_foreign_name_and_no_foreign_or_earlier_certificate(void)
{
	begin_case();
	write_key_files();
	runner_check("key import a.key --certificate other.pem", 1, "is for another key");
	runner_check("key import a.key --certificate a.pem --id 01", 0, "created");
	runner_check("key import other.key --label a", 1, "has the label");
	runner_check("key import other.key --id 01", 1, "has the same id");
	runner_check("key import earlier.pem", 1, "has a newer certificate");
	fake_slot->changes_until_failure = 1;
	CHECK_EQUAL(runner_run("key import earlier.pem --force"), 1);
	fake_slot->changes_until_failure = 2;
	CHECK_EQUAL(runner_run("key import earlier.pem --force"), 1);
	CHECK_EQUAL(fake_slot_count_stored(), 4); /* the replaced certificate goes last */
}

static const char *compose_move(const char *options)
{
	static char words[PATH_MAX];
	snprintf(words, sizeof words, "key import moved --from-module %s --from-pin-file pin%s",
	         getenv("CRATON_MODULE"), options);
	runner_write("pin", "1234");
	fake_slot->has_source = true;
	return words;
}

static void moved_key_is_never_readable_on_its_way(void)
{
	enum {
		SOURCE = 1,
		PUBLIC_HALF,
		PRIVATE_HALF,
		SOURCE_PUBLIC,
		SOURCE_TRANSPORT,
		SLOT_TRANSPORT,
		SOURCE_SAMPLE,
		SLOT_SAMPLE,
		TRIAL,
		STORED
	};
	begin_case();
	set_flag(add_key(FAKE_SOURCE, "moved", "an id of its own"), CKA_EXTRACTABLE, CK_TRUE);
	set_flag(SOURCE, CKA_DERIVE, CK_FALSE);
	set_flag(SOURCE, CKA_WRAP, CK_FALSE);
	runner_check(compose_move(""), 0, "created");
	CU_ASSERT_EQUAL_FATAL(fake_slot->count, STORED);
	CHECK_FLAGS(PRIVATE_HALF, CK_TRUE, CKA_SENSITIVE);
	CHECK_FLAGS(PRIVATE_HALF, CK_FALSE, CKA_EXTRACTABLE, CKA_DECRYPT, CKA_SIGN,
	            CKA_SIGN_RECOVER);
	CHECK_FLAGS(SOURCE_TRANSPORT, CK_TRUE, CKA_SENSITIVE, CKA_PRIVATE);
	CHECK_FLAGS(SOURCE_TRANSPORT, CK_FALSE, CKA_DECRYPT);
	CHECK_FLAGS(SLOT_TRANSPORT, CK_TRUE, CKA_SENSITIVE);
	CHECK_FLAGS(SLOT_TRANSPORT, CK_FALSE, CKA_EXTRACTABLE, CKA_DECRYPT, CKA_ENCRYPT);
	check_protected(STORED);
	CHECK_FLAGS(STORED, CK_FALSE, CKA_DERIVE, CKA_WRAP);
	CHECK_EQUAL(fake_slot_count_stored(), 2);
}

static void pin_of_the_source_goes_only_to_a_token_that_is_named(void)
{
	begin_case();
	fake_slot->has_two_sources = true;
	runner_check(compose_move(""), 1, "must name exactly one token");
	runner_check(compose_move(" --from-token 3"), 1, "must name exactly one token");
	CHECK_EQUAL(fake_slot->logins[FAKE_SOURCE], 0);
}

TESTS_WITH("cli: import commands", NULL, end_case, SAY(imported_key_is_extractable_only_on_request),
           SAY(import_takes_no_foreign_name_and_no_foreign_or_earlier_certificate),
           SAY(moved_key_is_never_readable_on_its_way),
           SAY(pin_of_the_source_goes_only_to_a_token_that_is_named))
