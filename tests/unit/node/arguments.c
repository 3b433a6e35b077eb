#include "tools/commands/arguments.h"
#include "tests/check.h"
#include <string.h>

static struct options arguments;
static char messages[8192];

/* "LINE: accepted", "LINE: warned" or "LINE: refused", for `cratond PREFIX LINE`. */
static const char *parse_line(const char *prefix, const char *line)
{
	static char words[256], verdict[300];
	static char *argv[24];
	char *rest = NULL;
	int argc = 0;
	snprintf(words, sizeof words, "cratond %s %s", prefix, line);
	for (char *word = strtok_r(words, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		argv[argc++] = word;
	argv[argc] = NULL;
	memset(messages, 0, sizeof messages);
	FILE *out = fmemopen(messages, sizeof messages - 1, "w");
	bool is_valid = arguments_parse(argc, argv, out, &arguments);
	fclose(out);
	snprintf(verdict, sizeof verdict, "%s: %s", line,
	         !is_valid   ? "refused"
	         : *messages ? "warned"
	                     : "accepted");
	return verdict;
}

#define CHECK_LINE(line, verdict) \
	CU_ASSERT_STRING_EQUAL(parse_line("-c FILE", line), line ": " verdict)
#define CHECK_WHOLE_LINE(line, verdict) \
	CU_ASSERT_STRING_EQUAL(parse_line("", line), line ": " verdict)

static void option_that_would_change_the_meaning_is_refused(void)
{
	CHECK_LINE("restore backup --dry-run", "refused");
	CHECK_LINE("recover --copy --yes", "refused");
	CU_ASSERT_STRING_EQUAL(
		messages,
		"cratond: --copy is an option of restore, not of this command; nothing was done\n");
	CHECK_LINE("--copy", "refused");
	CHECK_LINE("join --copy", "refused");
	CHECK_LINE("recover --from backup --yes", "refused");
	CHECK_LINE("domain create --from other.conf", "refused");
	CHECK_LINE("domain show backup --from spare.conf", "refused");
	CHECK_LINE("join --address host:1", "refused");
	CHECK_LINE("--address host:1", "refused");
	CHECK_LINE("domain enroll --fingerprint 00", "refused");
	CHECK_LINE("restore backup --so-pin-file --copy --yes", "refused");
	CHECK_LINE("recover --check", "refused");
}

static void harmless_option_of_another_command_causes_a_warning(void)
{
	CHECK_LINE("domain create --yes", "warned");
	CU_ASSERT_STRING_EQUAL(
		messages,
		"cratond: warning: --yes is an option of init, standalone, found, offer, withdraw, "
		"recover, restore, extract, domain replace and domain retire, not of this command; "
		"it is ignored\n");
	CHECK_LINE("restore backup --so-pin-file so --level user", "warned");
	CHECK_LINE("domain admit --json", "warned");
	CHECK_LINE("domain admit --level user", "warned");
	CHECK_LINE("domain enroll --from-so-pin-file so", "warned");
	CHECK_LINE("--json", "warned");
	CHECK_LINE("--yes", "warned");
}

static void each_command_takes_its_own_options(void)
{
	CHECK_LINE("join --so-pin-file so --level user", "accepted");
	CHECK_LINE("recover --address host:1 --yes", "accepted");
	CHECK_LINE("domain check --so-pin-file so --json", "accepted");
	CHECK_LINE("domain create --so-pin-file so --level user", "accepted");
	CHECK_LINE("domain renew --so-pin-file so --level user", "accepted");
	CHECK_LINE("domain enroll --paired --level user --so-pin-file so", "accepted");
	CHECK_LINE("domain enroll --from other --from-so-pin-file so --accept-level user --level "
	           "user --so-pin-file so",
	           "accepted");
	CHECK_LINE("domain admit --so-pin-fd 3 --pin-fd 4 --fingerprint 00 --accept-level user",
	           "accepted");
	CHECK_LINE("--background", "accepted");
	CHECK_LINE("--copy restore --address host:1 backup --yes", "accepted");
	CU_ASSERT_STRING_EQUAL(arguments.line.command->name, "restore");
	CU_ASSERT_STRING_EQUAL(arguments.restore.backup, "backup");
	CU_ASSERT_STRING_EQUAL(arguments.restore.address, "host:1");
	CU_ASSERT_TRUE(arguments.restore.is_copy && arguments.restore.is_yes);
}

static void witness_takes_no_option_for_a_token(void)
{
	CHECK_WHOLE_LINE("join --witness", "accepted");
	CHECK_WHOLE_LINE("join --softhsm --no-copying", "accepted");
	CHECK_WHOLE_LINE("join --module m --no-copying", "refused");
	CHECK_WHOLE_LINE("join --witness --no-copying", "refused");
	CHECK_WHOLE_LINE("join --witness --softhsm", "refused");
	CU_ASSERT_PTR_NOT_NULL(strstr(messages, "leave out --softhsm or --witness"));
	CHECK_WHOLE_LINE("join --resident-token a --witness", "refused");
	CU_ASSERT_PTR_NOT_NULL(strstr(messages, "leave out --resident-token or --witness"));
}

static void extract_needs_a_slot(void)
{
	CHECK_LINE("extract backup --slot ca", "accepted");
	CHECK_LINE("extract backup", "refused");
	CU_ASSERT_PTR_NOT_NULL(strstr(messages, "add --slot"));
}

static void wrong_words_are_refused(void)
{
	CHECK_LINE("restore", "refused");
	CHECK_LINE("recover backup", "refused");
	CHECK_LINE("domain", "refused");
	CHECK_LINE("domain create backup", "refused");
	CHECK_LINE("domain melt", "refused");
}

static void options_are_not_abbreviated(void)
{
	CHECK_WHOLE_LINE("restore --conf=FILE --address host:1 --copy -- --backup", "accepted");
	CU_ASSERT_STRING_EQUAL(arguments.restore.backup, "--backup");
	CHECK_LINE("restore backup --cop", "refused");
	CHECK_LINE("restore backup -x", "refused");
	CHECK_LINE("--melt --help", "refused");
}

static void only_init_and_join_run_without_settings(void)
{
	CHECK_WHOLE_LINE("init --name a --address hsm-a --environment A=1 --environment=B=2",
	                 "accepted");
	CU_ASSERT_STRING_EQUAL(arguments.setup.address, "hsm-a");
	CHECK_EQUAL(arguments.setup.environment.count, 2);
	CU_ASSERT_STRING_EQUAL(arguments.setup.environment.values[1], "B=2");
	CHECK_WHOLE_LINE("join --name b --softhsm --again", "accepted");
	CHECK_WHOLE_LINE("join --authority folder", "refused");
	CHECK_WHOLE_LINE("recover", "refused");
	CHECK_WHOLE_LINE("--check", "refused");
	CHECK_LINE("init", "refused");
	CHECK_LINE("join --name b", "refused");
	CU_ASSERT_STRING_EQUAL(messages, "cratond: --name is an option of init and join without "
	                                 "-c, not of this command; nothing was done\n");
}

static void tables_of_commands_and_options_agree(void)
{
	size_t rows = 0;
	while (cratond_program.options[rows].name)
		rows++;
	CU_ASSERT_TRUE(rows <= COMMAND_OPTIONS_MAX);
	for (const struct command *command = cratond_program.commands; command->name; command++) {
		size_t taken = 0, words = 0;
		for (size_t i = 0; i < rows; i++)
			taken += command_lists(command->takes, cratond_program.options[i].name);
		for (const char *at = command->takes; at; at = strchr(at + 1, ' '))
			words++;
		CHECK_EQUAL(taken + !command_takes(command, "json"), words);
	}
}

static void every_command_takes_json_unless_it_prints_other_data(void)
{
	char others[256] = "";
	for (const struct command *command = cratond_program.commands; command->name; command++)
		if (!command_takes(command, "json"))
			snprintf(others + strlen(others), sizeof others - strlen(others), "%s; ",
			         command->name);
	CU_ASSERT_STRING_EQUAL(others, "domain admit; completion; ");
	CHECK_LINE("--check --json", "accepted");
	CHECK_LINE("join --json", "accepted");
	CHECK_LINE("domain enroll --from OTHER --json", "accepted");
	CU_ASSERT_TRUE(arguments.domain.is_json);
	CHECK_LINE("domain enroll --json", "warned");
	CU_ASSERT_FALSE(arguments.domain.is_json);
}

static void settings_option_has_three_spellings(void)
{
	static const char *const lines[] = { "-c X pin", "--conf X pin", "pin --conf=X",
		                             "--config=X pin", "pin --config X" };
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		CU_ASSERT_PTR_NOT_NULL(strstr(parse_line("", lines[i]), "accepted"));
		CU_ASSERT_STRING_EQUAL(arguments.config_file ? arguments.config_file : lines[i],
		                       "X");
	}
}

TESTS("node/arguments", SAY(every_command_takes_json_unless_it_prints_other_data),
      SAY(settings_option_has_three_spellings),
      SAY(option_that_would_change_the_meaning_is_refused),
      SAY(harmless_option_of_another_command_causes_a_warning),
      SAY(each_command_takes_its_own_options), SAY(wrong_words_are_refused),
      SAY(witness_takes_no_option_for_a_token), SAY(extract_needs_a_slot),
      SAY(options_are_not_abbreviated), SAY(only_init_and_join_run_without_settings),
      SAY(tables_of_commands_and_options_agree))
