/* Certificates of an intermediate authority, between peers that know only the root. */
#include "tests/check.h"
#include "tests/support/certificates.h"
#include <openssl/pem.h>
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

static struct holder issue_certificate(EVP_PKEY *key, const char *name, const struct holder *issuer, int extension, const char *value)
{
	X509 *certificate = X509_new();
	X509_EXTENSION *added = X509V3_EXT_conf_nid(NULL, NULL, extension, value);
	X509_set_version(certificate, X509_VERSION_3);
	X509_gmtime_adj(X509_getm_notBefore(certificate), -HOUR_S);
	X509_gmtime_adj(X509_getm_notAfter(certificate), HOUR_S);
	X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_ASC, (const unsigned char *)name, -1, -1, 0);
	X509_set_issuer_name(certificate, X509_get_subject_name(issuer ? issuer->certificate : certificate));
	X509_set_pubkey(certificate, key);
	X509_add_ext(certificate, added, -1);
	X509_EXTENSION_free(added);
	CU_ASSERT(X509_sign(certificate, issuer ? issuer->key : key, EVP_sha256()) > 0);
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

/* Both sides show the same certificate. */
static void check_handshake(struct tls *tls)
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
		tls_close(sides[side]);
		close(fds[side]);
	}
}

static void check_chain_is_sent(EVP_PKEY *key)
{
	struct complaint complaint;
	struct tls *tls;
	struct holder holders[3];
	holders[0] = issue_certificate(EVP_EC_gen("P-256"), "root", NULL, NID_basic_constraints, "critical,CA:TRUE");
	holders[1] = issue_certificate(EVP_EC_gen("P-256"), "intermediate", &holders[0], NID_basic_constraints, "critical,CA:TRUE");
	holders[2] = issue_certificate(key, "a", &holders[1], NID_subject_alt_name, "URI:craton:node:a");
	write_file("root", holders[0].certificate, NULL, NULL);
	write_file("a", holders[2].certificate, holders[1].certificate, key);
	const char *own = test_authority_file(folder, "a", "pem");
	CU_ASSERT_EQUAL_FATAL(tls_create(test_authority_file(folder, "root", "pem"), own, own, NULL, &tls, &complaint), ERR_OK);
	check_handshake(tls);
	tls_destroy(tls);
	for (size_t i = 0; i < 3; i++) {
		EVP_PKEY_free(holders[i].key);
		X509_free(holders[i].certificate);
	}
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

TESTS("wire: tls_chain", SAY(client_and_server_send_the_intermediate_with_every_kind_of_key))
