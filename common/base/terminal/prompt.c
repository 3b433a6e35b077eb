#include "common/base/terminal/prompt.h"
#include "common/base/escape.h"
#include "common/base/revealing.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <stdio.h>
#include <termios.h>
#include <unistd.h>

#define LINE_SIZE_MAX 512
#define QUESTION_SIZE_MAX 4096

/* Bytes up to the end of the line or of the room; a longer line is read to its end. */
static size_t read_line(int fd, char *line, size_t size_max)
{
	size_t size = 0;
	char byte;
	while (read(fd, &byte, 1) == 1 && byte != '\n')
		if (size < size_max)
			line[size++] = byte;
	return size;
}

/* A question may begin with an empty line. The rest may contain labels and names. */
static void write_question(int fd, const char *question, const char *end)
{
	char escaped[QUESTION_SIZE_MAX];
	bool has_gap = *question == '\n';
	escape_controls(escaped, sizeof escaped, has_gap ? question + 1 : question);
	dprintf(fd, "%s%s%s", has_gap ? "\n" : "", escaped, end);
}

static const int stop_signals[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGTSTP };
#define STOP_SIGNAL_COUNT (sizeof stop_signals / sizeof *stop_signals)

/* The terminal whose echo is off, and the state to restore. */
static struct {
	int fd;
	struct termios modes;
	struct sigaction actions[STOP_SIGNAL_COUNT];
	volatile sig_atomic_t caught;
} hidden;

static void restore_echo(void)
{
	tcsetattr(hidden.fd, TCSAFLUSH, &hidden.modes);
	for (size_t i = 0; i < STOP_SIGNAL_COUNT; i++)
		sigaction(stop_signals[i], &hidden.actions[i], NULL);
}

/* The signal takes its former effect when this handler returns. */
static void forward_signal(int number)
{
	int saved_errno = errno;
	hidden.caught = number;
	restore_echo();
	raise(number);
	errno = saved_errno;
}

static bool hide_echo(int fd)
{
	struct sigaction action = { .sa_handler = forward_signal };
	hidden.fd = fd;
	hidden.caught = 0;
	if (tcgetattr(fd, &hidden.modes) != 0)
		return false;
	for (size_t i = 0; i < STOP_SIGNAL_COUNT; i++)
		sigaction(stop_signals[i], NULL, &hidden.actions[i]);
	for (size_t i = 0; i < STOP_SIGNAL_COUNT; i++)
		if (hidden.actions[i].sa_handler != SIG_IGN)
			sigaction(stop_signals[i], &action, NULL);
	struct termios unseen = hidden.modes;
	unseen.c_lflag &= ~(tcflag_t)ECHO;
	tcsetattr(fd, TCSAFLUSH, &unseen);
	return true;
}

/* The question comes once nothing typed is shown or lost any more. It is repeated after ^Z. */
static size_t read_unseen(int fd, const char *question, char *line, size_t size_max)
{
	size_t size = 0;
	do {
		if (!hide_echo(fd))
			return 0;
		write_question(fd, question, ": ");
		size = read_line(fd, line, size_max);
		restore_echo();
		dprintf(fd, "\n");
	} while (hidden.caught == SIGTSTP);
	return hidden.caught ? 0 : size;
}

enum err prompt_secret(const char *question, size_t size_min, size_t size_max, struct secret **out,
                       struct complaint *complaint)
{
	char line[LINE_SIZE_MAX];
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
	if (fd < 0)
		return complain(complaint, ERR_CONFIG,
		                "%s: there is no terminal to ask on; give a file or the "
		                "environment variable (--help names them)",
		                question);
	size_t size = read_unseen(fd, question, line, sizeof line);
	close(fd);
	if (size < size_min || size > size_max) {
		secret_wipe(line, sizeof line);
		return complain(complaint, ERR_CONFIG, "%s: must have %zu to %zu bytes", question,
		                size_min, size_max);
	}
	*out = secret_create(line, size);
	secret_wipe(line, sizeof line);
	return *out ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
}

enum err prompt_new_secret(const char *question, size_t size_min, size_t size_max,
                           struct secret **out, struct complaint *complaint)
{
	char again[QUESTION_SIZE_MAX];
	struct secret *first = NULL, *second = NULL;
	enum err err = prompt_secret(question, size_min, size_max, &first, complaint);
	if (!first)
		return err;
	snprintf(again, sizeof again, "%s (again)", question);
	err = prompt_secret(again, 0, LINE_SIZE_MAX, &second, complaint);
	if (second && !secret_equal(first->data, first->size, second->data, second->size))
		err = complain(complaint, ERR_REFUSED,
		               "%s: the two entries differ; run the command again", question);
	secret_destroy(second);
	if (err == ERR_OK)
		*out = first;
	else
		secret_destroy(first);
	return err;
}

enum err prompt_yes(const char *question, struct complaint *complaint)
{
	char line[LINE_SIZE_MAX];
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
	if (fd < 0)
		return complain(complaint, ERR_CONFIG,
		                "there is no terminal to ask on: say --yes if you are sure");
	write_question(fd, question, " ");
	size_t size = read_line(fd, line, sizeof line);
	close(fd);
	return size == 3 && memcmp(line, "yes", 3) == 0
	               ? ERR_OK
	               : complain(complaint, ERR_REFUSED, "nothing was done");
}

enum err prompt_line(const char *question, char *out, size_t size, struct complaint *complaint)
{
	int fd = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
	if (fd < 0)
		return complain(complaint, ERR_CONFIG, "%s: there is no terminal to ask on",
		                question);
	write_question(fd, question, " ");
	out[read_line(fd, out, size - 1)] = '\0';
	close(fd);
	return ERR_OK;
}

static struct complaint describe_risk(const struct lower_level *lower)
{
	struct complaint risk;
	if (strcmp(lower->level, REVEALING_NAME) == 0)
		complaint_set(
			&risk,
			"the token of %.64s reveals keys: with the domain keys in it, root on "
			"its host could read every key of the cluster, even one that is not "
			"extractable (\"Keys that derive\" in protection.md)",
			lower->applicant);
	else
		complaint_set(&risk,
		              "%.64s asks for the domain's keys at protection level %.16s, but the "
		              "token that gives them has level %.16s: every key of the cluster "
		              "would be only as safe as in the lower one",
		              lower->applicant, lower->level, lower->giver);
	return risk;
}

/* The level user allows all that a revealing token does. */
static bool is_accepted(const char *accepted, const char *level)
{
	if (strcmp(accepted, "user") == 0 && strcmp(level, REVEALING_NAME) == 0)
		return true;
	return strcmp(accepted, level) == 0;
}

enum err accept_level_confirm(const char *accepted, const struct lower_level *lower,
                              struct complaint *complaint)
{
	if (accepted && is_accepted(accepted, lower->level))
		return ERR_OK;

	struct complaint risk = describe_risk(lower), question, unheeded;
	complaint_set(&question, "%s. Give it the keys? (yes/no)", risk.text);
	enum err err = accepted ? ERR_REFUSED : prompt_yes(question.text, &unheeded);
	if (err == ERR_OK)
		return ERR_OK;
	return complain(complaint, err, "%s. To accept that, say --accept-level %.16s", risk.text,
	                lower->level);
}
