/* The parts of cratond init and join that need no token. tests/system/setup/setup* run the whole
 * commands. */
#include "common/base/file.h"
#include "tools/setup/setup_private.h"
#include "tests/check.h"
#include "tests/support/reserved_port.h"
#include <ftw.h>
#include <string.h>
#include <sys/stat.h>

static char folder[] = "/tmp/craton-test-XXXXXX", raft_port[8], client_port[8];
static struct setup_options options;
static struct setup setup;

static void set_up(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(raft_port, sizeof raft_port, "%u", (unsigned)reserve_port());
	snprintf(client_port, sizeof client_port, "%u", (unsigned)reserve_port());
}

static void release_setup(void)
{
	if (setup.config.file)
		node_config_release(&setup.config);
	if (setup.given.file)
		node_config_release(&setup.given);
	setup_clear_variables(&setup);
}

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *place)
{
	(void)about, (void)kind, (void)place;
	return remove(path);
}

static void tear_down(void)
{
	release_setup();
	CHECK_EQUAL(nftw(folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
}

static void begin_setup(const char *address)
{
	release_setup();
	options = (struct setup_options){ .name = "a",
		                          .dir = folder,
		                          .address = address,
		                          .listen = "127.0.0.1",
		                          .port = raft_port,
		                          .client_port = client_port };
	setup = (struct setup){ .options = &options,
		                .is_init = true,
		                .command = "init",
		                .lock = -1,
		                .module = { "/module.so" },
		                .uri = "pkcs11:token=a" };
	CU_ASSERT_EQUAL_FATAL(setup_find_host(&setup), ERR_OK);
}

static void write_file(const char *name, const char *text)
{
	CU_ASSERT_EQUAL_FATAL(
		file_write(path_format("%s/%s", folder, name).text, text, strlen(text), 0600),
		ERR_OK);
}

/* "HOST PORT", where "own" is the port that the node listens on; or "refused". */
static const char *choose_address(const char *address)
{
	static struct path result;
	begin_setup(address);
	if (setup_choose_addresses(&setup) != ERR_OK)
		return "refused";
	const struct address *peer = &setup.addresses.peer;
	result = peer->port == setup.addresses.raft_listen.port
	                 ? path_format("%s own", peer->host)
	                 : path_format("%s %u", peer->host, peer->port);
	return result.text;
}

static void address_takes_each_form_of_host_and_port(void)
{
	CU_ASSERT_STRING_EQUAL(choose_address("127.0.0.1"), "127.0.0.1 own");
	CU_ASSERT_STRING_EQUAL(choose_address("localhost:17"), "localhost 17");
	CU_ASSERT_STRING_EQUAL(choose_address("2001:db8::1"), "2001:db8::1 own");
	CU_ASSERT_STRING_EQUAL(choose_address("[2001:db8::1]"), "2001:db8::1 own");
	CU_ASSERT_STRING_EQUAL(choose_address("[2001:db8::1]:17"), "2001:db8::1 17");
}

static void address_that_no_host_can_reach_is_refused(void)
{
	static const char *const addresses[] = {
		"",           "0.0.0.0",      "::",  "localhost:0", "localhost:65536",
		"localhost:", "unix:/socket", "a b", "a\n[log]"
	};
	for (size_t i = 0; i < sizeof addresses / sizeof *addresses; i++)
		CU_ASSERT_STRING_EQUAL(choose_address(addresses[i]), "refused");
}

static void check_port_refusal(const char **option, const char *value, const char *words)
{
	CU_ASSERT_STRING_EQUAL(choose_address("127.0.0.1"), "127.0.0.1 own");
	*option = value;
	CHECK_EQUAL(setup_choose_addresses(&setup), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(setup.complaint.text, words));
}

static void invalid_or_shared_port_is_refused(void)
{
	check_port_refusal(&options.port, "0", "--port 0: not a port");
	check_port_refusal(&options.client_port, "65536", "--client-port 65536: not a port");
	check_port_refusal(&options.http_port, "on", "--http-port on: not a port");
	check_port_refusal(&options.client_port, raft_port, "need different ports");
	check_port_refusal(&options.http_port, raft_port, "need different ports");
	check_port_refusal(&options.http_port, client_port, "need different ports");
}

static void name_cannot_leave_its_folder(void)
{
	CU_ASSERT_TRUE(setup_is_name("hsm-1_a.example"));
	CU_ASSERT_FALSE(setup_is_name(""));
	CU_ASSERT_FALSE(setup_is_name(".."));
	CU_ASSERT_FALSE(setup_is_name("a/b"));
	CU_ASSERT_FALSE(setup_is_name("--now"));
	CU_ASSERT_FALSE(setup_is_name(path_format("%065d", 1).text));
}

static void label_becomes_an_escaped_uri(void)
{
	char uri[SETUP_URI_SIZE];
	CU_ASSERT_TRUE(setup_format_uri("a b;#%\"\xc3\xa4", uri));
	CU_ASSERT_STRING_EQUAL(uri, "pkcs11:token=a%20b%3B%23%25%22%C3%A4");
	CU_ASSERT_TRUE(setup_format_uri("pkcs11:serial=1", uri));
	CU_ASSERT_STRING_EQUAL(uri, "pkcs11:serial=1");
	CU_ASSERT_FALSE(setup_format_uri(path_format("%033d", 1).text, uri));
}

static enum err check_values(const char *module, const char *variable)
{
	choose_address("[2001:db8::1]");
	setup.module = path_format("%s", module);
	CU_ASSERT_EQUAL_FATAL(setup_add_variable(&setup, "NAME", 4, variable), ERR_OK);
	return setup_check_settings(&setup);
}

static void settings_keep_each_value_or_are_refused(void)
{
	CHECK_EQUAL(check_values("/a b/c #d ;e/%f.so", "a b#c;d=%e"), ERR_OK);
	CHECK_EQUAL(check_values("/it's here.so", "it's"), ERR_OK);
	CHECK_EQUAL(check_values("/\"a\" b.so", "a\"b"), ERR_OK);
	CHECK_EQUAL(check_values("/\"it's\" ;.so", "a"), ERR_CONFIG);
	CHECK_EQUAL(check_values("/a.so", "a ;b"), ERR_CONFIG);
	CHECK_EQUAL(check_values("/a.so", "a\n[log]\nlevel = debug"), ERR_CONFIG);
	CHECK_EQUAL(check_values("/a.so", ""), ERR_CONFIG);
}

/* The complaint, or "taken". */
static const char *take_setting(const char *pair)
{
	begin_setup(NULL);
	options.settings = (struct option_list){ { pair }, 1 };
	return setup_take_token_settings(&setup) == ERR_OK ? "taken" : setup.complaint.text;
}

#define CHECK_SETTING(pair, words) \
	CU_ASSERT_STRING_EQUAL(strstr(take_setting(pair), words) ? (words) : setup.complaint.text, \
	                       words)

static void each_key_of_the_token_is_an_option(void)
{
	for (const struct config_key *key = node_config_keys; key->section; key++) {
		const char *example = strstr(key->hint, "for example ");
		if (strcmp(key->section, "token") == 0 &&
		    !command_lists("module uri pin_file", key->key))
			CHECK_SETTING(path_format("%s=%.*s", key->key,
			                          (int)strcspn(example + 12, ";"), example + 12)
			                      .text,
			              "taken");
	}
	CHECK_SETTING("wrap_mechanism=0x80000171", "taken");
	CHECK_EQUAL(setup.given.wrap_mechanism, 0x80000171);
}

static void option_for_the_token_is_checked_like_the_file(void)
{
	CHECK_SETTING("sessions=0", "--set sessions = \"0\": too small");
	CHECK_SETTING("wrap_mechanism=x", "--set wrap_mechanism: \"x\" is not a mechanism number");
	CHECK_SETTING("wrap-mechanism=1", "did you mean wrap_mechanism?");
	CHECK_SETTING("keys=", "empty");
	CHECK_SETTING("uri=pkcs11:", "--token");
	CHECK_SETTING("sessions", "write KEY=VALUE");
	CHECK_SETTING("sessions=4\n[log]\nlevel = debug", "on one line");
	CHECK_SETTING("init_arguments=a ;b", "without a comment");
	CU_ASSERT_PTR_NULL(strstr(take_setting("pin=123456"), "123456"));
}

static void init_arguments_must_be_one_line(void)
{
	begin_setup(NULL);
	options.init_arguments = "a\nsessions = 4";
	CHECK_EQUAL(setup_take_token_settings(&setup), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(setup.complaint.text, "must be one line"));

	options.init_arguments = "a";
	CHECK_EQUAL(setup_take_token_settings(&setup), ERR_OK);
}

static void write_settings(void)
{
	CHECK_EQUAL(check_values("/module.so", "value"), ERR_OK);
	CHECK_EQUAL(file_make_folder(setup.folder.text, 0700), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(setup_write_settings(&setup), ERR_OK);
}

static void resident_options_are_checked(void)
{
	static const char *const wrong[] = { "", "s", "-1", "5 s", "5s\n[log]", "5s ; a" };
	begin_setup(NULL);
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
		options.resident_check_interval = wrong[i];
		CHECK_EQUAL(setup_check_resident_options(&setup), ERR_CONFIG);
	}

	options.resident_check_interval = "5m";
	options.resident_lacks_pin = true;
	CHECK_EQUAL(setup_check_resident_options(&setup), ERR_OK);
	options.resident_pin_file = "pin";
	CHECK_EQUAL(setup_check_resident_options(&setup), ERR_CONFIG);
}

static void new_settings_keep_the_interval_and_a_token_without_pin(void)
{
	struct setup second = { .module = { "/second.so" }, .uri = "pkcs11:token=open" };
	write_settings();
	options.resident_check_interval = "5m";
	setup.second = &second;
	CHECK_EQUAL(setup_write_settings(&setup), ERR_OK);

	options.resident_check_interval = NULL;
	setup.second = NULL;
	CHECK_EQUAL(setup_write_settings(&setup), ERR_OK);
	CHECK_EQUAL(setup.config.resident.check_interval_ms, 300000);
	CU_ASSERT_STRING_EQUAL(setup.config.resident.module, "/second.so");
	CU_ASSERT_PTR_NULL(setup.config.resident.pin_file);
}

static void option_that_contradicts_the_settings_is_named(void)
{
	write_settings();
	options.token = "a";
	options.module = "/module.so";
	options.environment = (struct option_list){ { "NAME=value" }, 1 };
	CU_ASSERT_PTR_NULL(setup_compare_settings(&setup));

	/* Each further option is compared before the previous ones. */
	options.resident_check_interval = "0";
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--resident-check-interval");
	options.resident_environment = options.environment;
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--resident-environment");
	options.resident_lacks_pin = true;
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--resident-no-pin");
	options.resident_pin_file = "pin";
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--resident-pin-file");
	options.resident_token = "a";
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--resident-token");
	options.resident_module = "/module.so";
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--resident-module");
	options.http_port = "17";
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--http-port");
	options.settings = (struct option_list){ { "sessions=4" }, 1 };
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--set");
	options.environment.values[0] = "NAME=other";
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--environment");
	options.token = "ab";
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--token");
	options.is_softhsm = true;
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "--softhsm");
	options.is_witness = true;
	CU_ASSERT_STRING_EQUAL(setup_compare_settings(&setup), "choice of --witness");
}

/* "PEER RAFT TLS" after the options, with "moved" if the other nodes need another address; or
 * "same". The settings are those of a founder behind NAT. */
static const char *change_addresses(struct setup_options given)
{
	static struct path result;
	char peer[ADDRESS_TEXT_SIZE], raft[ADDRESS_TEXT_SIZE], tls[ADDRESS_TEXT_SIZE];
	struct node_founder founder = { .address = { .host = "old", .port = 17 } };
	struct setup changed = {
		.options = &given,
		.config = { .raft_listen = { .host = "::", .port = 1 },
		            .tls_listen = { .host = "::", .port = 2 },
		            .client_address = "old:2",
		            .founders = &founder,
		            .founder_count = 1 },
	};
	if (setup_compare_addresses(&changed) != ERR_OK)
		return "refused";
	address_text(&changed.addresses.peer, peer);
	address_text(&changed.addresses.raft_listen, raft);
	address_text(&changed.addresses.tls_listen, tls);
	result = path_format("%s %s %s%s", peer, raft, tls, changed.has_moved ? " moved" : "");
	return changed.has_other_addresses ? result.text : "same";
}

#define CHECK_CHANGE(expected, ...) \
	CU_ASSERT_STRING_EQUAL(change_addresses((struct setup_options){ __VA_ARGS__ }), expected)

static void repeated_command_changes_only_the_addresses_that_it_names(void)
{
	CHECK_CHANGE("same", .address = "OLD");
	CHECK_CHANGE("same", .address = "old:17", .port = "1", .listen = "[::]",
	             .client_port = "2");
	CHECK_CHANGE("new:17 [::]:1 [::]:2 moved", .address = "new");
	CHECK_CHANGE("new:17 [::]:1 [::]:2 moved", .address = "new:17");
	CHECK_CHANGE("old:1 [::]:1 [::]:2 moved", .address = "old:1");
	CHECK_CHANGE("[::1]:5 [::]:5 [::]:2 moved", .address = "[::1]:5");
	CHECK_CHANGE("old:5 [::]:5 [::]:2 moved", .port = "5");
	CHECK_CHANGE("old:5 here:5 here:2 moved", .listen = "here:5");
	CHECK_CHANGE("old:17 here:1 here:2", .listen = "here");
	CHECK_CHANGE("old:17 [::]:1 [::]:6", .client_port = "6");
	CHECK_CHANGE("refused", .address = "https://new");
}

static void removing_the_founder_keeps_the_operators_edits(void)
{
	write_settings();
	FILE *file = fopen(setup.file.text, "ae");
	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	fputs("[limits]\nconnections = 7\n", file);
	fclose(file);
	CHECK_EQUAL(setup.config.founder_count, 1);
	CHECK_EQUAL(setup_remove_founder(&setup), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(setup_read_settings(&setup), ERR_OK);
	CHECK_EQUAL(setup.config.founder_count, 0);
	CHECK_EQUAL(setup.config.connections, 7);
	CU_ASSERT_TRUE(setup_owns_settings(&setup));
}

static void modules_of_p11_kit_are_listed_once_without_cratons_own(void)
{
	static struct module_list list;
	struct path vendor = path_format("%s/a vendor.so", folder);
	write_file("a vendor.so", "");
	write_file("libcraton-pkcs11.so", "");
	write_file("a.module",
	           path_format("# module: none\r\n  module :  %s \r\n", vendor.text).text);
	write_file("b.module", path_format("module: %s/./a vendor.so\n", folder).text);
	write_file("c.module",
	           path_format("module: %s/libcraton-pkcs11.so\nmodule:\nmodule: %s/missing.so",
	                       folder, folder)
	                   .text);
	module_list_add_configured(&list, folder);
	CHECK_EQUAL(list.count, 1);
	CU_ASSERT_STRING_EQUAL(list.paths[0].text, vendor.text);
}

static void drop_in_quotes_each_path_once(void)
{
	struct buf text;
	buf_init(&text, 1024);
	sandbox_add_path(&text, "/a \"b\"\\%i", false);
	sandbox_add_path(&text, "/dev/hsm0", true);
	sandbox_add_path(&text, "/dev/hsm0", true);
	buf_add_u8(&text, 0);
	CU_ASSERT_STRING_EQUAL(
		(char *)text.data,
		"[Service]\nReadWritePaths=\"-/a "
		"\\\"b\\\"\\\\%%i\"\nPrivateDevices=no\nDeviceAllow=\"/dev/hsm0\" rw\n");
	buf_finish(&text);
}

static enum err check_usb(const char *first, const char *second)
{
	options.allow_usb = (struct option_list){ .values = { first, second },
		                                  .count = second ? 2 : 1 };
	return setup_check_usb(&setup);
}

static void usb_id_has_two_numbers_of_four_digits(void)
{
	static const char *const wrong[] = { "",
		                             "1050",
		                             "1050:",
		                             "1050:030",
		                             "1050:00300",
		                             "105:00030",
		                             "1050-0030",
		                             "1050:003g",
		                             "1050:*",
		                             "1050:0030\n",
		                             "/dev/bus/usb/001/002" };
	begin_setup(NULL);
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
		CHECK_EQUAL(check_usb("1050:0030", wrong[i]), ERR_CONFIG);

	CHECK_EQUAL(check_usb("none", "1050:0030"), ERR_CONFIG);
	CHECK_EQUAL(check_usb("1050:0030", "20A0:42b2"), ERR_OK);
	CHECK_EQUAL(check_usb("none", NULL), ERR_OK);
}

/* Returns true if a file has changed. */
static bool write_usb_files(const char *first, const char *second)
{
	setup.has_changed_usb = false;
	CHECK_EQUAL(check_usb(first, second), ERR_OK);
	CHECK_EQUAL(usb_write_files(&setup, folder), ERR_OK);
	return setup.has_changed_usb;
}

static bool has_text(struct path file, const char *part)
{
	struct buf text;
	buf_init(&text, 4096);
	bool is_found = file_read(file.text, &text) == ERR_OK &&
	                memmem(text.data, text.size, part, strlen(part));
	buf_finish(&text);
	return is_found;
}

static void usb_files_follow_the_latest_list(void)
{
	struct path rules = path_format("%s/udev/rules.d/99-cratond-a.rules", folder);
	struct path drop_in = path_format("%s/systemd/system/cratond@a.service.d/usb.conf", folder);
	begin_setup(NULL);
	CU_ASSERT_TRUE(write_usb_files("1050:0030", NULL));
	CU_ASSERT_FALSE(path_exists(drop_in));

	setup.has_systemd = true;
	CU_ASSERT_TRUE(write_usb_files("1050:0030", "20A0:42B2"));
	CU_ASSERT_FALSE(write_usb_files("1050:0030", "20a0:42b2"));
	CU_ASSERT_TRUE(has_text(drop_in, "\nDeviceAllow=char-usb_device rw\n"));
	CU_ASSERT_TRUE(has_text(
		rules, "ATTR{idVendor}==\"20a0\", ATTR{idProduct}==\"42b2\", OWNER=\"craton\"\n"));

	CU_ASSERT_TRUE(write_usb_files("20a0:42b2", NULL));
	CU_ASSERT_FALSE(has_text(rules, "1050"));

	CU_ASSERT_TRUE(write_usb_files("none", NULL));
	CU_ASSERT_FALSE(path_exists(rules) || path_exists(drop_in));
	CU_ASSERT_FALSE(write_usb_files("none", NULL));
}

static void drop_in_opens_kmdata_only_for_nshield(void)
{
	struct buf text;
	buf_init(&text, 1024);
	begin_setup(NULL);
	write_file("kmdata", "");
	CHECK_EQUAL(setup_add_variable(&setup, "NFAST_HOME", 10, folder), ERR_OK);
	setup.module = path_format("/opt/libother.so");
	sandbox_allow_paths(&setup, &text);
	CHECK_EQUAL(text.size, 0);
	setup.module = path_format("/opt/nfast/toolkits/pkcs11/libcknfast.so");
	sandbox_allow_paths(&setup, &text);
	buf_add_u8(&text, 0);
	CU_ASSERT_STRING_EQUAL(
		(char *)text.data,
		path_format("[Service]\nReadWritePaths=\"-%s/kmdata\"\n", folder).text);
	buf_finish(&text);
}

static void drop_in_opens_the_store_of_a_tpm(void)
{
	struct buf text;
	buf_init(&text, 1024);
	begin_setup(NULL);
	CHECK_EQUAL(setup_add_variable(&setup, "TPM2_PKCS11_STORE", 17, folder), ERR_OK);
	setup.module = path_format("/usr/lib/libtpm2_pkcs11.so.1");

	sandbox_allow_paths(&setup, &text);
	buf_add_u8(&text, 0);
	CU_ASSERT_STRING_EQUAL((char *)text.data,
	                       path_format("[Service]\nReadWritePaths=\"-%s\"\n", folder).text);
	buf_finish(&text);
}

static void socket_that_the_service_cannot_see_is_refused(void)
{
	begin_setup(NULL);
	setup.has_systemd = setup.is_second = true;
	setup.module = path_format("/p11-kit-client.so");
	CHECK_EQUAL(setup_check_sandbox(&setup), ERR_OK);

	write_file("bus", "");
	CHECK_EQUAL(setup_add_variable(&setup, "BUS", 3,
	                               path_format("unix:path=%s/bus,guid=1", folder).text),
	            ERR_OK);
	CHECK_EQUAL(setup_check_sandbox(&setup), ERR_CONFIG);
}

static void softhsm_conf_that_the_service_cannot_see_is_refused(void)
{
	begin_setup(NULL);
	setup.module = path_format("/libsofthsm2.so");
	write_file(
		"softhsm2.conf",
		"# directories.tokendir = /old\ndirectories.tokendir=/a b/tokens/ # comment\r\n");
	CHECK_EQUAL(setup_add_variable(&setup, "SOFTHSM2_CONF", 13,
	                               path_format("%s/softhsm2.conf", folder).text),
	            ERR_OK);
	CU_ASSERT_STRING_EQUAL(setup_find_softhsm_tokens(&setup).text, "/a b/tokens");
	CHECK_EQUAL(setup_check_sandbox(&setup), ERR_OK);
	setup.has_systemd = true;
	CHECK_EQUAL(setup_check_sandbox(&setup), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(setup.complaint.text, "the service cannot see /tmp"));
}

static const char *judge_record(const char *action, const char *label, uint64_t number)
{
	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	record.action = (char *)(uintptr_t)action;
	record.label = (char *)(uintptr_t)label;
	record.number = number;
	const char *use = unused_judge_record(&record, 1, "a");
	return use ? use : "unused";
}

static void only_a_whole_trail_of_harmless_records_shows_no_use(void)
{
	static const char *const harmless[] = {
		"cluster.set", "certificate.record", "slot.create",
		"pin.set",     "member.move",        "node.command"
	};
	static const char *const uses[][2] = {
		{ "object.generate", "has had a key" },
		{ "backup.read", "has had a backup" },
		{ "spare.set", "has had a spare token" },
		{ "token.admit", "has exported its domain keys" },
		{ "cluster.restore", "was restored or recovered" },
		{ "cluster.recover", "was restored or recovered" },
		{ "later.action", "has been used" },
	};
	for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++)
		CU_ASSERT_STRING_EQUAL(judge_record(harmless[i], "a", 1), "unused");
	for (size_t i = 0; i < sizeof uses / sizeof *uses; i++)
		CU_ASSERT_STRING_EQUAL(judge_record(uses[i][0], "a", 1), uses[i][1]);
	CU_ASSERT_STRING_EQUAL(judge_record("member.add", "b", 1), "has had another member");
	CU_ASSERT_STRING_EQUAL(judge_record("slot.create", "a", 2),
	                       "has lost a part of its audit trail");
}

TESTS_WITH("node/setup", set_up, tear_down,
           SAY(only_a_whole_trail_of_harmless_records_shows_no_use),
           SAY(address_takes_each_form_of_host_and_port),
           SAY(address_that_no_host_can_reach_is_refused), SAY(each_key_of_the_token_is_an_option),
           SAY(option_for_the_token_is_checked_like_the_file),
           SAY(repeated_command_changes_only_the_addresses_that_it_names),
           SAY(invalid_or_shared_port_is_refused), SAY(init_arguments_must_be_one_line),
           SAY(name_cannot_leave_its_folder), SAY(label_becomes_an_escaped_uri),
           SAY(settings_keep_each_value_or_are_refused),
           SAY(option_that_contradicts_the_settings_is_named), SAY(resident_options_are_checked),
           SAY(new_settings_keep_the_interval_and_a_token_without_pin),
           SAY(removing_the_founder_keeps_the_operators_edits),
           SAY(modules_of_p11_kit_are_listed_once_without_cratons_own),
           SAY(drop_in_quotes_each_path_once), SAY(drop_in_opens_kmdata_only_for_nshield),
           SAY(drop_in_opens_the_store_of_a_tpm), SAY(usb_id_has_two_numbers_of_four_digits),
           SAY(usb_files_follow_the_latest_list),
           SAY(socket_that_the_service_cannot_see_is_refused),
           SAY(softhsm_conf_that_the_service_cannot_see_is_refused))
