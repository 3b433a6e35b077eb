#include "tools/setup/standalone/subcommand.h"
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/path.h"
#include "tools/loader/installation.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define POLL_MS 10

/* A command that runs for longer than this has its latest message shown. */
#define SILENCE_MS 20000

#define MESSAGES_SIZE_MAX (1 << 20)
#define FIRST_SECRET_FD 3

/* ---- The command line */

void subcommand_add(struct subcommand *command, const char *word)
{
	char *copy = command->word_count < SUBCOMMAND_WORDS_MAX ? strdup(word) : NULL;
	if (copy)
		command->words[command->word_count++] = copy;
	else
		command->is_incomplete = true;
}

void subcommand_init(struct subcommand *command, const char *title)
{
	*command = (struct subcommand){ .output = -1, .messages = -1 };
	snprintf(command->title, sizeof command->title, "%s", title);

	struct path words = path_format("%s", title);
	for (char *rest = words.text, *word; (word = strsep(&rest, " "));)
		subcommand_add(command, word);
}

/* The joined form also passes a value that begins with a dash. */
void subcommand_add_option(struct subcommand *command, const char *option, const char *value)
{
	if (value)
		subcommand_add(command, path_format("%s=%s", option, value).text);
}

void subcommand_add_list(struct subcommand *command, const char *option,
                         const struct option_list *values)
{
	for (size_t i = 0; i < values->count; i++)
		subcommand_add_option(command, option, values->values[i]);
}

void subcommand_add_secret(struct subcommand *command, const char *option,
                           const struct secret *secret)
{
	if (!secret)
		return;
	if (command->secret_count == SUBCOMMAND_SECRETS_MAX) {
		command->is_incomplete = true;
		return;
	}

	struct path file = path_format("/dev/fd/%zu", FIRST_SECRET_FD + command->secret_count);
	command->secrets[command->secret_count++] = secret;
	subcommand_add_option(command, option, file.text);
}

/* ---- Starting */

/* These variables would give a command another PIN, cluster or token than its options name. */
static const char *const removed_variables[] = {
	"CRATON_ADMIN_CONF",
	"CRATON_AUTHORITY",
	"CRATON_CLUSTER_SECRET",
	"CRATON_CONF",
	"CRATON_NEW_PIN",
	"CRATON_PIN",
	"CRATON_SO_PIN",
	"CRATON_TOKEN_PIN",
	"CREDENTIALS_DIRECTORY",
	"CRATON_TOKEN_SO_PIN",
	NULL,
};

static void close_descriptor(int *fd)
{
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
}

/* Closing the files would not erase the secrets, because the node that `cratond join` leaves
 * running keeps them open. */
static void wipe_secrets(struct subcommand *command)
{
	for (size_t i = 0; i < command->secret_count; i++) {
		if (!command->copies[i])
			continue;

		secret_wipe(command->copies[i], command->secrets[i]->size);
		munmap(command->copies[i], command->secrets[i]->size);
		command->copies[i] = NULL;
	}
}

static void forget_run(struct subcommand *command)
{
	wipe_secrets(command);
	close_descriptor(&command->output);
	close_descriptor(&command->messages);
	json_decref(command->result);
	command->result = NULL;
	command->skipped = 0;
}

/* Returns a file in memory with the secret at `index`, or -1. Commands take a PIN only from a
 * private regular file. The mapping keeps the file out of swap space, and lets wipe_secrets erase
 * it. */
static int share_secret(struct subcommand *command, size_t index)
{
	const struct secret *secret = command->secrets[index];
	int fd = memfd_create("secret", MFD_CLOEXEC);
	void *copy = MAP_FAILED;

	if (fd >= 0 && fchmod(fd, 0600) == 0 && ftruncate(fd, (off_t)secret->size) == 0 &&
	    (!command->user || fchown(fd, command->user->pw_uid, (gid_t)-1) == 0))
		copy = mmap(NULL, secret->size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (copy == MAP_FAILED) {
		close_descriptor(&fd);
		return -1;
	}

	mlock(copy, secret->size);
	madvise(copy, secret->size, MADV_DONTDUMP);
	command->copies[index] = memcpy(copy, secret->data, secret->size);
	return fd;
}

/* Returns the descriptor for the command's stdout, which the caller closes, or -1. */
static int open_output(struct subcommand *command)
{
	int ends[2] = { -1, -1 };
	if (command->has_pipe) {
		command->output = pipe2(ends, O_CLOEXEC) == 0 ? ends[0] : -1;
		return ends[1];
	}

	command->output = memfd_create("stdout", MFD_CLOEXEC);
	return fcntl(command->output, F_DUPFD_CLOEXEC, 0);
}

struct user_start {
	const struct passwd *user;
	struct child child;
};

/* The program is opened first, because the user may be unable to reach its folder. */
static int start_as_user(void *context)
{
	struct user_start *start = context;
	const struct passwd *user = start->user;
	struct path home = path_format("HOME=%s", user->pw_dir);
	int fds[FIRST_SECRET_FD + SUBCOMMAND_SECRETS_MAX + 1];
	int count = start->child.fd_count;

	memcpy(fds, start->child.fds, (size_t)count * sizeof *fds);
	fds[count] = open(start->child.program, O_PATH | O_CLOEXEC);
	struct path program = path_format("/proc/self/fd/%d", count);

	start->child.program = program.text;
	start->child.fds = fds;
	start->child.fd_count++;
	start->child.variables = NULL;
	start->child.environment = (char *const[]){ home.text, NULL };

	bool is_user = user->pw_uid == geteuid() ||
	               (initgroups(user->pw_name, user->pw_gid) == 0 && setgid(user->pw_gid) == 0 &&
	                setuid(user->pw_uid) == 0);
	if (is_user)
		child_exec(&start->child);

	dprintf(fds[STDERR_FILENO], "cratond: cannot run as another user: %s\n", strerror(errno));
	return CHILD_NOT_STARTED;
}

static pid_t start_child(const struct subcommand *command, const char *program, const int *fds)
{
	const struct child child = {
		.program = program,
		.argv = (const char *const *)command->words,
		.variables = removed_variables,
		.fds = fds,
		.fd_count = FIRST_SECRET_FD + (int)command->secret_count,
		.is_session = true,
		.orphan_signal = SIGTERM,
	};
	if (!command->user)
		return child_start(&child);

	struct user_start start = { command->user, child };
	return child_start(&(struct child){ .run = start_as_user, .context = &start });
}

enum err subcommand_start(struct subcommand *command, struct complaint *complaint)
{
	char program[PATH_MAX] = "";
	if (command->is_incomplete)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	bool is_daemon = strcmp(command->words[0], "cratond") == 0;
	if (is_daemon ? !realpath("/proc/self/exe", program)
	              : !installation_find_craton(program, sizeof program))
		return complain(complaint, ERR_CONFIG,
		                "%s is missing; install the packages cratond and libcraton-pkcs11",
		                is_daemon ? "cratond" : program);

	forget_run(command);
	command->messages = memfd_create("stderr", MFD_CLOEXEC);

	int fds[FIRST_SECRET_FD + SUBCOMMAND_SECRETS_MAX] = {
		open("/dev/null", O_RDONLY | O_CLOEXEC),
		open_output(command),
		fcntl(command->messages, F_DUPFD_CLOEXEC, 0),
	};
	size_t count = FIRST_SECRET_FD + command->secret_count;
	for (size_t i = FIRST_SECRET_FD; i < count; i++)
		fds[i] = share_secret(command, i - FIRST_SECRET_FD);

	bool is_open = true;
	for (size_t i = 0; i < count; i++)
		is_open &= fds[i] >= 0;

	pid_t pid = is_open ? start_child(command, program, fds) : -1;
	int error = errno;
	for (size_t i = 0; i < count; i++)
		close_descriptor(&fds[i]);

	if (pid < 0)
		return complain(complaint, ERR_IO, "`%s` cannot be started: %s", command->title,
		                strerror(error));
	command->pid = pid;
	return ERR_OK;
}

/* ---- Messages */

void subcommand_rename_options(char *text)
{
	static const char prefix[] = "--resident-";
	static const char *const renamed[] = { "module", "token", "pin-file", "environment" };

	for (char *at = text; (at = strstr(at, prefix)); at++) {
		const char *name = at + strlen(prefix);
		for (size_t i = 0; i < COUNT(renamed); i++) {
			if (strncmp(name, renamed[i], strlen(renamed[i])) == 0) {
				memmove(at + 2, name, strlen(name) + 1);
				break;
			}
		}
	}
}

/* Returns the messages without the last newline, or NULL if memory runs out. The caller frees them.
 * The file's offset must not change, because the command shares it. */
static char *read_messages(const struct subcommand *command)
{
	char *text = malloc(MESSAGES_SIZE_MAX + 1);
	if (!text)
		return NULL;

	ssize_t size = pread(command->messages, text, MESSAGES_SIZE_MAX, command->skipped);
	while (size > 0 && text[size - 1] == '\n')
		size--;
	text[size > 0 ? size : 0] = '\0';
	subcommand_rename_options(text);
	return text;
}

static struct complaint read_last_message(const struct subcommand *command)
{
	struct complaint line = { "" };
	char *text = read_messages(command);
	if (!text)
		return line;

	const char *last = strrchr(text, '\n');
	last = last ? last + 1 : text;
	if (strncmp(last, "craton: ", 8) == 0 || strncmp(last, "cratond: ", 9) == 0)
		last = strchr(last, ' ') + 1;

	complaint_set(&line, "%s", last);
	free(text);
	return line;
}

void subcommand_skip_messages(struct subcommand *command)
{
	command->skipped = lseek(command->messages, 0, SEEK_CUR);
}

void subcommand_explain(const struct subcommand *command)
{
	char *text = read_messages(command);
	for (char *rest = text, *line; (line = strsep(&rest, "\n")) && rest;)
		fprintf(stderr, "    %s\n", line);
	free(text);
}

/* A warning's remedy is on the indented lines after it. The warning about ML-KEM concerns recorded
 * traffic, and the loopback cannot be recorded from outside. */
static void show_warnings(const struct subcommand *command)
{
	char *text = read_messages(command);
	bool is_shown = false;

	for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
		const char *warning = strstr(line, ": warning: ");
		if (*line != ' ')
			is_shown = warning && !strstr(line, "ML-KEM");

		if (is_shown && warning)
			fprintf(stderr, "cratond%s\n", warning);
		else if (is_shown)
			fprintf(stderr, "%s\n", line);
	}
	free(text);
}

/* ---- Waiting */

void subcommand_await(const struct subcommand *command, const struct subcommand *other)
{
	struct pollfd pipe_end = { .fd = -1, .events = POLLIN };
	deadline_ms silence_end = deadline_in(SILENCE_MS);
	struct complaint shown = { "" };
	struct child_end end;

	if (command->has_pipe && !command->skipped)
		pipe_end.fd = command->output;

	while (!child_has_ended(command->pid, NULL) && poll(&pipe_end, 1, POLL_MS) <= 0) {
		if (other && child_has_ended(other->pid, &end) && end.status != 0)
			return;
		if (!deadline_passed(silence_end))
			continue;

		struct complaint latest = read_last_message(command);
		if (strcmp(latest.text, shown.text) != 0)
			fprintf(stderr, "`%s` still runs: %s\n", command->title, latest.text);
		shown = latest;
		silence_end = deadline_in(SILENCE_MS / 4);
	}
}

enum err subcommand_finish(struct subcommand *command, struct complaint *complaint)
{
	subcommand_await(command, NULL);
	struct child_end end = child_wait(command->pid);
	command->pid = 0;

	if (!command->has_pipe && lseek(command->output, 0, SEEK_SET) == 0) {
		int fd = fcntl(command->output, F_DUPFD_CLOEXEC, 0);
		FILE *output = fd >= 0 ? fdopen(fd, "r") : NULL;
		if (output) {
			command->result = json_loadf(output, JSON_ALLOW_NUL, NULL);
			fclose(output);
		} else {
			close_descriptor(&fd);
		}
	}

	if (end.status == 0) {
		if (!command->is_quiet)
			show_warnings(command);
		return ERR_OK;
	}

	struct complaint last = read_last_message(command);
	return complain(complaint, ERR_CONFIG, "`%s` failed: %s", command->title,
	                end.signal || !*last.text ? end.text : last.text);
}

enum err subcommand_run(struct subcommand *command, struct complaint *complaint)
{
	enum err err = subcommand_start(command, complaint);
	if (err != ERR_OK)
		return err;

	err = subcommand_finish(command, complaint);
	if (err != ERR_OK)
		subcommand_explain(command);
	return err;
}

enum err subcommand_query(struct subcommand *command, const char *member,
                          struct complaint *complaint)
{
	command->is_quiet = true;
	enum err err = subcommand_start(command, complaint);
	if (err != ERR_OK)
		return err;

	err = subcommand_finish(command, complaint);
	if (json_object_get(command->result, member))
		return ERR_OK;
	if (err == ERR_OK)
		return complain(complaint, ERR_CONFIG,
		                "`%s` printed no result; install the same release of both packages",
		                command->title);

	subcommand_explain(command);
	return err;
}

void subcommand_release(struct subcommand *command)
{
	if (command->pid > 0) {
		kill(command->pid, SIGTERM);
		child_wait(command->pid);
	}

	forget_run(command);
	for (size_t i = 0; i < command->word_count; i++)
		free(command->words[i]);
	*command = (struct subcommand){ .output = -1, .messages = -1 };
}

/* ---- Results */

const char *subcommand_get_text(const json_t *object, const char *name)
{
	const char *text = json_string_value(json_object_get(object, name));
	return text ? text : "";
}

const json_t *subcommand_find_item(const json_t *array, const char *name, const char *text)
{
	for (size_t i = 0; i < json_array_size(array); i++)
		if (strcmp(subcommand_get_text(json_array_get(array, i), name), text) == 0)
			return json_array_get(array, i);
	return NULL;
}

bool subcommand_has_text(const json_t *array, const char *text)
{
	for (size_t i = 0; i < json_array_size(array); i++) {
		const char *item = json_string_value(json_array_get(array, i));
		if (item && strcmp(item, text) == 0)
			return true;
	}
	return false;
}
