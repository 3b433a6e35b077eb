/* Keeps the catalog up to date with as few token calls as possible, and decides whether the token
 * counts as lost. */
#include "backend/token/answer.h"
#include "common/base/log/log.h"
#include "common/base/wait.h"
#include "node/health/health.h"
#include "node/resident/residents_private.h"

/* After this many periodic checks, the attributes of all offered objects are read again. The other
 * checks at most compare lists of handles, which do not show every change. */
#define CHECKS_PER_READING 30

/* A search that has left out unreadable keys is repeated. The pause doubles between these bounds.
 */
#define REREAD_PAUSE_MIN_MS 2000
#define REREAD_PAUSE_MAX_MS 60000

/* The time for which a token may be out of service before its keys count as absent. Until then,
 * clients are told to retry their calls. */
#define OUTAGE_GRACE_MS 5000

enum search_need {
	SEARCH_NONE,

	/* A search that reads the attributes only of new objects, and of those that now match other
	 * offers than before. */
	SEARCH_CHANGES,

	SEARCH_ALL,
};

static uint64_t get_generation(const struct residents *residents)
{
	return residents->source->ops->get_generation(residents->source);
}

/* ---- One search */

static void warn_of_offers(const struct key_offers *offers, const struct key_catalog *catalog)
{
	struct complaint why;
	for (size_t i = 0; i < offers->count; i++)
		if (offer_check_skipped(&offers->list[i].uri, &catalog->token, &why) != ERR_OK)
			log_warn("resident", "offer ignores attributes offer=%s reason=\"%s\"",
			         offers->list[i].section->name, why.text);
}

static void note_unread(struct residents *residents, const struct object_readings *before,
                        const struct object_readings *now)
{
	if (now->unread_keys > before->unread_keys || now->unread_others > before->unread_others)
		log_warn("resident", "unreadable objects left out keys=%zu others=%zu reason=%s",
		         now->unread_keys, now->unread_others, answer_name(now->unread_rv).text);

	int64_t pause_ms = before->unread_keys ? 2 * residents->reread_pause_ms
	                                       : REREAD_PAUSE_MIN_MS;
	residents->reread_pause_ms = pause_ms < REREAD_PAUSE_MAX_MS ? pause_ms
	                                                            : REREAD_PAUSE_MAX_MS;
	residents->reread_at = deadline_in(residents->reread_pause_ms);
}

static void replace_catalog(struct residents *residents, struct key_catalog *catalog)
{
	struct key_catalog *previous = residents->catalog;
	pthread_mutex_lock(&residents->lock);
	residents->catalog = catalog;
	pthread_mutex_unlock(&residents->lock);

	if (!residents->are_offers_compared)
		warn_of_offers(&residents->offers, catalog);
	residents->are_offers_compared = true;

	if (catalog->is_cut && !previous->is_cut)
		log_warn("resident", "too many keys offered limit=%d", RESIDENT_KEYS_MAX);
	note_unread(residents, &previous->readings, &catalog->readings);
	vanished_keys_note(&residents->vanished, previous, catalog);
	key_catalog_drop_replaced(previous, catalog);
	key_catalog_release(previous);
}

/* Checks that the token is still logged in. A token that has lost its login hides its private
 * objects from a search, without reporting an error. */
static CK_RV check_login(struct residents *residents, uint64_t generation)
{
	if (residents->second) {
		second_token_refresh(residents->second);
		return get_generation(residents) == generation ? CKR_OK : CKR_SESSION_CLOSED;
	}

	CK_RV rv = domain_probe(residents->node->domain);
	if (rv != CKR_OK)
		health_tell(residents->node->health);
	return rv;
}

static bool pause_search(void *context, int64_t ms)
{
	struct residents *residents = context;
	deadline_ms deadline = deadline_in(ms);

	pthread_mutex_lock(&residents->lock);
	while (!residents->is_stopping && !deadline_passed(deadline))
		wait_until(&residents->changed, &residents->lock, deadline);
	pthread_mutex_unlock(&residents->lock);
	return !residents->is_stopping;
}

static CK_RV search_token(struct residents *residents, const struct catalog_search *search)
{
	if (!search->generation)
		return CKR_TOKEN_NOT_PRESENT;

	struct key_catalog *catalog = NULL;
	CK_RV rv = key_catalog_search(search, &catalog);

	/* If the search finds fewer keys than the last one, search again and check the login before
	 * accepting the result. One failed call must not make the node deny that it has a key. */
	if (rv == CKR_OK && catalog->count < residents->catalog->count) {
		key_catalog_release(catalog);
		catalog = NULL;
		rv = key_catalog_search(search, &catalog);
		if (rv == CKR_OK)
			rv = check_login(residents, search->generation);
	}

	if (rv == CKR_OK)
		replace_catalog(residents, catalog);
	else
		key_catalog_release(catalog);
	return rv;
}

/* Returns the time at which the second token began to fail, or 0 if it works. */
static int64_t find_failure_start(const struct residents *residents)
{
	if (!residents->second)
		return 0;

	struct token_recovery recovery = second_token_get_recovery(residents->second);
	return recovery.failures ? recovery.failing_since_ms : 0;
}

static void run_search(struct residents *residents, enum search_need need, bool is_fresh)
{
	const struct catalog_search search = {
		.source = residents->source,
		.generation = get_generation(residents),
		.is_second_token = residents->second != NULL,
		.offers = &residents->offers,
		.previous = residents->catalog,
		.reads_all = need == SEARCH_ALL,
		.forgets_misfits = is_fresh,
		/* After an outage of the second token, skip the pause that follows a key's failed
		 * test. Those failures were the token's, and say nothing about the keys. */
		.ends_pauses = residents->is_token_lost && residents->second,
		.pause = pause_search,
		.context = residents,
	};
	CK_RV rv = search_token(residents, &search);

	residents->search_rv = rv;
	residents->searched_generation = search.generation;
	residents->is_binding_due = true;
	if (rv == CKR_OK) {
		residents->failing_since_ms = 0;
	} else if (!residents->failing_since_ms) {
		residents->failing_since_ms = clock_ms();
		residents_suspect_token(residents);
	}
}

/* ---- Whether a search is needed */

static bool has_listing_changed(struct residents *residents)
{
	struct object_listing listing;
	listing_take(residents->source, residents->catalog->generation, &residents->offers,
	             &listing);

	bool has_changed = !listing_is_equal(&listing, &residents->catalog->readings.listing);
	listing_finish(&listing);
	return has_changed;
}

/* Runs the periodic check of the token, and returns which search is needed. The check alternates
 * between listing objects and asking for random bytes. Both are needed, because a module may answer
 * either of them from memory without reaching the device. One check does not do both, because an
 * HSM's log may have space for only a few entries. */
static enum search_need check_token(struct residents *residents)
{
	unsigned number = ++residents->check_count;
	bool draws_random = residents->catalog->token.has_random && number % 2;
	residents->is_binding_due = true;

	if (residents->second)
		second_token_check(residents->second,
		                   draws_random ? SECOND_CHECK_DEVICE : SECOND_CHECK_SLOT);
	if (residents->failing_since_ms)
		residents_suspect_token(residents);

	if (number % CHECKS_PER_READING == 0)
		return SEARCH_ALL;
	return !draws_random && has_listing_changed(residents) ? SEARCH_CHANGES : SEARCH_NONE;
}

static enum search_need find_search_need(struct residents *residents, bool is_fresh)
{
	int64_t interval_ms = residents->node->config->resident.check_interval_ms;
	bool is_asked = atomic_exchange(&residents->is_search_due, false);
	bool is_periodic = interval_ms && deadline_passed(residents->check_at);
	enum search_need need = SEARCH_NONE;

	if (is_fresh && residents->second)
		second_token_refresh(residents->second);
	else if (is_periodic && !is_fresh)
		need = check_token(residents);
	if (is_periodic || is_fresh)
		residents->check_at = deadline_in(interval_ms);

	const struct key_catalog *catalog = residents->catalog;
	if (is_fresh || is_asked || residents->failing_since_ms ||
	    get_generation(residents) != catalog->generation)
		return SEARCH_ALL;

	bool is_reread_due = catalog->readings.unread_keys && deadline_passed(residents->reread_at);
	if (need == SEARCH_NONE && (is_reread_due || key_catalog_has_due_retest(catalog)))
		return SEARCH_CHANGES;
	return need;
}

/* ---- The verdict */

static bool has_lasted(int64_t since_ms)
{
	return since_ms && clock_ms() - since_ms >= OUTAGE_GRACE_MS;
}

/* Decides whether the token counts as lost, and sets `is_token_lost`. It is lost if a second token
 * has been failing for OUTAGE_GRACE_MS. Searches that have failed for that long count only if the
 * token has also been closed or reopened, because until then the handles of the last search stay
 * valid. Returns false while a failure is too recent to decide. */
static bool judge_token(struct residents *residents)
{
	struct complaint trouble = { "" };
	int64_t failure_start_ms = find_failure_start(residents);
	if (residents->second && (failure_start_ms || residents->failing_since_ms))
		second_token_explain(residents->second, &trouble);
	if (residents->failing_since_ms && !trouble.text[0])
		complaint_set(&trouble, "the token cannot be searched: %s",
		              answer_describe(residents->search_rv).text);
	residents_set_trouble(residents, &residents->token_trouble, &trouble);

	uint64_t generation = get_generation(residents);
	bool is_outdated = !generation || generation != residents->catalog->generation;
	bool is_lost = has_lasted(failure_start_ms) ||
	               (is_outdated && has_lasted(residents->failing_since_ms));
	if (atomic_exchange(&residents->is_token_lost, is_lost) != is_lost)
		residents->is_binding_due = true;

	return is_lost || has_lasted(residents->failing_since_ms) ||
	       (!failure_start_ms && !residents->failing_since_ms);
}

/* Searches and tests the token as far as that is due, and decides whether it counts as lost.
 * Returns false if the next turn should come soon. A second token that is suspected of failing is
 * tested before the search as well as after it, because a search can wait a long time for a failing
 * device. */
bool token_search_follow(struct residents *residents, bool is_fresh)
{
	if (!residents->has_offers && !residents->second && !residents->catalog->count && !is_fresh)
		return true;

	if (residents->second)
		device_test_run(residents);
	vanished_keys_follow(residents, is_fresh);

	enum search_need need = find_search_need(residents, is_fresh);
	if (need != SEARCH_NONE)
		run_search(residents, need, is_fresh);
	if (key_catalog_has_paused_proof(residents->catalog))
		residents->is_binding_due = true;

	bool is_tested = !residents->second || device_test_run(residents);
	return judge_token(residents) && is_tested;
}
