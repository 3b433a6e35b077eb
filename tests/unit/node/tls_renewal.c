/* A node's TLS files: which are in force, renewing them, changing its authorities, and noticing
 * changed files. No node runs. */
#include "common/base/file.h"
#include "node/tls/tls_watch.h"
#include "common/pki/authority.h"
#include "common/pki/csr.h"
#include "tests/unit/node/house.h"
#include "common/wire/transport/pem.h"
#include <openssl/x509v3.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define DAY_S 86400L
#define CONFIGURED_DAYS 10
#define RENEWED_DAYS 100
#define LATER_DAYS 50

static const struct identity node_a = { IDENTITY_NODE, "a" };
static struct test_authority *folder;
static struct authority old, other;
static struct node_config config;
static struct tls_watch *watch;
static struct tls *tls;
static struct complaint complaint;
static int64_t now_ms;

static char *make_path(const char *name)
{
	return file_path(test_authority_folder(folder), name);
}

static void create_authority(const char *name, struct authority *out)
{
	struct authority_files files;
	char *path = make_path(name);
	CU_ASSERT_EQUAL(authority_locate(path, &files, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(authority_create(&files, NULL, out, &complaint), ERR_OK);
	free(path);
}

static void issue_files(const char *certificate_file, const char *key_file, unsigned days)
{
	unlink(key_file);
	CU_ASSERT_EQUAL(
		authority_issue_files(&old, &node_a, days, certificate_file, key_file, &complaint),
		ERR_OK);
}

static void close_watch(void)
{
	tls_watch_destroy(watch);
	tls_destroy(tls);
	watch = NULL;
	tls = NULL;
}

static void restart_node(void)
{
	close_watch();
	CU_ASSERT_EQUAL_FATAL(tls_watch_open(&config, &watch, &tls, &complaint), ERR_OK);
}

static void set_up(void)
{
	folder = test_authority_create();
	create_authority("old", &old);
	create_authority("other", &other);
	config = (struct node_config){ .name = strdup("a"),
		                       .state_folder = make_path("state"),
		                       .authority_file = make_path("trusted.pem"),
		                       .certificate_file = make_path("a.pem"),
		                       .key_file = make_path("a.key") };
}

static void tear_down(void)
{
	char *texts[] = { config.name, config.state_folder, config.authority_file,
		          config.certificate_file, config.key_file };
	close_watch();
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		free(texts[i]);
	authority_close(&old);
	authority_close(&other);
	test_authority_destroy(folder);
}

static void start_node(void)
{
	for (enum tls_file file = TLS_FILE_CERTIFICATE; file <= TLS_FILE_NEXT_KEY; file++)
		tls_files_remove(&config, file);
	CU_ASSERT_EQUAL(pki_certificates_save(old.trusted, config.authority_file, &complaint),
	                ERR_OK);
	issue_files(config.certificate_file, config.key_file, CONFIGURED_DAYS);
	restart_node();
	now_ms = clock_ms();
}

static int64_t count_days_left(void)
{
	return (tls_seconds_left(tls) + DAY_S / 2) / DAY_S;
}

static void pass_time(int64_t duration_ms)
{
	for (int64_t end_ms = now_ms + duration_ms; now_ms <= end_ms; now_ms += TLS_WATCH_LOOK_MS)
		tls_watch_look(watch, now_ms);
}

/* ---- renewal */

static EVP_PKEY *request_key(void)
{
	struct buf request;
	EVP_PKEY *key = NULL;
	buf_init(&request, PKI_CSR_SIZE_MAX);
	CU_ASSERT_EQUAL(tls_watch_make_request(watch, &request, &complaint), ERR_OK);
	CU_ASSERT_EQUAL(pki_csr_parse(request.data, request.size, "request", &key, &complaint),
	                ERR_OK);
	buf_finish(&request);
	return key;
}

static struct buf encode_certificates(const pki_certificates *certificates)
{
	struct buf text;
	buf_init(&text, PKI_CERTIFICATES_SIZE_MAX);
	pem_write_certificates(&text, certificates);
	return text;
}

/* Frees `key`. */
static enum err install_for_key(const struct authority *issuer, const struct identity *identity,
                                EVP_PKEY *key)
{
	pki_certificates *chain = NULL;
	CU_ASSERT_EQUAL_FATAL(authority_issue(issuer, identity, key, (int64_t)RENEWED_DAYS * DAY_S,
	                                      &chain, &complaint),
	                      ERR_OK);
	struct buf text = encode_certificates(chain);
	enum err err = tls_watch_install(watch, (struct bytes){ text.data, text.size }, &complaint);
	buf_finish(&text);
	pki_certificates_free(chain);
	EVP_PKEY_free(key);
	return err;
}

static void renewed_certificate_is_used_at_once_and_after_a_restart(void)
{
	start_node();
	CU_ASSERT_EQUAL(install_for_key(&old, &node_a, request_key()), ERR_OK);
	CU_ASSERT_EQUAL(count_days_left(), RENEWED_DAYS);
	restart_node();
	CU_ASSERT_EQUAL(count_days_left(), RENEWED_DAYS);
}

static void request_keeps_its_key_until_the_certificate_comes(void)
{
	start_node();
	EVP_PKEY *first = request_key(), *second = request_key();
	CU_ASSERT_EQUAL(EVP_PKEY_eq(first, second), 1);
	CU_ASSERT_EQUAL(install_for_key(&old, &node_a, second), ERR_OK);
	EVP_PKEY *third = request_key();
	CU_ASSERT_EQUAL(EVP_PKEY_eq(first, third), 0);
	CU_ASSERT_EQUAL(install_for_key(&old, &node_a, first), ERR_OK); /* a repeated command */
	EVP_PKEY_free(third);
}

static bool is_request_for_node_a(const char *alternative_names)
{
	X509_REQ *request = X509_REQ_new();
	X509_EXTENSIONS *extensions = sk_X509_EXTENSION_new_null();
	X509_NAME *subject = X509_NAME_new();
	unsigned char *der = NULL;
	sk_X509_EXTENSION_push(extensions, X509V3_EXT_conf_nid(NULL, NULL, NID_subject_alt_name,
	                                                       alternative_names));
	CU_ASSERT(X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
	                                     (const unsigned char *)"craton:node:a", -1, -1, 0) &&
	          X509_REQ_set_subject_name(request, subject) &&
	          X509_REQ_set_pubkey(request, old.key) &&
	          X509_REQ_add_extensions(request, extensions) &&
	          X509_REQ_sign(request, old.key, EVP_sha256()));
	size_t size = (size_t)i2d_X509_REQ(request, &der);
	bool is_for = pki_csr_is_for(der, size, &node_a);
	OPENSSL_free(der);
	X509_NAME_free(subject);
	sk_X509_EXTENSION_pop_free(extensions, X509_EXTENSION_free);
	X509_REQ_free(request);
	return is_for;
}

static void request_that_asks_for_another_name_is_recognised(void)
{
	CU_ASSERT(is_request_for_node_a("URI:craton:node:a"));
	CU_ASSERT_FALSE(is_request_for_node_a("URI:craton:admin:a"));
	CU_ASSERT_FALSE(is_request_for_node_a("URI:craton:node:a,DNS:example.org"));
}

static void next_key_is_of_the_kind_of_the_present_one(void)
{
	EVP_PKEY *kinds[] = { EVP_EC_gen("P-384"), EVP_PKEY_Q_keygen(NULL, NULL, "ED448"),
		              EVP_RSA_gen(2048) };
	for (size_t i = 0; i < sizeof kinds / sizeof(EVP_PKEY *); i++) {
		start_node();
		CU_ASSERT_EQUAL(pki_key_save(kinds[i], config.key_file, &complaint), ERR_OK);
		EVP_PKEY *next = request_key();
		CU_ASSERT_EQUAL(EVP_PKEY_get_base_id(next), EVP_PKEY_get_base_id(kinds[i]));
		CU_ASSERT_EQUAL(EVP_PKEY_get_bits(next), EVP_PKEY_get_bits(kinds[i]));
		CU_ASSERT_EQUAL(install_for_key(&old, &node_a, next), ERR_OK);
		EVP_PKEY_free(kinds[i]);
	}
}

static void certificate_of_another_name_key_or_authority_is_not_adopted(void)
{
	start_node();
	CU_ASSERT_EQUAL(
		install_for_key(&old, &(struct identity){ IDENTITY_NODE, "b" }, request_key()),
		ERR_CONFIG);
	CU_ASSERT_EQUAL(install_for_key(&old, &node_a, EVP_EC_gen("P-256")), ERR_CONFIG);
	CU_ASSERT_EQUAL(install_for_key(&other, &node_a, request_key()), ERR_CONFIG);
	restart_node();
	CU_ASSERT_EQUAL(count_days_left(), CONFIGURED_DAYS);
}

static void expired_configured_certificate_does_not_matter_after_renewal(void)
{
	start_node();
	test_authority_issue(folder, "ended",
	                     &(struct test_certificate){ .uris = { "craton:node:a" },
	                                                 .from_s = -2 * DAY_S,
	                                                 .until_s = -DAY_S });
	CU_ASSERT_EQUAL(
		rename(test_authority_file(folder, "ended", "crt"), config.certificate_file), 0);
	CU_ASSERT_EQUAL(install_for_key(&old, &node_a, request_key()), ERR_OK);
	restart_node();
	CU_ASSERT_EQUAL(count_days_left(), RENEWED_DAYS);
}

static void later_certificate_of_the_operator_wins_but_a_saved_copy_does_not(void)
{
	start_node();
	CU_ASSERT_EQUAL(install_for_key(&old, &node_a, request_key()), ERR_OK);
	FILE *file = fopen(config.certificate_file, "a");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs("managed by a tool\r\n", file);
	fclose(file);
	pass_time(TLS_WATCH_LOOK_MS);
	CU_ASSERT_EQUAL(count_days_left(), RENEWED_DAYS);
	issue_files(config.certificate_file, config.key_file, LATER_DAYS);
	pass_time(TLS_WATCH_LOOK_MS);
	CU_ASSERT_EQUAL(count_days_left(), LATER_DAYS);
	CU_ASSERT_EQUAL(access(tls_files_locate(&config, TLS_FILE_CERTIFICATE).text, F_OK), -1);
}

/* ---- changed files */

static void certificate_and_key_may_change_a_moment_apart(void)
{
	start_node();
	issue_files(test_authority_file(folder, "new", "pem"),
	            test_authority_file(folder, "new", "key"), LATER_DAYS);
	log_listen();
	CU_ASSERT_EQUAL(rename(test_authority_file(folder, "new", "pem"), config.certificate_file),
	                0);
	pass_time(TLS_WATCH_RETRY_MS);
	CU_ASSERT_EQUAL(count_days_left(), CONFIGURED_DAYS);
	CU_ASSERT_EQUAL(rename(test_authority_file(folder, "new", "key"), config.key_file), 0);
	pass_time(TLS_WATCH_LOOK_MS);
	CU_ASSERT_EQUAL(count_days_left(), LATER_DAYS);
	CU_ASSERT_EQUAL(log_heard("not reloaded"), 0);
}

static void replace_link(const char *target, const char *path)
{
	CU_ASSERT_EQUAL(symlink(target, test_authority_file(folder, "link", "new")), 0);
	CU_ASSERT_EQUAL(rename(test_authority_file(folder, "link", "new"), path), 0);
}

static void swapped_link_of_a_folder_is_followed(void)
{
	static const char *const versions[] = { "first", "second" };
	start_node();
	replace_link("data.link/a.pem", config.certificate_file);
	replace_link("data.link/a.key", config.key_file);
	for (unsigned i = 0; i < 2; i++) {
		char *version = make_path(versions[i]), *certificate = file_path(version, "a.pem"),
		     *key = file_path(version, "a.key");
		CU_ASSERT_EQUAL(mkdir(version, S_IRWXU), 0);
		issue_files(certificate, key, LATER_DAYS + i);
		replace_link(versions[i], test_authority_file(folder, "data", "link"));
		pass_time(TLS_WATCH_LOOK_MS);
		CU_ASSERT_EQUAL(count_days_left(), LATER_DAYS + i);
		free(version), free(certificate), free(key);
	}
}

static void unusable_file_is_reported_once_and_the_old_one_stays_in_use(void)
{
	start_node();
	log_listen();
	CU_ASSERT_EQUAL(file_write(config.certificate_file, "text\n", 5, S_IRUSR | S_IWUSR),
	                ERR_OK);
	pass_time(5L * TLS_WATCH_RETRY_MS);
	CU_ASSERT_EQUAL(log_heard("certificates not reloaded"), 1);
	CU_ASSERT_EQUAL(count_days_left(), CONFIGURED_DAYS);
	struct complaint failure = tls_watch_get_failure(watch);
	CU_ASSERT_PTR_NOT_NULL(strstr(failure.text, "a.pem: holds no certificate"));
	issue_files(config.certificate_file, config.key_file, LATER_DAYS);
	pass_time(TLS_WATCH_LOOK_MS);
	CU_ASSERT_STRING_EQUAL(tls_watch_get_failure(watch).text, "");
}

/* ---- authorities */

struct signing {
	const struct authority *signer; /* NULL: the change has no signature */
	const char *node;
	struct id challenge;
};

static struct signing sign_by(const struct authority *signer)
{
	return (struct signing){ signer, "a", tls_watch_get_challenge(watch) };
}

static enum err change_authorities(const pki_certificates *added, const pki_certificates *removed,
                                   struct signing signing)
{
	struct buf added_text = encode_certificates(added),
		   removed_text = encode_certificates(removed), signature;
	struct authority_change change = { signing.node,
		                           { signing.challenge.bytes, ID_SIZE },
		                           { added_text.data, added_text.size },
		                           { removed_text.data, removed_text.size } };
	buf_init(&signature, PKI_CSR_SIZE_MAX);
	CU_ASSERT(!signing.signer ||
	          authority_change_sign(&change, signing.signer, &signature, &complaint) == ERR_OK);
	enum err err = tls_watch_change_authorities(
		watch, change.added, change.removed,
		(struct bytes){ signature.data, signature.size }, NULL, &complaint);
	buf_finish(&signature);
	buf_finish(&removed_text);
	buf_finish(&added_text);
	return err;
}

static bool is_trusted(const struct authority *authority)
{
	struct tls_credentials credentials;
	bool is_in_list = tls_get_credentials(tls, &credentials) &&
	                  authority_list_has_all(credentials.authorities, authority->trusted);
	tls_release_credentials(&credentials);
	return is_in_list;
}

static void authority_is_withdrawn_only_after_the_renewal_and_stays_so(void)
{
	start_node();
	CU_ASSERT_EQUAL(change_authorities(NULL, old.trusted, sign_by(&old)), ERR_CONFIG);
	CU_ASSERT_EQUAL(change_authorities(other.trusted, NULL, sign_by(&old)), ERR_OK);
	CU_ASSERT_EQUAL(change_authorities(NULL, old.trusted, sign_by(&old)), ERR_CONFIG);
	CU_ASSERT_EQUAL(install_for_key(&other, &node_a, request_key()), ERR_OK);
	CU_ASSERT_EQUAL(change_authorities(NULL, old.trusted, sign_by(&old)), ERR_OK);
	restart_node();
	CU_ASSERT(is_trusted(&other));
	CU_ASSERT_FALSE(is_trusted(&old));
}

static void authority_is_not_added_without_the_signature_of_a_trusted_one(void)
{
	start_node();
	struct signing for_other_node = sign_by(&old);
	for_other_node.node = "b";
	CU_ASSERT_EQUAL(change_authorities(other.trusted, NULL, sign_by(NULL)), ERR_REFUSED);
	CU_ASSERT_EQUAL(change_authorities(other.trusted, NULL, sign_by(&other)), ERR_REFUSED);
	CU_ASSERT_EQUAL(change_authorities(other.trusted, NULL, for_other_node), ERR_REFUSED);
	CU_ASSERT_FALSE(is_trusted(&other));
}

static void signed_change_cannot_be_replayed(void)
{
	start_node();
	struct signing first = sign_by(&old);
	CU_ASSERT_EQUAL(change_authorities(other.trusted, NULL, first), ERR_OK);
	CU_ASSERT_EQUAL(change_authorities(NULL, other.trusted, sign_by(&old)), ERR_OK);
	CU_ASSERT_EQUAL(change_authorities(other.trusted, NULL, first), ERR_REFUSED);
}

/* ---- a failing disk */

static void set_disk_full(bool is_full)
{
	struct rlimit limit;
	signal(SIGXFSZ, SIG_IGN);
	CHECK_EQUAL(getrlimit(RLIMIT_FSIZE, &limit), 0);
	limit.rlim_cur = is_full ? 0 : limit.rlim_max;
	CHECK_EQUAL(setrlimit(RLIMIT_FSIZE, &limit), 0);
}

static void key_that_cannot_be_stored_gets_no_request(void)
{
	struct buf request;
	buf_init(&request, PKI_CSR_SIZE_MAX);
	start_node();

	set_disk_full(true);
	enum err err = tls_watch_make_request(watch, &request, &complaint);
	set_disk_full(false);
	CHECK_EQUAL(err, ERR_IO);
	CHECK_EQUAL(request.size, 0);

	CHECK_EQUAL(tls_watch_make_request(watch, &request, &complaint), ERR_OK);
	buf_finish(&request);
}

static void change_that_cannot_be_stored_fails_and_can_be_repeated(void)
{
	start_node();
	EVP_PKEY *key = request_key();

	set_disk_full(true);
	enum err installed = install_for_key(&old, &node_a, EVP_PKEY_dup(key));
	enum err changed = change_authorities(other.trusted, NULL, sign_by(&old));
	set_disk_full(false);
	CHECK_EQUAL(installed, ERR_IO);
	CHECK_EQUAL(changed, ERR_IO);
	CHECK_EQUAL(count_days_left(), CONFIGURED_DAYS);
	CU_ASSERT_FALSE(is_trusted(&other));

	CHECK_EQUAL(install_for_key(&old, &node_a, key), ERR_OK);
	CHECK_EQUAL(change_authorities(other.trusted, NULL, sign_by(&old)), ERR_OK);
}

/* The configured file may still list an authority that was withdrawn. */
static void unreadable_stored_authorities_are_not_replaced_by_the_configured_ones(void)
{
	struct path stored = tls_files_locate(&config, TLS_FILE_AUTHORITY);
	start_node();
	close_watch();

	CHECK_EQUAL(file_make_folder(stored.text, S_IRWXU), ERR_OK);
	CHECK_EQUAL(tls_watch_open(&config, &watch, &tls, &complaint), ERR_IO);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "cannot be read"));

	CHECK_EQUAL(rmdir(stored.text), 0);
	restart_node();
}

TESTS_WITH("node: tls_renewal", set_up, tear_down,
           SAY(renewed_certificate_is_used_at_once_and_after_a_restart),
           SAY(request_keeps_its_key_until_the_certificate_comes),
           SAY(next_key_is_of_the_kind_of_the_present_one),
           SAY(certificate_of_another_name_key_or_authority_is_not_adopted),
           SAY(expired_configured_certificate_does_not_matter_after_renewal),
           SAY(later_certificate_of_the_operator_wins_but_a_saved_copy_does_not),
           SAY(certificate_and_key_may_change_a_moment_apart),
           SAY(swapped_link_of_a_folder_is_followed),
           SAY(unusable_file_is_reported_once_and_the_old_one_stays_in_use),
           SAY(authority_is_withdrawn_only_after_the_renewal_and_stays_so),
           SAY(authority_is_not_added_without_the_signature_of_a_trusted_one),
           SAY(signed_change_cannot_be_replayed),
           SAY(request_that_asks_for_another_name_is_recognised),
           SAY(key_that_cannot_be_stored_gets_no_request),
           SAY(change_that_cannot_be_stored_fails_and_can_be_repeated),
           SAY(unreadable_stored_authorities_are_not_replaced_by_the_configured_ones))
