#include "node/commands/front.h"
#include "base/clock.h"
#include "base/file.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <termios.h>
#include <unistd.h>

#define SHOW_AFTER_MS 1000

/* First byte of a message; text may follow. */
enum { WAITS = 'w', SAYS = 's', LEAVES = 'l' };

struct front_end {
	int socket;
};

struct message {
	char kind;
	char text[sizeof((struct complaint *)0)->text];
};

/* ---- the process that works */

static void send_message(struct front_end *front, char kind, const char *text)
{
	struct message message = { .kind = kind };
	snprintf(message.text, sizeof message.text, "%s", text);
	if (front->socket >= 0)
		send(front->socket, &message, 1 + strlen(message.text), MSG_NOSIGNAL);
}

void front_show(struct front_end *front, const char *text)
{
	send_message(front, WAITS, text);
}

void front_say(struct front_end *front, const char *text)
{
	send_message(front, SAYS, text);
}

/* The front may have ended before: then its socket is closed. */
void front_tie(void)
{
	prctl(PR_SET_PDEATHSIG, SIGTERM);
}

void front_leave(struct front_end *front)
{
	prctl(PR_SET_PDEATHSIG, 0);
	setsid();
	send_message(front, LEAVES, "");
	close(front->socket);
	front->socket = -1;
}

enum err front_log_to(const char *folder, struct complaint *complaint)
{
	char *path = file_path(folder, FRONT_LOG_FILE);
	int log = path ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600) : -1;
	int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
	bool is_done = log >= 0 && nothing >= 0 && dup2(nothing, STDIN_FILENO) >= 0 && dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0;
	enum err err = is_done ? ERR_OK : complain(complaint, ERR_IO, "%s/" FRONT_LOG_FILE ": cannot be written: %s", folder, strerror(errno));
	if (log >= 0)
		close(log);
	if (nothing >= 0)
		close(nothing);
	free(path);
	return err;
}

/* ---- the front */

struct shown {
	char text[sizeof((struct complaint *)0)->text]; /* what is waited for */
	deadline_ms due;         /* when it is shown */
	bool is_pending;
};

static void show_if_due(struct shown *shown)
{
	if (shown->is_pending && deadline_passed(shown->due)) {
		fprintf(stderr, "%s\n", shown->text);
		shown->is_pending = false;
	}
}

static void note(struct shown *shown, const char *text)
{
	if (strcmp(shown->text, text) == 0)
		return;
	snprintf(shown->text, sizeof shown->text, "%s", text);
	shown->due = deadline_in(SHOW_AFTER_MS);
	shown->is_pending = true;
}

/* True once the other process goes on alone; false when it has ended. */
static bool follow(int socket)
{
	struct shown shown = { .is_pending = false };
	struct pollfd wanted = { .fd = socket, .events = POLLIN };
	for (;;) {
		struct message message = { 0 };
		int ready = poll(&wanted, 1, shown.is_pending ? deadline_left(shown.due) : -1);
		show_if_due(&shown);
		if (ready <= 0)
			continue;
		ssize_t size = recv(socket, &message, sizeof message - 1, 0);
		if (size <= 0)
			return false;
		if (message.kind == LEAVES)
			return true;
		if (message.kind == SAYS)
			fprintf(stderr, "%s\n", message.text);
		else
			note(&shown, message.text);
	}
}

/* Never 0: it ended before it had succeeded. */
static int exit_status_of(pid_t pid)
{
	int status = 0;
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	if (WIFSIGNALED(status))
		return 128 + WTERMSIG(status);
	return WEXITSTATUS(status) ? WEXITSTATUS(status) : EX_TEMPFAIL;
}

__attribute__((noreturn)) static void work_alone(front_work *work, void *context, int socket, pid_t parent)
{
	struct front_end front = { socket };
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	if (getppid() != parent)
		_exit(EX_TEMPFAIL);
	exit(work(context, &front));
}

int front_run(front_work *work, void *context)
{
	int ends[2];
	pid_t parent = getpid();
	struct termios terminal; /* as it was: the other process may end while a PIN is typed unseen */
	bool has_terminal = tcgetattr(STDIN_FILENO, &terminal) == 0;
	fflush(NULL);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
		perror("cratond: socketpair");
		return EX_OSERR;
	}
	pid_t pid = fork();
	if (pid == 0) {
		close(ends[0]);
		work_alone(work, context, ends[1], parent);
	}
	close(ends[1]);
	if (pid < 0)
		perror("cratond: fork");
	signal(SIGINT, SIG_IGN); /* the terminal sends it to both: the other process ends first */
	int status = pid < 0 ? EX_OSERR : follow(ends[0]) ? EX_OK : exit_status_of(pid);
	if (has_terminal)
		tcsetattr(STDIN_FILENO, TCSANOW, &terminal);
	close(ends[0]);
	return status;
}
