#include "node/commands/arguments.h"
#include <getopt.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define FIRST_OPTION 256 /* getopt_long returns this plus the row */

static const struct command_row {
	const char *first, *second; /* its words; second may be NULL */
	enum daemon_command command;
	int operands_min, operands_max;
} command_rows[] = {
	{ "join", NULL, DO_JOIN, 0, 0 },
	{ "found", NULL, DO_FOUND, 0, 0 },
	{ "recover", NULL, DO_RECOVER, 0, 0 },
	{ "restore", NULL, DO_RESTORE, 1, 1 },
	{ "domain", "check", DO_DOMAIN_CHECK, 0, 0 },
	{ "domain", "create", DO_DOMAIN_CREATE, 0, 0 },
	{ "domain", "adopt", DO_DOMAIN_ADOPT, 0, 0 },
	{ "domain", "enroll", DO_DOMAIN_ENROLL, 0, 0 },
	{ "domain", "admit", DO_DOMAIN_ADMIT, 0, 0 },
	{ "domain", "renew", DO_DOMAIN_RENEW, 0, 0 },
	{ "domain", "show", DO_DOMAIN_SHOW, 0, 1 },
};

enum option_type { OPTION_FLAG, OPTION_TEXT, OPTION_DESCRIPTOR, OPTION_LEVEL };

#define FIELD(name) offsetof(struct arguments, name)
#define ENROLLING (DO_JOIN | DO_DOMAIN_ENROLL | DO_DOMAIN_ENROLL_FROM)
#define WITH_LEVEL (ENROLLING | DO_DOMAIN_CREATE | DO_DOMAIN_RENEW)
#define WITH_SO_PIN (WITH_LEVEL | DO_DOMAIN_CHECK | DO_DOMAIN_ADMIT)

static const struct option_row {
	const char *name;
	enum option_type type;
	size_t offset;
	unsigned taken_by;
	unsigned refused_by; /* commands that would do something else than the option asks for; all others warn */
	const char *owners;  /* taken_by, for messages */
} option_rows[] = {
	{ "config", OPTION_TEXT, FIELD(config_file), DO_ANY, 0, "" },
	{ "version", OPTION_FLAG, FIELD(wants_version), DO_ANY, 0, "" },
	{ "help", OPTION_FLAG, FIELD(wants_help), DO_ANY, 0, "" },
	{ "check", OPTION_FLAG, FIELD(is_check), DO_ANY, 0, "" },
	{ "so-pin-file", OPTION_TEXT, FIELD(so_pin.file), WITH_SO_PIN, 0, "join and domain check, create, enroll, admit and renew" },
	{ "level", OPTION_LEVEL, FIELD(domain.level), WITH_LEVEL, 0, "join and domain create, enroll and renew" },
	{ "from", OPTION_TEXT, FIELD(domain.from), DO_DOMAIN_ENROLL_FROM, DO_ANY, "domain enroll" },
	{ "from-so-pin-file", OPTION_TEXT, FIELD(domain.from_so_pin_file), DO_DOMAIN_ENROLL_FROM, 0, "domain enroll --from" },
	{ "fingerprint", OPTION_TEXT, FIELD(domain.fingerprint), DO_DOMAIN_ADMIT, ENROLLING, "domain admit" },
	{ "accept-level", OPTION_TEXT, FIELD(domain.accept_level), DO_DOMAIN_ADMIT | DO_DOMAIN_ENROLL_FROM, 0, "domain admit and domain enroll --from" },
	{ "wait", OPTION_FLAG, FIELD(domain.is_waiting), DO_DOMAIN_ENROLL, 0, "domain enroll" },
	{ "json", OPTION_FLAG, FIELD(domain.is_json), DO_DOMAIN_CHECK, 0, "domain check" },
	{ "report", OPTION_TEXT, FIELD(domain.report), DO_DOMAIN_CHECK, 0, "domain check" },
	{ "yes", OPTION_FLAG, FIELD(restore.is_yes), DO_FOUND | DO_RECOVER | DO_RESTORE, 0, "found, recover and restore" },
	{ "address", OPTION_TEXT, FIELD(restore.address), DO_RECOVER | DO_RESTORE, DO_RUN | DO_JOIN | DO_FOUND, "recover and restore" },
	{ "end-logins", OPTION_FLAG, FIELD(restore.ends_logins), DO_RECOVER | DO_RESTORE, DO_ANY, "recover and restore" },
	{ "copy", OPTION_FLAG, FIELD(restore.is_copy), DO_RESTORE, DO_RUN | DO_JOIN | DO_FOUND | DO_RECOVER, "restore" },
	/* For processes that start this one: `domain enroll --from`, the node that admits a token, and join. */
	{ "paired", OPTION_FLAG, FIELD(domain.is_paired), DO_DOMAIN_ENROLL, 0, "domain enroll" },
	{ "so-pin-fd", OPTION_DESCRIPTOR, FIELD(so_pin.fd), WITH_SO_PIN & ~DO_DOMAIN_ENROLL_FROM, 0, "domain admit" },
	{ "pin-fd", OPTION_DESCRIPTOR, FIELD(domain.pin_fd), DO_DOMAIN & ~DO_DOMAIN_ENROLL_FROM, 0, "domain admit" },
	{ "background", OPTION_FLAG, FIELD(is_background), DO_RUN, 0, "a node that join starts" },
};

/* Craton itself brings keys into a token only at the levels trusted and user. */
static bool parse_level(const char *name, FILE *messages, enum domain_level *out)
{
	bool is_known = domain_level_parse(name, out);
	if (is_known && *out != DOMAIN_ADOPTED)
		return true;
	if (is_known)
		fprintf(messages, "cratond: --level adopted: such keys are made with the tool of the token's maker, and then: cratond -c FILE domain adopt\n");
	else
		fprintf(messages, "cratond: --level %s: there is no such level; there are trusted and user\n", name);
	return false;
}

static bool store_option(const struct option_row *row, const char *value, FILE *messages, struct arguments *out)
{
	void *field = (char *)out + row->offset;
	switch (row->type) {
	case OPTION_FLAG:
		*(bool *)field = true;
		break;
	case OPTION_TEXT:
		*(const char **)field = value;
		break;
	case OPTION_DESCRIPTOR:
		*(int *)field = (int)strtol(value, NULL, 10);
		break;
	case OPTION_LEVEL:
		return parse_level(value, messages, field);
	}
	return true;
}

/* getopt's own message would repeat the argument without escaping it. */
static bool refuse_option(int result, const char *word, FILE *messages)
{
	if (result == ':')
		fprintf(messages, "cratond: option %s requires an argument\n", word);
	else if (optopt >= FIRST_OPTION)
		fprintf(messages, "cratond: option %s allows no argument\n", word);
	else if (optopt)
		fprintf(messages, "cratond: unrecognized option -%c\n", optopt);
	else
		fprintf(messages, "cratond: unrecognized or ambiguous option %s\n", word);
	return false;
}

/* given[row] becomes the option's value, or "" for a flag. */
static bool read_options(int argc, char **argv, FILE *messages, const char *given[], struct arguments *out)
{
	struct option options[COUNT(option_rows) + 1] = { { NULL, 0, NULL, 0 } };
	for (size_t i = 0; i < COUNT(option_rows); i++)
		options[i] = (struct option){ option_rows[i].name, option_rows[i].type == OPTION_FLAG ? no_argument : required_argument, NULL, FIRST_OPTION + (int)i };
	optind = 0;
	for (int option; !out->wants_help && !out->wants_version && (option = getopt_long(argc, argv, ":c:h", options, NULL)) != -1;) {
		const char *value = optarg ? optarg : "";
		if (option == '?' || option == ':')
			return refuse_option(option, argv[optind - 1], messages);
		if (option == 'c')
			out->config_file = value;
		else if (option == 'h')
			out->wants_help = true;
		else if (option >= FIRST_OPTION && store_option(&option_rows[option - FIRST_OPTION], value, messages, out))
			given[option - FIRST_OPTION] = value;
		else
			return false;
	}
	return true;
}

static bool match_command(const struct command_row *row, struct arguments *out)
{
	int length = row->second ? 2 : 1, operands = out->word_count - length;
	if (operands < row->operands_min || operands > row->operands_max || strcmp(out->words[0], row->first) != 0 ||
	    (row->second && strcmp(out->words[1], row->second) != 0))
		return false;
	out->command = row->command == DO_DOMAIN_ENROLL && out->domain.from ? DO_DOMAIN_ENROLL_FROM : row->command;
	out->operand = operands ? out->words[length] : NULL;
	return true;
}

static bool find_command(FILE *messages, struct arguments *out)
{
	if (out->word_count == 0) {
		out->command = out->is_check ? DO_CHECK : DO_RUN;
		return true;
	}
	if (out->is_check) {
		fprintf(messages, "cratond: --check checks only the settings, it is not a dry run of a command; leave out one of the two\n");
		return false;
	}
	for (size_t i = 0; i < COUNT(command_rows); i++)
		if (match_command(&command_rows[i], out))
			return true;
	out->needs_usage = out->word_count != 2 || strcmp(out->words[0], "domain") != 0;
	if (!out->needs_usage)
		fprintf(messages, "cratond: domain %s: no such command; there are check, create, adopt, enroll, admit, renew and show\n", out->words[1]);
	return false;
}

/* A value that begins with two dashes is a swallowed option, as in `restore --so-pin-file $UNSET --copy`. */
static bool check_option(const struct option_row *row, const char *value, enum daemon_command command, FILE *messages)
{
	if (!value || row->taken_by & command)
		return true;
	bool is_refused = row->refused_by & command || strncmp(value, "--", 2) == 0;
	fprintf(messages, "cratond: %s--%s is an option of %s, not of this command; %s\n", is_refused ? "" : "warning: ", row->name, row->owners,
	        is_refused ? "nothing was done" : "it is ignored");
	return !is_refused;
}

bool arguments_parse(int argc, char **argv, FILE *messages, struct arguments *out)
{
	const char *given[COUNT(option_rows)] = { NULL };
	*out = (struct arguments){ .so_pin.fd = -1, .domain = { .level = DOMAIN_TRUSTED, .pin_fd = -1 } };
	out->needs_usage = !read_options(argc, argv, messages, given, out);
	if (out->needs_usage)
		return false;
	if (out->wants_help || out->wants_version)
		return true;
	if (!out->config_file) {
		fprintf(messages, "cratond: no settings file is named; add -c FILE\n");
		out->needs_usage = true;
		return false;
	}
	out->words = argv + optind;
	out->word_count = argc - optind;
	bool is_valid = find_command(messages, out);
	for (size_t i = 0; is_valid && i < COUNT(option_rows); i++)
		is_valid = check_option(&option_rows[i], given[i], out->command, messages);
	return is_valid;
}
