/* The settings that `craton debug` copies, compared with the tables of craton.conf and cratond.conf. */
#include "cli/debug/redact.h"
#include "node/config/config.h"
#include "tests/check.h"
#include "wire/client_config.h"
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
	CU_ASSERT_STRING_EQUAL(count == 1 ? key->key : "not listed once in cli/debug/redact.c", key->key);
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
		for (const char *at = redact_list_keys(form); sscanf(at, "%255s%n", name, &size) == 1; at += size)
			CU_ASSERT_STRING_EQUAL(find_setting(name), name);
}

static void check_copied(const struct config_key *key, const char *value)
{
	char text[TEXT_SIZE], copy[TEXT_SIZE] = "";
	int kind_size = (int)strcspn(key->section, "*");
	snprintf(text, sizeof text, "[%.*s%s]\n%s = %s\n", kind_size, key->section, key->section[kind_size] ? "a" : "", key->key, value);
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

TESTS("cli: redact", SAY(every_setting_has_one_form), SAY(every_listed_key_is_a_setting), SAY(defaults_choices_numbers_and_paths_are_copied))
