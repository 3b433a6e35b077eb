/* The main function of the second token's child process. On the node's requests, the process opens
 * the token, logs in, and describes the token. It then serves calls until the node closes the
 * channels. */
#include "backend/second/child_session.h"
#include "backend/second/protocol.h"
#include "backend/second/second_private.h"
#include "backend/worker/worker.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>
#include <unistd.h>

struct child_process {
	struct child_token token;
	struct child_session sessions[WORKER_FDS_MAX];
	size_t channel_count;

	/* The facts about the token that the node gets. The step CHILD_DESCRIBE sets them. */
	struct source_description description;
};

/* Loads the module, finds the token and opens the first session. The module's settings point into
 * `request`, so the caller must keep that message for as long as the module is used. */
static enum err open_token(struct child_process *child, struct cursor request,
                           struct complaint *complaint)
{
	struct token_config config;
	secret_destroy(worker_read_token(&request, &config));

	struct module *module = &child->token.module;
	*module = (struct module){
		.path = config.module,
		.entry_point = config.entry_point,
		.uri = config.uri,
		.init_arguments = config.init_arguments,
		.is_second = true,
	};

	enum err err = module_load_file(module, complaint);
	int64_t begun_ms = clock_wall_ms();
	if (err == ERR_OK)
		err = module_restart(module, complaint);
	if (err == ERR_OK)
		err = module_choose(module, complaint);
	if (err != ERR_OK)
		return err;

	tpm_store_find(begun_ms, &child->token.store);

	const char *obstacle = module_find_pin_obstacle(&module->info, CKU_USER);
	if (obstacle)
		return complain(complaint, ERR_CONFIG,
		                "the second token is not given its PIN, because %s", obstacle);

	CK_RV rv = child_session_open(&child->token, &child->sessions[0].handle);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "no session can be opened", rv);

	child->token.session_count = 1;
	return ERR_OK;
}

/* Takes ownership of the accepted PIN for later logins. With tpm2-pkcs11, logging out and in again
 * is the way to unload keys from the TPM (tpm_keys.h). Other modules may need a login for each
 * further session (child_login.h). */
static void keep_pin(struct child_token *token, struct secret *pin)
{
	token->is_tpm = pin && *token->store.path;
	if (token->is_tpm)
		token->tpm_keys.pin = pin;
	else
		token->login.pin = pin;
}

static void log_in(struct child_process *child, struct cursor request, struct child_step *step)
{
	struct token_config config;
	struct secret *pin = worker_read_token(&request, &config);
	CK_FLAGS flags = child->token.module.info.flags;

	if (request.failed)
		step->err = complain(&step->complaint, ERR_NO_MEMORY,
		                     "no memory for the second token's PIN");
	else if (pin || (flags & CKF_PROTECTED_AUTHENTICATION_PATH))
		child_login_send(&child->token.module, child->sessions[0].handle, pin, step);
	else if (flags & CKF_LOGIN_REQUIRED)
		step->err = complain(&step->complaint, ERR_CONFIG,
		                     "the second token needs a PIN; set pin_file in [resident]");

	if (step->login == LOGIN_OUTCOME_ACCEPTED && pin)
		keep_pin(&child->token, pin);
	else
		secret_destroy(pin);

	/* If a token has no PIN, tpm2-pkcs11 logs in by itself, but also accepts an empty PIN. Keep
	 * an empty PIN, so that tpm_keys.c can log out and in again. */
	if (!pin && !(flags & CKF_LOGIN_REQUIRED) && *child->token.store.path)
		keep_pin(&child->token, secret_create("", 0));
}

/* Opens a session for each channel, or as many as the token gives. */
static void open_further_sessions(struct child_process *child)
{
	struct child_token *token = &child->token;
	size_t wanted = token->module.lacks_locking ? 1 : child->channel_count;
	CK_ULONG stated = token->module.info.ulMaxSessionCount;
	if (stated != CK_EFFECTIVELY_INFINITE && stated < wanted)
		wanted = stated;

	for (; token->session_count < wanted; token->session_count++) {
		if (child_session_open(token, &child->sessions[token->session_count].handle) !=
		    CKR_OK)
			break;
	}
}

static enum err describe_token(struct child_process *child, struct complaint *complaint)
{
	const struct module *module = &child->token.module;
	child_session_choose_checks(&child->token, child->sessions[0].handle);
	open_further_sessions(child);

	child->description.info = module->info;
	child->description.is_hardware = module->is_hardware;
	child->description.has_random = child->token.has_random;
	slot_describe_place(module->p11, module->slot, &child->description.place);
	CK_RV rv = slot_list_mechanisms(module->p11, module->slot, &child->description);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "its mechanisms can't be listed", rv);
	return ERR_OK;
}

/* Receives the node's request for the opening step `kind` into `message`, performs the step and
 * replies. Returns true if the step has succeeded. */
static bool serve_step(struct child_process *child, enum child_request kind, struct buf *message)
{
	const struct token_channel *channel = &child->sessions[0].channel;
	if (token_channel_receive(channel, message) != ERR_OK)
		return false;

	struct cursor request = cursor_over(message->data, message->size);
	if (cursor_u8(&request) != kind)
		return false;

	struct child_step step = { .login = LOGIN_OUTCOME_NOT_TRIED };
	if (kind == CHILD_OPEN)
		step.err = open_token(child, request, &step.complaint);
	else if (kind == CHILD_LOGIN)
		log_in(child, request, &step);
	else
		step.err = describe_token(child, &step.complaint);

	struct buf reply;
	buf_init(&reply, CHILD_REPLY_SIZE_MAX);
	child_write_step(&step, &reply);
	if (kind == CHILD_DESCRIBE && step.err == ERR_OK)
		child_write_description(&child->description, child->token.session_count, &reply);

	bool is_sent = !reply.failed && token_channel_send(channel, &reply) == ERR_OK;
	buf_finish(&reply);
	return is_sent && step.err == ERR_OK;
}

/* Works like serve_step for a step whose request is not needed afterwards. The request may contain
 * the PIN, and is wiped. */
static bool serve_later_step(struct child_process *child, enum child_request kind)
{
	struct buf message;
	buf_init(&message, WORKER_MESSAGE_SIZE_MAX);
	bool has_succeeded = serve_step(child, kind, &message);
	buf_finish(&message);
	return has_succeeded;
}

/* Serves each session in a thread of its own, until the node closes the channels. The main thread
 * takes the first session. A module that is not thread-safe gets only that one session, so only the
 * main thread calls it. */
static void serve_sessions(struct child_process *child)
{
	struct child_session *sessions = child->sessions;
	for (size_t i = 1; i < child->token.session_count; i++) {
		if (pthread_create(&sessions[i].thread, NULL, child_session_serve, &sessions[i]) !=
		    0)
			_exit(EX_OSERR);
	}

	child_session_serve(&sessions[0]);
	for (size_t i = 1; i < child->token.session_count; i++)
		pthread_join(sessions[i].thread, NULL);
}

/* Takes over the channels that the node has passed to this process. It also replaces the inherited
 * standard input with /dev/null, because a command's standard input may hold secrets. */
static bool attach_to_node(struct child_process *child)
{
	struct buf request;
	buf_init(&request, sizeof(uint8_t));
	if (worker_attach(&request) == ERR_OK && request.data[0] <= WORKER_FDS_MAX)
		child->channel_count = request.data[0];
	buf_finish(&request);

	for (size_t i = 0; i < child->channel_count; i++) {
		int fd = WORKER_FIRST_FD + (int)i;
		fcntl(fd, F_SETFD, FD_CLOEXEC);
		child->sessions[i] = (struct child_session){ .token = &child->token,
			                                     .channel.fd = fd };
	}

	close(STDIN_FILENO);
	if (open("/dev/null", O_RDONLY) != STDIN_FILENO)
		return false;
	return child->channel_count && worker_try_send(TOKEN_WORK_SHORT, NULL, 0);
}

bool second_token_is_worker(int argc, char *const argv[])
{
	return argc == 2 && strcmp(argv[1], SECOND_WORKER_VERB) == 0;
}

int second_token_serve(void)
{
	struct child_process child = {
		.token.login.lock = PTHREAD_MUTEX_INITIALIZER,
		.token.login_lock = PTHREAD_RWLOCK_WRITER_NONRECURSIVE_INITIALIZER_NP,
	};
	prctl(PR_SET_NAME, "cratond-second");
	if (!attach_to_node(&child))
		return EX_USAGE;

	struct buf settings;
	buf_init(&settings, WORKER_MESSAGE_SIZE_MAX);
	if (serve_step(&child, CHILD_OPEN, &settings) && serve_later_step(&child, CHILD_LOGIN) &&
	    serve_later_step(&child, CHILD_DESCRIBE))
		serve_sessions(&child);

	/* Close the sessions explicitly, because a network HSM keeps the sessions of a vanished
	 * process for a while. */
	for (size_t i = 0; i < child.token.session_count; i++)
		child.token.module.p11->C_CloseSession(child.sessions[i].handle);
	module_stop(&child.token.module);
	secret_destroy(child.token.tpm_keys.pin);
	secret_destroy(child.token.login.pin);

	/* _exit skips the module's exit handlers, which could hang or crash, and have nothing left
	 * to do. */
	_exit(EX_OK);
}
