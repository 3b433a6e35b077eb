#include "backend/domain/domain.h"
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_private.h"
#include "backend/domain/ceremony.h"
#include "backend/domain/domain_search.h"
#include "backend/domain/mac_sessions.h"
#include "backend/token/answer.h"
#include "backend/token/token_private.h"
#include "common/base/secret.h"
#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct domain {
	struct token *token;
	struct background *background;
	struct new_keys *new_keys;
	struct mac_sessions *mac_sessions;
	pthread_mutex_t lock;
	_Atomic enum domain_level level;
	_Atomic unsigned number, other_count;
	_Atomic bool is_trusted, checks_results;

	/* The handles in `keys` and `pair` are valid only until the token is restarted, that is,
	 * while token_generation equals the field `generation`. */
	struct domain_keys keys;  /* guarded by lock */
	struct domain_pair pair;  /* guarded by lock */
	struct exposure exposure; /* guarded by lock */

	_Atomic unsigned disclosure_flags;
	_Atomic bool has_pair, is_pair_refused, is_pair_unique;
	_Atomic int64_t pair_id;
	uint64_t generation;
	uint8_t id[DOMAIN_ID_SIZE]; /* written only before is_known is set */
	struct secret *ticket_key;  /* written only before is_known is set */
	_Atomic bool is_known;
	_Atomic unsigned held_allowed, held_made;
	_Atomic unsigned wrong_results;

	/* The token's abilities that the node has observed, indexed by enum observation. Each
	 * element holds 2 * token_generation at the time of the observation, plus 1 if the token
	 * had the ability. A restart of the token changes its generation, and so invalidates all
	 * elements. */
	_Atomic uint64_t observations[OBSERVATION_COUNT];

	/* Only the thread that finds the keys uses these fields. */
	struct domain_list list;
	uint8_t preferred_id[DOMAIN_ID_SIZE];
	bool may_choose, has_preferred_id;
};

struct token *domain_token(struct domain *domain)
{
	return domain->token;
}

enum domain_level domain_level(const struct domain *domain)
{
	return domain->level;
}

bool domain_is_trusted(const struct domain *domain)
{
	return domain->is_trusted;
}

struct new_keys *domain_new_keys(struct domain *domain)
{
	return domain->new_keys;
}

struct background *domain_background(struct domain *domain)
{
	return domain->background;
}

struct mac_sessions *domain_mac_sessions(struct domain *domain)
{
	return domain->mac_sessions;
}

void domain_use_spare_sessions(struct domain *domain, size_t sessions_max)
{
	mac_sessions_set_limit(domain->mac_sessions, sessions_max / 4);
	background_set_limit(domain->background, sessions_max / 2);
}

void domain_set_checking(struct domain *domain, bool checks_results)
{
	domain->checks_results = checks_results;
}

bool domain_checks_results(const struct domain *domain)
{
	return domain->checks_results;
}

void domain_prepare_macs(struct domain *domain)
{
	mac_sessions_refill(domain->mac_sessions);
}

void domain_observe(struct domain *domain, enum observation what, bool is_true)
{
	domain->observations[what] = token_generation(domain->token) * 2 + is_true;
}

bool domain_has_observed(const struct domain *domain, enum observation what, bool is_true)
{
	return domain->observations[what] == token_generation(domain->token) * 2 + is_true;
}

void domain_note_wrong_result(struct domain *domain)
{
	domain->wrong_results++;
}

unsigned domain_take_wrong_results(struct domain *domain)
{
	return atomic_exchange(&domain->wrong_results, 0);
}

void domain_set_held(struct domain *domain, unsigned allowed, unsigned made)
{
	domain->held_allowed = allowed;
	domain->held_made = made;
}

unsigned domain_held_allowed(const struct domain *domain)
{
	return domain->held_allowed;
}

unsigned domain_held_made(const struct domain *domain)
{
	return domain->held_made;
}

const uint8_t *domain_id(const struct domain *domain)
{
	return domain->id;
}

const struct secret *domain_ticket_key(const struct domain *domain)
{
	return domain->is_known ? domain->ticket_key : NULL;
}

static void set_handles(struct domain *domain, const struct domain_keys *keys,
                        const struct domain_pair *pair, uint64_t generation)
{
	pthread_mutex_lock(&domain->lock);
	domain->keys = *keys;
	domain->pair = *pair;
	domain->has_pair = pair->private_half;
	domain->generation = generation;
	pthread_mutex_unlock(&domain->lock);
}

/* Searches for the domain keys and the RSA pair again if the token has been restarted since the
 * last search, because a restart invalidates their handles. */
static CK_RV find_handles(struct domain *domain, CK_SESSION_HANDLE session)
{
	const struct module *module = token_module(domain->token);
	struct domain_keys keys;
	struct domain_pair pair;

	pthread_mutex_lock(&domain->lock);
	uint64_t generation = token_generation(domain->token);
	bool is_known = domain->generation == generation;
	pthread_mutex_unlock(&domain->lock);
	if (is_known)
		return CKR_OK;

	if (domain_keys_find_at(module, session, domain->level, domain->number, &keys, NULL) !=
	    ERR_OK)
		return CKR_DEVICE_ERROR;
	if (domain_pair_find(module, session, domain->level, domain->number, &pair) != CKR_OK)
		return CKR_DEVICE_ERROR;

	set_handles(domain, &keys, &pair, generation);
	return CKR_OK;
}

CK_RV domain_key_handle(struct domain *domain, CK_SESSION_HANDLE session, enum domain_key which,
                        CK_OBJECT_HANDLE *out)
{
	CK_RV rv = find_handles(domain, session);

	pthread_mutex_lock(&domain->lock);
	*out = domain->keys.key[which];
	pthread_mutex_unlock(&domain->lock);
	return rv;
}

CK_RV domain_pair_handles(struct domain *domain, CK_SESSION_HANDLE session, struct domain_pair *out)
{
	CK_RV rv = find_handles(domain, session);

	pthread_mutex_lock(&domain->lock);
	*out = domain->pair;
	pthread_mutex_unlock(&domain->lock);
	return rv;
}

bool domain_has_pair(const struct domain *domain)
{
	return domain->has_pair;
}

void domain_allow_pair(struct domain *domain, bool is_allowed)
{
	domain->is_pair_refused = !is_allowed;
}

int64_t domain_pair_id(const struct domain *domain)
{
	return domain->pair_id;
}

bool domain_compare_pairs(struct domain *domain, const int64_t *ids, size_t count)
{
	int64_t own = domain->pair_id;
	size_t known = 0, equal = 0;
	for (size_t i = 0; i < count; i++) {
		known += ids[i] > 0;
		equal += ids[i] == own;
	}
	if (!own || !known)
		return false;

	bool was_unique = atomic_exchange(&domain->is_pair_unique, !equal);
	return !equal && !was_unique;
}

bool domain_seals_by_pair(const struct domain *domain)
{
	return domain->has_pair && !domain->is_pair_refused && !domain->is_pair_unique;
}

bool domain_is_known(const struct domain *domain)
{
	return domain->is_known;
}

struct domain *domain_new(struct token *token)
{
	struct domain *domain = calloc(1, sizeof *domain);
	if (!domain)
		return NULL;

	pthread_mutex_init(&domain->lock, NULL);
	domain->token = token;
	domain->disclosure_flags = DISCLOSURE_UNTESTED;
	domain->level = DOMAIN_TRUSTED;

	domain->background = background_create(token);
	domain->new_keys = new_keys_create(token, domain->background);
	domain->mac_sessions = mac_sessions_create(domain);
	if (domain->background && domain->new_keys && domain->mac_sessions)
		return domain;

	domain_close(domain);
	return NULL;
}

/* Returns ERR_REFUSED if domain keys with another id were found earlier, because the cluster's
 * objects are wrapped under those. */
static enum err check_id(const struct domain *domain, const uint8_t id[DOMAIN_ID_SIZE],
                         struct complaint *complaint)
{
	if (domain->is_known && memcmp(id, domain->id, DOMAIN_ID_SIZE) != 0)
		return complain(
			complaint, ERR_REFUSED,
			"the token is in another domain now, or computed wrongly when the node "
			"started: restart the node. If that does not help, stop it, and enrol the "
			"token with `cratond -c FILE domain enroll --new-domain`");
	return ERR_OK;
}

/* Derives the key that authenticates login tickets from the domain's HMAC key. This is needed only
 * when the domain keys are first found. */
static CK_RV make_ticket_key(struct domain *domain, CK_SESSION_HANDLE session,
                             const struct domain_keys *keys)
{
	if (domain->is_known)
		return CKR_OK;

	struct secret *key = secret_create(NULL, SHA256_SIZE);
	CK_RV rv = CKR_HOST_MEMORY;
	if (key)
		rv = domain_keys_mac(token_module(domain->token), session, keys, "ticket", NULL,
		                     key->data);

	secret_destroy(domain->ticket_key); /* an earlier, failed attempt may have left one */
	domain->ticket_key = key;
	return rv;
}

/* Makes `keys` the domain's keys, and reads its id and its RSA pair from the token. The caller has
 * checked the keys with domain_keys_check. After a failure, the domain keeps its former keys. */
static enum err take_keys(struct domain *domain, CK_SESSION_HANDLE session,
                          const struct domain_keys *keys, struct complaint *complaint)
{
	const struct module *module = token_module(domain->token);
	struct domain_pair pair;
	uint8_t id[DOMAIN_ID_SIZE];

	CK_RV rv = domain_keys_id(module, session, keys, id);
	if (rv == CKR_OK)
		rv = make_ticket_key(domain, session, keys);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "its domain key can't sign", rv);

	enum err err = check_id(domain, id, complaint);
	if (err != ERR_OK)
		return err;

	rv = domain_pair_find(module, session, keys->level, keys->number, &pair);
	if (rv != CKR_OK)
		return module_complain(module, complaint, "its objects can't be listed", rv);

	domain->pair_id = domain_pair_read_id(module, session, &pair);
	domain->level = keys->level;
	domain->number = keys->number;
	domain->is_trusted = keys->is_trusted;
	set_handles(domain, keys, &pair, token_generation(domain->token));

	if (!domain->is_known)
		memcpy(domain->id, id, DOMAIN_ID_SIZE);
	domain->is_known = true;
	return ERR_OK;
}

/* Verifies that the token still has the domain keys, and that they give the domain's id. It
 * searches by label, because an old handle may still work in a token that has lost the key. */
static CK_RV probe_keys(struct domain *domain, CK_SESSION_HANDLE session, struct domain_keys *keys)
{
	const struct module *module = token_module(domain->token);
	struct complaint why = { "" };

	enum err err = domain_keys_find_at(module, session, domain->level, domain->number, keys,
	                                   &why);
	if (err != ERR_OK)
		return err == ERR_TOKEN ? CKR_DEVICE_ERROR : CKR_TOKEN_NOT_RECOGNIZED;

	return domain_keys_confirm_id(domain, session, keys);
}

unsigned domain_number(const struct domain *domain)
{
	return domain->number;
}

void domain_prefer(struct domain *domain, const uint8_t *id)
{
	domain->may_choose = true;
	domain->has_preferred_id = id;
	if (id)
		memcpy(domain->preferred_id, id, DOMAIN_ID_SIZE);
}

static const uint8_t *get_wanted_id(const struct domain *domain)
{
	if (domain->is_known)
		return domain->id;
	return domain->has_preferred_id ? domain->preferred_id : NULL;
}

/* Returns true if the node knows which domain to use in a token that holds several. It knows that
 * if domain_prefer has been called, or if it has already found its domain keys. */
static bool may_choose(const struct domain *domain)
{
	return domain->is_known || domain->may_choose;
}

static enum err update_list(struct domain *domain, const struct domain_search *search,
                            struct complaint *complaint)
{
	struct domain_list list;
	enum err err;
	if (may_choose(domain))
		err = domain_search_for(search, get_wanted_id(domain), &list, complaint);
	else
		err = domain_search_quickly(search, &list, complaint);
	if (err != ERR_OK)
		return err;

	domain->list = list;
	domain->other_count = list.count ? (unsigned)list.count - 1 : 0;
	return ERR_OK;
}

void domain_recount_others(struct domain *domain)
{
	struct domain_search search = { token_module(domain->token), 0, domain->token };
	const struct domain_keys own = { .level = domain->level, .number = domain->number };
	if (token_borrow(domain->token, &search.session) != CKR_OK)
		return;

	enum err err = ERR_OK;
	if (!domain_search_confirm(&search, &domain->list, &own))
		err = update_list(domain, &search, NULL);
	token_return(domain->token, search.session, err == ERR_OK ? CKR_OK : CKR_FUNCTION_FAILED);
}

unsigned domain_count_others(const struct domain *domain)
{
	return domain->other_count;
}

static enum err choose_keys(struct domain *domain, CK_SESSION_HANDLE session,
                            struct domain_keys *out, struct complaint *complaint)
{
	if (domain->is_known && probe_keys(domain, session, out) == CKR_OK)
		return ERR_OK;

	const struct domain_search search = { token_module(domain->token), session, domain->token };
	enum err err = update_list(domain, &search, complaint);
	if (err != ERR_OK)
		return err;

	bool may_have_others = domain->other_count || domain->list.is_partial;
	if (may_have_others && !may_choose(domain))
		return complain(complaint, ERR_NOT_YET, "the token may hold several domains");
	return domain_search_choose(&search, &domain->list, get_wanted_id(domain), out, complaint);
}

static enum err find_with(struct domain *domain, CK_SESSION_HANDLE session,
                          struct complaint *complaint)
{
	const struct module *module = token_module(domain->token);
	struct domain_keys keys = { 0 };

	enum err err = choose_keys(domain, session, &keys, complaint);
	if (err == ERR_OK)
		err = domain_keys_check(module, session, &keys, false, complaint);
	if (err == ERR_OK)
		err = take_keys(domain, session, &keys, complaint);
	return err;
}

/* Searches the token for ways to extract protected keys, and stores the result for domain_exposure.
 * `note_progress`, unless NULL, is called with the token before each key is tested. */
static enum err search_exposure(struct domain *domain, CK_SESSION_HANDLE session,
                                void (*note_progress)(void *), struct complaint *complaint)
{
	pthread_mutex_lock(&domain->lock);
	struct domain_keys keys = domain->keys;
	pthread_mutex_unlock(&domain->lock);

	const struct exposure_search search = { token_module(domain->token), session, &keys,
		                                note_progress, domain->token };
	struct exposure exposure = { { "" }, { "" } };
	CK_RV rv = CKR_OK;
	if (keys.level == DOMAIN_TRUSTED)
		rv = exposure_search_token(&search, &exposure);
	if (rv != CKR_OK)
		return module_complain(search.module, complaint,
		                       "its other keys can't be tested against the domain keys",
		                       rv);

	pthread_mutex_lock(&domain->lock);
	domain->exposure = exposure;
	pthread_mutex_unlock(&domain->lock);
	return ERR_OK;
}

enum err domain_search_exposure(struct domain *domain, struct complaint *complaint)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow(domain->token, &session);
	if (rv != CKR_OK)
		return module_complain(token_module(domain->token), complaint,
		                       "no session can be opened", rv);

	enum err err = search_exposure(domain, session, NULL, complaint);
	token_return(domain->token, session, err == ERR_OK ? CKR_OK : CKR_FUNCTION_FAILED);
	return err;
}

struct exposure domain_exposure(struct domain *domain)
{
	pthread_mutex_lock(&domain->lock);
	struct exposure exposure = domain->exposure;
	pthread_mutex_unlock(&domain->lock);
	return exposure;
}

static struct disclosure borrow_and_test(struct domain *domain, unsigned avoided)
{
	pthread_mutex_lock(&domain->lock);
	struct domain_keys keys = domain->keys;
	pthread_mutex_unlock(&domain->lock);

	/* Hang detection times the whole test as a single call, so the session is borrowed with the
	 * long time limit. */
	const struct token_need need = { .work = TOKEN_WORK_LONG };
	struct disclosure_test test = { token_module(domain->token), 0, &keys, avoided };
	CK_RV rv = token_borrow_for(domain->token, &need, &test.session);
	if (rv != CKR_OK)
		return (struct disclosure){ .flags = DISCLOSURE_UNTESTED, .failure = rv };

	struct disclosure disclosure = disclosure_test_run(&test);

	/* CKR_FUNCTION_FAILED makes token_return close the session. That removes the empty object
	 * which SoftHSM leaves for each template that it has refused. */
	token_return(domain->token, test.session, CKR_FUNCTION_FAILED);
	return disclosure;
}

struct disclosure domain_test_disclosure(struct domain *domain, unsigned avoided)
{
	struct disclosure disclosure = { .flags = 0 };
	if (domain->level != DOMAIN_USER)
		disclosure = borrow_and_test(domain, avoided);

	domain->disclosure_flags = disclosure.flags;
	return disclosure;
}

unsigned domain_disclosure_flags(const struct domain *domain)
{
	return domain->disclosure_flags;
}

/* Restarts the timer that detects a hanging token. exposure_search_token calls this function before
 * each key that it tests, so the time limit applies to each key and not to the whole search. */
static void restart_hang_timer(void *token)
{
	token_note_progress(token);
}

enum err domain_find(struct domain *domain, struct complaint *complaint)
{
	assert(token_is_shut(domain->token));

	token_service_begin(domain->token, TOKEN_WORK_SHORT);
	enum err err = find_with(domain, token_keeper(domain->token), complaint);
	if (err == ERR_OK)
		err = search_exposure(domain, token_keeper(domain->token), restart_hang_timer,
		                      complaint);
	token_service_end(domain->token);

	return err == ERR_CONFIG ? ERR_REFUSED : err;
}

enum err domain_open(struct token *token, struct domain **out, struct complaint *complaint)
{
	return domain_open_preferred(token, NULL, out, complaint);
}

enum err domain_open_preferred(struct token *token, const uint8_t *id, struct domain **out,
                               struct complaint *complaint)
{
	CK_SESSION_HANDLE session;
	struct domain *domain = domain_new(token);
	if (!domain)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err;
	CK_RV rv = token_borrow(token, &session);
	if (rv == CKR_OK) {
		domain_prefer(domain, id);
		err = find_with(domain, session, complaint);
		token_return(token, session, err == ERR_OK ? CKR_OK : CKR_FUNCTION_FAILED);
	} else {
		err = module_complain(token_module(token), complaint, "no session can be opened",
		                      rv);
	}

	if (err == ERR_OK)
		*out = domain;
	else
		domain_close(domain);
	return err;
}

static enum err make_trial_keys(struct domain *domain, CK_SESSION_HANDLE session,
                                struct complaint *complaint)
{
	const struct module *module = token_module(domain->token);
	struct domain_keys keys = { .level = DOMAIN_USER, .is_trial = true };

	enum err err = domain_keys_generate(module, session, &keys, complaint);
	if (err == ERR_OK)
		err = domain_keys_check(module, session, &keys, true, complaint);
	if (err == ERR_OK)
		err = take_keys(domain, session, &keys, complaint);
	return err;
}

/* Opens a domain with temporary keys, for testing a token. The keys are session objects. They are
 * created in a keeper session, which stays open as long as the token does, so that they last. */
enum err domain_open_trial(struct token *token, struct domain **out, struct complaint *complaint)
{
	CK_SESSION_HANDLE keeper;
	struct domain *domain = domain_new(token);
	if (!domain)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err;
	CK_RV rv = token_keeper_enter(token, &keeper);
	if (rv == CKR_OK) {
		err = make_trial_keys(domain, keeper, complaint);
		token_keeper_leave(token);
	} else {
		err = module_complain(token_module(token), complaint, "no session can be opened",
		                      rv);
	}

	if (err == ERR_OK)
		*out = domain;
	else
		domain_close(domain);
	return err;
}

/* ---- Health check */

/* Checks that the keeper session `index` is still logged in. Keeper sessions stay open permanently,
 * and own the keys that are loaded into the token. Returns CKR_OK also if the token has no keeper
 * session with this index. */
static CK_RV probe_keeper(struct token *token, size_t index)
{
	CK_SESSION_HANDLE keeper;
	CK_SESSION_INFO info = { 0 };
	CK_RV rv = token_keeper_enter_at(token, index, &keeper);
	if (rv != CKR_OK)
		return rv == CKR_SESSION_COUNT ? CKR_OK : rv;

	rv = token_functions(token)->C_GetSessionInfo(keeper, &info);
	token_keeper_leave(token);

	if (rv == CKR_OK && info.state != CKS_RW_USER_FUNCTIONS)
		return CKR_USER_NOT_LOGGED_IN;
	return rv;
}

CK_RV domain_probe(struct domain *domain)
{
	CK_SESSION_HANDLE session;
	CK_RV rv = token_borrow_for(domain->token, &(struct token_need){ .is_fresh = true },
	                            &session);
	if (rv != CKR_OK)
		return rv;

	rv = token_recognize(domain->token);
	if (rv == CKR_OK)
		rv = probe_keys(domain, session, &(struct domain_keys){ 0 });
	token_return(domain->token, session, rv);

	for (size_t i = 0; rv == CKR_OK && i < TOKEN_KEEPERS_MAX; i++)
		rv = probe_keeper(domain->token, i);
	return rv;
}

void domain_close(struct domain *domain)
{
	if (!domain)
		return;

	background_destroy(domain->background);
	mac_sessions_destroy(domain->mac_sessions);
	new_keys_destroy(domain->new_keys);
	secret_destroy(domain->ticket_key);
	pthread_mutex_destroy(&domain->lock);
	free(domain);
}
