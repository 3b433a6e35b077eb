/* From the arguments to a command, its operands and its options. */
#include "common/base/command/command_private.h"
#include <string.h>

#define NO_SUCH_OPTION "no such option:"
#define ALL_ARGUMENT "--all"

static const struct option help_option = { .name = "help" }, version_option = { .name = "version" };

struct command_parser {
	const struct program *program;
	char **next, **end; /* the arguments that have not been read */
	struct options *options;
	struct command_line *line;
	/* the first mistake; it is reported once the command is known */
	const char *error, *culprit;
};

bool command_lists(const char *list, const char *name)
{
	size_t size = strlen(name);
	for (const char *at = list; at; at = strchr(at, ' ')) {
		at += *at == ' ';
		if (strncmp(at, name, size) == 0 && (at[size] == ' ' || at[size] == '\0'))
			return true;
	}
	return false;
}

bool command_takes(const struct command *command, const char *option)
{
	if (strcmp(option, "json") == 0)
		return !command_lists(command->takes, "no-json");
	return strcmp(option, "help") == 0 || command_lists(command->takes, option);
}

static void note_error(struct command_parser *parser, const char *error, const char *culprit)
{
	if (parser->error)
		return;
	parser->error = error;
	parser->culprit = culprit;
}

static bool begins_with_help(const struct command_line *line)
{
	return line->word_count > 0 && strcmp(line->words[0], "help") == 0;
}

/* ---- options */

static bool is_name(const char *wanted, const char *name, size_t size)
{
	return strlen(wanted) == size && memcmp(wanted, name, size) == 0;
}

static const struct option *find_option(const struct program *program, const char *name,
                                        size_t size)
{
	if (is_name(help_option.name, name, size))
		return &help_option;
	if (is_name(version_option.name, name, size))
		return &version_option;
	bool is_settings = is_name("conf", name, size) || is_name("config", name, size);
	for (const struct option *option = program->options; option->name; option++)
		if (is_settings ? strcmp(option->name, program->settings_option) == 0
		                : is_name(option->name, name, size))
			return option;
	return NULL;
}

static void store_option(struct command_parser *parser, const struct option *option,
                         const char *value, const char *argument)
{
	void *field = (char *)parser->options + option->offset;
	struct option_list *list = field;
	parser->line->given[option - parser->program->options] = value;
	if (!option->value)
		*(bool *)field = true;
	else if (!option->is_list)
		*(const char **)field = value;
	else if (list->count < OPTION_LIST_MAX)
		list->values[list->count++] = value;
	else
		note_error(parser, "given too often:", argument);
}

/* `joined`: the value within the same argument, or NULL. */
static void take_option(struct command_parser *parser, const struct option *option,
                        const char *joined, const char *argument)
{
	if (!option)
		note_error(parser, NO_SUCH_OPTION, argument);
	else if (!option->value && joined)
		note_error(parser, "this option takes no value:", argument);
	else if (option == &help_option)
		parser->line->wants_help = true;
	else if (option == &version_option)
		parser->line->wants_version = true;
	else if (option->value && !joined && parser->next == parser->end)
		note_error(parser, "missing value for", argument);
	else
		store_option(parser, option,
		             joined          ? joined
		             : option->value ? *parser->next++
		                             : "",
		             argument);
}

static int match_words(const struct command *command, const struct command_line *line);

/* After the name of a command that has a --version of its own, that one is meant. */
static const struct option *choose_version_option(const struct command_parser *parser)
{
	const struct command *command = parser->program->commands;
	while (command->name && !(command_takes(command, version_option.name) &&
	                          match_words(command, parser->line) > 0))
		command++;
	for (const struct option *option = parser->program->options; command->name && option->name;
	     option++)
		if (strcmp(option->name, version_option.name) == 0)
			return option;
	return &version_option;
}

static void take_long_option(struct command_parser *parser, const char *argument)
{
	const char *name = argument + 2, *equals = strchr(name, '=');
	size_t size = strcspn(name, "=");
	const struct option *option = find_option(parser->program, name, size);
	if (strcmp(argument, ALL_ARGUMENT) == 0) {
		parser->line->wants_all = true;
		if (!option)
			return; /* check_all_option decides, when the whole line is known */
	}

	take_option(parser, option == &version_option ? choose_version_option(parser) : option,
	            equals ? equals + 1 : NULL, argument);
}

/* Any other argument with one dash than -c and -h is an operand, such as a label. */
static void read_arguments(struct command_parser *parser)
{
	struct command_line *line = parser->line;
	bool has_options = true;
	while (parser->next < parser->end) {
		char *argument = *parser->next++;
		if (has_options && strcmp(argument, "--") == 0)
			has_options = false;
		else if (has_options && strncmp(argument, "--", 2) == 0)
			take_long_option(parser, argument);
		else if (has_options && strcmp(argument, "-c") == 0)
			take_option(parser, find_option(parser->program, "conf", strlen("conf")),
			            NULL, argument);
		else if (has_options && strcmp(argument, "-h") == 0)
			line->wants_help = true;
		else if (line->word_count <= COMMAND_WORDS_MAX)
			line->words[line->word_count++] = argument;
	}
}

/* Every program accepts --all in a request for help, even if it has no such option. */
static void check_all_option(struct command_parser *parser)
{
	struct command_line *line = parser->line;

	bool is_help = line->wants_help || begins_with_help(line);
	if (line->wants_all && !is_help && !find_option(parser->program, "all", strlen("all")))
		note_error(parser, NO_SUCH_OPTION, ALL_ARGUMENT);
}

/* ---- words */

/* Turns `help WORDS` into `WORDS --help`. */
static void take_help_word(struct command_parser *parser)
{
	struct command_line *line = parser->line;
	if (!begins_with_help(line) || line->word_count == 1)
		return;

	line->word_count--;
	for (int i = 0; i < line->word_count; i++)
		line->words[i] = line->words[i + 1];
	line->words[line->word_count] = NULL;

	line->wants_help = true;
}

/* The number of words in the command's name, if the line begins with them; else -1. */
static int match_words(const struct command *command, const struct command_line *line)
{
	int count = 0;
	if (!*command->name)
		return line->word_count ? -1 : 0;
	for (const char *rest = command->name; rest; count++) {
		size_t size = strcspn(rest, " ");
		if (count == line->word_count || strlen(line->words[count]) != size ||
		    strncmp(line->words[count], rest, size) != 0)
			return -1;
		rest = rest[size] ? rest + size + 1 : NULL;
	}
	return count;
}

static void take_operands(struct command_parser *parser, int first)
{
	struct command_line *line = parser->line;
	const char *operand = line->command->operand;
	int count = line->word_count - first, named = !operand ? 0 : strchr(operand, ' ') ? 2 : 1;
	bool is_list = operand && strstr(operand, "...");
	int count_max = is_list ? COMMAND_WORDS_MAX - first : named;
	line->operands = line->words + first;
	if (line->wants_version)
		return;
	if (count > count_max)
		note_error(parser,
		           is_list ? "too many arguments, beginning with" : "unexpected argument:",
		           line->words[first + count_max]);
	else if (operand && count < named && *operand != '[' && !line->wants_help)
		note_error(parser, "missing argument:", operand);
}

static void find_command(struct command_parser *parser)
{
	for (const struct command *command = parser->program->commands; command->name; command++) {
		int count = match_words(command, parser->line);
		if (count < 0 || (count == 1 && parser->line->word_count > 1 &&
		                  command_is_group(parser->program, command->name)))
			continue;
		parser->line->command = command;
		take_operands(parser, count);
		return;
	}
}

/* ---- mistakes */

static bool report_error(const struct command_parser *parser, const char *dashes, FILE *messages)
{
	const char *program = parser->program->name,
		   *command = parser->line->command ? parser->line->command->name : "";
	bool is_unknown_option = strcmp(parser->error, NO_SUCH_OPTION) == 0;
	struct shown_argument option = command_show_argument(parser->culprit);

	fprintf(messages, "%s: %s%s%s %s%s; see `%s %s%s--help`\n", program, command,
	        *command ? ": " : "", parser->error, dashes,
	        is_unknown_option ? option.text : parser->culprit, program, command,
	        *command ? " " : "");

	if (is_unknown_option)
		command_suggest_option(parser->program, parser->line->command,
		                       parser->culprit + strspn(parser->culprit, "-"), messages);
	return false;
}

static const char *find_foreign_option(const struct program *program,
                                       const struct command_line *line)
{
	for (const struct option *option = program->options; option->name; option++)
		if (line->given[option - program->options] &&
		    !command_takes(line->command, option->name))
			return option->name;
	return line->wants_version && *line->command->name ? "version" : NULL;
}

static bool check_without_command(const struct command_parser *parser, FILE *messages)
{
	const struct program *program = parser->program;
	struct command_line *line = parser->line;
	const char *first = line->word_count ? line->words[0] : "";
	bool is_group = command_is_group(program, first);

	if (line->word_count == 1 && begins_with_help(line))
		return line->wants_help = true;
	if ((line->wants_help || line->wants_version) && !line->word_count)
		return true;
	if (line->wants_help && is_group && line->word_count == 1)
		return true;

	if (!line->word_count || (is_group && line->word_count == 1))
		command_print_overview(program, first, messages);
	else
		command_report_unknown(program, line, messages);
	return false;
}

bool command_parse(const struct program *program, int argc, char **argv, FILE *messages,
                   struct options *options, struct command_line *line)
{
	struct command_parser parser = { .program = program,
		                         .next = argv + (argc > 0),
		                         .end = argv + argc,
		                         .options = options,
		                         .line = line };
	*line = (struct command_line){ .command = NULL };
	read_arguments(&parser);
	check_all_option(&parser);
	take_help_word(&parser);
	find_command(&parser);
	if (parser.error && (line->command || !line->word_count))
		return report_error(&parser, "", messages);
	if (!line->command)
		return check_without_command(&parser, messages);
	if (program->checks_own_options || !(parser.culprit = find_foreign_option(program, line)))
		return true;
	parser.error = NO_SUCH_OPTION;
	return report_error(&parser, "--", messages);
}
