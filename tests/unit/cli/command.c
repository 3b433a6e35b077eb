/* A command line is understood, or refused with a reason. */
#include "tools/cli/program.h"
#include "tests/check.h"
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define RUN(...) run((char *[]){ "craton", __VA_ARGS__, NULL })

static char folder[] = "/tmp/craton-test-XXXXXX", file[64], missing[64];

/* No command finds the settings or the cluster of this host or user. */
static void make_folder(void)
{
	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(folder));
	snprintf(file, sizeof file, "%s/file", folder);
	snprintf(missing, sizeof missing, "%s/missing", folder);
	close(open(file, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
	setenv("CRATON_ADMIN_CONF", missing, 1);
	setenv("CRATON_CONF", missing, 1);
	setenv("XDG_DATA_HOME", folder, 1);
	setenv("HOME", folder, 1);
}

static void remove_folder(void)
{
	unlink(file);
	CU_ASSERT_EQUAL(rmdir(folder), 0);
}

/* What it says is of no interest here. */
static int run(char **argv)
{
	int argc = 0;
	while (argv[argc])
		argc++;
	fflush(stdout);
	int out = dup(1), err = dup(2), null = open("/dev/null", O_WRONLY);
	dup2(null, 1);
	dup2(null, 2);
	int status = command_main(argc, argv);
	fflush(stdout);
	dup2(out, 1);
	dup2(err, 2);
	close(out);
	close(err);
	close(null);
	return status;
}

static void help_is_an_answer(void)
{
	CU_ASSERT_EQUAL(RUN("--help"), COMMAND_OK);
	CU_ASSERT_EQUAL(RUN("--version"), COMMAND_OK);
	CU_ASSERT_EQUAL(RUN("key", "show", "--version", "2", "db", "--help"), COMMAND_OK);
	CU_ASSERT_EQUAL(RUN("key", "list", "--version"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("key", "destroy", "db", "--json"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("dev", "--help"), COMMAND_OK);
	for (const struct command *command = commands; command->name; command++) {
		char words[64], *second;
		snprintf(words, sizeof words, "%s", command->name);
		if ((second = strchr(words, ' ')))
			*second++ = '\0';
		CU_ASSERT_EQUAL(second ? RUN(words, second, "--help") : RUN(words, "--help"),
		                COMMAND_OK);
	}
}

static void what_makes_no_sense_is_refused(void)
{
	CU_ASSERT_EQUAL(run((char *[]){ "craton", NULL }), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("nonsense"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("dev"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("dev", "nonsense"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("status", "--nodes", "3"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("status", "word"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("status", "--conf"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("status", "--json=yes"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("transfer"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("slot", "access"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("slot", "remove"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("slot", "unlock"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("slot", "logout"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("slot", "remove", "1", "--allow", "everyone"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("dev", "kill", "a", "b"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("cluster", "set", "minority"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("cluster", "set", "minority", "refuse", "now"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("member", "set", "a"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("member", "set", "a", "idle"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("-c", missing, "dev", "status"), COMMAND_USAGE);
}

static void a_cluster_that_is_not_there_is_not_touched(void)
{
	CU_ASSERT_EQUAL(RUN("dev", "status", "--dir", missing), COMMAND_FAILED);
	char option[64];
	snprintf(option, sizeof option, "--dir=%s", folder);
	CU_ASSERT_EQUAL(RUN("dev", "destroy", option), COMMAND_FAILED);
	CU_ASSERT_EQUAL(access(file, F_OK), 0);
}

static void every_option_that_a_command_takes_exists(void)
{
	for (const struct command *command = commands; command->name; command++) {
		size_t taken = 0, words = 0;
		for (const struct option *option = command_options; option->name; option++)
			taken += !command_lists("help json", option->name) &&
			         command_takes(command, option->name);
		for (const char *at = command->takes; at; at = strchr(at + 1, ' '))
			words++;
		CHECK_EQUAL(taken + !command_takes(command, "json"), words);
	}
}

static void every_command_takes_json_unless_it_prints_other_data(void)
{
	char others[256] = "";
	for (const struct command *command = commands; command->name; command++)
		if (!command->hidden && !command_takes(command, "json"))
			snprintf(others + strlen(others), sizeof others - strlen(others), "%s; ",
			         command->name);
	CU_ASSERT_STRING_EQUAL(others, "key unwrap; spare admit; completion; ");
}

/* With --help the line is parsed, and nothing is run. */
static void settings_option_has_three_spellings_in_every_command(void)
{
	char *spellings[][2] = { { "-c", "FILE" },
		                 { "--conf", "FILE" },
		                 { "--config", "FILE" },
		                 { "--conf=FILE", "-h" },
		                 { "--config=FILE", "-h" } };
	for (const struct command *command = commands; command->name; command++) {
		char words[64], *second = words;
		snprintf(words, sizeof words, "%s", command->name);
		strsep(&second, " ");
		int expected = command_takes(command, "conf") ? COMMAND_OK : COMMAND_USAGE;
		for (size_t i = 0; i < sizeof spellings / sizeof *spellings; i++) {
			CHECK_EQUAL(RUN("-h", spellings[i][0], spellings[i][1], words, second),
			            expected);
			CHECK_EQUAL(RUN("-h", words, second ? second : "-h", spellings[i][0],
			                spellings[i][1]),
			            expected);
		}
	}
}

/* tests/system/commands/json gives each of them a time as `date` prints it. */
static void options_that_take_a_time_are_known(void)
{
	char names[256] = "";
	for (const struct option *option = command_options; option->name; option++)
		if (option->value && (strstr(option->value, "TIME") ||
		                      strstr(option->value, "DATE") || strstr(option->value, "YY")))
			snprintf(names + strlen(names), sizeof names - strlen(names), "%s %s; ",
			         option->name, option->value);
	CU_ASSERT_STRING_EQUAL(names, "date TIME; since TIME; until TIME; ");
}

static void operand_may_begin_with_one_dash(void)
{
	CU_ASSERT_EQUAL(RUN("slot", "unlock", "-x"), COMMAND_FAILED);
	CU_ASSERT_EQUAL(RUN("slot", "unlock", "--x"), COMMAND_USAGE);
	CU_ASSERT_EQUAL(RUN("slot", "unlock", "--", "--x"), COMMAND_FAILED);
}

static void admin_conf_of_the_authority_follows_the_variables(void)
{
	char path[PATH_MAX], admin[128];
	snprintf(admin, sizeof admin, "%s/admin.conf", folder);
	CU_ASSERT_EQUAL_FATAL(link(file, admin), 0);
	setenv("CRATON_AUTHORITY", folder, 1);
	CU_ASSERT_STRING_EQUAL(admin_conf_find("given", path), "given");
	CU_ASSERT_STRING_EQUAL(admin_conf_find(NULL, path), missing);
	unsetenv("CRATON_ADMIN_CONF");
	CU_ASSERT_PTR_NULL(admin_conf_find(NULL, path));
	unsetenv("CRATON_CONF");
	CU_ASSERT_STRING_EQUAL(admin_conf_find(NULL, path), admin);
	admin_conf_set_authority(missing);
	CU_ASSERT_PTR_NULL(admin_conf_find(NULL, path));
	admin_conf_set_authority(NULL);
	setenv("CRATON_ADMIN_CONF", missing, 1);
	setenv("CRATON_CONF", missing, 1);
	unlink(admin);
}

TESTS_WITH("cli command", make_folder, remove_folder, SAY(help_is_an_answer),
           SAY(what_makes_no_sense_is_refused), SAY(a_cluster_that_is_not_there_is_not_touched),
           SAY(every_command_takes_json_unless_it_prints_other_data),
           SAY(settings_option_has_three_spellings_in_every_command),
           SAY(options_that_take_a_time_are_known), SAY(operand_may_begin_with_one_dash),
           SAY(admin_conf_of_the_authority_follows_the_variables),
           SAY(every_option_that_a_command_takes_exists))
