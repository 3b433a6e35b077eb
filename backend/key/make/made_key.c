#include "backend/key/make/made_key.h"
#include "backend/domain/domain_private.h"
#include "backend/key/check/new_seal.h"
#include "backend/key/make/learn.h"
#include "backend/key/seal_private.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"

void made_key_begin(struct made_key *key, struct domain *domain, Craton__Object *object,
                    enum key_keeping keeping)
{
	struct plan_token token = seal_token(domain);
	*key = (struct made_key){ .domain = domain,
		                  .object = object,
		                  .keeping = keeping,
		                  .needs_proof = seal_is_lasting(object),
		                  .unopened_rv = CKR_ATTRIBUTE_VALUE_INVALID,
		                  .check = check_value_plan(domain, object) };
	plan_kept_copy(&key->copy_template, &token, object);
	buf_init(&key->wrapped, SEALED_SIZE_MAX);
}

/* ---- Keeping a copy in the token for the key's first use */

/* Returns true if the copy of the new key that a background job makes may remain loaded in the
 * token for the key's first use. That always holds for a non-extractable key (SEAL_CLOSED). The
 * copy of an exportable key (SEAL_OPEN) must have the very bytes that unsealing would give. So it
 * is kept only for a secret key with CKA_VALUE_LEN. That excludes DES keys, whose parity bits some
 * tokens change when they load them. */
static bool is_copy_kept(const struct made_key *key)
{
	bool is_sized_secret = object_class(key->object) == CKO_SECRET_KEY &&
	                       object_number(key->object, CKA_VALUE_LEN, 0);
	uint32_t kind = key->object->sealed->kind;
	return key->copying.run && (kind == SEAL_CLOSED || (kind == SEAL_OPEN && is_sized_secret));
}

/* Copies the new key into a keeper session, one of the permanent sessions that own the keys loaded
 * in the token. A failure is ignored, because it only costs time: the key is then unsealed for its
 * first use. */
static CK_RV copy_to_keeper(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary)
{
	struct made_key *key = context;
	struct token *token = domain_token(key->domain);
	struct token_key copy = { .generation = token_generation(token) };
	*temporary = 0;

	if (token_keeper_enter_any(token, &session) != CKR_OK)
		return CKR_OK;

	CK_RV rv = module_copy_object(token_module(token), session, CKO_SECRET_KEY, key->handle,
	                              key->copy_template.list, key->copy_template.count,
	                              &copy.handle);
	if (rv == CKR_OK)
		key->kept = copy;
	token_keeper_leave(token);
	return CKR_OK;
}

/* Starts a background job that copies the new key, so that it is already loaded for its first use.
 * Whether the copy can be kept is certain only once the key's length is known, so the job is
 * started if that is likely. Starting this early lets it run while the key is wrapped and the HMAC
 * of its object is computed. */
static void begin_copying(struct made_key *key, const struct traits *traits)
{
	static struct job_timer timer;
	bool is_likely = seal_kind_for(key->object) == SEAL_CLOSED ||
	                 object_class(key->object) == CKO_SECRET_KEY;
	if (key->keeping != KEEP_COPY || !traits->copies || !traits->shares_objects || !is_likely)
		return;

	key->copying = (struct overlap){ .run = copy_to_keeper, .context = key, .timer = &timer };
	overlap_begin(domain_background(key->domain), &key->copying);
}

/* ---- Wrapping */

/* Wraps the new key while the job `learning` reads its attributes in parallel, and returns the
 * job's result. So the wrapping key and the seal's format are chosen when a secret key's length may
 * still be unknown. A few lengths need another choice, and seal_made then wraps the key again. */
CK_RV made_key_wrap(struct made_key *key, struct overlap *learning)
{
	struct plan_token token = seal_token(key->domain);
	CK_RV plan_rv = plan_seal(&token, key->object, &key->way);
	key->is_wrapped = plan_rv == CKR_OK && key->way.kind != SEAL_VALUE;

	if (!key->needs_proof)
		begin_copying(key, &token.traits);
	overlap_begin(domain_background(key->domain), learning);

	if (key->is_wrapped)
		key->wrap_rv = seal_wrap(key->domain, key->session, key->way, key->handle,
		                         &key->wrapped);
	return overlap_end(learning, key->session);
}

static CK_RV learn_key(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary)
{
	struct made_key *key = context;
	*temporary = 0;
	return learn(token_functions(domain_token(key->domain)), session, key->handle, key->object);
}

CK_RV made_key_learn(struct made_key *key)
{
	static struct job_timer timers[2];
	struct overlap learning = { .run = learn_key,
		                    .context = key,
		                    .timer = &timers[learn_calls_token(key->object)] };
	return made_key_wrap(key, &learning);
}

/* ---- Sealing */

static CK_RV complete_check_value(struct made_key *key)
{
	bool is_learned = !key->check.is_given && object_get(key->object, CKA_CHECK_VALUE);
	if (is_learned)
		return CKR_OK;

	return check_value_complete(key->domain, key->session, key->handle, key->object);
}

static CK_RV prove_seal(struct made_key *key)
{
	struct new_seal seal = {
		.sealed = { key->domain, key->session, key->object },
		.original = key->handle,
		.has_new_check_value = true,
	};
	CK_RV rv = new_seal_prove(&seal);
	key->kept = seal.copy;
	if (rv == CKR_OK && key->generated_pair)
		rv = pair_exchange_run(&seal.sealed, key->generated_pair);
	if (rv == CKR_OK || answer_is_inconclusive(rv))
		return rv;

	if (seal_has_untried_curve(key->object))
		return CKR_CURVE_NOT_SUPPORTED;
	return answer_classify(rv) == ANSWER_CALL ? key->unopened_rv : rv;
}

static bool needs_check(const struct made_key *key)
{
	return key->needs_proof || (key->is_random && domain_checks_results(key->domain));
}

static CK_RV check_seal(struct made_key *key)
{
	if (key->needs_proof)
		return prove_seal(key);
	return new_seal_confirm(&(struct sealed_key){ key->domain, key->session, key->object },
	                        key->handle);
}

struct mac_job {
	const struct made_key *key;
	uint8_t mac[SHA256_SIZE];
};

/* A session key with a wrong MAC fails loudly, so one computation is enough, and a second making
 * repeats it. That cannot reproduce a seal that was made by RSA-OAEP. */
static CK_RV compute_mac(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary)
{
	struct mac_job *job = context;
	const struct made_key *key = job->key;
	bool is_repeatable = key->way.format == SEAL_KEY_WRAP;
	bool must_confirm = seal_is_lasting(key->object) ||
	                    (!is_repeatable && domain_checks_results(key->domain));
	*temporary = 0;
	return seal_compute_mac(key->domain, session, key->object, must_confirm, job->mac);
}

static CK_RV check_beside_mac(struct made_key *key, struct mac_job *job)
{
	static struct job_timer timers[2];
	struct overlap computing = { .run = compute_mac,
		                     .context = job,
		                     .timer = &timers[key->needs_proof] };
	overlap_begin(domain_background(key->domain), &computing);

	CK_RV rv = check_seal(key);
	if (rv == CKR_OK)
		return overlap_end(&computing, key->session);

	overlap_cancel(&computing);
	return rv;
}

static CK_RV seal_wrapped(struct made_key *key)
{
	CK_RV rv = key->wrap_rv;
	if (rv == CKR_OK)
		rv = seal_put_wrapped(key->way,
		                      (struct bytes){ key->wrapped.data, key->wrapped.size },
		                      key->object);
	if (rv == CKR_OK)
		rv = complete_check_value(key);
	if (rv != CKR_OK)
		return rv;

	struct mac_job job = { .key = key };
	CK_OBJECT_HANDLE none;
	if (needs_check(key))
		rv = check_beside_mac(key, &job);
	else
		rv = compute_mac(&job, key->session, &none);

	if (rv == CKR_OK)
		rv = seal_put_mac(job.mac, key->object);
	if (rv != CKR_OK || key->needs_proof)
		return rv;
	return seal_check_curve(key->domain, key->session, key->object);
}

static CK_RV seal_made(struct made_key *key)
{
	struct plan_token token = seal_token(key->domain);
	struct seal_way way;
	CK_RV rv = plan_seal(&token, key->object, &way);
	if (rv != CKR_OK)
		return rv;

	bool is_wrapped = key->is_wrapped && way.kind == key->way.kind &&
	                  way.format == key->way.format;
	if (is_wrapped)
		return seal_wrapped(key);

	rv = seal_known_key(key->domain, key->session, key->handle, key->object);
	if (rv == CKR_OK)
		rv = complete_check_value(key);
	return rv == CKR_OK && needs_check(key) ? check_seal(key) : rv;
}

/* Finishes or cancels the copying of the key. Returns true if key->kept is to stay in the token for
 * the key's first use; otherwise the caller destroys it. */
static bool end_keeping(struct made_key *key, CK_RV rv)
{
	if (key->needs_proof)
		return rv == CKR_OK && key->kept.handle && key->keeping != KEEP_NOTHING;

	if (key->keeping == KEEP_ITSELF) {
		key->kept = (struct token_key){ key->handle,
			                        token_generation(domain_token(key->domain)) };
		key->handle = 0;
		return rv == CKR_OK;
	}

	if (rv == CKR_OK && is_copy_kept(key)) {
		CK_RV copy_rv = overlap_end(&key->copying, key->session);
		return copy_rv == CKR_OK && key->kept.handle;
	}

	overlap_cancel(&key->copying);
	return false;
}

/* Checks that the copy for the key's first use is the sealed key. A proof of the seal has done that
 * already. */
static CK_RV confirm_copy(const struct made_key *key)
{
	if (key->needs_proof || key->keeping != KEEP_COPY || !domain_checks_results(key->domain))
		return CKR_OK;

	const struct sealed_key sealed = { key->domain, key->session, key->object };
	return opening_confirm(&sealed, key->kept.handle);
}

CK_RV made_key_end(struct made_key *key, CK_RV rv)
{
	if (rv == CKR_OK)
		rv = seal_made(key);
	bool is_kept = end_keeping(key, rv);
	if (is_kept) {
		rv = confirm_copy(key);
		is_kept = rv == CKR_OK;
	}

	/* If this is not known yet, test whether the token can compute the key's check value from
	 * its seal, so that later keys can defer theirs. A failure of this test does not fail the
	 * key's creation. The test's return code only decides whether the session can be reused. */
	CK_RV last_rv = rv;
	if (rv == CKR_OK && key->check.is_trial)
		last_rv = check_value_try(key->domain, key->session, key->object);

	seal_session_return(key->domain, key->session, last_rv,
	                    (const CK_OBJECT_HANDLE[]){ key->handle, key->public_handle }, 2);
	buf_finish(&key->wrapped);

	if (is_kept)
		new_keys_add(domain_new_keys(key->domain), key->object, &key->kept);
	else
		token_key_destroy(domain_token(key->domain), &key->kept);
	return rv;
}
