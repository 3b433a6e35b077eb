#include "backend/second/environment.h"
#include "backend/second/second_private.h"
#include "common/base/log/log.h"
#include "common/base/thread_name.h"
#include "common/base/wait.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- In service or out of it */

void second_token_explain(struct second_token *token, struct complaint *out)
{
	pthread_mutex_lock(&token->lock);
	*out = token->trouble;
	pthread_mutex_unlock(&token->lock);
}

static void notify_owner(const struct second_token *token)
{
	if (token->config.changed)
		token->config.changed(token->config.context);
}

void second_token_report(struct second_token *token)
{
	pthread_mutex_lock(&token->lock);
	struct complaint trouble = token->trouble;
	bool is_new = !token->is_stopping && strcmp(trouble.text, token->reported.text) != 0;
	token->reported = trouble;
	pthread_mutex_unlock(&token->lock);
	if (!is_new)
		return;

	if (!token->is_for_command)
		log_warn("backend", "second token out of service reason=\"%s\"", trouble.text);
	notify_owner(token);
}

static void end_trouble_locked(struct second_token *token)
{
	*token->trouble.text = *token->reported.text = '\0';
	if (!token->is_for_command)
		log_info("backend", "second token in service sessions=%zu", token->pool.count);
}

static void count_attempt_locked(struct second_token *token, enum err err)
{
	token->attempts++;
	token->attempt_err = err;
	token->is_awaited = false;
	pthread_cond_broadcast(&token->changed);
}

void second_token_begin_service(struct second_token *token, const int *fds, size_t count,
                                const struct source_description *description)
{
	pthread_mutex_lock(&token->lock);
	free(token->description.mechanisms);
	token->description = *description;

	channel_pool_open(&token->pool, fds, count);
	token_recovery_note(&token->recovery, RECOVERY_OPENED, clock_ms());
	bool is_stopping = token->is_stopping;
	if (is_stopping)
		channel_pool_close(&token->pool);
	else if (!token->recovery.failures)
		end_trouble_locked(token);
	count_attempt_locked(token, ERR_OK);
	pthread_mutex_unlock(&token->lock);

	if (!is_stopping)
		notify_owner(token);
}

/* Takes the token out of service for the reason `why`. `generation` identifies the child process
 * that the caller has used. Returns false, and does nothing, if that process is already out of
 * service. */
static bool end_generation_locked(struct second_token *token, uint64_t generation, const char *why)
{
	if (channel_pool_check(&token->pool, generation) != CKR_OK)
		return false;

	complaint_set(&token->trouble, "%s", why);
	channel_pool_close(&token->pool);
	return true;
}

void second_token_restart(struct second_token *token, uint64_t generation, const char *why)
{
	pthread_mutex_lock(&token->lock);
	if (end_generation_locked(token, generation, why))
		token_recovery_note(&token->recovery, RECOVERY_FAILED, clock_ms());
	pthread_mutex_unlock(&token->lock);
}

void second_token_close_if_due(struct second_token *token)
{
	pthread_mutex_lock(&token->lock);
	struct recovery_plan plan = token_recovery_plan(&token->recovery);
	if (token->pool.generation && plan.step != RECOVERY_TEST && deadline_passed(plan.at_ms))
		channel_pool_close(&token->pool);
	pthread_mutex_unlock(&token->lock);
}

void second_token_fail(struct second_token *token, uint64_t generation, CK_RV rv)
{
	pthread_mutex_lock(&token->lock);
	if (channel_pool_check(&token->pool, generation) == CKR_OK) {
		token->trouble = second_describe_code(rv);
		token_recovery_note(&token->recovery, RECOVERY_FAILED, clock_ms());
	}
	pthread_mutex_unlock(&token->lock);

	second_token_close_if_due(token);
}

void second_token_reload(struct second_token *token, uint64_t generation, const char *why)
{
	pthread_mutex_lock(&token->lock);
	end_generation_locked(token, generation, why);
	pthread_mutex_unlock(&token->lock);
}

void second_token_suspect(struct second_token *token)
{
	pthread_mutex_lock(&token->lock);
	token_recovery_note(&token->recovery, RECOVERY_SUSPECTED, clock_ms());
	pthread_mutex_unlock(&token->lock);
}

void second_token_confirm(struct second_token *token, uint64_t generation)
{
	pthread_mutex_lock(&token->lock);
	if (channel_pool_check(&token->pool, generation) == CKR_OK) {
		if (token->recovery.failures)
			end_trouble_locked(token);
		token_recovery_note(&token->recovery, RECOVERY_PASSED, clock_ms());
	}
	pthread_mutex_unlock(&token->lock);
}

struct token_recovery second_token_get_recovery(struct second_token *token)
{
	pthread_mutex_lock(&token->lock);
	struct token_recovery recovery = token->recovery;
	pthread_mutex_unlock(&token->lock);
	return recovery;
}

void second_token_refresh(struct second_token *token)
{
	second_token_check(token, SECOND_CHECK_DEVICE);

	deadline_ms deadline = deadline_in(token->config.answer_limit_ms);
	pthread_mutex_lock(&token->lock);
	if (!token->pool.generation && !token->is_for_command) {
		uint64_t attempts = token->attempts;
		token->is_awaited = true;
		pthread_cond_broadcast(&token->changed);

		while (token->attempts == attempts && !token->is_stopping &&
		       !deadline_passed(deadline))
			wait_until(&token->changed, &token->lock, deadline);
	}
	pthread_mutex_unlock(&token->lock);
}

/* ---- The thread */

static void run_attempt(struct second_token *token)
{
	struct complaint why = { "" };
	enum err err = second_supervise_child(token, &why);

	pthread_mutex_lock(&token->lock);
	if (*why.text)
		token->trouble = why;
	if (err != ERR_OK) {
		token_recovery_note(&token->recovery, RECOVERY_FAILED, clock_ms());
		count_attempt_locked(token, err);
	}
	pthread_mutex_unlock(&token->lock);

	second_token_report(token);
}

/* Waits until the next attempt to open the token is due, or another thread asks for one. There is
 * no wait if the token has not failed, but was closed only so that its module lists the objects
 * again. */
static void await_next_attempt(struct second_token *token)
{
	pthread_mutex_lock(&token->lock);
	deadline_ms deadline = token_recovery_plan(&token->recovery).at_ms;
	while (token->recovery.needs_step && !token->is_stopping && !token->is_awaited &&
	       !deadline_passed(deadline))
		wait_until(&token->changed, &token->lock, deadline);
	pthread_mutex_unlock(&token->lock);
}

/* The token's thread, which starts a new child process whenever the previous one has ended. The
 * kernel kills the child when this thread ends, which also happens when the node restarts itself
 * with execve. */
static void *keep_token_open(void *argument)
{
	struct second_token *token = argument;
	thread_set_name("second-token");

	while (!token->is_stopping) {
		run_attempt(token);
		if (token->is_for_command)
			break;
		await_next_attempt(token);
	}
	return NULL;
}

/* ---- Creating and destroying */

/* Copies the settings into `token`. The strings are written to token->texts and read back from
 * there. The PIN is copied separately, into locked memory. */
static bool copy_config(struct second_token *token, const struct second_token_config *config)
{
	struct token_config settings = config->token;
	settings.pin = NULL;
	if (settings.sessions_max == 0)
		settings.sessions_max = 1;
	assert(settings.sessions_max <= WORKER_FDS_MAX);

	buf_init(&token->texts, WORKER_MESSAGE_SIZE_MAX);
	worker_write_token(&settings, &token->texts);
	worker_write_text(config->pin_file, &token->texts);
	worker_write_text(config->refusal_file, &token->texts);
	token->environment = second_environment_create(config->environment);
	if (token->texts.failed || !token->environment)
		return false;

	struct cursor texts = cursor_over(token->texts.data, token->texts.size);
	token->config = *config;
	token->config.environment = NULL;
	worker_read_token(&texts, &token->config.token);
	token->config.pin_file = worker_read_text(&texts);
	token->config.refusal_file = worker_read_text(&texts);

	if (!config->token.pin)
		return true;

	token->pin = secret_copy(config->token.pin);
	token->config.token.pin = token->pin;
	return token->pin != NULL;
}

static struct second_token *start_token(const struct second_token_config *config,
                                        bool is_for_command)
{
	struct second_token *token = calloc(1, sizeof *token);
	if (!token)
		return NULL;

	token->source = (struct key_source){ &second_source_ops, &token->pool.progress };
	token->is_for_command = is_for_command;
	token->recovery.first_step = RECOVERY_NEW_PROCESS;
	channel_pool_init(&token->pool, config->answer_limit_ms);
	pthread_mutex_init(&token->lock, NULL);
	pthread_cond_init(&token->changed, NULL);
	complaint_set(&token->trouble, "the second token is being opened");

	if (copy_config(token, config))
		token->has_thread = pthread_create(&token->thread, NULL, keep_token_open, token) ==
		                    0;
	if (token->has_thread)
		return token;

	second_token_destroy(token);
	return NULL;
}

struct second_token *second_token_create(const struct second_token_config *config)
{
	assert(config->refusal_file);
	return start_token(config, false);
}

enum err second_token_open(const struct second_token_config *config, struct second_token **out,
                           struct complaint *complaint)
{
	struct second_token *token = start_token(config, true);
	if (!token)
		return complain(complaint, ERR_NO_MEMORY, "no memory to open the second token");

	pthread_mutex_lock(&token->lock);
	while (!token->attempts)
		pthread_cond_wait(&token->changed, &token->lock);
	enum err err = token->attempt_err;
	if (err != ERR_OK)
		complaint_set(complaint, "%s", token->trouble.text);
	pthread_mutex_unlock(&token->lock);

	if (err == ERR_OK)
		*out = token;
	else
		second_token_destroy(token);
	return err;
}

struct key_source *second_token_source(struct second_token *token)
{
	return &token->source;
}

void second_token_stop(struct second_token *token)
{
	if (!token || !token->has_thread)
		return;

	pthread_mutex_lock(&token->lock);
	token->is_stopping = true;
	complaint_set(&token->trouble, "the node is stopping");
	channel_pool_close(&token->pool);
	pthread_cond_broadcast(&token->changed);
	pthread_mutex_unlock(&token->lock);

	pthread_join(token->thread, NULL);
	token->has_thread = false;
}

void second_token_destroy(struct second_token *token)
{
	if (!token)
		return;

	second_token_stop(token);
	pthread_cond_destroy(&token->changed);
	pthread_mutex_destroy(&token->lock);
	channel_pool_finish(&token->pool);

	free(token->description.mechanisms);
	second_environment_destroy(token->environment);
	secret_destroy(token->pin);
	buf_finish(&token->texts);
	free(token);
}
