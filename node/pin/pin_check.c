#include "node/pin/pin_check.h"
#include "backend/token/provision.h"
#include "backend/worker/worker.h"
#include "common/base/pin/pin_record.h"
#include "common/base/secret_text.h"
#include "node/node_secrets.h"
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#define WORKER_VERB "pin-worker" /* the worker's only argument */
#define ORPHAN_S 60 /* a worker whose node has died ends after this time at the latest */
#define WRONG_PIN_FLAGS (CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY | CKF_USER_PIN_LOCKED)

/* The node and its worker are the same program, so they exchange these two structures as raw bytes.
 */
struct trial_facts {
	struct id digest, new_digest, file_stamp;
	bool has_logged_in;
};
struct trial_result {
	enum pin_verdict verdict;
	struct complaint why;
};

struct pin_trial {
	struct token_config token;
	const char *state_folder;
	const struct secret *new_pin;
	bool is_node_running;
	struct trial_facts facts;
	struct pin_history history;
	struct module module;
	CK_SESSION_HANDLE session;
};

void pin_file_find(const struct node_config *config, struct pin_file *out)
{
	out->kind = PIN_FILE_NONE;
	if (config->pin_file) {
		out->kind = PIN_FILE_SETTING;
		snprintf(out->path, sizeof out->path, "%s", config->pin_file);
	} else if (!secure_getenv("CRATON_TOKEN_PIN") &&
	           config_find_credential(config, "token.pin", out->path)) {
		out->kind = PIN_FILE_CREDENTIAL;
	} else {
		*out->path = '\0';
	}
}

struct id pin_file_stamp(const char *path)
{
	struct id stamp = { { 0 } };
	uint8_t hash[SHA256_SIZE];
	struct stat st;
	if (stat(path, &st) != 0)
		return stamp;

	const int64_t facts[] = { (int64_t)st.st_ino, st.st_size, st.st_mtim.tv_sec,
		                  st.st_mtim.tv_nsec };
	sha256(&(struct bytes){ facts, sizeof facts }, 1, hash);
	memcpy(stamp.bytes, hash, ID_SIZE);
	return stamp;
}

/* ---- In the worker */

/* Reports the PIN as refused without trying it, because the token has refused it before. */
static enum pin_verdict recall_refusal(const struct pin_trial *trial, struct complaint *why)
{
	const char *addition = trial->token.pin ? secret_text_find_addition(trial->token.pin)
	                                        : NULL;
	complaint_set(
		why,
		"the user PIN is wrong%s: the token has refused it before, and it is not tried "
		"again, so that the token does not lock%s%s",
		secret_name_origin(trial->token.pin).text, addition ? "; it has " : "",
		addition ? addition : "");
	return PIN_REFUSED;
}

static enum pin_verdict try_pin(struct pin_trial *trial, const struct secret *pin,
                                const struct id *digest, struct complaint *why)
{
	CK_TOKEN_INFO info;
	enum pin_verdict verdict = module_verify_pin(&trial->module, trial->session, pin, why);
	if (verdict == PIN_ACCEPTED)
		pin_history_note_login(&trial->history, digest);
	if (verdict != PIN_REFUSED)
		return verdict;

	if (trial->facts.has_logged_in)
		pin_history_forget_refusals(&trial->history);
	pin_history_add_refusal(&trial->history, digest);
	trial->history.is_count_low = module_recognize(&trial->module, &info) == CKR_OK &&
	                              (info.flags & WRONG_PIN_FLAGS);
	return verdict;
}

static enum pin_verdict verify_pin(struct pin_trial *trial, struct complaint *why)
{
	/* If the token showed flags such as CKF_USER_PIN_COUNT_LOW after the last refusal and no
	 * longer does, another program has logged in since then. That has reset the token's count
	 * of wrong PINs, so refused PINs may be tried again. */
	if (trial->history.is_count_low && !(trial->module.info.flags & WRONG_PIN_FLAGS))
		pin_history_forget_refusals(&trial->history);

	if (!trial->token.pin || pin_history_has_refusal(&trial->history, &trial->facts.digest))
		return recall_refusal(trial, why);
	return try_pin(trial, trial->token.pin, &trial->facts.digest, why);
}

/* Changes the token's PIN. If the old PIN is refused, it tries the new one, which the token's own
 * tool or an interrupted command may have set already. An operator has just typed the new PIN, so
 * it is tried even if it was refused before. */
static enum pin_verdict change_pin(struct pin_trial *trial, struct complaint *why)
{
	const struct secret *pin = trial->token.pin, *new_pin = trial->new_pin;
	bool is_same = id_equal(&trial->facts.digest, &trial->facts.new_digest);
	enum pin_verdict verdict = is_same ? PIN_REFUSED : verify_pin(trial, why);
	if (verdict == PIN_REFUSED)
		return try_pin(trial, new_pin, &trial->facts.new_digest, why);
	if (verdict != PIN_ACCEPTED)
		return verdict;

	if (trial->is_node_running) {
		complaint_set(why,
		              "the node is running, and logged in with the old PIN: stop it first");
		return PIN_UNCHECKED;
	}

	if (provision_change_pin(&trial->module, trial->session, pin, new_pin, why) != ERR_OK)
		return PIN_UNCHECKED;

	pin_history_forget_refusals(&trial->history);
	pin_history_add_refusal(&trial->history, &trial->facts.digest);
	return PIN_ACCEPTED;
}

/* Opens the token, and verifies or changes the PIN. It never calls C_Logout, because some tokens
 * share one login among all processes. */
static enum pin_verdict use_token(struct pin_trial *trial, struct complaint *why)
{
	bool was_refused = !trial->new_pin &&
	                   pin_history_has_refusal(&trial->history, &trial->facts.digest);
	enum pin_verdict verdict = PIN_UNCHECKED;
	if (was_refused && !trial->history.is_count_low)
		return recall_refusal(trial, why);

	if (module_open(&trial->token, &trial->module, why) == ERR_OK &&
	    module_session(&trial->module, &trial->session, why) == ERR_OK) {
		verdict = trial->new_pin ? change_pin(trial, why) : verify_pin(trial, why);
		provision_close_session(&trial->module, trial->session);
	}
	return verdict == PIN_UNCHECKED && was_refused ? recall_refusal(trial, why) : verdict;
}

static void send_result(const struct trial_result *result)
{
	worker_send(TOKEN_WORK_SHORT, result, sizeof *result);
}

/* Runs the check and sends its result. Both the history and the result are written before the
 * module is finalised, because that may crash or hang. */
static void run_trial(struct pin_trial *trial)
{
	struct trial_result result = { PIN_UNCHECKED, { "" } };
	int fd = pin_history_open(trial->state_folder, &trial->history);
	if (fd < 0 && !trial->new_pin)
		complaint_set(&result.why,
		              "a wrong PIN could not be recorded in %s/" PIN_HISTORY_FILE ": %s",
		              trial->state_folder, strerror(errno));
	else
		result.verdict = use_token(trial, &result.why);

	if (!id_is_zero(&trial->facts.file_stamp) &&
	    (trial->new_pin ? result.verdict == PIN_ACCEPTED : result.verdict != PIN_UNCHECKED)) {
		trial->history.file_stamp = trial->facts.file_stamp;
		trial->history.file_verdict = (uint8_t)result.verdict;
	}
	if (fd >= 0)
		pin_record_write(fd, &trial->history, sizeof trial->history);
	send_result(&result);

	module_close(&trial->module);
	if (fd >= 0)
		close(fd);
}

bool pin_check_is_worker(int argc, char *const argv[])
{
	return argc == 2 && strcmp(argv[1], WORKER_VERB) == 0;
}

/* Runs the worker process that checks the PIN, and returns its exit status. If the node is killed,
 * the worker goes on, but it never runs longer than ORPHAN_S seconds. It goes on so that it
 * records whether the token has refused the PIN. */
int pin_check_serve(void)
{
	struct pin_trial trial = { .new_pin = NULL };
	struct buf request;
	prctl(PR_SET_NAME, "cratond-pin");
	prctl(PR_SET_PDEATHSIG, 0);
	alarm(ORPHAN_S);

	buf_init(&request, WORKER_MESSAGE_SIZE_MAX);
	enum err err = worker_attach(&request);
	struct cursor cursor = cursor_over(request.data, request.size);
	struct secret *pin = worker_read_token(&cursor, &trial.token);
	trial.state_folder = worker_read_text(&cursor);
	const uint8_t *facts = cursor_bytes(&cursor, sizeof trial.facts);

	if (err == ERR_OK && !cursor.failed) {
		memcpy(&trial.facts, facts, sizeof trial.facts);
		run_trial(&trial);
	}

	secret_destroy(pin);
	buf_finish(&request);
	return err == ERR_OK && !cursor.failed ? EX_OK : EX_USAGE;
}

/* ---- In the worker's parent process */

struct pin_supervisor {
	const struct pin_check *check;
	struct pin_trial trial;
	struct trial_result result;
	const _Atomic bool *is_wanted;
};

static void prepare_trial(const struct pin_check *check, struct pin_trial *out)
{
	*out = (struct pin_trial){
		.token = node_config_token(check->config, check->pin),
		.state_folder = check->config->state_folder,
		.new_pin = check->new_pin,
		.is_node_running = check->is_node_running,
		.facts = { .file_stamp = check->file_stamp, .has_logged_in = check->has_logged_in },
	};

	if (check->pin)
		out->facts.digest = pin_history_digest(check->cluster_secret, check->pin);
	if (check->new_pin)
		out->facts.new_digest = pin_history_digest(check->cluster_secret, check->new_pin);
}

static void run_in_fork(void *context)
{
	struct pin_supervisor *supervisor = context;
	const struct pin_check *check = supervisor->check;
	if (!check->switch_user ||
	    check->switch_user(check->config, &supervisor->result.why) == ERR_OK)
		run_trial(&supervisor->trial);
	else
		send_result(&supervisor->result);
}

static void write_request(void *context, struct buf *out)
{
	const struct pin_trial *trial = &((const struct pin_supervisor *)context)->trial;
	worker_write_token(&trial->token, out);
	worker_write_text(trial->state_folder, out);
	buf_add(out, &trial->facts, sizeof trial->facts);
}

static void receive_result(void *context, struct cursor message)
{
	struct pin_supervisor *supervisor = context;
	if (message.size == sizeof supervisor->result)
		memcpy(&supervisor->result, message.data, message.size);
}

static bool is_worker_wanted(void *context)
{
	const struct pin_supervisor *supervisor = context;
	return atomic_load(supervisor->is_wanted);
}

static enum pin_verdict supervise_worker(struct worker_job *job, struct pin_supervisor *supervisor,
                                         struct complaint *complaint)
{
	const struct node_config *config = supervisor->check->config;
	const struct trial_result *result = &supervisor->result;
	struct worker_end end;

	prepare_trial(supervisor->check, &supervisor->trial);
	job->limits_ms[TOKEN_WORK_SHORT] = config->answer_limit_ms;
	job->limits_ms[TOKEN_WORK_LONG] = supervisor->check->new_pin ? config->generate_limit_ms
	                                                             : 2 * config->answer_limit_ms;
	job->receive = receive_result;
	job->context = supervisor;

	if (worker_run(job, &end, complaint) != ERR_OK)
		return PIN_UNCHECKED;

	if (result->verdict != PIN_UNCHECKED || *result->why.text)
		*complaint = result->why;
	else if (end.outcome == WORKER_HUNG)
		complaint_set(complaint, "the token did not answer within %lld ms",
		              (long long)job->limits_ms[TOKEN_WORK_LONG]);
	else
		complaint_set(complaint, "the process that opens the token ended with %s",
		              end.text);
	return result->verdict;
}

enum pin_verdict pin_check_run(const struct pin_check *check, struct complaint *complaint)
{
	return supervise_worker(&(struct worker_job){ .run = run_in_fork },
	                        &(struct pin_supervisor){ .check = check }, complaint);
}

enum pin_verdict pin_check_run_in_node(const struct pin_check *check, const _Atomic bool *is_wanted,
                                       struct complaint *complaint)
{
	char *arguments[] = { "cratond", WORKER_VERB, NULL };
	struct worker_job job = { .arguments = arguments,
		                  .write_request = write_request,
		                  .is_wanted = is_worker_wanted };
	return supervise_worker(&job,
	                        &(struct pin_supervisor){ .check = check, .is_wanted = is_wanted },
	                        complaint);
}
