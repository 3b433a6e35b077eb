/* The strength of a client's key, in `craton-kmip client add` and in the server's handshake. */
#include "common/base/file.h"
#include "common/base/path.h"
#include "common/pki/authority.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include "tools/kmip/setup/setup.h"
#include <openssl/rsa.h>
#include <openssl/ssl.h>

#define FLIGHTS_MAX 4

static struct test_authority *folder;
static struct trust trust;
static struct kmip_settings server_settings;

static struct rsa_client {
	const char *name;
	size_t bits;
	EVP_PKEY *key;
	pki_certificates *chain;

	/* The command loads these for the life of the process. */
	struct kmip_settings settings;
} weak = { .name = "weak", .bits = 1024 }, strong = { .name = "strong", .bits = 2048 };

static struct path locate_file(const char *name, const char *ending)
{
	return path_format("%s", test_authority_file(folder, name, ending));
}

static void create_client(struct rsa_client *client)
{
	struct self_signed wanted = { client->name, "clientAuth", NULL };
	client->key = EVP_RSA_gen(client->bits);
	CU_ASSERT_EQUAL_FATAL(pki_make_self_signed(client->key, &wanted, &client->chain, NULL),
	                      ERR_OK);
	CHECK_EQUAL(
		pki_certificates_save(client->chain, locate_file(client->name, "pem").text, NULL),
		ERR_OK);
}

/* An operator can write the file without the command. */
static void list_only(const struct rsa_client *client)
{
	CHECK_EQUAL(pki_certificates_save(client->chain, server_settings.clients_file, NULL),
	            ERR_OK);
}

static SSL *open_client(const struct rsa_client *client, int version)
{
	SSL_CTX *context = SSL_CTX_new(TLS_client_method());
	SSL_CTX_set_security_level(context, 0);
	CHECK_EQUAL(SSL_CTX_set_max_proto_version(context, version), 1);
	CU_ASSERT_TRUE(SSL_CTX_use_cert_and_key(context, sk_X509_value(client->chain, 0),
	                                        client->key, NULL, 1));

	SSL *connection = SSL_new(context);
	SSL_CTX_free(context);
	return connection;
}

/* Returns true if the server completes the handshake. */
static bool run_handshake(const struct rsa_client *client, int version, struct complaint *refusal)
{
	SSL *connecting = open_client(client, version);
	SSL *accepting = SSL_new(trust.context);
	BIO *ends[2];
	CU_ASSERT_TRUE_FATAL(BIO_new_bio_pair(&ends[0], 0, &ends[1], 0));
	SSL_set_bio(connecting, ends[0], ends[0]);
	SSL_set_bio(accepting, ends[1], ends[1]);
	SSL_set_app_data(accepting, refusal);

	bool is_accepted = false;
	for (int flight = 0; flight < FLIGHTS_MAX && !is_accepted; flight++) {
		SSL_connect(connecting);
		is_accepted = SSL_accept(accepting) == 1;
	}

	SSL_free(connecting);
	SSL_free(accepting);
	return is_accepted;
}

static void server_refuses_a_listed_client_with_rsa_1024(void)
{
	for (int version = TLS1_2_VERSION; version <= TLS1_3_VERSION; version++) {
		struct complaint refusal = { "" };
		list_only(&strong);
		CU_ASSERT_TRUE(run_handshake(&strong, version, &refusal));

		list_only(&weak);
		CU_ASSERT_FALSE(run_handshake(&weak, version, &refusal));
		CU_ASSERT_PTR_NOT_NULL(strstr(refusal.text, "(RSA, 1024 bits) is too weak"));
	}
}

static enum err add_client(struct rsa_client *client, struct complaint *why)
{
	struct path conf = locate_file("kmip", "conf");
	struct path certificate = locate_file(client->name, "pem");
	struct options options = { .conf = conf.text,
		                   .operand = client->name,
		                   .certificate = certificate.text };
	return kmip_run_client_add(&options, &client->settings, why);
}

static void command_does_not_list_a_client_with_rsa_1024(void)
{
	struct complaint why = { "" };
	CHECK_EQUAL(remove(server_settings.clients_file), 0);

	CHECK_EQUAL(add_client(&weak, &why), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(why.text, "(RSA, 1024 bits) is too weak"));
	CU_ASSERT_TRUE(path_is_absent(server_settings.clients_file));

	CHECK_EQUAL(add_client(&strong, &why), ERR_OK);
	CU_ASSERT_TRUE(run_handshake(&strong, TLS1_3_VERSION, &why));
}

static void set_up(void)
{
	static const char text[] = "[server]\ncertificate = server.crt\nkey = server.key\n"
				   "clients = clients.pem\n[slot]\nconf = missing.conf\n";
	folder = test_authority_create();
	test_authority_issue_identity(folder, "server", &(struct identity){ IDENTITY_NODE, "a" });
	create_client(&weak);
	create_client(&strong);

	struct path conf = locate_file("kmip", "conf");
	struct complaint why = { "" };
	CHECK_EQUAL(file_write(conf.text, text, strlen(text), 0600), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(kmip_settings_load(conf.text, &server_settings, &why), ERR_OK);
	list_only(&strong);
	CU_ASSERT_EQUAL_FATAL(trust_init(&trust, &server_settings, &why), ERR_OK);
}

static void tear_down(void)
{
	test_authority_destroy(folder);
}

TESTS_WITH("kmip: trust", set_up, tear_down, SAY(server_refuses_a_listed_client_with_rsa_1024),
           SAY(command_does_not_list_a_client_with_rsa_1024))
