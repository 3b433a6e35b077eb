/* cratond -c FILE domain enroll --from OTHER: nothing has to be carried or compared. Modules, their
 * environments and the users of services differ, so each side is a process: `domain enroll` on FILE
 * and, with a socket in between, `domain admit` on OTHER, or `craton spare admit` if OTHER names
 * the nodes of a cluster. */
#include "common/base/child.h"
#include "common/base/path.h"
#include "tools/commands/domain/domain_private.h"
#include "node/enrol/message.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sysexits.h>
#include <unistd.h>

/* A wrong PIN may lock a token, so each variable reaches one side. They name the PINs of the first
 * token, except that `craton spare admit` has always read SO_PIN_VARIABLE. */
static const char *const *list_hidden_pins(const struct domain_options *options, bool is_other)
{
	static const char *const from_first[] = { SO_PIN_VARIABLE, NULL };
	static const char *const from_other[] = { SO_PIN_VARIABLE, "CRATON_SO_PIN",
		                                  "CRATON_TOKEN_PIN", "CREDENTIALS_DIRECTORY",
		                                  NULL };
	const char *const *names = is_other ? from_other : from_first;

	bool is_for_craton = !options->from_so_pin_file &&
	                     !config_find(options->from, "token", "module", NULL, 0);
	bool gets_so_pin = is_other == is_for_craton;
	return gets_so_pin ? names + 1 : names;
}

/* craton is installed beside this program, or in $PATH. */
static struct path locate_craton(void)
{
	char self[PATH_MAX] = "";
	if (readlink("/proc/self/exe", self, sizeof self - 1) > 0) {
		struct path beside = path_join(path_parent(self).text, "craton");
		if (access(beside.text, X_OK) == 0)
			return beside;
	}
	return path_format("craton");
}

/* argv[0] is cratond or craton. `socket` becomes its stdin and stdout, unless that is -1. craton
 * ends with this process, because it might wait for approvals for ever. */
static pid_t start_program(const char *const *argv, const char *const *hidden_pins, int socket)
{
	bool is_craton = strcmp(argv[0], "craton") == 0;
	struct path craton = locate_craton();
	return child_start(&(struct child){
		.program = is_craton ? craton.text : "/proc/self/exe",
		.argv = argv,
		.variables = hidden_pins,
		CHILD_FDS(socket, socket),
		.inherits_fds = true,
		.orphan_signal = is_craton ? SIGTERM : 0,
	});
}

static int await_exit_status(pid_t pid)
{
	int status = child_wait(pid).status;
	if (status == CHILD_NOT_STARTED)
		return EX_OSERR;
	return status < 0 ? EX_SOFTWARE : status;
}

/* The fingerprint of the transport key in the request, which stays in the socket for the other
 * side. It was written at once, and is shorter than what a socket takes at once. False: the first
 * side has ended without one, and has said why. */
static bool peek_fingerprint(int socket, char text[ENROL_FINGERPRINT_TEXT_SIZE])
{
	char peeked[4096];
	struct enrol_request request;
	ssize_t size = TEMP_FAILURE_RETRY(recv(socket, peeked, sizeof peeked, MSG_PEEK));
	bool is_there = size > 0 &&
	                enrol_request_read(NULL, &(struct bytes){ peeked, (size_t)size }, &request,
	                                   NULL) == ERR_OK;
	if (is_there)
		enrol_format_fingerprint(&request, text);
	return is_there;
}

/* The keys are given to that transport key only. */
static int run_other(const struct domain_options *options, int socket)
{
	char text[ENROL_FINGERPRINT_TEXT_SIZE];
	if (!peek_fingerprint(socket, text))
		return EX_OK;
	bool is_token = config_find(options->from, "token", "module", NULL, 0);
	const char *arguments[18] = { is_token ? "cratond" : "craton",
		                      "-c",
		                      options->from,
		                      is_token ? "domain" : "spare",
		                      "admit",
		                      "--fingerprint",
		                      text };
	size_t count = 7;
	const char *const forwarded[][2] = {
		{ "--pin-file", options->from_pin_file },
		{ "--so-pin-file", options->from_so_pin_file },
		{ "--accept-level", options->accept_level },
		{ "--through", options->through },
		{ "--domain", is_token ? options->domain : NULL },
	};
	for (size_t i = 0; i < sizeof forwarded / sizeof *forwarded; i++)
		if (forwarded[i][1]) {
			arguments[count++] = forwarded[i][0];
			arguments[count++] = forwarded[i][1];
		}
	return await_exit_status(start_program(arguments, list_hidden_pins(options, true), socket));
}

static pid_t start_enroll(const struct node_config *config, const struct domain_options *options,
                          int socket)
{
	const char *arguments[12] = {
		"cratond", "-c", config->file, "domain", "enroll", "--paired"
	};
	size_t count = 6;

	if (options->is_new_domain)
		arguments[count++] = "--new-domain";
	if (options->has_level) {
		arguments[count++] = "--level";
		arguments[count++] = domain_level_name(options->level);
	}
	if (options->so_pin->file) {
		arguments[count++] = "--so-pin-file";
		arguments[count] = options->so_pin->file;
	}
	return start_program(arguments, list_hidden_pins(options, false), socket);
}

struct first_side {
	struct node_config *config;
	const struct domain_options *options;
	int other_socket;
};

static int run_first(void *context)
{
	const struct first_side *side = context;
	const struct domain_options *options = side->options;
	if (side->other_socket > STDOUT_FILENO)
		close(side->other_socket);
	json_result_drop();
	return domain_command(side->config, "enroll",
	                      &(struct domain_options){ .so_pin = options->so_pin,
	                                                .pin_fd = -1,
	                                                .level = options->level,
	                                                .has_level = options->has_level,
	                                                .is_new_domain = options->is_new_domain,
	                                                .is_paired = true });
}

/* PINs that this process holds reach the child in its memory. That child ends with this process,
 * or a repeated command could enrol the token beside it. */
static pid_t start_first(struct node_config *config, const struct domain_options *options,
                         const int ends[2])
{
	if (!config->token_pin)
		return start_enroll(config, options, ends[0]);

	return child_start(&(struct child){
		.run = run_first,
		.context = &(struct first_side){ config, options, ends[1] },
		.variables = list_hidden_pins(options, false),
		CHILD_FDS(ends[0], ends[0]),
		.orphan_signal = SIGTERM,
	});
}

int domain_run_craton(const char *const *argv, int output)
{
	struct path craton = locate_craton();
	return child_run(&(struct child){ .program = craton.text,
	                                  .argv = argv,
	                                  CHILD_FDS(-1, output),
	                                  .inherits_fds = true,
	                                  .orphan_signal = SIGTERM });
}

int domain_pair_register(const char *name, const CK_TOKEN_INFO *token,
                         const struct domain_options *options)
{
	pid_t pid = start_program((const char *[]){ "craton", "-c", options->from, "spare", "add",
	                                            name, "--label", TOKEN_TEXT(token->label),
	                                            "--serial", TOKEN_TEXT(token->serialNumber),
	                                            NULL },
	                          NULL, -1);
	return await_exit_status(pid);
}

int domain_pair_run(struct node_config *config, const struct domain_options *options)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return fprintf(stderr, "cratond: no socket can be made: %s\n", strerror(errno)),
		       EX_OSERR;
	pid_t pid = start_first(config, options, ends);
	close(ends[0]);
	int other = pid < 0 ? EX_OSERR : run_other(options, ends[1]);
	close(ends[1]);
	int status = await_exit_status(pid);
	return other != EX_OK ? other : status;
}
