/* Finds the commands and options that are nearest to a mistyped one. It only prints them: the
 * command line stays invalid. */
#include "common/base/command/command_private.h"
#include "common/base/escape.h"
#include <ctype.h>
#include <string.h>
#include <strings.h>

/* A longer word is near no name. This limit bounds the work for a huge argument. */
#define WORD_LENGTH_MAX 40

#define SUGGESTIONS_MAX 8
#define ABBREVIATION_LENGTH_MIN 3
#define TWO_EDITS_LENGTH_MIN 6

/* A cost says how far a name is from the typed words. It is the cost of the kind of match plus that
 * of the words' edits, so any match of two words wins over a match of one. */
enum {
	COST_LATER_WORD = 1, /* the first typed word is the command's second */
	COST_EDIT = 2,
	COST_ONE_WORD = 10,     /* only the first typed word matches */
	COST_SECOND_TYPED = 20, /* only the second typed word matches */
	COST_FAR = 100,
};

/* The names with the lowest cost so far. */
struct suggestions {
	const char *names[SUGGESTIONS_MAX];
	size_t count;
	unsigned cost;
};

/* The words that other programs use for our commands. By its spelling alone, `delete` would be
 * nearest to `undelete`. */
static const struct {
	const char *typed, *meant;
} synonyms[] = {
	{ "add", "create" },        { "create", "add" },      { "delete", "destroy remove" },
	{ "destroy", "remove" },    { "ls", "list" },         { "remove", "destroy" },
	{ "rm", "destroy remove" }, { "generate", "create" }, { "get", "show" },
	{ "node", "member" },       { "nodes", "member" },
};

/* ---- the distance between two words */

static unsigned choose_lower(unsigned one, unsigned other)
{
	return one < other ? one : other;
}

static bool is_same_letter(char one, char other)
{
	return tolower((unsigned char)one) == tolower((unsigned char)other);
}

/* Counts the insertions, deletions, replacements and swaps of adjacent letters that turn `typed`
 * into `name` (the optimal string alignment distance). Neither may exceed WORD_LENGTH_MAX. */
static unsigned count_edits(const char *typed, const char *name)
{
	size_t typed_length = strlen(typed);
	size_t name_length = strlen(name);

	/* edits[i][j] is the distance between the first i letters of `typed` and j of `name`. */
	unsigned edits[WORD_LENGTH_MAX + 1][WORD_LENGTH_MAX + 1] = { { 0 } };
	for (unsigned i = 0; i <= WORD_LENGTH_MAX; i++)
		edits[i][0] = edits[0][i] = i;

	for (size_t i = 1; i <= typed_length; i++) {
		for (size_t j = 1; j <= name_length; j++) {
			bool differs = !is_same_letter(typed[i - 1], name[j - 1]);
			unsigned fewest = choose_lower(edits[i - 1][j], edits[i][j - 1]) + 1;
			fewest = choose_lower(fewest, edits[i - 1][j - 1] + differs);

			if (i > 1 && j > 1 && is_same_letter(typed[i - 1], name[j - 2]) &&
			    is_same_letter(typed[i - 2], name[j - 1]))
				fewest = choose_lower(fewest, edits[i - 2][j - 2] + 1);
			edits[i][j] = fewest;
		}
	}
	return edits[typed_length][name_length];
}

/* A short word may have one typo, and a longer word two. */
static unsigned rate_spelling(const char *typed, const char *name)
{
	size_t length = strnlen(typed, WORD_LENGTH_MAX + 1);
	if (length < 2 || length > WORD_LENGTH_MAX || strlen(name) > WORD_LENGTH_MAX)
		return COST_FAR;

	unsigned edits = count_edits(typed, name);
	unsigned edits_max = length < TWO_EDITS_LENGTH_MIN ? 1 : 2;
	return edits <= edits_max ? edits * COST_EDIT : COST_FAR;
}

static bool is_abbreviation(const char *typed, const char *name)
{
	size_t length = strnlen(typed, WORD_LENGTH_MAX + 1);
	return length >= ABBREVIATION_LENGTH_MIN && strncasecmp(typed, name, length) == 0;
}

/* Recognises a plural such as `authorities`. A plural in s needs no rule, because it counts as one
 * typo. */
static bool is_plural_in_ies(const char *typed, const char *name)
{
	size_t length = strlen(name);
	return length > 0 && name[length - 1] == 'y' && strncasecmp(typed, name, length - 1) == 0 &&
	       strcasecmp(typed + length - 1, "ies") == 0;
}

static bool is_synonym(const char *typed, const char *name)
{
	for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++)
		if (strcmp(synonyms[i].typed, typed) == 0)
			return command_lists(synonyms[i].meant, name);
	return false;
}

static unsigned rate_word(const char *typed, const char *name)
{
	unsigned cost = rate_spelling(typed, name);

	if (is_abbreviation(typed, name) || is_plural_in_ies(typed, name) ||
	    is_synonym(typed, name))
		return choose_lower(cost, COST_EDIT);
	return cost;
}

/* ---- the nearest names */

static void consider_name(struct suggestions *nearest, const char *name, unsigned cost)
{
	if (cost >= COST_FAR || cost > nearest->cost)
		return;

	if (cost < nearest->cost)
		*nearest = (struct suggestions){ .cost = cost };
	if (nearest->count < SUGGESTIONS_MAX)
		nearest->names[nearest->count++] = name;
}

/* The first two words of a command line. The second is "" if there is only one. */
struct typed_words {
	const char *first, *second;

	/* True if the first word names a group, so that the mistake is in the second. */
	bool has_group;
};

static unsigned rate_one_word_name(const struct typed_words *typed, const char *name)
{
	unsigned cost = COST_FAR;

	if (strcmp(typed->second, name) == 0)
		cost = COST_SECOND_TYPED;
	if (!typed->has_group)
		cost = choose_lower(cost, COST_ONE_WORD + rate_word(typed->first, name));
	return cost;
}

static unsigned rate_two_word_name(const struct typed_words *typed, const char *name)
{
	const char *verb = strchr(name, ' ') + 1;
	char group[WORD_LENGTH_MAX + 1];
	snprintf(group, sizeof group, "%.*s", (int)strcspn(name, " "), name);

	unsigned in_order = rate_word(typed->first, group) + rate_word(typed->second, verb);
	if (typed->has_group)
		return in_order;

	unsigned swapped = rate_word(typed->first, verb) + rate_word(typed->second, group);
	unsigned joined = COST_ONE_WORD + rate_spelling(typed->first, name); /* key-list */
	unsigned verb_alone = COST_ONE_WORD + COST_LATER_WORD + rate_word(typed->first, verb);
	return choose_lower(choose_lower(in_order, swapped), choose_lower(joined, verb_alone));
}

static struct suggestions find_commands(const struct program *program,
                                        const struct typed_words *typed)
{
	struct suggestions nearest = { .cost = COST_FAR };

	for (const struct command *command = program->commands; command->name; command++) {
		const char *name = command->name;
		if (command->hidden || !*name || command_is_group(program, name))
			continue;

		if (strchr(name, ' '))
			consider_name(&nearest, name, rate_two_word_name(typed, name));
		else
			consider_name(&nearest, name, rate_one_word_name(typed, name));
	}
	if (typed->has_group)
		return nearest;

	for (const struct command_group *group = program->groups; group->name; group++)
		consider_name(&nearest, group->name, rate_one_word_name(typed, group->name));
	consider_name(&nearest, "help", rate_one_word_name(typed, "help"));
	consider_name(&nearest, "--version", COST_ONE_WORD + rate_word(typed->first, "version"));
	return nearest;
}

static const char *find_hint(const struct program *program, const struct typed_words *typed)
{
	size_t length = strlen(typed->first);

	for (const struct command_hint *hint = program->hints; hint && hint->typed; hint++) {
		if (strncmp(hint->typed, typed->first, length) != 0)
			continue;

		const char *rest = hint->typed + length;
		if (*rest == '\0' || (*rest == ' ' && strcmp(rest + 1, typed->second) == 0))
			return hint->meant;
	}
	return NULL;
}

static struct suggestions find_options(const struct program *program, const struct command *command,
                                       const char *typed)
{
	struct suggestions nearest = { .cost = COST_FAR };

	consider_name(&nearest, "help", rate_word(typed, "help"));
	if (!command || !*command->name)
		consider_name(&nearest, "version", rate_word(typed, "version"));
	if (!command)
		return nearest;

	for (const struct option *option = program->options; option->name; option++)
		if (option->summary && command_takes(command, option->name) &&
		    strcmp(option->name, "help") != 0)
			consider_name(&nearest, option->name, rate_word(typed, option->name));
	return nearest;
}

/* ---- messages */

static void print_suggestions(const struct suggestions *nearest, const char *prefix, FILE *messages)
{
	if (nearest->count == 1) {
		fprintf(messages, "Did you mean `%s%s`?\n", prefix, nearest->names[0]);
	} else if (nearest->count > 1) {
		fprintf(messages, "Did you mean one of these?\n");
		for (size_t i = 0; i < nearest->count; i++)
			fprintf(messages, "  %s%s\n", prefix, nearest->names[i]);
	}
}

struct shown_argument command_show_argument(const char *argument)
{
	struct shown_argument shown;
	size_t size_max = sizeof shown.text - strlen("...");

	if (!escape_prefix(shown.text, size_max, (const uint8_t *)argument, strlen(argument)))
		memcpy(shown.text + strlen(shown.text), "...", sizeof "...");
	return shown;
}

void command_report_unknown(const struct program *program, const struct command_line *line,
                            FILE *messages)
{
	const struct typed_words typed = {
		.first = line->words[0],
		.second = line->word_count > 1 ? line->words[1] : "",
		.has_group = command_is_group(program, line->words[0]),
	};

	if (typed.has_group)
		fprintf(messages, "%s: no such command: %s %s\n", program->name, typed.first,
		        command_show_argument(typed.second).text);
	else
		fprintf(messages, "%s: no such command: %s\n", program->name,
		        command_show_argument(typed.first).text);

	const char *hint = find_hint(program, &typed);
	if (hint) {
		fprintf(messages, "Did you mean `%s`?\n", hint);
		return;
	}

	char prefix[WORD_LENGTH_MAX + 1];
	snprintf(prefix, sizeof prefix, "%s ", program->name);
	struct suggestions nearest = find_commands(program, &typed);

	if (nearest.count)
		print_suggestions(&nearest, prefix, messages);
	else if (typed.has_group)
		fprintf(messages, "`%s help %s` lists the commands.\n", program->name, typed.first);
	else
		fprintf(messages, "`%s help` lists the commands.\n", program->name);
}

void command_suggest_option(const struct program *program, const struct command *command,
                            const char *name, FILE *messages)
{
	size_t length = strcspn(name, "=");
	if (length > WORD_LENGTH_MAX)
		return;

	char typed[WORD_LENGTH_MAX + 1];
	snprintf(typed, sizeof typed, "%.*s", (int)length, name);

	struct suggestions nearest = find_options(program, command, typed);
	print_suggestions(&nearest, "--", messages);
}
