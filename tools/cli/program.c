/* Parses the command line of `craton`, and runs the command that it names. */
#include "tools/cli/program.h"
#include "common/base/command/advised_command.h"
#include "common/base/terminal/last_error.h"
#include <glob.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define NODE_SOCKETS "/run/craton/*/socket" /* where `cratond init` and `cratond join` put them */

static const struct command_hint hints[] = {
	{ "backup create", "craton backup save" },
	{ "backup restore", "cratond restore" },
	{ "domain", "cratond domain" },
	{ "init", "cratond init" },
	{ "join", "cratond join" },
	{ "key decrypt", "craton key unwrap" },
	{ "key encrypt", "craton key wrap" },
	{ "offer", "cratond offer" },
	{ "recover", "cratond recover" },
	{ "restore", "cratond restore" },
	{ "slot show", "craton slot list" },
	{ "standalone", "cratond standalone" },
	{ NULL, NULL },
};

static const struct carried_option carried_options[] = {
	/* `client add --slot` is a list of slots to grant. */
	{ "slot", .except = "client" },
	{ "conf", .is_path = true },
	{ "socket", .is_path = true },
	{ "authority", .is_path = true },
	{ "dir", .is_path = true, .is_for_group = true },
	{ "module", .is_for_group = true },
	{ "pin-file", .is_path = true, .is_for_group = true },
	{ .name = nullptr },
};

static const struct program program = {
	.name = "craton",
	.version = CRATON_VERSION,
	.synopsis = "COMMAND [OPTION]...",
	.settings_option = "conf",
	.commands = commands,
	.options = command_options,
	.option_texts = command_option_texts,
	.groups = command_groups,
	.sections = command_sections,
	.choices = command_choices,
	.hints = hints,
};

COMMAND(completion_run)(const struct options *options, struct complaint *complaint)
{
	(void)complaint;
	return command_print_completion(&program, options->operand);
}

/* Returns an absolute path, which the caller frees, or NULL if the socket is out of reach. An
 * absolute path keeps its links: realpath would turn a container's /proc/PID/root into this host's
 * root. */
static char *locate_socket(const char *socket)
{
	if (*socket != '/')
		return realpath(socket, NULL);
	return access(socket, F_OK) == 0 ? strdup(socket) : NULL;
}

static int run_on_socket(const struct options *options, const char *socket,
                         const struct command *command)
{
	struct complaint complaint = { "out of memory" };
	struct options local = *options;
	char conf[32], *path = locate_socket(socket);
	if (!path || strchr(path, '\n')) {
		free(path);
		complaint_set(&complaint,
		              "%s is not there, or this user may not reach it; name the socket of "
		              "[listen] unix in cratond.conf",
		              socket);
		return command_failed(&complaint);
	}
	int fd = memfd_create("craton.conf", MFD_CLOEXEC);
	bool is_written = fd >= 0 &&
	                  dprintf(fd,
	                          "[member local]\naddress = \"unix:%s\"\n[members]\nlearn = no\n",
	                          path) > 0;
	snprintf(conf, sizeof conf, "/proc/self/fd/%d", fd);
	local.conf = conf;
	int status = is_written ? command->run(&local) : command_failed(&complaint);
	if (fd >= 0)
		close(fd);
	free(path);
	return status;
}

/* The settings lead to a node's socket: --socket, the settings that --conf or the environment name,
 * or the socket of this host's only node. */
static int run_on_node(const struct options *options, const struct command *command)
{
	glob_t found = { 0 };
	const char *socket = options->socket;
	bool has_settings = options->conf || getenv("CRATON_ADMIN_CONF") || getenv("CRATON_CONF");
	if (!socket && !has_settings && glob(NODE_SOCKETS, 0, NULL, &found) == 0 &&
	    found.gl_pathc == 1)
		socket = found.gl_pathv[0];
	int status = socket ? run_on_socket(options, socket, command) : command->run(options);
	globfree(&found);
	return status;
}

static void begin_advice(const struct command_line *line)
{
	advised_command_begin(&program, carried_options, line);
	if (command_lists(line->command->operand, "SLOT"))
		advised_command_set_default("slot", line->operands[0]);
}

int command_main(int argc, char **argv)
{
	struct options options = { 0 };
	struct command_line line;
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN); /* a limit for the size of files is reported as a full disk is */
	last_error_watch(program.name);
	if (!command_parse(&program, argc, argv, stderr, &options, &line)) {
		json_result_begin(options.json);
		json_result_fail(COMMAND_USAGE);
		return COMMAND_USAGE;
	}
	if (command_answer(&program, &line))
		return COMMAND_OK;
	options.operand = line.operands[0];
	options.value = line.operands[1];
	options.operands = line.operands;
	options.operand_count = (size_t)(line.words + line.word_count - line.operands);
	admin_conf_set_authority(options.authority);
	json_result_begin(options.json);
	begin_advice(&line);
	int status = command_takes(line.command, "socket") ? run_on_node(&options, line.command)
	                                                   : line.command->run(&options);
	advised_command_end();
	if (status != COMMAND_OK)
		json_result_fail(status);
	return json_result_print() ? status : COMMAND_FAILED;
}
