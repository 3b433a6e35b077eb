/* cratond -c FILE domain enroll --from OTHER: nothing has to be carried or compared. Modules, their
 * environments and the users of services differ, so each side is a process: `domain enroll` on FILE
 * and, with a socket in between, `domain admit` on OTHER, or `craton spare admit` if OTHER names
 * the nodes of a cluster. */
#include "common/base/path.h"
#include "tools/commands/domain/domain_private.h"
#include "node/enrol/message.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

/* A wrong PIN may lock a token, so each variable reaches one side. They name the PINs of the first
 * token, except that `craton spare admit` has always read SO_PIN_VARIABLE. */
static void forget_pins(const struct domain_options *options, bool is_other)
{
	bool is_for_craton = !options->from_so_pin_file &&
	                     !config_find(options->from, "token", "module", NULL, 0);
	if (is_other != is_for_craton)
		unsetenv(SO_PIN_VARIABLE);
	if (!is_other)
		return;
	unsetenv("CRATON_SO_PIN");
	unsetenv("CRATON_TOKEN_PIN");
	unsetenv("CREDENTIALS_DIRECTORY");
}

/* argv[0] is cratond, this program, or craton, which is installed beside it or in $PATH. */
__attribute__((noreturn)) static void become_program(const char *const arguments[])
{
	char *const *argv = (char *const *)(uintptr_t)arguments; /* execv changes nothing in them */
	char self[PATH_MAX] = "";
	if (strcmp(argv[0], "cratond") == 0)
		execv("/proc/self/exe", argv);
	prctl(PR_SET_PDEATHSIG, SIGTERM); /* craton might wait for approvals for ever */
	bool is_found = readlink("/proc/self/exe", self, sizeof self - 1) > 0;
	execv(is_found ? path_format("%s/%s", path_parent(self).text, argv[0]).text : argv[0],
	      argv);
	execvp(argv[0], argv);
	fprintf(stderr, "cratond: %s can't be started: %s\n", argv[0], strerror(errno));
	_exit(EX_OSERR);
}

/* As fork. */
static pid_t start_side(const struct domain_options *options, int socket, bool is_other)
{
	pid_t pid = fork();
	if (pid != 0)
		return pid;
	json_result_drop();
	forget_pins(options, is_other);
	if (dup2(socket, STDIN_FILENO) < 0 || dup2(socket, STDOUT_FILENO) < 0)
		_exit(EX_OSERR);
	return 0;
}

static int await_end(pid_t pid)
{
	int status = 0;
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	return WIFEXITED(status) ? WEXITSTATUS(status) : EX_SOFTWARE;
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
	pid_t pid = start_side(options, socket, true);
	if (pid == 0)
		become_program(arguments);
	return pid < 0 ? EX_OSERR : await_end(pid);
}

__attribute__((noreturn)) static void become_enroll(const struct node_config *config,
                                                    const struct domain_options *options)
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
	become_program(arguments);
}

/* PINs that this process holds reach the child in its memory. */
__attribute__((noreturn)) static void run_first(struct node_config *config,
                                                const struct domain_options *options)
{
	if (!config->token_pin)
		become_enroll(config, options);

	/* or a repeated command could enrol the token beside it */
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	_exit(domain_command(config, "enroll",
	                     &(struct domain_options){ .so_pin = options->so_pin,
	                                               .pin_fd = -1,
	                                               .level = options->level,
	                                               .has_level = options->has_level,
	                                               .is_new_domain = options->is_new_domain,
	                                               .is_paired = true }));
}

int domain_pair_register(const char *name, const CK_TOKEN_INFO *token,
                         const struct domain_options *options)
{
	pid_t pid = fork();
	if (pid == 0)
		become_program((const char *[]){ "craton", "-c", options->from, "spare", "add",
		                                 name, "--label", TOKEN_TEXT(token->label),
		                                 "--serial", TOKEN_TEXT(token->serialNumber),
		                                 NULL });
	return pid < 0 ? EX_OSERR : await_end(pid);
}

int domain_pair_run(struct node_config *config, const struct domain_options *options)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
		return fprintf(stderr, "cratond: no socket can be made: %s\n", strerror(errno)),
		       EX_OSERR;
	pid_t pid = start_side(options, ends[0], false);
	if (pid == 0) {
		close(ends[1]);
		run_first(config, options);
	}
	close(ends[0]);
	int other = pid < 0 ? EX_OSERR : run_other(options, ends[1]);
	close(ends[1]);
	int status = pid < 0 ? EX_OSERR : await_end(pid);
	return other != EX_OK ? other : status;
}
