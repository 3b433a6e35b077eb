/* Certificates as a company issues them: chains, kinds of keys, forms of key files. */
#include "tests/check.h"
#include "tests/support/certificates.h"
#include "common/wire/transport/pem.h"
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define HOUR_S 3600
#define STEPS_MAX 8 /* a handshake has three flights */

struct holder {
	EVP_PKEY *key;
	X509 *certificate;
};

static struct test_authority *folder;

static struct holder issue_certificate(EVP_PKEY *key, const char *name, const struct holder *issuer,
                                       int extension, const char *value)
{
	X509 *certificate = X509_new();
	X509_EXTENSION *added = X509V3_EXT_conf_nid(NULL, NULL, extension, value);
	X509_set_version(certificate, X509_VERSION_3);
	X509_gmtime_adj(X509_getm_notBefore(certificate), -HOUR_S);
	X509_gmtime_adj(X509_getm_notAfter(certificate), HOUR_S);
	X509_NAME *subject = X509_NAME_new();
	X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const unsigned char *)name, -1, -1,
	                           0);
	X509_set_subject_name(certificate, subject);
	X509_NAME_free(subject);
	X509_set_issuer_name(certificate,
	                     X509_get_subject_name(issuer ? issuer->certificate : certificate));
	X509_set_pubkey(certificate, key);
	X509_add_ext(certificate, added, -1);
	X509_EXTENSION_free(added);
	EVP_PKEY *signer = issuer ? issuer->key : key;
	CU_ASSERT(X509_sign(certificate, signer,
	                    EVP_PKEY_is_a(signer, "ED448") ? NULL : EVP_sha256()) > 0);
	return (struct holder){ key, certificate };
}

static void write_file(const char *name, X509 *first, X509 *second, EVP_PKEY *key)
{
	FILE *file = fopen(test_authority_file(folder, name, "pem"), "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CU_ASSERT(PEM_write_X509(file, first) && (!second || PEM_write_X509(file, second)));
	CU_ASSERT(!key || PEM_write_PrivateKey(file, key, NULL, NULL, 0, NULL, NULL));
	CU_ASSERT_EQUAL(fchmod(fileno(file), 0600), 0);
	fclose(file);
}

/* Both sides show the same certificate, and send `between` others with it. */
static void check_handshake(struct tls *tls, int between)
{
	int fds[2];
	SSL *sides[2];
	struct identity peer;
	short events[2] = { 1, 1 };
	enum err err = ERR_OK;
	CU_ASSERT_EQUAL_FATAL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	for (int side = 0; side < 2; side++)
		CU_ASSERT_EQUAL_FATAL(tls_start(tls, side, fds[side], 0, &sides[side]), ERR_OK);
	for (int step = 0; step < STEPS_MAX && err == ERR_OK; step++)
		if (events[step % 2])
			err = tls_shake(sides[step % 2], NULL, &peer, &events[step % 2]);
	CU_ASSERT_EQUAL(err, ERR_OK);
	for (int side = 0; side < 2; side++) {
		CU_ASSERT_EQUAL(events[side], 0);
		/* a server's list lacks the peer's own */
		CU_ASSERT_EQUAL(sk_X509_num(SSL_get_peer_cert_chain(sides[side])), between + !side);
		tls_close(sides[side]);
		close(fds[side]);
	}
}

static void free_holders(struct holder *holders, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		EVP_PKEY_free(holders[i].key);
		X509_free(holders[i].certificate);
	}
}

static void check_chain_is_sent(EVP_PKEY *key)
{
	struct complaint complaint;
	struct tls *tls;
	struct holder holders[3];
	holders[0] = issue_certificate(EVP_EC_gen("P-256"), "root", NULL, NID_basic_constraints,
	                               "critical,CA:TRUE");
	holders[1] = issue_certificate(EVP_EC_gen("P-256"), "intermediate", &holders[0],
	                               NID_basic_constraints, "critical,CA:TRUE");
	holders[2] = issue_certificate(key, "a", &holders[1], NID_subject_alt_name,
	                               "URI:craton:node:a");
	write_file("root", holders[0].certificate, NULL, NULL);
	write_file("a", holders[2].certificate, holders[1].certificate, key);
	const char *own = test_authority_file(folder, "a", "pem");
	CU_ASSERT_EQUAL_FATAL(tls_create(test_authority_file(folder, "root", "pem"), own, own, NULL,
	                                 &tls, &complaint),
	                      ERR_OK);
	check_handshake(tls, 1);
	tls_destroy(tls);
	free_holders(holders, 3);
}

static void client_and_server_send_the_intermediate_with_every_kind_of_key(void)
{
	folder = test_authority_create();
	check_chain_is_sent(EVP_RSA_gen(2048));
	check_chain_is_sent(EVP_EC_gen("P-256"));
	check_chain_is_sent(EVP_EC_gen("P-384"));
	check_chain_is_sent(EVP_PKEY_Q_keygen(NULL, NULL, "ED25519"));
	test_authority_destroy(folder);
}

enum key_form { FORM_PKCS8, FORM_TRADITIONAL, FORM_AFTER_PARAMETERS, FORM_ENCRYPTED, FORM_PUBLIC };

static int encode_key(BIO *file, EVP_PKEY *key, enum key_form form)
{
	if (form == FORM_PUBLIC)
		return PEM_write_bio_PUBKEY(file, key);
	if (form == FORM_PKCS8 || form == FORM_ENCRYPTED)
		return PEM_write_bio_PKCS8PrivateKey(
			file, key, form == FORM_ENCRYPTED ? EVP_aes_256_cbc() : NULL, "secret", 6,
			NULL, NULL);
	return PEM_write_bio_PrivateKey_traditional(file, key, NULL, NULL, 0, NULL, NULL);
}

static void write_key(EVP_PKEY *key, enum key_form form)
{
	const char *path = test_authority_file(folder, "a", "key");
	BIO *file = BIO_new_file(path, "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CU_ASSERT(form != FORM_AFTER_PARAMETERS || PEM_write_bio_Parameters(file, key));
	CU_ASSERT(encode_key(file, key, form));
	BIO_free(file);
	CU_ASSERT_EQUAL(chmod(path, 0600), 0);
}

/* Loads the files root.pem, a.pem and a.key, and uses them in a handshake. */
static enum err try_files(int between)
{
	struct complaint complaint;
	struct tls *tls;
	enum err err = tls_create(test_authority_file(folder, "root", "pem"),
	                          test_authority_file(folder, "a", "pem"),
	                          test_authority_file(folder, "a", "key"), NULL, &tls, &complaint);
	if (err != ERR_OK)
		return err;
	check_handshake(tls, between);
	tls_destroy(tls);
	return ERR_OK;
}

static enum err try_keys(EVP_PKEY *root_key, EVP_PKEY *key, enum key_form form)
{
	struct holder holders[2];
	folder = test_authority_create();
	holders[0] = issue_certificate(root_key, "root", NULL, NID_basic_constraints,
	                               "critical,CA:TRUE");
	holders[1] = issue_certificate(key, "a", &holders[0], NID_subject_alt_name,
	                               "URI:craton:node:a");
	write_file("root", holders[0].certificate, NULL, NULL);
	write_file("a", holders[1].certificate, NULL, NULL);
	write_key(key, form);
	enum err err = try_files(0);
	free_holders(holders, 2);
	test_authority_destroy(folder);
	return err;
}

static EVP_PKEY *generate_key(const char *type)
{
	EVP_PKEY *key = NULL;
	EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
	CU_ASSERT(EVP_PKEY_keygen_init(context) == 1 && EVP_PKEY_generate(context, &key) == 1);
	EVP_PKEY_CTX_free(context);
	return key;
}

static void root_of_any_kind_is_trusted_and_not_sent(void)
{
	CU_ASSERT_EQUAL(try_keys(EVP_RSA_gen(2048), EVP_EC_gen("P-521"), FORM_PKCS8), ERR_OK);
	CU_ASSERT_EQUAL(try_keys(generate_key("RSA-PSS"), generate_key("ED448"), FORM_PKCS8),
	                ERR_OK);
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("P-521"), generate_key("RSA-PSS"), FORM_PKCS8), ERR_OK);
	CU_ASSERT_EQUAL(try_keys(generate_key("ED448"), generate_key("ED25519"), FORM_PKCS8),
	                ERR_OK);
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("brainpoolP384r1"), EVP_RSA_gen(2048), FORM_PKCS8),
	                ERR_OK);
}

static void traditional_key_files_are_read(void)
{
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("P-256"), EVP_RSA_gen(2048), FORM_TRADITIONAL), ERR_OK);
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("P-256"), EVP_EC_gen("P-256"), FORM_TRADITIONAL),
	                ERR_OK);
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("P-256"), EVP_EC_gen("P-256"), FORM_AFTER_PARAMETERS),
	                ERR_OK);
}

static void encrypted_or_public_key_file_is_refused(void)
{
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("P-256"), EVP_EC_gen("P-256"), FORM_ENCRYPTED),
	                ERR_CONFIG);
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("P-256"), EVP_EC_gen("P-256"), FORM_PUBLIC),
	                ERR_CONFIG);
}

static void intermediate_in_the_authority_file_is_sent(void)
{
	struct holder holders[3];
	folder = test_authority_create();
	holders[0] = issue_certificate(EVP_EC_gen("P-256"), "root", NULL, NID_basic_constraints,
	                               "critical,CA:TRUE");
	holders[1] = issue_certificate(EVP_EC_gen("P-256"), "intermediate", &holders[0],
	                               NID_basic_constraints, "critical,CA:TRUE");
	holders[2] = issue_certificate(EVP_EC_gen("P-256"), "a", &holders[1], NID_subject_alt_name,
	                               "URI:craton:node:a");
	write_file("root", holders[0].certificate, holders[1].certificate, NULL);
	write_file("a", holders[2].certificate, NULL, NULL);
	write_key(holders[2].key, FORM_PKCS8);
	CU_ASSERT_EQUAL(try_files(2), ERR_OK);
	free_holders(holders, 3);
	test_authority_destroy(folder);
}

static void write_text(const char *name, const char *before, X509 *const *certificates,
                       size_t count, const char *line_end)
{
	FILE *file = fopen(test_authority_file(folder, name, "pem"), "w");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	for (size_t i = 0; i < count; i++) {
		BIO *text = BIO_new(BIO_s_mem());
		char line[128];
		PEM_write_bio_X509(text, certificates[i]);
		for (const char *start = before; BIO_gets(text, line, sizeof line) > 0;
		     start = line_end)
			fprintf(file, "%s%.*s", start, (int)strcspn(line, "\n"), line);
		BIO_free(text);
	}
	fclose(file);
}

static void create_chain(struct holder holders[4])
{
	folder = test_authority_create();
	holders[0] = issue_certificate(EVP_EC_gen("P-256"), "root", NULL, NID_basic_constraints,
	                               "critical,CA:TRUE");
	holders[1] = issue_certificate(EVP_EC_gen("P-384"), "intermediate", &holders[0],
	                               NID_basic_constraints, "critical,CA:TRUE");
	holders[2] = issue_certificate(EVP_EC_gen("P-256"), "a", &holders[1], NID_subject_alt_name,
	                               "DNS:a.example,URI:spiffe://a,URI:craton:node:a");
	holders[3] = issue_certificate(EVP_EC_gen("P-256"), "other", NULL, NID_basic_constraints,
	                               "critical,CA:TRUE");
	write_key(holders[2].key, FORM_PKCS8);
}

static void files_are_read_in_any_order_and_as_other_tools_save_them(void)
{
	static const char *const separators[] = { "", "\xef\xbb\xbf",
		                                  "\r\nsubject=CN = a\r\n\r\n" };
	struct holder holders[4];
	create_chain(holders);
	for (size_t i = 0; i < sizeof separators / sizeof *separators; i++) {
		write_text("root", separators[i],
		           (X509 *[]){ holders[3].certificate, holders[0].certificate }, 2, "\r\n");
		write_text("a", separators[i],
		           (X509 *[]){ holders[1].certificate, holders[2].certificate }, 2, "\r\n");
		CU_ASSERT_EQUAL(try_files(1), ERR_OK);
	}
	write_text("root", "\n#", &holders[0].certificate, 1, "\n");
	CU_ASSERT_EQUAL(try_files(1), ERR_CONFIG); /* commented out */
	free_holders(holders, 4);
	test_authority_destroy(folder);
}

static void intermediate_alone_is_trusted_but_not_its_root(void)
{
	struct holder holders[5];
	create_chain(holders);
	write_file("root", holders[1].certificate, NULL, NULL);
	write_file("a", holders[2].certificate, NULL, NULL);
	CU_ASSERT_EQUAL(try_files(1), ERR_OK);
	holders[4] = issue_certificate(EVP_PKEY_dup(holders[2].key), "a", &holders[0],
	                               NID_subject_alt_name, "URI:craton:node:a");
	write_file("a", holders[4].certificate, holders[0].certificate, NULL);
	CU_ASSERT_EQUAL(try_files(1), ERR_CONFIG);
	free_holders(holders, 5);
	test_authority_destroy(folder);
}

static void check_key_remedy(BIO *text, const char *remedy)
{
	struct complaint complaint;
	char *data = NULL;
	EVP_PKEY *key;
	size_t size = (size_t)BIO_get_mem_data(text, &data);
	CU_ASSERT_EQUAL(pem_read_key((struct bytes){ data, size }, "a b", NULL, digest_context(),
	                             &key, &complaint),
	                ERR_CONFIG);
	CU_ASSERT_STRING_EQUAL(strstr(complaint.text, "openssl"), remedy);
	(void)BIO_reset(text);
}

static void key_in_another_format_gets_the_command_that_converts_it(void)
{
	EVP_PKEY *key = EVP_EC_gen("P-256");
	PKCS12 *archive = PKCS12_create("secret", NULL, key, NULL, NULL, 0, 0, 0, 0, 0);
	BIO *text = BIO_new(BIO_s_mem());
	CU_ASSERT(i2d_PKCS8PrivateKeyInfo_bio(text, key));
	check_key_remedy(text, "openssl pkey -inform der -in a\\ b -out FILE");
	CU_ASSERT(i2d_PKCS12_bio(text, archive));
	check_key_remedy(text, "openssl pkcs12 -nocerts -noenc -in a\\ b -out FILE");
	CU_ASSERT(encode_key(text, key, FORM_ENCRYPTED));
	check_key_remedy(text, "openssl pkey -in a\\ b -out FILE");
	BIO_free(text);
	PKCS12_free(archive);
	EVP_PKEY_free(key);
}

static void default_context_of_the_thread_is_restored(void)
{
	OSSL_LIB_CTX *own = OSSL_LIB_CTX_new(), *before = OSSL_LIB_CTX_set0_default(own);
	CU_ASSERT_EQUAL(try_keys(EVP_EC_gen("P-256"), EVP_EC_gen("P-256"), FORM_PKCS8), ERR_OK);
	CU_ASSERT_PTR_EQUAL(OSSL_LIB_CTX_set0_default(before), own);
	OSSL_LIB_CTX_free(own);
}

TESTS("wire: tls_chain", SAY(client_and_server_send_the_intermediate_with_every_kind_of_key),
      SAY(root_of_any_kind_is_trusted_and_not_sent), SAY(traditional_key_files_are_read),
      SAY(encrypted_or_public_key_file_is_refused), SAY(intermediate_in_the_authority_file_is_sent),
      SAY(files_are_read_in_any_order_and_as_other_tools_save_them),
      SAY(intermediate_alone_is_trusted_but_not_its_root),
      SAY(key_in_another_format_gets_the_command_that_converts_it),
      SAY(default_context_of_the_thread_is_restored))
