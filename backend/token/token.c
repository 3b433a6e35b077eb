#include "backend/token/token_private.h"
#include "common/base/log/log.h"
#include "common/base/wait.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

CK_FUNCTION_LIST *token_functions(struct token *token)
{
	return token->module.p11;
}

const struct module *token_module(const struct token *token)
{
	return &token->module;
}

struct traits token_traits(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	struct traits traits = token->module.traits;
	pthread_mutex_unlock(&token->lock);
	return traits;
}

CK_TOKEN_INFO token_info(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	CK_TOKEN_INFO info = token->module.info;
	pthread_mutex_unlock(&token->lock);
	return info;
}

bool token_is_hardware(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	bool is_hardware = token->module.is_hardware;
	pthread_mutex_unlock(&token->lock);
	return is_hardware;
}

CK_SLOT_ID token_slot(const struct token *token)
{
	return token->module.slot;
}

uint64_t token_generation(const struct token *token)
{
	return atomic_load_explicit(&token->generation, memory_order_acquire);
}

static struct token *token_create(const struct token_config *config)
{
	struct token *token = calloc(1, sizeof *token);
	if (!token)
		return NULL;

	pthread_mutex_init(&token->lock, NULL);
	pthread_cond_init(&token->returned, NULL);
	pthread_cond_init(&token->keeper_left, NULL);
	pthread_cond_init(&token->left, NULL);
	pthread_cond_init(&token->pause_changed, NULL);

	token->is_shut = true;
	token->sessions_max = config->sessions_max ? config->sessions_max : TOKEN_SESSIONS_DEFAULT;
	token->lease_max = token->sessions_max;
	if (config->may_grow && token->sessions_max < TOKEN_SESSIONS_GROWN)
		token->lease_max = TOKEN_SESSIONS_GROWN;
	token->leases = calloc(token->lease_max, sizeof *token->leases);
	pool_reset_locked(token);

	token->path = strdup(config->module ? config->module : "");
	token->entry_point = strdup(config->entry_point ? config->entry_point : "");
	token->uri = strdup(config->uri ? config->uri : "");
	token->init_arguments = strdup(config->init_arguments ? config->init_arguments : "");
	token->pin = config->pin ? secret_copy(config->pin) : NULL;

	if (token->leases && token->path && token->entry_point && token->uri &&
	    token->init_arguments && (token->pin || !config->pin))
		return token;

	token_close(token);
	return NULL;
}

enum err token_load(const struct token_config *config, struct token **out,
                    struct complaint *complaint)
{
	struct token *token = token_create(config);
	if (!token) {
		complaint_set(complaint, "no memory to open a token");
		return ERR_NO_MEMORY;
	}

	token->module = (struct module){
		.path = token->path,
		.entry_point = token->entry_point,
		.uri = token->uri,
		.init_arguments = token->init_arguments,
		.wrap_mechanism = config->wrap_mechanism,
		.has_worked = config->has_worked,
	};

	enum err err = ERR_OK;
	if (!config->has_worked)
		err = module_load_file(&token->module, complaint);
	if (err == ERR_OK)
		*out = token;
	else
		token_close(token);
	return err;
}

enum err token_open(const struct token_config *config, struct token **out,
                    struct complaint *complaint)
{
	struct token *token;
	enum err err = token_load(config, &token, complaint);
	if (err != ERR_OK)
		return err;

	err = token_reopen(token, true, complaint);
	if (err != ERR_OK) {
		token_close(token);
		return err;
	}

	token_admit(token);
	*out = token;
	return ERR_OK;
}

enum err token_set_pin(struct token *token, const struct secret *pin)
{
	assert(token_is_shut(token));
	struct secret *copy = secret_copy(pin);
	if (!copy)
		return ERR_NO_MEMORY;

	secret_destroy(token->pin);
	token->pin = copy;
	token->is_pin_refused = false;
	return ERR_OK;
}

bool token_has_refused_pin(const struct token *token)
{
	return token->is_pin_refused;
}

void token_note_refused_pin(struct token *token)
{
	token->is_pin_refused = true;
}

static void close_lease(struct token *token, struct pool_entry *lease)
{
	assert(lease->state != LEASE_OUT);
	bool is_open = lease->state == LEASE_IDLE || lease->state == LEASE_ASIDE ||
	               lease->state == LEASE_READY;
	if (is_open && !token_is_shut(token))
		token->module.p11->C_CloseSession(lease->session);
}

/* Closes the token's sessions and its module, and frees `token`. A token that is suspended (out of
 * service) may hang, so its sessions are not closed one by one. They end when the module is
 * finalised. */
void token_close(struct token *token)
{
	if (!token)
		return;

	for (size_t i = 0; token->leases && !token->is_single && i < token->lease_count; i++)
		close_lease(token, &token->leases[i]);
	for (size_t i = TOKEN_KEEPERS_MAX; i-- > 0;)
		close_lease(token, &token->keepers[i]);
	module_close(&token->module);

	pthread_cond_destroy(&token->returned);
	pthread_cond_destroy(&token->keeper_left);
	pthread_cond_destroy(&token->left);
	pthread_cond_destroy(&token->pause_changed);
	pthread_mutex_destroy(&token->lock);

	secret_destroy(token->pin);
	free(token->leases);
	free(token->path);
	free(token->entry_point);
	free(token->uri);
	free(token->init_arguments);
	free(token);
}

/* ---- reopening */

CK_SESSION_HANDLE token_keeper(struct token *token)
{
	return token->keepers[0].session;
}

static bool is_left_locked(const struct token *token)
{
	bool is_left = true;
	for (size_t i = 0; is_left && i < TOKEN_KEEPERS_MAX; i++)
		is_left = token->keepers[i].state != LEASE_OUT;
	for (size_t i = 0; is_left && i < token->lease_count; i++)
		is_left = token->leases[i].state != LEASE_OUT;
	return is_left;
}

bool token_is_left(struct token *token, deadline_ms deadline)
{
	bool is_left;
	pthread_mutex_lock(&token->lock);
	for (;;) {
		is_left = is_left_locked(token) && token->service.state != LEASE_OUT;
		if (is_left || deadline_passed(deadline))
			break;
		wait_until(&token->left, &token->lock, deadline);
	}
	pthread_mutex_unlock(&token->lock);
	return is_left;
}

CK_RV token_recognize(struct token *token)
{
	CK_TOKEN_INFO now;
	return module_recognize(&token->module, &now);
}

/* Forgets all sessions, without closing them, and increments token->generation. Sessions that were
 * set aside for unfinished operations can then no longer be resumed. Returns false, and changes
 * nothing, while a session is borrowed. */
static bool forget_sessions(struct token *token)
{
	pthread_mutex_lock(&token->lock);
	bool is_left = is_left_locked(token);
	if (is_left) {
		atomic_fetch_add(&token->generation, 1);
		for (size_t i = 0; i < token->lease_count; i++)
			token->leases[i] = (struct pool_entry){ .state = LEASE_CLOSED };
		for (size_t i = 0; i < TOKEN_KEEPERS_MAX; i++)
			token->keepers[i] = (struct pool_entry){ .state = LEASE_CLOSED };
	}
	pthread_mutex_unlock(&token->lock);
	return is_left;
}

/* Sets up an empty pool, whose sessions are opened on demand. `keeper` is the permanent session
 * that holds the login. If the token is used through a single session, `keeper` is also the pool's
 * only session. */
static void share_out(struct token *token, CK_SESSION_HANDLE keeper, const struct traits *traits)
{
	pthread_mutex_lock(&token->lock);
	token->module.traits = *traits;
	token->keepers[0] = (struct pool_entry){ .state = LEASE_IDLE, .session = keeper };
	token->is_single = !token->module.traits.shares_objects;
	token->depth = (struct call_depth){ .inside = token->depth.inside };
	pool_reset_locked(token);

	if (token->is_single)
		token->leases[0] = token->keepers[0];
	pthread_mutex_unlock(&token->lock);

	if (token->is_single)
		log_info("backend",
		         "using a single token session reason=\"the token allows only "
		         "one, or its sessions do not share session objects or the login\"");
}

/* Opens the first permanent session, logs in on it, and finds the token's traits. */
static enum err open_keeper(struct token *token, struct complaint *complaint)
{
	CK_SESSION_HANDLE keeper;
	struct traits traits;
	if (token->is_pin_refused)
		return complain(complaint, ERR_CONFIG,
		                "the token's user PIN was refused%s, and won't be tried again "
		                "before the node is restarted",
		                secret_name_origin(token->pin).text);

	enum err err = module_session(&token->module, &keeper, complaint);
	if (err != ERR_OK)
		return err;

	err = module_login(&token->module, keeper, CKU_USER, token->pin, complaint);
	token->is_pin_refused = err == ERR_CONFIG;
	if (err == ERR_OK)
		err = traits_find(&token->module, keeper, token->module.wrap_mechanism, &traits,
		                  complaint);
	if (err != ERR_OK) {
		token->module.p11->C_CloseSession(keeper);
		return err;
	}

	share_out(token, keeper, &traits);
	return ERR_OK;
}

/* Copies the module's state after a restart or stop into the token. A module that was loaded stays
 * loaded. No thread is calling the token now, but the lock is needed because other threads read
 * these fields. */
static void take_over(struct token *token, const struct module *now)
{
	pthread_mutex_lock(&token->lock);

	/* token_functions reads this pointer without the lock, so it is written only once, when the
	 * module is first loaded. */
	if (token->module.p11 != now->p11)
		token->module.p11 = now->p11;
	token->module.standard = now->standard;
	token->module.p11_3_2 = now->p11_3_2;
	memcpy(token->module.files, now->files, sizeof now->files);
	token->module.slot = now->slot;
	token->module.info = now->info;
	token->module.is_hardware = now->is_hardware;
	token->module.is_started = now->is_started;
	token->module.is_known = now->is_known;
	pthread_mutex_unlock(&token->lock);
}

static enum err restart(struct token *token, struct complaint *complaint)
{
	struct module module = token->module;

	/* C_Initialize counts as long work, because it may search for devices. */
	token_service_begin(token, TOKEN_WORK_LONG);
	enum err err = ERR_OK;
	if (!module_is_loaded(&module))
		err = module_load_file(&module, complaint);
	if (err == ERR_OK)
		err = module_restart(&module, complaint);
	token_service_end(token);

	token_service_begin(token, TOKEN_WORK_SHORT);
	if (err == ERR_OK)
		err = module_choose(&module, complaint);
	token_service_end(token);

	if (err != ERR_OK)
		module.info = token->module.info;
	take_over(token, &module);
	return err;
}

/* Closes all sessions without restarting the module, if the same token is still in the slot. The
 * result of C_CloseAllSessions is ignored, because the old sessions are never used again. */
static enum err close_sessions(struct token *token, struct complaint *complaint)
{
	CK_TOKEN_INFO now;
	CK_RV rv = module_recognize(&token->module, &now);
	if (rv != CKR_OK)
		return module_complain(&token->module, complaint, "it is not in its slot any more",
		                       rv);

	pthread_mutex_lock(&token->lock);
	token->module.info = now;
	pthread_mutex_unlock(&token->lock);

	token->module.p11->C_CloseAllSessions(token->module.slot);
	return ERR_OK;
}

enum err token_stop(struct token *token)
{
	assert(token_is_shut(token));
	if (!forget_sessions(token))
		return ERR_BUSY;

	struct module module = token->module;
	token_service_begin(token, TOKEN_WORK_LONG);
	module_stop(&module);
	token_service_end(token);

	take_over(token, &module);
	return ERR_OK;
}

enum err token_reopen(struct token *token, bool anew, struct complaint *complaint)
{
	assert(token_is_shut(token));
	if (!forget_sessions(token))
		return complain(complaint, ERR_BUSY, "calls into the token are still running");

	enum err err = ERR_OK;
	if (anew || !token->module.is_started)
		err = restart(token, complaint);
	if (err != ERR_OK)
		return err;

	token_service_begin(token, TOKEN_WORK_SHORT);
	if (!anew)
		err = close_sessions(token, complaint);
	if (err == ERR_OK)
		err = open_keeper(token, complaint);
	token_service_end(token);
	return err;
}
