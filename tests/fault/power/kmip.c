/* The files that `craton-kmip` writes, across a power failure and across a failed sync. The server
 * can always start with them; after a command's success they are the new ones. */
#include "common/pki/authority.h"
#include "tools/kmip/setup/setup.h"
#include "tests/check.h"
#include "tests/fault/power/scenario.h"
#include <openssl/ssl.h>
#include <sys/stat.h>
#include <unistd.h>

/* The certificates as the scenario has prepared them. */
static pki_certificates *first_server, *first_client;

static struct kmip_settings settings = { .certificate_file = (char *)"server.pem",
	                                 .key_file = (char *)"server.key",
	                                 .clients_file = (char *)"clients.pem" };

static pki_certificates *write_pair(const char *key_file, const char *file,
                                    struct self_signed wanted)
{
	EVP_PKEY *key = NULL;
	pki_certificates *chain = NULL;
	REQUIRE_OK(pki_key_load_or_create(key_file, &key, &scenario_complaint));
	REQUIRE_OK(pki_make_self_signed(key, &wanted, &chain, &scenario_complaint));
	REQUIRE_OK(pki_certificates_save(chain, file, &scenario_complaint));

	EVP_PKEY_free(key);
	return chain;
}

static void prepare_server(void)
{
	REQUIRE(chdir(scenario_root) == 0 && mkdir("clients", 0700) == 0);
	scenario_write("kmip.conf", "[server]\ncertificate = server.pem\nkey = server.key\nclients "
	                            "= clients.pem\n[slot]\nconf = missing\n");

	pki_certificates_free(first_server);
	pki_certificates_free(first_client);
	first_server = write_pair("server.key", "server.pem",
	                          (struct self_signed){ "server", "serverAuth", "DNS:localhost" });
	first_client = write_pair("clients/db.key", "clients/db.pem",
	                          (struct self_signed){ "db", "clientAuth", NULL });
	REQUIRE_OK(pki_certificates_save(first_client, "clients.pem", &scenario_complaint));
}

static void run_everywhere(void (*work)(void), void (*check)(unsigned))
{
	struct scenario scenario = { .prepare = prepare_server, .work = work, .check = check };
	scenario_cut_everywhere(&scenario);
	scenario_fail_each_sync(&scenario);
}

/* Loads the files as a starting server does, and returns true if it accepts the client. */
static bool try_client(const pki_certificates *chain)
{
	struct trust trust;
	struct service_client client;
	REQUIRE(chdir(scenario_root) == 0);
	CHECK_EQUAL(trust_init(&trust, &settings, &scenario_complaint), ERR_OK);
	enum err err = kmip_trust_check_client(&trust, sk_X509_value(chain, 0), &client,
	                                       &scenario_complaint);

	SSL_CTX_free(trust.context);
	client_file_finish(&trust.clients);
	return err == ERR_OK;
}

static void check_new_pair(const char *key_file, const char *file, const pki_certificates *former)
{
	EVP_PKEY *key = NULL;
	pki_certificates *chain = NULL;
	CHECK_EQUAL(pki_key_load(key_file, NULL, &key, &scenario_complaint), ERR_OK);
	CHECK_EQUAL(pki_certificates_read(file, &chain, &scenario_complaint), ERR_OK);
	CU_ASSERT(key && chain && pki_chain_has_key(chain, key) && !pki_chain_has_key(former, key));

	EVP_PKEY_free(key);
	pki_certificates_free(chain);
}

/* ---- craton-kmip renew */

static void renew_server(void)
{
	struct options options = { .conf = "kmip.conf" };
	struct kmip_settings loaded = { .key_file = NULL };
	scenario_acknowledge(kmip_run_renew(&options, &loaded, &scenario_complaint) == ERR_OK);
}

static void check_server(unsigned acknowledged)
{
	CU_ASSERT_TRUE(try_client(first_client));
	if (acknowledged)
		check_new_pair("server.key", "server.pem", first_server);
}

static void server_starts_after_any_part_of_a_renewal(void)
{
	run_everywhere(renew_server, check_server);
}

/* ---- craton-kmip client */

static void renew_client(void)
{
	struct options options = { .conf = "kmip.conf", .operand = "db", .renew = true };
	struct kmip_settings loaded = { .key_file = NULL };
	scenario_acknowledge(kmip_run_client_add(&options, &loaded, &scenario_complaint) == ERR_OK);
}

static void check_client(unsigned acknowledged)
{
	pki_certificates *present = NULL;
	CU_ASSERT_TRUE(try_client(first_client));
	REQUIRE_OK(pki_certificates_read("clients/db.pem", &present, &scenario_complaint));
	CU_ASSERT_TRUE(try_client(present));
	pki_certificates_free(present);

	if (acknowledged) {
		check_new_pair("clients/db.key", "clients/db.pem", first_client);
		check_new_pair("clients/db.combined.pem", "clients/db.pem", first_client);
	}
}

static void certificate_of_a_renewed_client_is_always_listed(void)
{
	run_everywhere(renew_client, check_client);
}

static void remove_client(void)
{
	struct options options = { .conf = "kmip.conf", .operand = "db" };
	struct kmip_settings loaded = { .key_file = NULL };
	scenario_acknowledge(kmip_run_client_remove(&options, &loaded, &scenario_complaint) ==
	                     ERR_OK);
}

static void check_removal(unsigned acknowledged)
{
	bool is_accepted = try_client(first_client);
	CU_ASSERT_FALSE(acknowledged && is_accepted);
}

static void removed_client_stays_removed(void)
{
	run_everywhere(remove_client, check_removal);
}

/* ---- after an upgrade */

/* Release 0.5.0 was killed after it had replaced the key. */
static void prepare_half_swap(void)
{
	prepare_server();
	REQUIRE(rename("server.key", "server.key.old") == 0);
	pki_certificates_free(
		write_pair("server.key", "server.pem.next",
	                   (struct self_signed){ "next", "serverAuth", "DNS:localhost" }));
}

static void check_completed_swap(unsigned acknowledged)
{
	check_server(acknowledged);
	CU_ASSERT_FALSE(acknowledged && access("server.pem.next", F_OK) == 0);
}

static void renewal_completes_the_half_swap_of_release_0_5_0(void)
{
	scenario_cut_everywhere(&(struct scenario){ .prepare = prepare_half_swap,
	                                            .work = renew_server,
	                                            .check = check_completed_swap });
}

TESTS_WITH("power: kmip", scenario_set_up, scenario_tear_down,
           SAY(server_starts_after_any_part_of_a_renewal),
           SAY(certificate_of_a_renewed_client_is_always_listed), SAY(removed_client_stays_removed),
           SAY(renewal_completes_the_half_swap_of_release_0_5_0))
