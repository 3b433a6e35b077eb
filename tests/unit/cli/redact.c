/* The settings that `craton debug` copies, compared with the tables of craton.conf and
 * cratond.conf, and the secrets that it removes. */
#include "tools/cli/debug/archive.h"
#include "node/config/config.h"
#include "tests/check.h"
#include "tests/unit/cli/runner.h"
#include "common/wire/client_config.h"
#include <inttypes.h>
#include <string.h>

#define TEXT_SIZE 256

static const struct config_key *const tables[] = { client_config_keys, node_config_keys, NULL };

static void visit_settings(void (*check)(const struct config_key *key))
{
	for (size_t i = 0; tables[i]; i++)
		for (const struct config_key *key = tables[i]; key->section; key++)
			check(key);
}

static void check_known(const struct config_key *key)
{
	char word[TEXT_SIZE];
	size_t count = 0;
	snprintf(word, sizeof word, " %s ", key->key);
	for (size_t form = 0; redact_list_keys(form); form++)
		count += strstr(redact_list_keys(form), word) != NULL;
	CU_ASSERT_STRING_EQUAL(count == 1 ? key->key : "not listed once in cli/debug/redact.c",
	                       key->key);
}

static void every_setting_has_one_form(void)
{
	visit_settings(check_known);
}

static const char *find_setting(const char *name)
{
	for (size_t i = 0; tables[i]; i++)
		for (const struct config_key *key = tables[i]; key->section; key++)
			if (strcmp(key->key, name) == 0)
				return key->key;
	return "no such setting";
}

static void every_listed_key_is_a_setting(void)
{
	char name[TEXT_SIZE];
	int size;
	for (size_t form = 0; redact_list_keys(form); form++)
		for (const char *at = redact_list_keys(form);
		     sscanf(at, "%255s%n", name, &size) == 1; at += size)
			CU_ASSERT_STRING_EQUAL(find_setting(name), name);
}

static void check_copied(const struct config_key *key, const char *value)
{
	char text[TEXT_SIZE], copy[TEXT_SIZE] = "";
	int kind_size = (int)strcspn(key->section, "*");
	snprintf(text, sizeof text, "[%.*s%s]\n%s = %s\n", kind_size, key->section,
	         key->section[kind_size] ? "a" : "", key->key, value);
	struct redactor *redactor = redactor_create();
	FILE *out = fmemopen(copy, sizeof copy, "w");
	CU_ASSERT_FATAL(redactor && out);
	redact_settings(redactor, "/nonexistent", text, strlen(text), out);
	fclose(out);
	redactor_destroy(redactor);
	CU_ASSERT_STRING_EQUAL(copy, text);
}

/* Not the largest number: one of more than seven digits may be a PIN. */
static void check_values(const struct config_key *key)
{
	char least[TEXT_SIZE];
	snprintf(least, sizeof least, "%" PRId64, key->min);
	if (key->preset)
		check_copied(key, key->preset);
	if (key->type == CONFIG_NUMBER || key->type == CONFIG_MS)
		check_copied(key, least);
	if (key->type == CONFIG_PATH)
		check_copied(key, "/etc/craton/file");
	for (size_t i = 0; key->choices && key->choices[i]; i++)
		check_copied(key, key->choices[i]);
}

static void defaults_choices_numbers_and_paths_are_copied(void)
{
	visit_settings(check_values);
}

/* ---- secrets: each has "Hidden" in it */

static void check_hidden(const char *text)
{
	CU_ASSERT_STRING_EQUAL(strstr(text, "Hidden") ? text : "", "");
}

static void check_settings(struct redactor *redactor, const char *text)
{
	char copy[TEXT_SIZE] = "";
	FILE *out = fmemopen(copy, sizeof copy, "w");
	redact_settings(redactor, ".", text, strlen(text), out);
	fclose(out);
	check_hidden(copy);
}

static void check_message(const struct redactor *redactor, const char *message)
{
	char line[TEXT_SIZE];
	snprintf(line, sizeof line, "%s", message);
	redact_message(redactor, line, sizeof line);
	check_hidden(line);
}

static void secret_that_was_pasted_into_settings_is_not_copied(void)
{
	static const char *const texts[] = {
		"pin = Hidden",
		"pin_file = Hidden",
		"id = Hidden",
		"level = Hidden",
		"address = Hidden",
		"name = Hidden!",
		"init_arguments = Hidden",
		"uri = pkcs11:token=a?pin-value=Hidden",
		"uri = pkcs11:token=a;pin-value=Hidden",
		"Hidden = 1",
		"[Hidden]",
		"Hidden",
		"# Hidden",
		"state = /var/lib/craton # Hidden",
	};
	struct redactor *redactor = redactor_create();
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		check_settings(redactor, texts[i]);
	check_hidden(redact_path(redactor, "Hidden-path"));
	redactor_destroy(redactor);
}

static void removed_values_and_the_contents_of_secret_files_leave_every_text(void)
{
	struct redactor *redactor = redactor_create();
	runner_enter_folder();
	runner_write("token.pin", "Hidden-pin\r\n");
	runner_write("cluster.secret", "Hidden-secret, which is longer than forty bytes");
	check_settings(redactor,
	               "pin_file = token.pin\nsecret_file = cluster.secret\npin = Hidden-value\n");
	redact_path(redactor, "Hidden-path");
	redactor_add(redactor, "Hidden\"quote", strlen("Hidden\"quote"));
	redactor_add(redactor, "Hidden\x01", strlen("Hidden\x01"));
	check_message(redactor, "a Hidden-pin b Hidden-value c Hidden-path d Hidden-secret, which "
	                        "is longer than forty by");
	check_message(redactor, "Hidden\\\"quote Hidden\\x01 Hidden\\u0001");
	redactor_destroy(redactor);
	runner_leave_folder();
}

static void message_loses_what_it_quotes(void)
{
	struct redactor *redactor = redactor_create();
	check_message(redactor, "/etc/craton/cratond.conf:7: Hidden is no key");
	check_message(redactor, "uri pkcs11:token=a?pin-value=Hidden");
	check_message(redactor, "file Hidden: cannot be opened: No such file or directory");
	check_message(redactor, "key MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawHidden");
	redactor_destroy(redactor);
}

static void archive_is_private_and_lacks_secrets_that_were_noted_later(void)
{
	static struct debug_archive archive;
	char tar[4096] = "";
	archive = (struct debug_archive){ .redactor = redactor_create() };
	runner_enter_folder();
	fputs("label Hidden-pin \x1b[2J", archive_add(&archive, "log"));
	redactor_add(archive.redactor, "Hidden-pin", strlen("Hidden-pin"));
	CHECK_EQUAL(archive_write(&archive, "debug.tar", NULL), ERR_OK);
	CHECK_EQUAL(runner_read_mode("debug.tar"), 0600);
	FILE *in = fopen("debug.tar", "re");
	CU_ASSERT_PTR_NOT_NULL_FATAL(in);
	CU_ASSERT_TRUE(fread(tar, 1, sizeof tar - 1, in) > 512);
	fclose(in);
	CU_ASSERT_STRING_EQUAL(tar + 512, "label [removed] \\x1b[2J");
	archive_finish(&archive);
	runner_leave_folder();
}

static void no_archive_is_written_if_a_secret_could_not_be_noted(void)
{
	static struct debug_archive archive;
	archive = (struct debug_archive){ .redactor = redactor_create() };
	runner_enter_folder();
	for (int i = 0; i < 1025; i++)
		redactor_add(archive.redactor, "Hidden", strlen("Hidden"));
	CHECK_EQUAL(archive_write(&archive, "debug.tar", NULL), ERR_TOO_BIG);
	CHECK_EQUAL(runner_read_mode("debug.tar"), -1);
	archive_finish(&archive);
	runner_leave_folder();
}

TESTS("cli: redact", SAY(every_setting_has_one_form), SAY(every_listed_key_is_a_setting),
      SAY(defaults_choices_numbers_and_paths_are_copied),
      SAY(secret_that_was_pasted_into_settings_is_not_copied),
      SAY(removed_values_and_the_contents_of_secret_files_leave_every_text),
      SAY(message_loses_what_it_quotes),
      SAY(archive_is_private_and_lacks_secrets_that_were_noted_later),
      SAY(no_archive_is_written_if_a_secret_could_not_be_noted))
