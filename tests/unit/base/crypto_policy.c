/* [crypto] policy = host, with a provider that stands in for the FIPS module. */
#include "common/base/crypto/digest.h"
#include "tests/check.h"
#include <openssl/err.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TOP "openssl_conf = top\n[top]\nproviders = providers\nalg_section = algorithms\n"
#define ONLY_APPROVED "[algorithms]\ndefault_properties = fips=yes\n"
#define FIPS_SECTION "[fips]\nmodule = ${ENV::APPROVED_PROVIDER}\nactivate = 1\n"
#define FIPS_HOST TOP ONLY_APPROVED "[providers]\nfips = fips\n" FIPS_SECTION

static struct complaint complaint;

/* The file is gone afterwards. */
static enum err follow(const char *text)
{
	char path[] = "/tmp/craton-openssl-XXXXXX";
	int fd = mkstemp(path);
	CU_ASSERT_FATAL(fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text));
	close(fd);
	digest_release();
	setenv("OPENSSL_CONF", path, 1);
	enum err err = digest_follow_host(&complaint);
	unlink(path);
	CHECK_EQUAL(ERR_peek_error(), 0);
	return err;
}

static void check_refusal(const char *text, const char *words)
{
	CHECK_EQUAL(follow(text), ERR_CONFIG);
	CU_ASSERT_STRING_EQUAL(strstr(complaint.text, words) ? words : complaint.text, words);
	CU_ASSERT_PTR_NULL(digest_host_policy());
}

static void host_forbids_md5(void)
{
	CHECK_EQUAL(follow(FIPS_HOST), ERR_OK);
	CU_ASSERT_PTR_NULL(digest_algorithm("MD5"));
	CU_ASSERT_PTR_NOT_NULL(digest_algorithm("SHA384"));
	digest_release();
	CU_ASSERT_PTR_NOT_NULL(digest_algorithm("MD5"));
}

static void file_without_providers_has_the_default_one(void)
{
	CHECK_EQUAL(follow("# nothing\n"), ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(digest_algorithm("MD5"));
}

/* Both would fail if they were loaded. */
static void other_providers_and_engines_are_left_out(void)
{
	CHECK_EQUAL(follow("config_diagnostics = 1\n" TOP "engines = engines\n" ONLY_APPROVED
	                   "[providers]\npkcs11 = pkcs11\nfips = fips\n" FIPS_SECTION
	                   "[pkcs11]\nmodule = missing.so\nactivate = 1\n[engines]\npkcs11 = "
	                   "engine\n[engine]\ndynamic_path = missing.so\n"),
	            ERR_OK);
	CU_ASSERT_PTR_NULL(digest_algorithm("MD5"));
}

static void broken_policy_never_becomes_the_default_provider(void)
{
	check_refusal(TOP "[algorithms]\n[providers]\nfips = fips\n[fips]\nmodule = "
	                  "missing.so\nactivate = 1\n",
	              "the provider fips cannot be loaded");
	check_refusal(TOP "[algorithms]\n[providers]\nother = other\n[other]\nactivate = 1\n",
	              "neither the provider fips nor default");
	check_refusal(TOP ONLY_APPROVED "[providers]\ndefault = own\n[own]\nactivate = 1\n",
	              "has SHA-256 and HMAC");
	check_refusal("\n[top\n", ":2: OpenSSL cannot read this line");
	CHECK_EQUAL(digest_follow_host(&complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "No such file"));
}

static void tls_settings_are_read(void)
{
	CHECK_EQUAL(follow("Groups = X448\nopenssl_conf = top\n[top]\nssl_conf = "
	                   "ssl\n[ssl]\nsystem_default = tls\n[tls]\nCipherSuites = A:B\n"),
	            ERR_OK);
	CU_ASSERT_STRING_EQUAL(host_policy_tls_setting(digest_host_policy(), "Ciphersuites"),
	                       "A:B");
	CU_ASSERT_PTR_NULL(host_policy_tls_setting(digest_host_policy(), "Groups"));
}

static void worker_that_cannot_read_the_file_keeps_the_policy(void)
{
	CHECK_EQUAL(follow(FIPS_HOST), ERR_OK);
	digest_leave_to_parent();
	CHECK_EQUAL(digest_follow_host(&complaint), ERR_OK);
	CU_ASSERT_PTR_NULL(digest_algorithm("MD5"));
	CU_ASSERT_PTR_NOT_NULL(digest_algorithm("SHA256"));
}

TESTS("base/crypto_policy", SAY(host_forbids_md5), SAY(file_without_providers_has_the_default_one),
      SAY(other_providers_and_engines_are_left_out),
      SAY(broken_policy_never_becomes_the_default_provider), SAY(tls_settings_are_read),
      SAY(worker_that_cannot_read_the_file_keeps_the_policy))
