#include "common/wire/client_config.h"
#include "common/wire/client_config_search.h"
#include "common/base/file.h"
#include "tests/check.h"
#include "tests/support/certificates.h"
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[] = "/tmp/craton-test-XXXXXX";
static struct client_config config;
static struct complaint complaint;

static const char *in_folder(const char *name)
{
	static char path[256];
	snprintf(path, sizeof path, "%s/%s", folder, name);
	return path;
}

static enum err load(const char *text)
{
	complaint.text[0] = '\0';
	CU_ASSERT_EQUAL_FATAL(file_write(in_folder("craton.conf"), text, strlen(text), 0600),
	                      ERR_OK);
	return client_config_load(in_folder("craton.conf"), &config, &complaint);
}

static void refuses(const char *text, const char *words)
{
	CU_ASSERT_EQUAL(load(text), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, words));
	if (!strstr(complaint.text, words))
		printf("\n  wanted: %s\n  got:    %s\n", words, complaint.text);
	CU_ASSERT(!config.file && !config.members);
}

static void make_folder(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	CU_ASSERT_EQUAL_FATAL(chdir(folder), 0);
	unsetenv("CRATON_CONF");
}

static void one_member_is_enough(void)
{
	struct tls *tls = (struct tls *)&config;
	CU_ASSERT_EQUAL_FATAL(load("[member a]\naddress = unix:/run/craton/a.sock\n"), ERR_OK);
	CU_ASSERT_STRING_EQUAL(config.file, in_folder("craton.conf"));
	CU_ASSERT_EQUAL_FATAL(config.member_count, 1);
	CU_ASSERT_STRING_EQUAL(config.members[0].name, "a");
	CU_ASSERT(config.members[0].address.is_unix);
	CU_ASSERT(config.slot == 1 && config.connect_ms == 2000 && config.command_ms == 20000);
	CU_ASSERT(config.recovery_retries == -1 && config.recovery_interval_ms == 1000 &&
	          config.recovery_mode == RECOVERY_ENHANCED);
	CU_ASSERT_EQUAL(config.recovery_wait_ms, 0);
	CU_ASSERT(config.hedge_mode == HEDGE_AUTO && config.hedge_least_ms == 20 &&
	          config.hedge_most_ms == 200);
	CU_ASSERT_EQUAL(config.replay_size, 1 << 20);
	CU_ASSERT(config.learns_members);
	CU_ASSERT_EQUAL(client_config_tls(&config, &tls, &complaint), ERR_OK);
	CU_ASSERT_PTR_NULL(tls);
	client_config_release(&config);
}

static void everything_can_be_said(void)
{
	CU_ASSERT_EQUAL_FATAL(
		load("[tls]\nauthority = ca.crt\ncertificate = /x/c.crt\nkey = c.key\n[slot]\nid = "
	             "3\n[timeouts]\nconnect=1s\n"
	             "command=5s\n[recovery]\nretries=5\ninterval=250ms\nmode=basic\nwait="
	             "3s\nreplay=5000\n[hedge]\nmode=off\nleast=5ms\nmost=1s\n"
	             "[members]\nlearn=no\n[member a]\naddress = unix:/a\n[member b]\naddress = "
	             "b.example:7000\n"),
		ERR_OK);
	CU_ASSERT_STRING_EQUAL(config.authority_file, in_folder("ca.crt"));
	CU_ASSERT_STRING_EQUAL(config.certificate_file, "/x/c.crt");
	CU_ASSERT(config.slot == 3 && config.connect_ms == 1000 && config.command_ms == 5000);
	CU_ASSERT(config.recovery_retries == 5 && config.recovery_interval_ms == 250 &&
	          config.recovery_mode == RECOVERY_BASIC);
	CU_ASSERT_EQUAL(config.replay_size, 5000);
	CU_ASSERT_FALSE(config.learns_members);
	CU_ASSERT(config.recovery_wait_ms == 3000 && config.hedge_mode == HEDGE_OFF &&
	          config.hedge_least_ms == 5 && config.hedge_most_ms == 1000);
	CU_ASSERT(config.member_count == 2 && config.members[1].address.port == 7000);
	client_config_release(&config);
}

static void a_slot_has_a_number_or_a_label(void)
{
	CU_ASSERT_EQUAL_FATAL(
		load("[member a]\naddress = unix:/a\n[slot]\nlabel = card payments\n"), ERR_OK);
	CU_ASSERT_EQUAL(config.slot, 0);
	CU_ASSERT_STRING_EQUAL(config.slot_label, "card payments");
	client_config_release(&config);
	CU_ASSERT_EQUAL_FATAL(load("[member a]\naddress = unix:/a\n"), ERR_OK);
	CU_ASSERT(config.slot == 1 && !config.slot_label);
	client_config_release(&config);
}

static void a_mistake_is_told(void)
{
	refuses("", "needs at least 1 section [member NAME]");
	refuses("[member a]\n", "[member a] address: missing; write address = "
	                        "unix:/run/craton/a.sock or host:port");
	refuses("[member a]\naddress = tls://a\n",
	        "craton.conf:2: [member a] address = \"tls://a\": a URL is not an address");
	refuses("[member a]\naddress = h\n",
	        "[tls] authority: missing; [member a] is not a unix: address");
	refuses("[member a]\naddress = h:1\n",
	        "[tls] authority: missing; [member a] is not a unix: address");
	refuses("[member a]\naddress = unix:/a\n[tls]\nauthority = x\nkey = y\n",
	        "[tls] certificate: missing");
	refuses("[member a]\naddress = unix:/a\n[slot]\nid = 2\nlabel = payments\n",
	        "[slot] id and label: write one of them");
	refuses("[member a]\naddress = unix:/a\n[slot]\nid = 0\n", "[slot] id");
	refuses("[member a]\naddress = unix:/a\n[recovery]\nmode = magic\n",
	        "write enhanced or basic");
	refuses("[member a]\naddress = unix:/a\n[hedge]\nmost = 10ms\n",
	        "craton.conf:4: [hedge] least is more than most");
}

/* ---- where it is found */

static void write_file(const char *name, const char *member)
{
	char text[64];
	int size = snprintf(text, sizeof text, "[member %s]\naddress = unix:/x\n", member);
	CU_ASSERT_EQUAL_FATAL(file_write(in_folder(name), text, (size_t)size, 0644), ERR_OK);
}

/* The first member's name tells the files apart. */
static void finds(const char *member)
{
	CU_ASSERT_EQUAL_FATAL(client_config_load(NULL, &config, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(config.members[0].name, member);
	client_config_release(&config);
}

static void finds_none(const char *words)
{
	CU_ASSERT_EQUAL(client_config_load(NULL, &config, &complaint), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, words));
	if (!strstr(complaint.text, words))
		printf("\n  wanted: %s\n  got:    %s\n", words, complaint.text);
}

#define AT_HOME ".config/craton/craton.conf"
#define AT_XDG "xdg/craton/craton.conf"

/* The system's file and the one in the home folder exist. */
static void reset_places(void)
{
	static char system_file[300];
	snprintf(system_file, sizeof system_file, "%s", in_folder("system.conf"));
	config_system_file = system_file;
	setenv("HOME", folder, 1);
	unsetenv("XDG_CONFIG_HOME");
	CU_ASSERT_EQUAL(file_make_folder(in_folder(".config/craton"), 0700), ERR_OK);
	write_file("system.conf", "system");
	write_file(AT_HOME, "home");
}

static void the_first_of_four_places_counts(void)
{
	reset_places();
	remove(in_folder("system.conf"));
	remove(in_folder(AT_HOME));
	setenv("XDG_CONFIG_HOME", in_folder("xdg"), 1);
	CU_ASSERT_EQUAL(file_make_folder(in_folder("xdg/craton"), 0700), ERR_OK);
	finds_none("no craton.conf: write ~/.config/craton/craton.conf or /etc/craton/craton.conf, "
	           "or set CRATON_CONF");
	write_file("system.conf", "system");
	finds("system");
	write_file(AT_HOME, "home");
	finds("home");
	write_file(AT_XDG, "xdg");
	finds("xdg");
	write_file("craton.conf", "named");
	setenv("CRATON_CONF", in_folder("craton.conf"), 1);
	finds("named");
	setenv("CRATON_CONF", in_folder("not-there"), 1);
	finds_none("not-there: cannot be read: No such file or directory (CRATON_CONF names it)");
	setenv("CRATON_CONF", folder, 1);
	finds_none("cannot be read: Is a directory");
	unsetenv("CRATON_CONF");
	remove(in_folder(AT_XDG));
	unsetenv("XDG_CONFIG_HOME");
}

static void a_home_that_is_none_is_passed(void)
{
	static const char *const homes[] = {
		"", "/nonexistent", "/dev/null", ".", "relative", "/"
	};
	reset_places(); /* "." is the home folder */
	for (size_t i = 0; i < sizeof homes / sizeof *homes; i++) {
		setenv("HOME", homes[i], 1);
		setenv("XDG_CONFIG_HOME", homes[i], 1);
		finds("system");
	}
	unsetenv("HOME");
	finds("system");
	unsetenv("XDG_CONFIG_HOME");
	setenv("HOME", folder, 1);
}

/* With another file's right in its place, too: a link, a folder, a FIFO. */
static void what_cannot_be_read_is_passed(void)
{
	reset_places();
	remove(in_folder(AT_HOME));
	CU_ASSERT_EQUAL(symlink("nowhere", in_folder(AT_HOME)), 0);
	finds("system");
	remove(in_folder("system.conf"));
	finds_none(AT_HOME ": cannot be read: a link to a file that is not there; and there is no "
	                   "other craton.conf");
	write_file("system.conf", "system");
	remove(in_folder(AT_HOME));
	CU_ASSERT_EQUAL(mkdir(in_folder(AT_HOME), 0700), 0);
	finds("system");
	remove(in_folder(AT_HOME));
	CU_ASSERT_EQUAL(mkfifo(in_folder(AT_HOME), 0600), 0);
	finds("system");
	remove(in_folder(AT_HOME));
}

/* A process that can open nothing at the moment would else take the system's file for its
 * user's. */
static void without_descriptors_no_other_file_is_taken(void)
{
	struct rlimit before, none;
	reset_places();
	getrlimit(RLIMIT_NOFILE, &before);
	none = before;
	none.rlim_cur = 0;
	setrlimit(RLIMIT_NOFILE, &none);
	enum err err = client_config_load(NULL, &config, &complaint);
	setrlimit(RLIMIT_NOFILE, &before);
	CU_ASSERT_NOT_EQUAL(err, ERR_OK);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "Too many open files"));
}

static void a_mistake_in_the_users_own_file_is_not_passed(void)
{
	reset_places();
	CU_ASSERT_EQUAL(file_write(in_folder(AT_HOME), "[membre a]\n", 11, 0600), ERR_OK);
	finds_none(AT_HOME ":1: [membre a]: there is no such section");
	CU_ASSERT_EQUAL(file_write(in_folder(AT_HOME), "", 0, 0600), ERR_OK);
	finds_none("needs at least 1 section [member NAME]");
}

/* The linker puts this in place of geteuid, so that any user's files can be another's. */
static bool is_another_user;

uid_t __real_geteuid(void);
uid_t __wrap_geteuid(void);
uid_t __wrap_geteuid(void)
{
	return __real_geteuid() + is_another_user;
}

/* No file is closed to root, which therefore is another user for a while. */
static void another_users_home_is_passed_where_it_is_of_no_use(void)
{
	bool is_root = geteuid() == 0;
	reset_places();
	CU_ASSERT_EQUAL(chmod(folder, 0755), 0);
	CU_ASSERT_EQUAL(chmod(in_folder(is_root ? ".config" : AT_HOME), 0), 0);
	CU_ASSERT_EQUAL_FATAL(seteuid(is_root ? 65534 : geteuid()), 0);
	finds("system");
	CU_ASSERT_EQUAL_FATAL(seteuid(is_root ? 0 : geteuid()), 0);
	CU_ASSERT_EQUAL(chmod(in_folder(".config"), 0755), 0);
	CU_ASSERT_EQUAL(chmod(in_folder(AT_HOME), 0644), 0);
	is_another_user = true;
	/* root's files are never foreign */
	CU_ASSERT_EQUAL(chown(in_folder(AT_HOME), is_root ? 65534 : (uid_t)-1, (gid_t)-1), 0);
	finds("home");
	CU_ASSERT_EQUAL(file_write(in_folder(AT_HOME),
	                           "[tls]\nauthority=a\ncertificate=b\nkey=c\n[slot]\nid=7\n["
	                           "member h]\naddress=h:1\n",
	                           73, 0644),
	                ERR_OK);
	CU_ASSERT_EQUAL(chown(in_folder(AT_HOME), is_root ? 65534 : (uid_t)-1, (gid_t)-1), 0);
	finds("system");
	CU_ASSERT_EQUAL(config.slot, 1); /* nothing of the other file is left */
	is_another_user = false;
	remove(in_folder(AT_HOME));
}

/* A program that is setuid or has file capabilities (the linker puts these in place of the C
 * library's). */
static bool is_privileged;

char *__wrap_secure_getenv(const char *name);
char *__wrap_secure_getenv(const char *name)
{
	return is_privileged ? NULL : getenv(name);
}

unsigned long __wrap_getauxval(unsigned long type);
unsigned long __wrap_getauxval(unsigned long type)
{
	return type == AT_SECURE && is_privileged;
}

static void a_privileged_program_reads_the_systems_file_only(void)
{
	reset_places();
	setenv("CRATON_CONF", in_folder(AT_HOME), 1);
	is_privileged = true;
	finds("system");
	remove(in_folder("system.conf"));
	finds_none("no craton.conf: write /etc/craton/craton.conf");
	CU_ASSERT_PTR_NULL(strstr(complaint.text, "CRATON_CONF"));
	is_privileged = false;
	unsetenv("CRATON_CONF");
}

static void a_time_without_a_unit_is_taken_as_it_always_was(void)
{
	CU_ASSERT_EQUAL_FATAL(load("[member a]\naddress = unix:/a\n[timeouts]\nconnect = "
	                           "2\ncommand = 20\n[recovery]\nwait = 30\n"),
	                      ERR_OK);
	CU_ASSERT(config.connect_ms == 2 && config.command_ms == 20 &&
	          config.recovery_wait_ms == 30);
	client_config_release(&config);
}

static void expect_outage_time(const char *text, int64_t outage_ms)
{
	CU_ASSERT_EQUAL_FATAL(load(text), ERR_OK);
	CU_ASSERT_EQUAL(config.outage_ms, outage_ms);
	client_config_release(&config);
}

static void only_a_written_command_limits_the_wait(void)
{
	expect_outage_time("[member a]\naddress = unix:/a\n[recovery]\nwait = 1m\n", 60000);
	expect_outage_time("[member a]\naddress = unix:/a\n[recovery]\nwait = 5s\n", 0);
	expect_outage_time(
		"[member a]\naddress = unix:/a\n[recovery]\nwait = 1m\n[timeouts]\ncommand = 20s\n",
		0);
}

static void its_tls_is_that_of_its_files(void)
{
	struct test_authority *authority = test_authority_create();
	struct identity who = { IDENTITY_CLIENT, "web" };
	struct tls *tls = NULL;
	char text[2048];
	test_authority_issue_identity(authority, "web", &who);
	snprintf(text, sizeof text,
	         "[tls]\nauthority=%s\ncertificate=%s\nkey=%s\n[member a]\naddress=localhost:1\n",
	         test_authority_file(authority, "authority", "crt"),
	         test_authority_file(authority, "web", "crt"),
	         test_authority_file(authority, "web", "key"));
	CU_ASSERT_EQUAL_FATAL(load(text), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(client_config_tls(&config, &tls, &complaint), ERR_OK);
	CU_ASSERT_STRING_EQUAL(tls_identity(tls)->name, "web");
	tls_destroy(tls);
	client_config_release(&config);
	test_authority_destroy(authority);
}

static void remove_folder(void)
{
	static const char *const left[] = { AT_HOME, ".config/craton", ".config",    "xdg/craton",
		                            "xdg",   "craton.conf",    "system.conf" };
	for (size_t i = 0; i < sizeof left / sizeof *left; i++)
		remove(in_folder(left[i]));
	CU_ASSERT_EQUAL(rmdir(folder), 0);
}

TESTS_WITH("wire/client_config", make_folder, remove_folder, SAY(one_member_is_enough),
           SAY(everything_can_be_said), SAY(a_slot_has_a_number_or_a_label), SAY(a_mistake_is_told),
           SAY(the_first_of_four_places_counts), SAY(a_home_that_is_none_is_passed),
           SAY(what_cannot_be_read_is_passed), SAY(without_descriptors_no_other_file_is_taken),
           SAY(a_mistake_in_the_users_own_file_is_not_passed),
           SAY(another_users_home_is_passed_where_it_is_of_no_use),
           SAY(a_privileged_program_reads_the_systems_file_only),
           SAY(a_time_without_a_unit_is_taken_as_it_always_was),
           SAY(only_a_written_command_limits_the_wait), SAY(its_tls_is_that_of_its_files))
