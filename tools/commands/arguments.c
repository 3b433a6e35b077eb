/* The rules of cratond's command line that its tables cannot express. */
#include "tools/commands/arguments.h"
#include "common/base/array.h"
#include "node/config/offer_uri.h"
#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define OWNERS_SIZE 256
/* these need domain enroll --from */
#define FROM_OPTIONS "from-pin-file from-so-pin-file accept-level domain"
/* the options of join -c; its others write the settings */
#define JOIN_WITH_SETTINGS "config json so-pin-file so-pin-fd level again new-domain"
/* The first words of the commands that need no -c on a host with one node. */
#define FINDS_SETTINGS "offer offers withdraw token"
#define TOKEN_OPTIONS \
	"module token softhsm no-copying pin-file so-pin-file level environment init-arguments " \
	"set allow allow-usb"

/* The options that a command ignores with a warning, although they are not its own. */
static const struct {
	const char *option;
	/* commands that would do something else than the option asks for; "run" is the node
	 * itself */
	const char *refused_by;
} ignored_options[] = {
	{ "accept-level", NULL },
	{ "address", "run join found" },
	{ "background", NULL },
	{ "copy", "run init join found recover" },
	{ "fingerprint", "init join enroll" },
	{ "from-so-pin-file", NULL },
	{ "json", NULL },
	{ "level", NULL },
	{ "paired", NULL },
	{ "pin-fd", NULL },
	{ "report", NULL },
	{ "so-pin-fd", NULL },
	{ "so-pin-file", NULL },
	{ "wait", NULL },
	{ "yes", NULL },
};

static bool is_command(const struct options *options, const char *name)
{
	return strcmp(options->line.command->name, name) == 0;
}

static bool is_taken(const struct options *options, const char *option)
{
	if (!command_takes(options->line.command, option))
		return false;
	if (is_command(options, "join") && options->config_file)
		return command_lists(JOIN_WITH_SETTINGS, option);
	if (is_command(options, "domain enroll"))
		return !command_lists(options->domain.from ? "wait paired so-pin-fd pin-fd"
		                                           : FROM_OPTIONS " json",
		                      option);
	return !is_command(options, "") ||
	       strcmp(option, options->is_check ? "background" : "json") != 0;
}

static bool is_ignored(const struct options *options, const char *option)
{
	const char *name = options->line.command->name, *blank = strchr(name, ' ');
	const char *verb = blank ? blank + 1 : *name ? name : options->is_check ? "check" : "run";
	for (size_t i = 0; i < COUNT(ignored_options); i++)
		if (strcmp(ignored_options[i].option, option) == 0)
			return !command_lists(ignored_options[i].refused_by, verb);
	return false;
}

static const char *describe_owner(const struct command *command, const char *option)
{
	if (strcmp(command->name, "join") == 0 && !command_lists(JOIN_WITH_SETTINGS, option))
		return "join without -c";
	if (strcmp(command->name, "domain enroll") == 0 && command_lists(FROM_OPTIONS, option))
		return "domain enroll --from";
	return *command->name ? command->name : "a node's start";
}

/* "a, b and c" */
static void list_owners(const char *option, char owners[OWNERS_SIZE])
{
	const char *last = NULL;
	snprintf(owners, OWNERS_SIZE, "%s",
	         strcmp(option, "json") == 0 ? "commands that print a result" : "");
	if (*owners)
		return;
	for (const struct command *command = cratond_program.commands;; command++) {
		size_t size = strlen(owners);
		if (command->name && (command->hidden || !command_takes(command, option)))
			continue;
		if (last)
			snprintf(owners + size, OWNERS_SIZE - size, "%s%s",
			         !size           ? ""
			         : command->name ? ", "
			                         : " and ",
			         last);
		if (!command->name)
			return;
		last = describe_owner(command, option);
	}
}

/* A value that begins with two dashes is a swallowed option, as in `restore --so-pin-file $UNSET
 * --copy`. */
static bool check_option(const struct options *options, const char *option, const char *value,
                         FILE *messages)
{
	char owners[OWNERS_SIZE];
	if (value && options->setup.is_witness && is_taken(options, "witness") &&
	    command_lists(TOKEN_OPTIONS " " RESIDENT_OPTIONS, option)) {
		fprintf(messages, "cratond: a witness has no token; leave out --%s or --witness\n",
		        option);
		return false;
	}
	if (!value || is_taken(options, option))
		return true;
	bool is_refused = !is_ignored(options, option) || strncmp(value, "--", 2) == 0;
	list_owners(option, owners);
	fprintf(messages, "cratond: %s--%s is an option of %s, not of this command; %s\n",
	        is_refused ? "" : "warning: ", option, owners,
	        is_refused ? "nothing was done" : "it is ignored");
	return !is_refused;
}

static bool may_omit_settings(const struct options *options)
{
	if (is_command(options, "domain replace") || is_command(options, "domain retire"))
		return true;
	return options->line.word_count && command_lists(FINDS_SETTINGS, options->line.words[0]);
}

/* Returns the settings of this host's only node, or NULL if it has none or several. */
static const char *find_only_settings(void)
{
	static char file[PATH_MAX];
	glob_t found = { 0 };

	bool is_only = glob("/etc/craton/*/cratond.conf", 0, NULL, &found) == 0 &&
	               found.gl_pathc == 1;
	if (is_only)
		snprintf(file, sizeof file, "%s", found.gl_pathv[0]);
	globfree(&found);
	return is_only ? file : NULL;
}

/* The URI is checked this early because a command's operand is logged, and may contain a PIN. */
static bool check_offer(const struct options *options, FILE *messages)
{
	const char *operand = options->line.operands[0];
	bool is_offer = is_command(options, "offer");
	bool has_uri = is_offer || (is_command(options, "withdraw") && strchr(operand, '='));
	struct complaint why = { "" };

	if (has_uri && offer_uri_check(operand, &why) != ERR_OK) {
		fprintf(messages, "cratond: %s\n", why.text);
		return false;
	}
	if (is_offer && strcasestr(operand, "pin-value=")) {
		fprintf(messages, "cratond: the URI must not contain a PIN\n");
		return false;
	}
	if (is_offer && !options->slot) {
		fprintf(messages, "cratond: an offer is for one slot; add --slot LABEL\n");
		return false;
	}
	return true;
}

static bool check_command(const struct options *options, FILE *messages)
{
	const struct command *command = options->line.command;
	if (options->is_check && *command->name) {
		fprintf(messages, "cratond: --check checks only the settings, it is not a dry run "
		                  "of a command; leave out one of the two\n");
		return false;
	}
	if (is_command(options, "extract") && !options->slot) {
		fprintf(messages, "cratond: extract places the objects of one slot; add --slot "
		                  "with its label or id\n");
		return false;
	}
	if (options->setup.forbids_copying && !options->setup.is_softhsm &&
	    !options->setup.is_witness && is_taken(options, "no-copying")) {
		fprintf(messages,
		        "cratond: --no-copying needs --softhsm; for another token, leave it out, "
		        "and switch the copying mechanisms off in the token's policy\n");
		return false;
	}
	if (options->config_file && is_command(options, "init")) {
		fprintf(messages, "cratond: init writes the settings, and takes no -c; --dir DIR "
		                  "chooses their folder\n");
		return false;
	}
	if (options->config_file || is_command(options, "join") ||
	    !command_takes(command, "config"))
		return true;
	fprintf(messages, "cratond: no settings file is named; add -c FILE\n");
	if (!*command->name)
		command_print_overview(&cratond_program, "", messages);
	return false;
}

/* Craton itself brings keys into a token only at the levels trusted and user. */
static bool parse_level(const char *name, FILE *messages, enum domain_level *out)
{
	bool is_known = domain_level_parse(name, out);
	if (is_known && *out != DOMAIN_ADOPTED)
		return true;
	if (is_known)
		fprintf(messages, "cratond: --level adopted: such keys are made with the tool of "
		                  "the token's maker, and then: cratond -c FILE domain adopt\n");
	else
		fprintf(messages,
		        "cratond: --level %s: there is no such level; there are trusted and user\n",
		        name);
	return false;
}

static const char *get_last(const struct option_list *list)
{
	return list->count ? list->values[list->count - 1] : NULL;
}

static void take_last_values(struct options *options)
{
	const struct standalone_options *lists = &options->standalone;

	options->setup.module = get_last(&lists->modules);
	options->setup.token = get_last(&lists->tokens);
	options->setup.pin_file = get_last(&lists->pin_files);
	options->setup.init_arguments = get_last(&lists->init_arguments);
	options->so_pin_file = get_last(&lists->so_pin_files);
}

bool arguments_parse(int argc, char **argv, FILE *messages, struct options *out)
{
	const struct option *rows = cratond_program.options;
	*out = (struct options){ .domain.level = DOMAIN_TRUSTED };
	if (!command_parse(&cratond_program, argc, argv, messages, out, &out->line))
		return false;
	if (out->line.wants_help || out->line.wants_version)
		return true;
	take_last_values(out);
	if (!out->config_file && may_omit_settings(out))
		out->config_file = find_only_settings();
	bool is_valid = check_command(out, messages) && check_offer(out, messages) &&
	                (!out->level || parse_level(out->level, messages, &out->domain.level));
	for (size_t i = 0; is_valid && rows[i].name; i++)
		is_valid = check_option(out, rows[i].name, out->line.given[i], messages);
	out->domain.is_json &= is_taken(out, "json");
	out->domain.pin_fd = out->pin_fd ? (int)strtol(out->pin_fd, NULL, 10) : -1;
	out->domain.backup = out->restore.backup = out->line.operands[0];
	out->setup.address = out->restore.address;
	out->setup.accept_level = out->domain.accept_level;
	out->setup.is_yes = out->restore.is_yes;
	out->setup.has_level = out->domain.has_level = out->level != NULL;
	out->domain.is_new_domain = out->setup.is_new_domain;
	out->domain.domain = out->setup.spare_domain;
	out->domain.pin_file = out->setup.pin_file;
	return is_valid;
}
