#include "common/base/command/advised_command.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/base/terminal/output_filter.h"
#include "common/base/text/shell_word.h"
#include <assert.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

struct carried_value {
	/* The quoted value. It is empty if the option has none. */
	struct shell_word word;

	bool (*may_get)(const struct command *command);
};

/* The running command. `values` is indexed like `options`. */
static struct {
	const struct program *program;
	const struct command *command;
	const struct carried_option *options;
	struct carried_value values[CARRIED_OPTIONS_MAX];
} running;

/* A command within a text. */
struct advised_command {
	const struct command *command;

	/* The command's first byte, and the byte after its last. */
	const char *start, *end;

	/* The place where further options belong. */
	const char *insertion;
};

/* ---- Finding a command */

static bool follows_text(const char *text, const char *at, const char *before)
{
	size_t size = strlen(before);
	return (size_t)(at - text) >= size && memcmp(at - size, before, size) == 0;
}

static bool may_begin_command(const char *text, const char *at)
{
	static const char *const introductions[] = { "`",     ": ",   "  ", "\t",
		                                     "sudo ", " -- ", "| ", "&& " };

	for (size_t i = 0; i < COUNT(introductions); i++) {
		if (follows_text(text, at, introductions[i]))
			return true;
	}
	return false;
}

/* Returns the first of the characters `stops` that no backslash quotes, or the end of the text. */
static const char *find_unquoted(const char *at, const char *stops)
{
	for (; *at && !strchr(stops, *at); at++) {
		if (*at == '\\' && at[1])
			at++;
	}
	return at;
}

/* Returns the command with the longest name that `words` begins with, or nullptr. */
static const struct command *match_command(const char *words)
{
	const struct command *best = nullptr;

	for (const struct command *each = running.program->commands; each->name; each++) {
		size_t size = strlen(each->name);
		if (!size || strncmp(words, each->name, size) != 0)
			continue;
		if (isalnum((unsigned char)words[size]) || words[size] == '-')
			continue;
		if (!best || size > strlen(best->name))
			best = each;
	}
	return best;
}

static bool contains_text(const struct advised_command *advised, const char *text)
{
	return memmem(advised->start, (size_t)(advised->end - advised->start), text, strlen(text));
}

/* Options may follow the command's name in any case, but read better at the end. They cannot go
 * there after `--` or a shell's operator, or if a sentence may have begun. */
static bool has_clear_end(const struct advised_command *advised, bool is_in_backquotes)
{
	if (contains_text(advised, " -- ") || contains_text(advised, "  "))
		return false;
	if (find_unquoted(advised->start, "|&;<>#()") < advised->end)
		return false;
	if (is_in_backquotes)
		return *advised->end == '`';

	return *advised->end == '\n' && !strchr(".,: ", advised->end[-1]) &&
	       !contains_text(advised, ". ") && !contains_text(advised, ", ");
}

/* `start` is a place in `text` that has the program's name. */
static bool parse_command(const char *text, const char *start, struct advised_command *out)
{
	const char *words = start + strlen(running.program->name);
	if (*words != ' ' || !may_begin_command(text, start))
		return false;

	if (strncmp(words, " -c ", strlen(" -c ")) == 0)
		words = find_unquoted(words + strlen(" -c "), " `\n");
	const struct command *command = *words == ' ' ? match_command(words + 1) : nullptr;
	if (!command)
		return false;

	const char *name_end = words + 1 + strlen(command->name);
	*out = (struct advised_command){ command, start, find_unquoted(name_end, "`\n"), name_end };
	if (has_clear_end(out, follows_text(text, start, "`")))
		out->insertion = out->end;
	return !contains_text(out, " --help");
}

/* ---- Adding options */

static bool is_settings_option(const char *name)
{
	return strcmp(name, running.program->settings_option) == 0;
}

static bool has_option(const struct advised_command *advised, const char *name)
{
	if (is_settings_option(name))
		return contains_text(advised, " -c ") || contains_text(advised, " --conf");

	return contains_text(advised, path_format(" --%s ", name).text) ||
	       contains_text(advised, path_format(" --%s=", name).text);
}

static struct path copy_first_word(const struct command *command)
{
	return path_format("%.*s", (int)strcspn(command->name, " "), command->name);
}

static bool needs_option(const struct advised_command *advised, size_t index)
{
	const struct carried_option *option = &running.options[index];
	const struct carried_value *value = &running.values[index];
	if (!*value->word.text || !command_takes(advised->command, option->name))
		return false;
	if (value->may_get && !value->may_get(advised->command))
		return false;

	struct path group = copy_first_word(advised->command);
	if (option->is_for_group && strcmp(group.text, copy_first_word(running.command).text) != 0)
		return false;
	return !command_lists(option->except, group.text) && !has_option(advised, option->name);
}

static void write_options(const struct advised_command *advised, FILE *out)
{
	for (size_t i = 0; running.options[i].name; i++) {
		const char *name = running.options[i].name;
		if (!needs_option(advised, i))
			continue;

		if (is_settings_option(name))
			fprintf(out, " -c %s", running.values[i].word.text);
		else
			fprintf(out, " --%s %s", name, running.values[i].word.text);
	}
}

static void write_completed(const char *text, FILE *out)
{
	const char *name = running.program->name;
	const char *written = text;

	for (const char *at = strstr(text, name); at; at = strstr(at + 1, name)) {
		struct advised_command advised;
		if (at < written || !parse_command(text, at, &advised))
			continue;

		fwrite(written, 1, (size_t)(advised.insertion - written), out);
		write_options(&advised, out);
		written = advised.insertion;
	}
	fwrite(written, 1, strlen(written), out);
}

char *advised_command_complete(const char *text)
{
	if (!running.program || !strstr(text, running.program->name))
		return nullptr;

	char *completed = nullptr;
	size_t size = 0;
	FILE *out = open_memstream(&completed, &size);
	if (!out)
		return nullptr;

	write_completed(text, out);
	if (fclose(out) == 0 && size > strlen(text))
		return completed;

	free(completed);
	return nullptr;
}

/* ---- The running command */

/* Returns the index of the option in running.options, or -1. */
static int find_carried(const char *name)
{
	for (int i = 0; running.options && running.options[i].name; i++) {
		if (strcmp(running.options[i].name, name) == 0)
			return i;
	}
	return -1;
}

void advised_command_set_default(const char *option, const char *value)
{
	int index = find_carried(option);
	if (index < 0 || *running.values[index].word.text)
		return;

	bool is_path = running.options[index].is_path && *value;
	running.values[index].word = shell_word_quote(is_path ? path_absolute(value).text : value);
}

void advised_command_restrict(const char *option, bool (*may_get)(const struct command *command))
{
	int index = find_carried(option);
	if (index >= 0)
		running.values[index].may_get = may_get;
}

void advised_command_begin(const struct program *program, const struct carried_option *options,
                           const struct command_line *line)
{
	for (size_t i = 0; options[i].name; i++)
		assert(i < CARRIED_OPTIONS_MAX);

	advised_command_end();
	running.program = program;
	running.command = line->command;
	running.options = options;

	for (size_t i = 0; program->options[i].name; i++) {
		if (line->given[i])
			advised_command_set_default(program->options[i].name, line->given[i]);
	}
	output_set_filter(advised_command_complete);
}

void advised_command_end(void)
{
	output_set_filter(nullptr);
	memset(&running, 0, sizeof running);
}
