/* common/pki/ with its own authority and with a company's, which the openssl command makes. Each
 * case runs in an empty folder. */
#include "common/pki/authority.h"
#include "common/base/array.h"
#include "common/pki/csr.h"
#include "tests/check.h"
#include <openssl/x509.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define DAY_S 86400
#define P256 "-newkey ec -pkeyopt ec_paramgen_curve:P-256"
#define P384 "-newkey ec -pkeyopt ec_paramgen_curve:P-384"

static char top[] = "/tmp/craton-pki-XXXXXX";
static struct complaint complaint;
static const struct identity node_a = { IDENTITY_NODE, "a" };

static void run_shell(const char *command)
{
	/* NOLINTNEXTLINE(cert-env33-c): the commands are constants of this file */
	CU_ASSERT_EQUAL_FATAL(system(command), 0);
}

static void make_top(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(top));
	setenv("TOP", top, 1);
	unsetenv("CRATON_AUTHORITY");
	umask(077);
}

static void remove_top(void)
{
	run_shell("cd / && rm -r \"$TOP\"");
}

static struct authority_files enter_new_folder(void)
{
	char folder[64];
	struct authority_files files;
	snprintf(folder, sizeof folder, "%s/XXXXXX", top);
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	CU_ASSERT_EQUAL_FATAL(chdir(folder), 0);
	setenv("HOME", folder, 1);
	CHECK_EQUAL(authority_locate("ca", &files, &complaint), ERR_OK);
	return files;
}

static void check_complaint(enum err err, const char *part)
{
	CHECK_EQUAL(err, ERR_CONFIG);
	CU_ASSERT_STRING_EQUAL(strstr(complaint.text, part) ? part : complaint.text, part);
}

static unsigned read_mode(const char *path)
{
	struct stat status;
	return stat(path, &status) == 0 ? status.st_mode & 0777 : 0;
}

/* root.pem for 30 days, and an intermediate for 90 days in ca/, whose authority.pem also has an
 * unrelated root. */
static void make_company(const char *key_options)
{
	setenv("KEY", key_options, 1);
	run_shell("exec 2>log && mkdir ca && openssl req -x509 " P256
	          " -noenc -subj /CN=other -keyout other.key -out other.pem &&"
	          "openssl req -x509 " P256
	          " -noenc -days 30 -subj /CN=root -keyout root.key -out root.pem &&"
	          "openssl req -x509 $KEY -noenc -days 90 -subj /CN=issuing -CA root.pem -CAkey "
	          "root.key -keyout ca/authority.key -out issuing.pem &&"
	          "cat other.pem issuing.pem root.pem >ca/authority.pem");
}

static struct pki_description issue_and_load(const struct authority *authority,
                                             const struct identity *identity,
                                             const char *trusted_file)
{
	struct pki_description description = { .not_after_s = 0 };
	pki_certificates *chain = NULL;
	struct tls *tls = NULL;
	CU_ASSERT_EQUAL_FATAL(
		authority_issue_files(authority, identity, 0, "a.pem", "a.key", &complaint),
		ERR_OK);
	CHECK_EQUAL(tls_create(trusted_file, "a.pem", "a.key", identity, &tls, &complaint), ERR_OK);
	tls_destroy(tls);
	CU_ASSERT_EQUAL_FATAL(pki_certificates_read("a.pem", &chain, &complaint), ERR_OK);
	CHECK_EQUAL(pki_chain_describe(chain, "a.pem", &description, &complaint), ERR_OK);
	pki_certificates_free(chain);
	return description;
}

static int64_t count_days_left(const struct pki_description *description)
{
	return (description->not_after_s - time(NULL) + DAY_S / 2) / DAY_S;
}

static void new_authority_issues_for_the_longest_name(void)
{
	struct authority_files files = enter_new_folder();
	struct authority authority;
	struct identity identity = { .kind = IDENTITY_CLIENT };
	memset(identity.name, 'n', IDENTITY_NAME_MAX);
	CU_ASSERT_EQUAL_FATAL(authority_create(&files, NULL, &authority, &complaint), ERR_OK);
	struct pki_description description = issue_and_load(&authority, &identity,
	                                                    files.certificates);
	authority_close(&authority);
	CU_ASSERT_STRING_EQUAL(description.identity.name, identity.name);
	CHECK_EQUAL(count_days_left(&description), AUTHORITY_ISSUE_DAYS);
	CHECK_EQUAL(read_mode("ca"), 0700);
	CHECK_EQUAL(read_mode("ca/authority.key"), 0600);
	CHECK_EQUAL(read_mode("a.key"), 0600);
	CHECK_EQUAL(read_mode("a.pem"), 0644);
	char hash[2 * SHA256_SIZE + 1];
	for (size_t i = 0; i < SHA256_SIZE; i++)
		snprintf(hash + 2 * i, 3, "%02x", description.key.hashes[0][i]);
	setenv("HASH", hash, 1);
	setenv("SERIAL", description.serial, 1);
	run_shell("openssl pkey -in a.key -pubout -outform der | sha256sum | grep -q $HASH && "
	          "openssl x509 -in a.pem -noout -serial | grep -qx serial=$SERIAL");
}

static void repeated_creation_keeps_key_and_certificate(void)
{
	struct authority_files files = enter_new_folder();
	static const char *const steps[] = {
		"cp ca/authority.key first.key && rm ca/authority.pem",
		"cp ca/authority.pem second.pem",
		("cmp first.key ca/authority.key && cmp second.pem ca/authority.pem && "
		 "rm ca/authority.key"),
	};
	struct authority authority;
	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		CHECK_EQUAL(authority_create(&files, NULL, &authority, &complaint), ERR_OK);
		authority_close(&authority);
		run_shell(steps[i]);
	}
	CHECK_EQUAL(authority_create(&files, NULL, &authority, &complaint), ERR_NOT_FOUND);
	CHECK_EQUAL(read_mode("ca/authority.key"), 0);
}

static void intermediate_of_any_key_type_issues_chain_that_ends_with_its_root(void)
{
	static const char *const keys[] = { P384, "-newkey ed25519", "-newkey rsa:2048" };
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
		struct authority_files files = enter_new_folder();
		struct authority authority;
		make_company(keys[i]);
		CU_ASSERT_EQUAL_FATAL(authority_open(&files, NULL, &authority, &complaint), ERR_OK);
		struct pki_description description = issue_and_load(&authority, &node_a,
		                                                    "root.pem");
		authority_close(&authority);
		run_shell("openssl x509 -in a.pem -noout -issuer -nameopt RFC2253 | grep -qx "
		          "issuer=CN=issuing");
		CHECK_EQUAL(count_days_left(&description), 30);
	}
}

static void unusable_authority_is_refused_with_its_cause(void)
{
	struct authority_files files = enter_new_folder();
	struct authority authority;
	make_company(P256);
	run_shell("cp root.pem ca/authority.pem");
	check_complaint(authority_open(&files, NULL, &authority, &complaint),
	                "belongs to no certificate");
	run_shell("openssl req -x509 -key ca/authority.key -subj /CN=leaf -addext "
	          "basicConstraints=CA:FALSE -config /dev/null >>ca/authority.pem");
	check_complaint(authority_open(&files, NULL, &authority, &complaint), "cannot issue");
}

static void intermediate_without_its_root_issues_for_peers_that_know_either(void)
{
	struct authority_files files = enter_new_folder();
	struct authority authority;
	make_company(P256);
	run_shell("cp issuing.pem ca/authority.pem");
	CU_ASSERT_EQUAL_FATAL(authority_open(&files, NULL, &authority, &complaint), ERR_OK);
	issue_and_load(&authority, &node_a, "issuing.pem");
	issue_and_load(&authority, &node_a, "root.pem");
	authority_close(&authority);
}

static void encrypted_key_opens_with_its_passphrase_only(void)
{
	struct authority_files files = enter_new_folder();
	struct authority authority;
	make_company(P256);
	run_shell("echo right >right && echo wrong >wrong && openssl pkey -in ca/authority.key "
	          "-aes256 -passout file:right -out k && mv k ca/authority.key");
	check_complaint(authority_open(&files, "wrong", &authority, &complaint),
	                "passphrase is wrong");
	CHECK_EQUAL(authority_open(&files, "right", &authority, &complaint), ERR_OK);
	authority_close(&authority);
	run_shell("printf '\\357\\273\\277right\\r\\n\\r\\n' >windows");
	CU_ASSERT_EQUAL_FATAL(authority_open(&files, "windows", &authority, &complaint), ERR_OK);
	authority_close(&authority);
}

static enum err verify_file(const char *path, const char *trusted_file,
                            const struct identity *expected)
{
	pki_certificates *chain = NULL, *trusted = NULL;
	CU_ASSERT_EQUAL_FATAL(pki_certificates_read(path, &chain, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pki_certificates_read(trusted_file, &trusted, &complaint), ERR_OK);
	enum err err = pki_chain_verify(chain, trusted, expected, path, &complaint);
	pki_certificates_free(chain);
	pki_certificates_free(trusted);
	return err;
}

static void chain_is_verified_for_authority_identity_and_purpose(void)
{
	enter_new_folder();
	make_company(P256);
	run_shell("exec 2>log && for usage in serverAuth,clientAuth clientAuth; do openssl req "
	          "-x509 " P256 " -noenc -subj /CN=a -CA issuing.pem "
	          "-CAkey ca/authority.key -addext subjectAltName=URI:craton:node:a -addext "
	          "extendedKeyUsage=$usage -keyout a.key -out $usage.pem; done &&"
	          "mv serverAuth,clientAuth.pem a.pem && openssl x509 -in a.pem -outform der -out "
	          "a.der &&"
	          "(printf '\\357\\273\\277'; cat issuing.pem a.pem a.key | sed 's/$/\\r/') "
	          ">windows.pem");
	CHECK_EQUAL(verify_file("a.der", "ca/authority.pem", &node_a), ERR_OK);
	CHECK_EQUAL(verify_file("windows.pem", "root.pem", &node_a), ERR_OK);
	check_complaint(verify_file("a.pem", "root.pem", &node_a), "intermediate");
	check_complaint(verify_file("windows.pem", "other.pem", &node_a),
	                "one of the cluster's authorities");
	check_complaint(
		verify_file("a.pem", "ca/authority.pem", &(struct identity){ IDENTITY_NODE, "b" }),
		"not for craton:node:b");
	check_complaint(verify_file("clientAuth.pem", "ca/authority.pem", &node_a), "serverAuth");
	check_complaint(verify_file("root.pem", "root.pem", NULL), "exactly one Craton identity");
}

static void request_gives_its_key_unless_weak_or_altered(void)
{
	enter_new_folder();
	EVP_PKEY *key = NULL, *public_key = NULL;
	struct buf text;
	buf_init(&text, PKI_CSR_SIZE_MAX);
	CU_ASSERT_EQUAL_FATAL(pki_key_create(&key, &complaint), ERR_OK);
	CHECK_EQUAL(pki_csr_create(key, &node_a, &text, &complaint), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(pki_csr_parse(text.data, text.size, "own", &public_key, &complaint),
	                      ERR_OK);
	CHECK_EQUAL(EVP_PKEY_eq(key, public_key), 1);
	EVP_PKEY_free(key);
	EVP_PKEY_free(public_key);
	buf_finish(&text);
	run_shell("exec 2>log && openssl req -new -newkey ed25519 -noenc -subj /CN=original "
	          "-keyout k -outform der -out good &&"
	          "LC_ALL=C sed s/original/modified/ good >altered && openssl req -new -newkey "
	          "rsa:1024 -noenc -subj /CN=x -keyout k -out weak");
	CHECK_EQUAL(pki_csr_read("good", &public_key, NULL, &complaint), ERR_OK);
	EVP_PKEY_free(public_key);
	check_complaint(pki_csr_read("altered", &public_key, NULL, &complaint), "signature");
	check_complaint(pki_csr_read("weak", &public_key, NULL, &complaint), "too weak");
	check_complaint(pki_csr_read("k", &public_key, NULL, &complaint), "no certificate request");
}

static void check_found(const char *given, const char *settings_file, const char *key_suffix)
{
	struct authority_files files;
	CU_ASSERT_EQUAL_FATAL(authority_find(given, settings_file, &files, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(strstr(files.key, key_suffix) ? key_suffix : files.key, key_suffix);
}

static void search_prefers_option_then_variable_then_settings_then_home(void)
{
	struct authority_files files = enter_new_folder();
	CHECK_EQUAL(authority_find(NULL, NULL, &files, &complaint), ERR_NOT_FOUND);
	run_shell("mkdir -p craton-authority given named application dev/authority && touch "
	          "dev/authority/certificate.pem dev/authority/key.pem &&"
	          "touch craton-authority/authority.pem given/authority.pem named/authority.pem "
	          "application/authority.pem");
	check_found(NULL, "application/craton.conf", "/craton-authority/authority.key");
	check_found(NULL, "dev/admin.conf", "dev/authority/key.pem");
	check_found("dev/authority/", NULL, "dev/authority/key.pem");
	setenv("CRATON_AUTHORITY", "named", 1);
	check_found(NULL, "dev/admin.conf", "named/authority.key");
	check_found("given", "dev/admin.conf", "given/authority.key");
	check_complaint(authority_find("missing", NULL, &files, &complaint), "--authority");
	unsetenv("CRATON_AUTHORITY");
}

/* The first call makes it a GeneralizedTime, and the second takes any text. */
static bool set_date(ASN1_TIME *date, const char *text)
{
	return ASN1_GENERALIZEDTIME_set(date, 0) &&
	       ASN1_OCTET_STRING_set(date, (const uint8_t *)text, (int)strlen(text));
}

static void certificate_is_valid_only_between_two_readable_dates(void)
{
	static const char past[] = "20000101000000Z", future[] = "99991231235959Z",
			  unreadable[] = "never";
	static const struct {
		const char *start, *end;
		bool is_valid;
	} periods[] = { { past, future, true },
		        { past, past, false },
		        { future, future, false },
		        { unreadable, future, false },
		        { past, unreadable, false } };
	for (size_t i = 0; i < COUNT(periods); i++) {
		X509 *certificate = X509_new();
		CU_ASSERT_TRUE_FATAL(certificate &&
		                     set_date(X509_getm_notBefore(certificate), periods[i].start) &&
		                     set_date(X509_getm_notAfter(certificate), periods[i].end));
		CHECK_EQUAL(pki_is_valid_now(certificate), periods[i].is_valid);
		X509_free(certificate);
	}
}

TESTS_WITH("pki authority", make_top, remove_top, SAY(new_authority_issues_for_the_longest_name),
           SAY(repeated_creation_keeps_key_and_certificate),
           SAY(intermediate_of_any_key_type_issues_chain_that_ends_with_its_root),
           SAY(unusable_authority_is_refused_with_its_cause),
           SAY(intermediate_without_its_root_issues_for_peers_that_know_either),
           SAY(encrypted_key_opens_with_its_passphrase_only),
           SAY(chain_is_verified_for_authority_identity_and_purpose),
           SAY(certificate_is_valid_only_between_two_readable_dates),
           SAY(request_gives_its_key_unless_weak_or_altered),
           SAY(search_prefers_option_then_variable_then_settings_then_home))
