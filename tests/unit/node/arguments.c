#include "node/commands/arguments.h"
#include "tests/check.h"
#include <string.h>

static struct arguments arguments;
static char messages[1024];

/* "LINE: accepted", "LINE: warned" or "LINE: refused", for `cratond -c FILE LINE`. */
static const char *parse_line(const char *line)
{
	static char words[256], verdict[300];
	static char *argv[24];
	char *rest = NULL;
	int argc = 0;
	snprintf(words, sizeof words, "cratond -c FILE %s", line);
	for (char *word = strtok_r(words, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
		argv[argc++] = word;
	argv[argc] = NULL;
	memset(messages, 0, sizeof messages);
	FILE *out = fmemopen(messages, sizeof messages - 1, "w");
	bool is_valid = arguments_parse(argc, argv, out, &arguments);
	fclose(out);
	snprintf(verdict, sizeof verdict, "%s: %s", line, !is_valid ? "refused" : *messages ? "warned" : "accepted");
	return verdict;
}

#define CHECK_LINE(line, verdict) CU_ASSERT_STRING_EQUAL(parse_line(line), line ": " verdict)

static void option_that_would_change_the_meaning_is_refused(void)
{
	CHECK_LINE("recover --copy --yes", "refused");
	CU_ASSERT_STRING_EQUAL(messages, "cratond: --copy is an option of restore, not of this command; nothing was done\n");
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
	CU_ASSERT_STRING_EQUAL(messages, "cratond: warning: --yes is an option of found, recover and restore, not of this command; it is ignored\n");
	CHECK_LINE("restore backup --so-pin-file so --level user", "warned");
	CHECK_LINE("domain show --json", "warned");
	CHECK_LINE("domain admit --level user", "warned");
	CHECK_LINE("domain enroll --from-so-pin-file so", "warned");
	CHECK_LINE("--check --json", "warned");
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
	CHECK_LINE("domain enroll --from other --from-so-pin-file so --accept-level user --level user --so-pin-file so", "accepted");
	CHECK_LINE("domain admit --so-pin-fd 3 --pin-fd 4 --fingerprint 00 --accept-level user", "accepted");
	CHECK_LINE("--background", "accepted");
	CHECK_LINE("--copy restore --address host:1 backup --yes", "accepted");
	CHECK_EQUAL(arguments.command, DO_RESTORE);
	CU_ASSERT_STRING_EQUAL(arguments.operand, "backup");
	CU_ASSERT_STRING_EQUAL(arguments.restore.address, "host:1");
	CU_ASSERT_TRUE(arguments.restore.is_copy && arguments.restore.is_yes);
}

static void wrong_words_are_refused(void)
{
	CHECK_LINE("restore", "refused");
	CHECK_LINE("recover backup", "refused");
	CHECK_LINE("domain", "refused");
	CHECK_LINE("domain create backup", "refused");
	CHECK_LINE("domain melt", "refused");
}

TESTS("node/arguments", SAY(option_that_would_change_the_meaning_is_refused), SAY(harmless_option_of_another_command_causes_a_warning),
      SAY(each_command_takes_its_own_options), SAY(wrong_words_are_refused))
