/* Starts one child process for the second token, opens the token in it, and waits for its end. This
 * code runs in the node, in the second token's thread. */
#include "backend/second/channel.h"
#include "backend/second/child_login.h"
#include "backend/second/login_record.h"
#include "backend/second/second_private.h"
#include "common/base/pin/pin_input.h"
#include "common/messages/bytes.h"
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Each step of opening the token makes many calls, so its time limit is this multiple of the limit
 * for one call. */
#define STEP_LIMIT_FACTOR 6

/* The time for which a stopping node still waits for the token's answer to a login, in order to
 * record whether the PIN was accepted. */
#define LOGIN_GRACE_MS 5000

/* After a login without a clear answer, the PIN may be sent at most once more (login_record.h). The
 * node waits this long first, so that it does not waste that try on the same outage. */
#define LOGIN_HOLD_MS 60000

struct supervision {
	struct second_token *token;
	struct secret *pin;
	struct login_record record;

	/* The node's and the child's ends of the channels. */
	int fds[WORKER_FDS_MAX], child_fds[WORKER_FDS_MAX];
	size_t count;

	/* True once the child has sent its first message, which shows that it is running. */
	bool has_started;

	/* The step of opening the token that is in progress, and the deadline for its reply. */
	enum child_request step;
	deadline_ms deadline;

	/* The result of opening the token, and the message for a failure. */
	enum err err;
	struct complaint *complaint;
};

/* Reads the PIN's file, if there is one. The record of past logins identifies a PIN by the version
 * of that file, which is its inode and modification time. So the version is taken before and after
 * reading, and ERR_BUSY is returned if it has changed. */
static enum err load_pin(struct supervision *run)
{
	const struct second_token_config *config = &run->token->config;
	run->record = (struct login_record){
		.path = config->refusal_file,
		.pin_file = config->pin_file,
		.version = pin_version_take(config->pin_file),
	};

	if (!config->pin_file)
		return ERR_OK;

	struct complaint why = { "" };
	const struct pin_input input = { .file = config->pin_file, .form = PIN_FORM_EXACT };
	enum err err = pin_input_read(&input, &run->pin, &why);
	if (err != ERR_OK)
		return complain(run->complaint, err, "pin_file in [resident]: %s", why.text);

	struct pin_version after = pin_version_take(config->pin_file);
	if (memcmp(&after, &run->record.version, sizeof after) != 0)
		return complain(run->complaint, ERR_BUSY, "%s has changed while it was read",
		                config->pin_file);
	return ERR_OK;
}

static enum err create_channels(struct supervision *run)
{
	for (; run->count < run->token->config.token.sessions_max; run->count++) {
		int ends[2];
		if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
			return complain(
				run->complaint, ERR_IO,
				"no process for the second token can be started: socketpair: %s",
				strerror(errno));

		run->fds[run->count] = ends[0];
		run->child_fds[run->count] = ends[1];
	}
	return ERR_OK;
}

static void close_sockets(const int *fds, size_t count)
{
	for (size_t i = 0; i < count; i++)
		close(fds[i]);
}

/* ---- Opening the token */

static bool keep_waiting_for_step(void *context)
{
	struct supervision *run = context;
	if (run->token->is_stopping) {
		deadline_ms latest = deadline_in(run->step == CHILD_LOGIN ? LOGIN_GRACE_MS : 0);
		if (latest < run->deadline)
			run->deadline = latest;
	}
	return !deadline_passed(run->deadline);
}

/* Sends the request for the current step of opening the token, and receives the reply. Each request
 * carries the token's settings, but only the one for CHILD_LOGIN includes the PIN. */
static enum err call_step(struct supervision *run, struct buf *reply)
{
	struct token_config settings = run->token->config.token;
	if (run->step != CHILD_LOGIN)
		settings.pin = NULL;
	else if (run->pin)
		settings.pin = run->pin;

	struct buf request;
	buf_init(&request, WORKER_MESSAGE_SIZE_MAX);
	buf_add_u8(&request, (uint8_t)run->step);
	worker_write_token(&settings, &request);

	const struct token_channel channel = { run->fds[0], keep_waiting_for_step, run };
	enum err err = request.failed ? ERR_NO_MEMORY
	                              : token_channel_call(&channel, &request, reply);
	buf_finish(&request);
	return err;
}

static enum err accept_description(struct supervision *run, struct cursor body)
{
	struct source_description description;
	size_t sessions = run->count;

	enum err err = child_read_description(body, &description, &sessions);
	if (err == ERR_OK)
		second_token_begin_service(run->token, run->fds, sessions, &description);
	return err;
}

static struct child_step perform_step(struct supervision *run, enum child_request kind)
{
	struct child_step step = { .login = LOGIN_OUTCOME_UNKNOWN };
	struct buf reply;
	buf_init(&reply, CHILD_REPLY_SIZE_MAX);
	run->step = kind;
	run->deadline = deadline_in(STEP_LIMIT_FACTOR * run->token->config.answer_limit_ms);

	enum err err = call_step(run, &reply);
	struct cursor body = cursor_over(reply.data, reply.size);
	if (err == ERR_OK)
		err = child_read_step(&body, &step);
	if (err == ERR_OK && step.err == ERR_OK && kind == CHILD_DESCRIBE)
		err = accept_description(run, body);
	buf_finish(&reply);

	if (err != ERR_OK)
		step.err = complain(&step.complaint, ERR_TOKEN, "%s", second_describe_failure(err));
	if (step.err != ERR_OK)
		*run->complaint = step.complaint;
	return step;
}

static void end_login(struct supervision *run, enum login_outcome outcome)
{
	login_record_end(&run->record, outcome);
	if (outcome == LOGIN_OUTCOME_UNKNOWN) {
		run->token->held_pin = run->record.version;
		run->token->held_until_ms = clock_ms() + LOGIN_HOLD_MS;
	}
}

static enum err log_in(struct supervision *run)
{
	struct second_token *token = run->token;
	bool is_same_pin = memcmp(&token->held_pin, &run->record.version, sizeof token->held_pin) ==
	                   0;
	if (is_same_pin && clock_ms() < token->held_until_ms)
		return complain(run->complaint, ERR_NOT_YET,
		                "the second token gave no clear answer to its PIN, which is sent "
		                "once more after a minute; check the device");

	enum err err = login_record_begin(&run->record, run->complaint);
	if (err != ERR_OK)
		return err;

	struct child_step step = perform_step(run, CHILD_LOGIN);
	end_login(run, step.login);

	secret_destroy(run->pin);
	run->pin = NULL;
	return step.err;
}

/* ---- The worker's callbacks */

static void write_channel_count(void *context, struct buf *out)
{
	const struct supervision *run = context;
	buf_add_u8(out, (uint8_t)run->count);
}

/* Opens the token when the child reports that it has started. That report is the only message that
 * arrives through this callback, and the child sends it before it loads the module. All later
 * messages use the sockets in run->fds. */
static void open_token(void *context, struct cursor message)
{
	struct supervision *run = context;
	(void)message;
	if (run->has_started)
		return;

	run->has_started = true;
	close_sockets(run->child_fds, run->count);

	/* After a login without a clear answer, the PIN is held back for LOGIN_HOLD_MS, so that its
	 * last try is not wasted on the same outage. If the token cannot even be opened, that wait
	 * is cancelled. A later successful opening will itself show that the outage is over. */
	run->err = perform_step(run, CHILD_OPEN).err;
	if (run->err == ERR_OK)
		run->err = log_in(run);
	else
		run->token->held_until_ms = 0;

	if (run->err == ERR_OK)
		run->err = perform_step(run, CHILD_DESCRIBE).err;

	if (run->err != ERR_OK)
		shutdown(run->fds[0], SHUT_RDWR);
}

/* Returns false once the child process is no longer wanted. A failure of the token is reported
 * here, before the child has ended, because a process that is stuck in a device's driver may take
 * long to die. */
static bool follow_service(void *context)
{
	struct supervision *run = context;
	if (!run->has_started)
		return !run->token->is_stopping;

	second_token_close_if_due(run->token);
	if (run->token->pool.generation)
		return true;

	if (run->err == ERR_OK)
		second_token_report(run->token);
	return false;
}

/* Returns true if the child has ended with a signal or a nonzero status, unless the node itself has
 * killed it. */
static bool has_crashed(const struct worker_end *end)
{
	if (end->outcome == WORKER_CANCELLED && end->signal == SIGKILL)
		return false;
	return end->signal || end->status;
}

/* The child exits with a special status if its login on a further session fails. In that case, this
 * function writes the failure to the login record and returns true. */
static bool record_further_login(struct supervision *run, const struct worker_end *end)
{
	bool is_refused = end->status == CHILD_EXIT_PIN_REFUSED;
	if (!is_refused && end->status != CHILD_EXIT_PIN_UNANSWERED)
		return false;

	if (login_record_begin(&run->record, run->complaint) == ERR_OK)
		end_login(run, is_refused ? LOGIN_OUTCOME_REFUSED : LOGIN_OUTCOME_UNKNOWN);
	complaint_set(
		run->complaint,
		"the second token has not accepted its PIN in a further session; check the device");
	return true;
}

static enum err run_child(struct supervision *run)
{
	struct second_token *token = run->token;
	char *const arguments[] = { wire_text("cratond"), wire_text(SECOND_WORKER_VERB), NULL };
	const struct worker_job job = {
		.arguments = arguments,
		.environment = token->environment,
		.fds = run->child_fds,
		.fd_count = (int)run->count,
		.write_request = write_channel_count,
		.limits_ms[TOKEN_WORK_LONG] = STEP_LIMIT_FACTOR * token->config.answer_limit_ms,
		.receive = open_token,
		.is_wanted = follow_service,
		.context = run,
	};

	struct worker_end end;
	enum err err = worker_run(&job, &end, run->complaint);
	if (err != ERR_OK)
		return err;

	second_token_restart(token, token->pool.generation, second_describe_failure(ERR_CLOSED));
	channel_pool_drain(&token->pool);

	if (record_further_login(run, &end))
		return run->err;

	/* Report how the process has ended if it never started, or has crashed. But keep the
	 * message about a wrong setting or PIN, which matters more than a crash in the module's
	 * shutdown. */
	if (!run->has_started || (has_crashed(&end) && run->err != ERR_CONFIG))
		complaint_set(
			run->complaint,
			"the second token's process has ended with %s; check the device and the "
			"module %s",
			end.text, token->config.token.module);
	return run->err;
}

enum err second_supervise_child(struct second_token *token, struct complaint *complaint)
{
	struct supervision run = { .token = token, .err = ERR_TOKEN, .complaint = complaint };

	enum err err = load_pin(&run);
	if (err == ERR_OK)
		err = login_record_check(&run.record, complaint);
	if (err == ERR_OK)
		err = create_channels(&run);
	if (err == ERR_OK)
		err = run_child(&run);

	if (!run.has_started)
		close_sockets(run.child_fds, run.count);
	close_sockets(run.fds, run.count);
	secret_destroy(run.pin);
	return err;
}
