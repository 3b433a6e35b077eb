#include "node/enrol/sponsor.h"
#include "backend/domain/ceremony.h"
#include "backend/domain/domain_list.h"
#include "backend/worker/worker.h"
#include "common/base/pin/pin_input.h"
#include "common/base/terminal/prompt.h"
#include "common/base/log/log.h"
#include "node/config/so_pin_guard.h"
#include "node/health/health.h"
#include "node/node_secrets.h"
#include "node/pin/pin_watch.h"
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>

#define WORKER_VERB "wrap-domain-keys" /* the worker's only argument */

enum err sponsor_confirm_level(const struct enrol_request *request, enum domain_level own,
                               const char *accepted, struct complaint *complaint)
{
	if (!enrol_request_needs_consent(request, own))
		return ERR_OK;

	const struct lower_level lower = { *request->name ? request->name : "the other token",
		                           enrol_request_name_level(request),
		                           domain_level_name(own) };
	return accept_level_confirm(accepted, &lower, complaint);
}

enum err sponsor_refuse_revoked(const char *name, Craton__Revocation revocation,
                                struct complaint *complaint)
{
	if (revocation == CRATON__REVOCATION__NOT_REVOKED)
		return ERR_OK;
	return complain(complaint, ERR_REFUSED,
	                "the certificate of %s is revoked. Its host needs a new key and a new "
	                "certificate; if it has these already, "
	                "run: craton certificate record FILE",
	                name);
}

static enum err wrap_keys(const struct token_config *token, const struct secret *so_pin,
                          const struct enrol_request *request, struct buf *wrapped,
                          struct complaint *complaint)
{
	return domain_admit_id(token, so_pin, token->preferred_domain, request->transport_key,
	                       request->transport_key_size, request->takes_pair, wrapped,
	                       complaint);
}

enum err sponsor_answer(const struct token_config *token, const struct secret *so_pin,
                        struct tls *tls, const struct enrol_request *request, struct buf *out,
                        struct complaint *complaint)
{
	struct buf wrapped;
	buf_init(&wrapped, ENROL_TEXT_SIZE_MAX);
	enum err err = wrap_keys(token, so_pin, request, &wrapped, complaint);
	if (err == ERR_OK)
		err = enrol_answer_write(tls, request,
		                         &(struct bytes){ wrapped.data, wrapped.size }, out,
		                         complaint);
	buf_finish(&wrapped);
	return err;
}

/* ---- In the worker process. It runs the same program as the node, so structs are sent as raw
 * bytes. */

/* The only message that the worker sends. The wrapped keys follow it. */
struct sponsor_wrap_message {
	enum err err;
	struct complaint complaint;
};

/* Returns ERR_BUSY for an error that may be transient, and ERR_CONFIG for any other. */
static enum err classify_error(enum err err)
{
	bool may_pass = err == ERR_BUSY || err == ERR_TOKEN || err == ERR_CLOSED ||
	                err == ERR_TIMEOUT;
	return err == ERR_OK ? ERR_OK : may_pass ? ERR_BUSY : ERR_CONFIG;
}

/* Logs in with the administrator's PIN as a separate step, so that the failure of another step is
 * not taken for a wrong PIN (node/config/so_pin_guard.h). A token may report a wrong PIN with any
 * code, so every failed login leaves the guard set. The exception is ERR_BUSY, which means that the
 * token has refused the login because of another session. */
static enum err try_given_pin(const struct token_config *token, const struct secret *so_pin,
                              const char *state_folder, struct complaint *complaint)
{
	struct ceremony ceremony;
	if (ceremony_begin(token, so_pin, &ceremony, complaint) != ERR_OK)
		return ERR_BUSY;

	/* The node's own PIN goes first, so that a token which fails at every login sets no guard.
	 */
	enum err err = so_pin ? classify_error(ceremony_be_user(&ceremony, complaint)) : ERR_OK;
	if (err == ERR_OK)
		err = so_pin_guard_set(state_folder, complaint);
	if (err == ERR_OK) {
		err = ceremony_be_maker(&ceremony, complaint);
		bool may_be_wrong = err != ERR_OK && err != ERR_BUSY;
		if (may_be_wrong || so_pin_guard_allow(state_folder, complaint) != ERR_OK)
			err = ERR_REFUSED;
	}

	ceremony_end(&ceremony);
	return err;
}

/* Wraps the domain keys, or only verifies the PINs if `request` is NULL. Returns ERR_BUSY for an
 * error that may be transient. The node then closes its own sessions and runs the worker again with
 * the same PIN. So a wrong PIN must never give ERR_BUSY, or the token would count it twice. */
static enum err use_token(const struct token_config *token, const struct secret *so_pin,
                          const struct enrol_request *request, struct buf *wrapped,
                          struct complaint *complaint)
{
	if (domain_try_token(token, complaint) != ERR_OK)
		return ERR_BUSY;

	enum err err = request ? wrap_keys(token, so_pin, request, wrapped, complaint)
	                       : domain_verify_pins(token, so_pin, complaint);
	return classify_error(err);
}

static enum err serve_job(struct cursor job, struct buf *wrapped,
                          struct sponsor_wrap_message *result)
{
	struct complaint *complaint = &result->complaint;
	struct token_config token;
	struct enrol_request request;
	size_t so_pin_size;

	enum err err = cursor_u8(&job) == CRYPTO_POLICY_HOST ? digest_follow_host(complaint)
	                                                     : ERR_OK;
	const char *state_folder = worker_read_text(&job);
	struct secret *pin = worker_read_token(&job, &token);
	const uint8_t *so_pin_data = cursor_block(&job, &so_pin_size);
	struct secret *so_pin = so_pin_size ? secret_create(so_pin_data, so_pin_size) : NULL;
	bool has_request = job.size == sizeof request;
	if (has_request)
		memcpy(&request, job.data, sizeof request);

	if (err == ERR_OK && (job.failed || (so_pin_size && !so_pin)))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK)
		err = try_given_pin(&token, so_pin, state_folder, complaint);
	if (err == ERR_OK)
		err = use_token(&token, so_pin, has_request ? &request : NULL, wrapped, complaint);

	secret_destroy(so_pin);
	secret_destroy(pin);
	return err;
}

bool sponsor_is_worker(int argc, char *const argv[])
{
	return argc == 2 && strcmp(argv[1], WORKER_VERB) == 0;
}

int sponsor_worker_main(void)
{
	struct sponsor_wrap_message result = { .err = ERR_OK };
	struct buf job, message;
	prctl(PR_SET_NAME, "cratond-wrap");
	log_to_stderr(LOG_WARN_LINE);

	buf_init(&job, WORKER_MESSAGE_SIZE_MAX);
	buf_init(&message, WORKER_MESSAGE_SIZE_MAX);

	bool is_attached = worker_attach(&job) == ERR_OK && buf_extend(&message, sizeof result);
	if (is_attached) {
		result.err = serve_job(cursor_over(job.data, job.size), &message, &result);
		memcpy(message.data, &result, sizeof result);
		worker_send(TOKEN_WORK_LONG, message.data, message.size);
	}

	buf_finish(&job);
	buf_finish(&message);
	return is_attached ? EX_OK : EX_USAGE;
}

/* ---- In the node */

struct wrap_job {
	const struct node_config *config;
	const struct secret *pin;
	struct bytes so_pin;
	const struct enrol_request *request;

	/* The id of the cluster's domain, which is its set of wrapping keys. The token may hold the
	 * keys of older and newer domains too. */
	const uint8_t *domain;

	bool has_result;
	struct sponsor_wrap_message result;
	struct buf wrapped;
};

static void write_job(void *context, struct buf *out)
{
	const struct wrap_job *job = context;
	struct token_config token = node_config_token(job->config, job->pin);
	token.preferred_domain = job->domain;

	buf_add_u8(out, (uint8_t)job->config->crypto_policy);
	worker_write_text(job->config->state_folder, out);
	worker_write_token(&token, out);
	buf_add_block(out, job->so_pin.data, job->so_pin.size);
	if (job->request)
		buf_add(out, job->request, sizeof *job->request);
}

static void receive_result(void *context, struct cursor message)
{
	struct wrap_job *job = context;
	const uint8_t *result = cursor_bytes(&message, sizeof job->result);
	if (!result)
		return;

	memcpy(&job->result, result, sizeof job->result);
	buf_reset(&job->wrapped);
	buf_add(&job->wrapped, message.data, message.size);
	job->has_result = !job->wrapped.failed;
}

static enum err run_worker(struct wrap_job *job, deadline_ms deadline, struct complaint *complaint)
{
	const struct worker_job worker = {
		.arguments = (char *[]){ "cratond", WORKER_VERB, NULL },
		.write_request = write_job,
		.limits_ms[TOKEN_WORK_LONG] = (int64_t)deadline_left(deadline) + 1,
		.receive = receive_result,
		.context = job,
	};
	struct worker_end end;

	job->has_result = false;
	enum err err = worker_run(&worker, &end, complaint);
	if (err != ERR_OK)
		return err;

	if (job->has_result)
		return job->result.err == ERR_OK ? ERR_OK
		                                 : complain(complaint, job->result.err, "%s",
		                                            job->result.complaint.text);

	if (end.outcome == WORKER_HUNG)
		return complain(complaint, ERR_TIMEOUT, "the token did not wrap the keys in time");
	return complain(complaint, ERR_IO, "the process that wraps the keys ended with %s",
	                end.text);
}

/* Runs the worker while the node keeps using its token. If the worker finds the token busy, the
 * node closes the token, lends it to the worker, and runs the job again. */
static enum err run_job(struct node *node, struct wrap_job *job, deadline_ms deadline,
                        struct complaint *complaint)
{
	token_begin_use(node->token, TOKEN_USE_LONG, 0);
	enum err err = run_worker(job, deadline, complaint);
	token_end_use(node->token, TOKEN_USE_LONG);
	if (err != ERR_BUSY || health_lend(node->health, deadline) != ERR_OK)
		return err;

	err = run_worker(job, deadline, complaint);
	health_take_back(node->health);
	return err;
}

static enum err run_guarded_job(struct node *node, struct wrap_job *job, deadline_ms deadline,
                                struct complaint *complaint)
{
	enum err err = so_pin_guard_begin(node, complaint);
	if (err != ERR_OK)
		return err;

	err = run_job(node, job, deadline, complaint);

	/* ERR_REFUSED keeps the `craton` command from trying the same PIN on another member. */
	return so_pin_guard_end(node, complaint) ? ERR_REFUSED : err;
}

/* Chooses the user PIN for the worker. At the protection level `trusted`, the administrator has
 * given the SO PIN, and the worker gets the user PIN that the node uses. At a lower level, the
 * `given` PIN is the user PIN. */
static enum err choose_user_pin(const struct node *node, const struct bytes *given,
                                struct secret **out, struct complaint *complaint)
{
	if (domain_level(node->domain) != DOMAIN_TRUSTED) {
		*out = secret_create(given->data, given->size);
		return *out ? ERR_OK : complain(complaint, ERR_NO_MEMORY, "out of memory");
	}

	enum err err = node_load_token_pin(node->config, out, complaint);
	struct secret *in_use = err == ERR_OK ? pin_watch_copy_new_pin(node->pin_watch, *out)
	                                      : NULL;
	if (in_use) {
		secret_destroy(*out);
		*out = in_use;
	}
	return err;
}

enum err sponsor_answer_by_worker(struct node *node, const struct enrol_request *request,
                                  const struct sponsor_terms *terms, struct buf *out,
                                  struct complaint *complaint)
{
	enum domain_level level = domain_level(node->domain);
	struct secret *pin = NULL;
	if (!terms->pin.size || terms->pin.size > PIN_SIZE_MAX)
		return complain(complaint, ERR_CONFIG,
		                "the PIN of this node's token must have 1 to %d bytes",
		                PIN_SIZE_MAX);

	enum err err = request ? sponsor_confirm_level(request, level, terms->accept_level,
	                                               complaint)
	                       : ERR_OK;
	if (err == ERR_OK)
		err = choose_user_pin(node, &terms->pin, &pin, complaint);
	if (err != ERR_OK)
		return err;

	struct wrap_job job = { .config = node->config,
		                .pin = pin,
		                .so_pin = { terms->pin.data,
		                            level == DOMAIN_TRUSTED ? terms->pin.size : 0 },
		                .request = request,
		                .domain = domain_id(node->domain) };
	buf_init(&job.wrapped, ENROL_TEXT_SIZE_MAX);

	err = run_guarded_job(node, &job, terms->deadline, complaint);
	if (err == ERR_OK && request)
		err = enrol_answer_write(node->tls, request,
		                         &(struct bytes){ job.wrapped.data, job.wrapped.size }, out,
		                         complaint);

	buf_finish(&job.wrapped);
	secret_destroy(pin);
	return err;
}
