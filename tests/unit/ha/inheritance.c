/* Settings and credentials in forked children, and renewed certificates. A removed file stands for
 * one that a worker may not read. */
#include "ha/settings/inheritance.h"
#include "common/base/file.h"
#include "ha/settings/renewal.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include "common/wire/client_config_search.h"
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

#define HOUR_S 3600L
#define YEAR_S (365 * 24 * HOUR_S)

static struct test_authority *authority;
static struct client_config config;
static struct tls *tls;

static const char *name_file(const char *name, const char *suffix)
{
	return test_authority_file(authority, name, suffix);
}

static void issue_certificate(const char *name, long until_s)
{
	test_authority_issue(authority, name,
	                     &(struct test_certificate){ .uris = { "craton:client:app" },
	                                                 .from_s = -HOUR_S,
	                                                 .until_s = until_s });
}

static void write_settings(const char *file, const char *name, int slot)
{
	char text[256];
	snprintf(text, sizeof text,
	         "[tls]\nauthority=authority.crt\ncertificate=%s.crt\nkey=%s.key\n[slot]\nid=%d\n["
	         "member a]\naddress=127.0.0.1:1\n",
	         name, name, slot);
	CU_ASSERT_EQUAL(file_write(name_file(file, "conf"), text, strlen(text), 0644), ERR_OK);
}

/* Sets `config` and `tls` to those of the last slot, and checks that slot's id. */
static bool load_slot(int slot)
{
	struct complaint complaint = { "" };
	tls_destroy(tls);
	tls = NULL;

	struct loaded_client clients[CLIENT_SLOTS_MAX];
	size_t count;
	if (inheritance_load(clients, &count, &complaint) != ERR_OK)
		return false;

	for (size_t i = 0; i + 1 < count; i++)
		tls_destroy(clients[i].tls);
	config = *clients[count - 1].config;
	tls = clients[count - 1].tls;
	return config.slot == slot && tls;
}

static void load_as_parent(void)
{
	test_authority_renew(authority, 2 * YEAR_S);
	issue_certificate("app", HOUR_S);
	write_settings("craton", "app", 7);
	setenv("CRATON_CONF", name_file("craton", "conf"), 1);
	CU_ASSERT_FATAL(load_slot(7));
}

static void create_authority(void)
{
	authority = test_authority_create();
}

static void remove_all(void)
{
	tls_destroy(tls);
	tls = NULL;
	test_authority_destroy(authority);
}

/* It loads twice, as after C_Finalize. */
static void check_child_loads(int slot, bool is_renewed)
{
	int status;
	pid_t child = fork();
	if (child == 0) {
		bool is_first_loaded = load_slot(slot);
		_exit(!is_first_loaded || !load_slot(slot) ||
		      (tls_seconds_left(tls) > HOUR_S) != is_renewed);
	}
	CU_ASSERT_EQUAL(waitpid(child, &status, 0), child);
	CU_ASSERT_EQUAL(status, 0);
}

static bool connects_with_renewed(void)
{
	SSL *ssl = NULL;
	CU_ASSERT_EQUAL(tls_start(tls, false, -1, 0, &ssl), ERR_OK);
	tls_close(ssl);
	return tls_seconds_left(tls) > HOUR_S;
}

static void child_goes_on_without_any_file(void)
{
	load_as_parent();
	unlink(name_file("app", "key"));
	check_child_loads(7, false);
	unlink(name_file("app", "crt"));
	unlink(name_file("authority", "crt"));
	unlink(name_file("craton", "conf"));
	check_child_loads(7, false);
	CU_ASSERT_FALSE(load_slot(7)); /* the parent is no heir */
}

static void child_without_environment_ignores_the_systems_file(void)
{
	static char system_file[PATH_MAX];
	load_as_parent();
	write_settings("system", "app", 8);
	snprintf(system_file, sizeof system_file, "%s", name_file("system", "conf"));
	config_system_file = system_file;
	unsetenv("CRATON_CONF");
	unsetenv("XDG_CONFIG_HOME");
	unsetenv("HOME");
	check_child_loads(7, false);
}

static void child_that_names_another_file_uses_it(void)
{
	load_as_parent();
	write_settings("other", "app", 8);
	setenv("CRATON_CONF", name_file("other", "conf"), 1);
	check_child_loads(8, false);
}

static void child_uses_renewed_certificate_only_with_its_key(void)
{
	load_as_parent();
	issue_certificate("app", YEAR_S);
	check_child_loads(7, true);
	unlink(name_file("app", "key"));
	check_child_loads(7, false);
}

static void next_connection_uses_renewed_certificate_once_it_is_complete(void)
{
	load_as_parent();
	struct renewal *renewal = renewal_create(&config, tls);
	issue_certificate("new", YEAR_S);
	CU_ASSERT_EQUAL(rename(name_file("new", "crt"), name_file("app", "crt")), 0);
	CU_ASSERT_FALSE(connects_with_renewed());
	CU_ASSERT_EQUAL(rename(name_file("new", "key"), name_file("app", "key")), 0);
	CU_ASSERT(connects_with_renewed());
	renewal_destroy(renewal);
	unlink(name_file("app", "key"));
	check_child_loads(7, true);
}

static void calls_on_open_connections_notice_a_renewed_certificate_once(void)
{
	load_as_parent();
	int64_t begun_ms = clock_ms();
	struct renewal *renewal = renewal_create(&config, tls);
	int64_t due_ms = deadline_in(RENEWAL_POLL_MS);
	issue_certificate("app", YEAR_S);
	CU_ASSERT_FALSE(renewal_poll(renewal, begun_ms));
	CU_ASSERT(renewal_poll(renewal, due_ms));
	CU_ASSERT(tls_seconds_left(tls) > HOUR_S);
	CU_ASSERT_FALSE(renewal_poll(renewal, due_ms + RENEWAL_POLL_MS));
	renewal_destroy(renewal);
}

static void other_file_names_are_followed_on_the_last_day(void)
{
	load_as_parent();
	struct renewal *renewal = renewal_create(&config, tls);
	issue_certificate("new", YEAR_S);
	write_settings("craton", "new", 7);
	CU_ASSERT(connects_with_renewed());
	write_settings("craton", "app", 7);
	CU_ASSERT(connects_with_renewed());
	renewal_destroy(renewal);
}

static void list_further_client(void)
{
	issue_certificate("further", HOUR_S);
	write_settings("further", "further", 8);

	FILE *file = fopen(name_file("craton", "conf"), "a");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs("[client further]\nfile = further.conf\n", file);
	fclose(file);
}

static void child_inherits_the_renewed_certificate_of_a_further_client(void)
{
	load_as_parent();
	list_further_client();
	CU_ASSERT_FATAL(load_slot(8));

	struct renewal *renewal = renewal_create(&config, tls);
	issue_certificate("further", YEAR_S);
	CU_ASSERT(connects_with_renewed());
	renewal_destroy(renewal);

	unlink(name_file("app", "key"));
	unlink(name_file("further", "key"));
	unlink(name_file("further", "conf"));
	check_child_loads(8, true);
	unlink(name_file("craton", "conf"));
	check_child_loads(8, true);

	/* The first client has kept its own certificate. */
	write_settings("craton", "app", 7);
	check_child_loads(7, false);
}

static void expired_further_client_loads_and_takes_its_next_certificate(void)
{
	load_as_parent();
	list_further_client();
	issue_certificate("further", -1);
	CU_ASSERT_FATAL(load_slot(8));
	CU_ASSERT(tls_seconds_left(tls) <= 0);

	struct renewal *renewal = renewal_create(&config, tls);
	issue_certificate("further", YEAR_S);
	CU_ASSERT(connects_with_renewed());
	renewal_destroy(renewal);

	issue_certificate("app", -1);
	CU_ASSERT_FALSE(load_slot(8));
}

static void child_leaves_out_a_new_client_whose_key_it_cannot_read(void)
{
	load_as_parent();
	list_further_client();
	check_child_loads(8, false);

	unlink(name_file("further", "key"));
	check_child_loads(7, false);
	CU_ASSERT_FALSE(load_slot(7));
}

TESTS_WITH("ha: inheritance", create_authority, remove_all, SAY(child_goes_on_without_any_file),
           SAY(child_without_environment_ignores_the_systems_file),
           SAY(child_that_names_another_file_uses_it),
           SAY(child_uses_renewed_certificate_only_with_its_key),
           SAY(next_connection_uses_renewed_certificate_once_it_is_complete),
           SAY(calls_on_open_connections_notice_a_renewed_certificate_once),
           SAY(other_file_names_are_followed_on_the_last_day),
           SAY(child_inherits_the_renewed_certificate_of_a_further_client),
           SAY(expired_further_client_loads_and_takes_its_next_certificate),
           SAY(child_leaves_out_a_new_client_whose_key_it_cannot_read))
