/* From a command line to a command. */
#include "cli/command.h"
#include "cli/admin_conf.h"
#include <signal.h>

static const struct program program = {
	.name = "craton",
	.version = CRATON_VERSION,
	.synopsis = "COMMAND [OPTION]...",
	.settings_option = "conf",
	.commands = commands,
	.options = command_options,
	.option_texts = command_option_texts,
	.groups = command_groups,
	.choices = command_choices,
};

int command_failed(const struct complaint *complaint)
{
	fprintf(stderr, "craton: %s\n", complaint->text);
	return COMMAND_FAILED;
}

int completion_run(const struct options *options)
{
	enum completion_result result = command_print_completion(&program, options->operand);
	return result == COMPLETION_PRINTED ? COMMAND_OK : result == COMPLETION_UNKNOWN_SHELL ? COMMAND_USAGE : COMMAND_FAILED;
}

int command_main(int argc, char **argv)
{
	struct options options = { 0 };
	struct command_line line;
	signal(SIGPIPE, SIG_IGN);
	if (!command_parse(&program, argc, argv, stderr, &options, &line))
		return COMMAND_USAGE;
	if (command_answer(&program, &line))
		return COMMAND_OK;
	options.operand = line.operands[0];
	options.value = line.operands[1];
	options.operands = line.words + line.first_operand;
	options.operand_count = (size_t)(line.word_count - line.first_operand);
	admin_conf_set_authority(options.authority);
	return line.command->run(&options);
}
