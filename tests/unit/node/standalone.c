/* The parts of cratond standalone that need no token. tests/system/standalone/standalone* run the
 * whole command. */
#include "tests/check.h"
#include "tools/setup/standalone/subcommand.h"
#include "tools/setup/standalone/token_options.h"
#include <string.h>

#define LIST(...) { { __VA_ARGS__ }, sizeof(const char *[]){ __VA_ARGS__ } / sizeof(const char *) }

static struct setup_options selected;
static const char *so_pin_file;
static struct complaint complaint;

static enum err select_token(const struct standalone_options *options,
                             const struct setup_options *common, size_t index, size_t count)
{
	return token_options_select(options, common, index, count, &selected, &so_pin_file,
	                            &complaint);
}

static void option_that_is_given_once_applies_to_all_tokens(void)
{
	const struct standalone_options options = { .modules = LIST("hsm.so") };
	const struct setup_options common = { .environment = LIST("A=1") };

	for (size_t i = 0; i < 3; i++) {
		CU_ASSERT_EQUAL_FATAL(select_token(&options, &common, i, 3), ERR_OK);
		CU_ASSERT_STRING_EQUAL(selected.module, "hsm.so");
		CU_ASSERT_STRING_EQUAL(selected.environment.values[0], "A=1");
		CU_ASSERT_PTR_NULL(selected.pin_file);
	}
}

static void each_token_gets_only_its_own_pins(void)
{
	const struct standalone_options options = { .pin_files = LIST("a.pin", "b.pin"),
		                                    .so_pin_files = LIST("a.so-pin", "b.so-pin") };
	const struct setup_options common = { .pin_file = "b.pin" };

	CU_ASSERT_EQUAL_FATAL(select_token(&options, &common, 0, 2), ERR_OK);
	CU_ASSERT_STRING_EQUAL(selected.pin_file, "a.pin");
	CU_ASSERT_STRING_EQUAL(so_pin_file, "a.so-pin");

	CU_ASSERT_EQUAL_FATAL(select_token(&options, &common, 1, 2), ERR_OK);
	CU_ASSERT_STRING_EQUAL(selected.pin_file, "b.pin");
	CU_ASSERT_STRING_EQUAL(so_pin_file, "b.so-pin");
}

static void option_for_only_some_tokens_is_refused(void)
{
	const struct standalone_options options = { .pin_files = LIST("a.pin", "b.pin") };
	const struct setup_options none = { .name = NULL };
	const struct setup_options common = { .environment = LIST("A=1", "A=2") };

	CHECK_EQUAL(select_token(&options, &none, 0, 3), ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "--pin-file is given 2 times, for 3 tokens"));

	CHECK_EQUAL(select_token(&(struct standalone_options){ .slot = NULL }, &common, 0, 3),
	            ERR_CONFIG);
	CU_ASSERT_PTR_NOT_NULL(strstr(complaint.text, "--environment A is given 2 times"));
}

static void variables_are_divided_by_their_names(void)
{
	const struct standalone_options options = { .slot = NULL };
	const struct setup_options common = { .environment = LIST("CONF=a", "CONF_ALL=x",
		                                                  "ONLY=", "CONF=b", "ONLY=b") };

	CU_ASSERT_EQUAL_FATAL(select_token(&options, &common, 0, 2), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(selected.environment.count, 2);
	CU_ASSERT_STRING_EQUAL(selected.environment.values[0], "CONF=a");
	CU_ASSERT_STRING_EQUAL(selected.environment.values[1], "CONF_ALL=x");

	CU_ASSERT_EQUAL_FATAL(select_token(&options, &common, 1, 2), ERR_OK);
	CU_ASSERT_EQUAL_FATAL(selected.environment.count, 3);
	CU_ASSERT_STRING_EQUAL(selected.environment.values[0], "CONF=b");
	CU_ASSERT_STRING_EQUAL(selected.environment.values[2], "ONLY=b");
}

static void messages_advise_only_options_that_standalone_has(void)
{
	char text[] = "give --resident-pin-file or --resident-no-pin, and --resident-token";
	subcommand_rename_options(text);
	CU_ASSERT_STRING_EQUAL(text, "give --pin-file or --resident-no-pin, and --token");
}

static void secret_is_not_on_the_command_line(void)
{
	struct secret *pin = secret_create("123456", 6);
	struct subcommand command;

	subcommand_init(&command, "craton slot create");
	subcommand_add_secret(&command, "--pin-file", pin);
	CU_ASSERT_EQUAL_FATAL(command.word_count, 4);
	CU_ASSERT_STRING_EQUAL(command.words[3], "--pin-file=/dev/fd/3");

	subcommand_release(&command);
	secret_destroy(pin);
}

TESTS("node: standalone", SAY(option_that_is_given_once_applies_to_all_tokens),
      SAY(each_token_gets_only_its_own_pins), SAY(option_for_only_some_tokens_is_refused),
      SAY(variables_are_divided_by_their_names),
      SAY(messages_advise_only_options_that_standalone_has), SAY(secret_is_not_on_the_command_line))
