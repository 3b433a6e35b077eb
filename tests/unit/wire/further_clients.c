/* The [client NAME] sections of craton.conf: their files, slot ids and error messages. */
#include "common/wire/further_clients.h"
#include "common/base/file.h"
#include "common/wire/client_config_search.h"
#include "tests/check.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char folder[] = "/tmp/craton-test-XXXXXX";

static void enter_folder(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	CU_ASSERT_EQUAL_FATAL(chdir(folder), 0);
}

static void remove_folder(void)
{
	unlink("a.conf");
	unlink("b.conf");
	rmdir(folder);
}

static void write_settings(const char *file, const char *start)
{
	char text[1024];
	snprintf(text, sizeof text, "%s\n[member a]\naddress = unix:/nonexistent\n", start);
	CU_ASSERT_EQUAL(file_write(file, text, strlen(text), 0600), ERR_OK);
}

static void check_refusal(const char *list, const char *message)
{
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	struct complaint complaint = { "" };
	write_settings("a.conf", list);

	enum err err = client_config_read("a.conf", &config, &warnings, &complaint);
	if (err == ERR_OK)
		err = further_clients_check(&config, &complaint);
	CU_ASSERT_EQUAL(err, ERR_CONFIG);
	CU_ASSERT_STRING_EQUAL(complaint.text, message);
	client_config_release(&config);
}

static void mistakes_in_the_list_name_line_and_remedy(void)
{
	write_settings("b.conf", "");
	check_refusal("\n[client a]\nfile = ./a.conf",
	              "a.conf:2: [client a]: names this file itself, whose slot always comes "
	              "first; remove the section");
	check_refusal("[client b]\nfile = b.conf\n[client c]\nfile = ./b.conf",
	              "a.conf:3: [client c]: names the same file as [client b]; remove one of the "
	              "sections");
	check_refusal("[client b]\nfile = b.conf\nid = 1",
	              "a.conf:3: [client b] id = 1: an earlier slot has this id; write another, or "
	              "remove the line");
}

static void unusable_client_is_named_with_its_reason(void)
{
	config_system_file = "installed/craton.conf";
	check_refusal(
		"[client web]",
		"a.conf:1: [client web]: installed/web/craton.conf: cannot be read: No such file "
		"or directory; install that client, or write file = PATH, or remove the section");

	write_settings("b.conf", "[nonsense]");
	check_refusal("[client b]\nfile = b.conf",
	              "a.conf:1: [client b]: b.conf:1: [nonsense]: there is no such section; "
	              "correct that, or remove the section");
}

static void list_beyond_the_limit_is_refused(void)
{
	char list[512] = "";
	for (int i = 1; i <= CLIENT_SLOTS_MAX; i++)
		snprintf(list + strlen(list), sizeof list - strlen(list), "[client c%d]\n", i);
	check_refusal(
		list,
		"a.conf:32: [client c32]: there can be at most 31; remove one of these sections");
}

/* The first three arguments are the ids in the slots' own files, where 0 stands for a label.
 * `listed` is the id in the first section, or 0. */
static void check_ids(int first, int second, int third, int listed, const char *expected)
{
	char label[] = "label", text[64];
	struct further_client clients[2] = { { .slot = listed } };
	struct client_config configs[] = {
		{ .slot = first, .slot_label = first ? NULL : label, .clients = clients },
		{ .slot = second },
		{ .slot = third },
	};

	struct complaint why;
	uint32_t ids[3] = { 0 };
	for (size_t i = 0; i < 3; i++)
		CU_ASSERT_EQUAL(further_clients_choose_id(configs, i, &configs[i], ids, &why),
		                ERR_OK);

	snprintf(text, sizeof text, "%u %u %u", ids[0], ids[1], ids[2]);
	CU_ASSERT_STRING_EQUAL(text, expected);
}

static void slot_keeps_its_id_where_that_is_free(void)
{
	check_ids(3, 1, 2, 0, "3 1 2");
	check_ids(1, 1, 0, 0, "1 1001 1002");
	check_ids(1, 2, 7, 7, "1 7 1002");
	check_ids(1001, 1001, 0, 0, "1001 1002 1003");
}

static void no_slot_takes_the_id_of_a_first_slot_with_a_label(void)
{
	check_ids(0, 1, 2, 0, "1000 1001 1002");
}

TESTS_WITH("wire: further clients", enter_folder, remove_folder,
           SAY(mistakes_in_the_list_name_line_and_remedy),
           SAY(unusable_client_is_named_with_its_reason), SAY(list_beyond_the_limit_is_refused),
           SAY(slot_keeps_its_id_where_that_is_free),
           SAY(no_slot_takes_the_id_of_a_first_slot_with_a_label))
