#include "backend/worker/worker.h"
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/crypto/digest.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sysexits.h>
#include <unistd.h>

/* The descriptor of the link to the supervisor, in a worker that executes a new program. */
#define LINK_FD 3

/* The longest time between two calls of worker_job.is_wanted. */
#define LOOK_MS 100

/* The time that a cancelled worker gets to finish its current step before it is killed. */
#define CANCEL_MS 1000

/* The time in seconds that a worker gets to finish after its supervisor has ended. */
#define ORPHAN_S 10

/* Appends the next packet from the link to `out`. The link is a pair of packet sockets between the
 * supervisor and its worker. A packet from the worker has an enum token_work in its first byte,
 * followed by the message. */
static enum err receive_packet(int fd, struct buf *out)
{
	ssize_t size = recv(fd, NULL, 0, MSG_PEEK | MSG_TRUNC);
	if (size <= 0)
		return size == 0 || errno == ECONNRESET ? ERR_CLOSED : ERR_IO;

	uint8_t *data = buf_extend(out, (size_t)size);
	return data && recv(fd, data, (size_t)size, 0) == size ? ERR_OK : ERR_IO;
}

/* ---- the request */

void worker_write_text(const char *text, struct buf *out)
{
	buf_add_block(out, text ? text : "", text ? strlen(text) + 1 : 0);
}

const char *worker_read_text(struct cursor *cursor)
{
	size_t size;
	const uint8_t *text = cursor_block(cursor, &size);
	return size ? (const char *)text : NULL;
}

void worker_write_token(const struct token_config *token, struct buf *out)
{
	buf_add_u64(out, token->wrap_mechanism);
	buf_add_u64(out, token->sessions_max);
	worker_write_text(token->module, out);
	worker_write_text(token->entry_point, out);
	worker_write_text(token->uri, out);
	worker_write_text(token->init_arguments, out);
	buf_add_block(out, token->preferred_domain, token->preferred_domain ? SHA256_SIZE : 0);
	worker_write_text(token->pin ? token->pin->origin : NULL, out);
	buf_add_block(out, token->pin ? token->pin->data : NULL, token->pin ? token->pin->size : 0);
}

struct secret *worker_read_token(struct cursor *cursor, struct token_config *out)
{
	size_t size;
	*out = (struct token_config){ .wrap_mechanism = cursor_u64(cursor), .has_worked = true };
	out->sessions_max = cursor_u64(cursor);
	out->module = worker_read_text(cursor);
	out->entry_point = worker_read_text(cursor);
	out->uri = worker_read_text(cursor);
	out->init_arguments = worker_read_text(cursor);

	const uint8_t *domain = cursor_block(cursor, &size);
	if (domain && size == SHA256_SIZE)
		out->preferred_domain = domain;

	const char *origin = worker_read_text(cursor);
	const uint8_t *data = cursor_block(cursor, &size);
	struct secret *pin = size ? secret_create_from(data, size, origin) : NULL;
	cursor->failed = cursor->failed || (size && !pin);
	out->pin = pin;
	return pin;
}

/* ---- in the worker */

static int supervisor_fd = -1;

/* Prepares this process as a worker whose link to the supervisor is `fd`. It ignores the signals
 * that stop a whole process group or service, and leaves them to the supervisor, because an
 * interrupted write can damage a token that is kept in files. Core dumps are disabled, so that a
 * crash does not write the module's memory to a file. */
static void become_worker(int fd)
{
	static const int ignored[] = { SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGPIPE };
	for (size_t i = 0; i < COUNT(ignored); i++)
		signal(ignored[i], SIG_IGN);

	setrlimit(RLIMIT_CORE, &(struct rlimit){ 0, 0 });
	fcntl(fd, F_SETFD, FD_CLOEXEC);
	supervisor_fd = fd;
}

enum err worker_attach(struct buf *request)
{
	become_worker(LINK_FD);
	return receive_packet(LINK_FD, request);
}

bool worker_try_send(enum token_work work, const void *message, size_t size)
{
	uint8_t head = (uint8_t)work;
	struct iovec parts[] = { { &head, sizeof head }, { (void *)(uintptr_t)message, size } };
	const struct msghdr packet = { .msg_iov = parts, .msg_iovlen = COUNT(parts) };

	while (supervisor_fd >= 0 && sendmsg(supervisor_fd, &packet, MSG_NOSIGNAL) < 0)
		if (errno != EINTR)
			return false;
	return true;
}

void worker_send(enum token_work work, const void *message, size_t size)
{
	if (!worker_try_send(work, message, size))
		_exit(EX_OSERR);
}

static void limit_last_step(int signal_number)
{
	(void)signal_number;
	alarm(ORPHAN_S);
}

void worker_outlive_supervisor(void)
{
	signal(SIGUSR1, limit_last_step);
	prctl(PR_SET_PDEATHSIG, SIGUSR1);
}

struct forked_worker {
	const struct worker_job *job;
	const int *ends; /* The link's two ends: the supervisor's, and the worker's. */
};

static int run_function(void *context)
{
	const struct forked_worker *worker = context;
	close(worker->ends[0]);
	become_worker(worker->ends[1]);
	worker_outlive_supervisor();
	worker->job->run(worker->job->context);
	return EX_OK;
}

/* ---- in the supervisor */

struct worker {
	const struct worker_job *job;
	pid_t pid;
	int link;
	deadline_ms deadline; /* The time at which the worker's current step counts as hanging. */
};

static void start_step(struct worker *worker, enum token_work work)
{
	int64_t limit_ms = worker->job->limits_ms[work];
	worker->deadline = limit_ms > 0 ? deadline_in(limit_ms) : DEADLINE_NEVER;
}

/* Starts the worker's process, and returns its id. Returns -1 and sets errno on failure. */
static pid_t spawn_worker(const struct worker_job *job, const int ends[2])
{
	if (job->run)
		return child_start(&(struct child){
			.run = run_function,
			.context = &(struct forked_worker){ job, ends },
			CHILD_FDS(-1, STDERR_FILENO),
		});

	_Static_assert(WORKER_FIRST_FD + WORKER_FDS_MAX <= CHILD_FDS_MAX, "too many descriptors");
	int fds[CHILD_FDS_MAX] = { -1, STDERR_FILENO, -1, [LINK_FD] = ends[1] };
	for (int i = 0; i < job->fd_count; i++)
		fds[WORKER_FIRST_FD + i] = job->fds[i];

	return child_start(&(struct child){
		.program = "/proc/self/exe",
		.argv = (const char *const *)job->arguments,
		.environment = job->environment,
		.fds = fds,
		.fd_count = WORKER_FIRST_FD + job->fd_count,
		.orphan_signal = SIGKILL,
	});
}

/* Sends the job's request, if it has one. The worker need not be running yet, because the packet
 * waits in the socket until the worker reads it. */
static bool send_request(const struct worker_job *job, int link)
{
	struct buf request;
	if (!job->write_request)
		return true;

	buf_init(&request, WORKER_MESSAGE_SIZE_MAX);
	job->write_request(job->context, &request);
	errno = ENOMEM;
	bool is_sent = !request.failed && send(link, request.data, request.size, MSG_NOSIGNAL) >= 0;

	buf_finish(&request);
	return is_sent;
}

static enum err start_worker(struct worker *worker, struct complaint *complaint)
{
	int ends[2];
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return complain(complaint, ERR_IO,
		                "no process for the token's module can be started: socketpair: %s",
		                strerror(errno));

	worker->link = ends[0];
	worker->pid = send_request(worker->job, ends[0]) ? spawn_worker(worker->job, ends) : -1;
	enum err err = worker->pid > 0
	                       ? ERR_OK
	                       : complain(complaint, ERR_IO,
	                                  "no process for the token's module can be started: %s",
	                                  strerror(errno));

	close(ends[1]);
	if (err != ERR_OK)
		close(ends[0]);
	start_step(worker, TOKEN_WORK_LONG);
	return err;
}

static enum err receive_step(struct worker *worker)
{
	struct buf packet;
	buf_init(&packet, 1 + WORKER_MESSAGE_SIZE_MAX);
	enum err err = receive_packet(worker->link, &packet);
	if (err == ERR_OK)
		start_step(worker,
		           packet.data[0] == TOKEN_WORK_SHORT ? TOKEN_WORK_SHORT : TOKEN_WORK_LONG);
	if (err == ERR_OK && worker->job->receive)
		worker->job->receive(worker->job->context,
		                     cursor_over(packet.data + 1, packet.size - 1));

	buf_finish(&packet);
	return err;
}

/* Receives the worker's messages until it ends, hangs or is cancelled. Returns WORKER_DONE if it
 * has ended by itself, even by a crash. The process is checked as well as the link, because the
 * link stays open while a process that the module has forked is alive. */
static enum worker_outcome follow_worker(struct worker *worker)
{
	const struct worker_job *job = worker->job;
	while (!job->is_wanted || job->is_wanted(job->context)) {
		struct pollfd link = { .fd = worker->link, .events = POLLIN };
		int left_ms = deadline_left(worker->deadline);
		bool had_exited = child_has_ended(worker->pid, NULL);
		int ready = poll(&link, 1, left_ms >= 0 && left_ms < LOOK_MS ? left_ms : LOOK_MS);

		enum err err = ready > 0 ? receive_step(worker) : ERR_OK;
		if (err != ERR_OK)
			return err == ERR_CLOSED ? WORKER_DONE : WORKER_KILLED;

		if (ready == 0 && (had_exited || deadline_passed(worker->deadline)))
			return had_exited ? WORKER_DONE : WORKER_HUNG;
	}
	return WORKER_CANCELLED;
}

/* Asks the worker to exit, and waits up to CANCEL_MS for that. Shutting down the link makes the
 * worker's next message fail, so it exits between two token calls. It can then close its sessions,
 * which a network HSM would otherwise keep for a while. */
static void cancel_worker(const struct worker *worker)
{
	struct pollfd closed = { .fd = worker->link }; /* waits only for POLLHUP */
	shutdown(worker->link, SHUT_RD);
	poll(&closed, 1, CANCEL_MS);
}

/* The status may be unknown, because a PKCS#11 module in this process may have reaped the worker in
 * its own handler for SIGCHLD. The result is then WORKER_DONE, and only the worker's messages show
 * how far it came. */
enum worker_outcome worker_classify_exit(const struct child_end *ended)
{
	static const int crashes[] = { SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP, SIGSYS };
	if (!ended->signal)
		return ended->status > 0 ? WORKER_FAILED : WORKER_DONE;

	for (size_t i = 0; i < COUNT(crashes); i++)
		if (ended->signal == crashes[i])
			return WORKER_FAILED;
	return WORKER_KILLED;
}

static struct worker_end end_worker(const struct worker *worker, enum worker_outcome outcome)
{
	if (outcome == WORKER_CANCELLED)
		cancel_worker(worker);
	if (outcome != WORKER_DONE)
		kill(worker->pid, SIGKILL);
	struct child_end ended = child_wait(worker->pid);
	close(worker->link);

	struct worker_end end = {
		.outcome = outcome == WORKER_DONE ? worker_classify_exit(&ended) : outcome,
		.signal = ended.signal,
		.status = ended.status > 0 ? ended.status : 0,
	};
	snprintf(end.text, sizeof end.text, "%s %d", end.signal ? "signal" : "status",
	         end.signal ? end.signal : end.status);
	return end;
}

enum err worker_run(const struct worker_job *job, struct worker_end *end,
                    struct complaint *complaint)
{
	do {
		struct worker worker = { .job = job };
		enum err err = start_worker(&worker, complaint);
		if (err != ERR_OK)
			return err;
		*end = end_worker(&worker, follow_worker(&worker));
	} while (job->resume && job->resume(job->context, end));
	return ERR_OK;
}
