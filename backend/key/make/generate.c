/* Generates secret keys, key pairs and domain parameters in the token. */
#include "backend/domain/domain_private.h"
#include "backend/key/check/generator.h"
#include "backend/key/held.h"
#include "backend/key/make/learn.h"
#include "backend/key/make/made_key.h"
#include "backend/key/seal_private.h"
#include "backend/key/wrap.h"
#include "backend/token/adapt.h"
#include "backend/token/answer.h"

/* Calls C_GenerateKey. If the key's check value is to be computed only on demand, the template gets
 * an empty CKA_CHECK_VALUE, which saves the token from computing one now (PKCS#11 3.1, 4.11). If
 * the token refuses the empty attribute, the node remembers that and leaves it out from then on. */
static CK_RV call_generate(const struct made_key *key, CK_SESSION_HANDLE session,
                           CK_MECHANISM *mechanism, struct physical *physical,
                           CK_OBJECT_HANDLE *out)
{
	const struct module *module = token_module(domain_token(key->domain));
	CK_ULONG count = physical->count;
	if (key->object->defers_check_value &&
	    !domain_has_observed(key->domain, OBSERVED_EMPTY_CHECK, false))
		physical_bytes(physical, CKA_CHECK_VALUE, "", 0);

	CK_RV rv = module_generate_key(module, session, mechanism, physical->list, physical->count,
	                               out);
	if (rv == CKR_OK || physical->count == count || answer_is_transient(rv))
		return rv;

	/* The token may have refused the empty check value: retry without it. */
	rv = module_generate_key(module, session, mechanism, physical->list, count, out);
	if (rv == CKR_OK)
		domain_observe(key->domain, OBSERVED_EMPTY_CHECK, false);
	return rv;
}

static CK_RV make_secret(struct made_key *key, const CK_MECHANISM *mechanism,
                         CK_SESSION_HANDLE session)
{
	struct plan_token plan = seal_token(key->domain);
	CK_MECHANISM own = *mechanism;
	struct physical physical = { .count = 0 };
	CK_OBJECT_HANDLE handle;

	if (key->keeping == KEEP_ITSELF)
		plan_kept_key(&physical, &plan, key->object);
	else
		plan_new_key(&physical, &plan, key->object);
	plan_generation(&physical, key->object);

	CK_RV rv = call_generate(key, session, &own, &physical, &handle);
	key->handle = rv == CKR_OK ? handle : 0;
	return rv;
}

/* Generates a key that remains loaded in the token, so that its first use needs no unwrapping.
 * Loaded keys belong to keeper sessions, which stay open permanently. The key is created directly
 * in such a session, so it need not be copied there. It is then sealed on a session from the
 * pool. */
static CK_RV generate_kept(struct made_key *key, const CK_MECHANISM *mechanism,
                           struct generator_check *check)
{
	struct token *token = domain_token(key->domain);
	CK_SESSION_HANDLE keeper;
	CK_RV rv = token_keeper_enter_any(token, &keeper);
	if (rv != CKR_OK)
		return rv;

	uint64_t generation = token_generation(token);
	rv = make_secret(key, mechanism, keeper);
	token_keeper_leave(token);

	if (rv == CKR_OK)
		rv = token_borrow_for(token, &(struct token_need){ .generation = generation },
		                      &key->session);
	if (rv == CKR_OK) {
		generator_check_begin(check);
		return made_key_end(key, made_key_learn(key));
	}

	token_key_destroy(token, &(struct token_key){ key->handle, generation });
	return rv;
}

/* Generates a key in a borrowed session, with attributes that allow it to be sealed. That key is
 * destroyed afterwards, and at most a copy with the final attributes stays in the token. */
static CK_RV generate_copied(struct made_key *key, const CK_MECHANISM *mechanism,
                             struct generator_check *check)
{
	CK_RV rv = token_borrow(domain_token(key->domain), &key->session);
	if (rv != CKR_OK)
		return rv;

	rv = make_secret(key, mechanism, key->session);
	if (rv == CKR_OK) {
		generator_check_begin(check);
		rv = made_key_learn(key);
	}
	return made_key_end(key, rv);
}

CK_RV generate_key(struct domain *domain, const CK_MECHANISM *mechanism, Craton__Object *object)
{
	struct plan_token plan = seal_token(domain);
	struct made_key key;
	bool is_kept = !seal_is_lasting(object) && plan_is_sealed_as_used(&plan, object);
	made_key_begin(&key, domain, object, is_kept ? KEEP_ITSELF : KEEP_COPY);
	key.is_random = true;

	struct generator_check check;
	CK_RV rv = generator_check_init(&check, domain, mechanism, object, NULL, false);
	if (rv == CKR_OK && is_kept)
		rv = generate_kept(&key, mechanism, &check);
	else if (rv == CKR_OK)
		rv = generate_copied(&key, mechanism, &check);
	return generator_check_end(&check, object, rv);
}

struct made_pair {
	struct made_key key;
	Craton__Object *public_object;
};

/* Returns true for an EC key on a curve that the node knows. Its point need not be read twice,
 * because a wrongly read point would not lie on the curve, which learn() detects. */
static bool is_point_tested(const Craton__Object *public_object)
{
	return object_key_type(public_object) == CKK_EC && !seal_has_untried_curve(public_object);
}

static CK_RV learn_public(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                          const struct made_pair *pair)
{
	bool is_checked = pair->key.needs_proof || domain_checks_results(pair->key.domain);
	if (is_checked && !is_point_tested(pair->public_object))
		return learn_twice(p11, session, pair->key.public_handle, pair->public_object);

	/* After a failure, remove the point that was read, which may be malformed. This function
	 * runs in a background job, which overlap_end repeats if it fails. learn() skips attributes
	 * that the object already has, so the repetition would otherwise keep that point. */
	CK_RV rv = learn(p11, session, pair->key.public_handle, pair->public_object);
	if (rv != CKR_OK)
		object_remove(pair->public_object, CKA_EC_POINT);
	return rv;
}

/* Reads the attributes of a new pair from the token. The public key is read first, because it
 * usually has all the attributes that the private key's object needs, which saves a token call. */
static CK_RV learn_pair(void *context, CK_SESSION_HANDLE session, CK_OBJECT_HANDLE *temporary)
{
	struct made_pair *pair = context;
	CK_FUNCTION_LIST *p11 = token_functions(domain_token(pair->key.domain));
	*temporary = 0;

	CK_RV rv = learn_public(p11, session, pair);
	if (rv == CKR_OK)
		rv = learn_parts_from_public(pair->public_object, pair->key.object);
	if (rv == CKR_OK && pair->key.needs_proof && learn_calls_token(pair->key.object))
		rv = learn_twice(p11, session, pair->key.handle, pair->key.object);
	else if (rv == CKR_OK)
		rv = learn(p11, session, pair->key.handle, pair->key.object);
	if (rv == CKR_OK)
		rv = learn_from_public(pair->public_object, pair->key.object);
	return rv;
}

/* Tells the session pool that the long call on key->session is over, by setting the session aside
 * and borrowing it again. During a long call the pool lends no sessions for background jobs, and
 * the next steps run such jobs. If the token is suspended between the two calls below, the session
 * and its keys are lost, so their handles are cleared. */
static CK_RV end_long_work(struct made_key *key)
{
	struct token *token = domain_token(key->domain);
	uint64_t ticket = token_lay_aside(token, key->session);
	CK_RV rv = token_take_up(token, ticket, &key->session);
	if (rv != CKR_OK)
		key->session = key->handle = key->public_handle = 0;
	return rv;
}

/* Returns true if the key pair is generated quickly. That holds for keys on a curve, and for ML-DSA
 * and ML-KEM keys. */
static bool is_quickly_generated(const Craton__Object *public_object)
{
	CK_KEY_TYPE type = object_key_type(public_object);
	return object_get(public_object, CKA_EC_PARAMS) || type == CKK_ML_DSA || type == CKK_ML_KEM;
}

static CK_RV generate_in_token(struct domain *domain, const CK_MECHANISM *mechanism,
                               Craton__Object *public_object, Craton__Object *private_object,
                               struct generator_check *check)
{
	static struct job_timer timer;
	struct token *token = domain_token(domain);
	CK_MECHANISM own = *mechanism;
	struct made_pair pair = { .public_object = public_object };
	struct plan_token plan = seal_token(domain);
	struct physical public_half = { .count = 0 }, private_half = { .count = 0 };

	plan_generated_public_key(&public_half, &plan, public_object);
	plan_new_key(&private_half, &plan, private_object);
	physical_from(&private_half, private_object, CKA_VALUE_BITS);

	enum token_hold hold = TOKEN_HOLD_GENERATION;
	if (is_quickly_generated(public_object))
		hold = TOKEN_HOLD_CURVE_PAIR;

	const struct generated_pair generated = { public_object, &own };
	made_key_begin(&pair.key, domain, private_object, KEEP_COPY);
	pair.key.is_random = true;
	pair.key.generated_pair = &generated;
	if (object_is_stored(public_object))
		pair.key.needs_proof = true;

	struct token_need need = { .work = TOKEN_WORK_LONG, .hold = hold };
	CK_RV rv = token_borrow_for(token, &need, &pair.key.session);
	if (rv != CKR_OK)
		return rv;

	rv = module_generate_pair(token_module(token), pair.key.session, &own, public_half.list,
	                          public_half.count, private_half.list, private_half.count,
	                          &pair.key.public_handle, &pair.key.handle);
	if (rv == CKR_OK && hold == TOKEN_HOLD_CURVE_PAIR)
		rv = end_long_work(&pair.key);

	if (rv == CKR_OK) {
		struct overlap learning = { .run = learn_pair, .context = &pair, .timer = &timer };
		generator_check_begin(check);
		rv = made_key_wrap(&pair.key, &learning);
	}
	return made_key_end(&pair.key, rv);
}

CK_RV generate_key_pair(struct domain *domain, const CK_MECHANISM *mechanism,
                        Craton__Object *public_object, Craton__Object *private_object)
{
	if (held_kind(public_object) & domain_held_made(domain))
		return held_generate(domain, public_object, private_object);

	struct generator_check check;
	CK_RV rv = generator_check_init(&check, domain, mechanism, private_object, public_object,
	                                !is_quickly_generated(public_object));
	if (rv == CKR_OK)
		rv = generate_in_token(domain, mechanism, public_object, private_object, &check);
	return generator_check_end(&check, public_object, rv);
}

/* Returns true if the generated `number` has as many bits as the attribute `bits` has requested, or
 * if either is absent. A token may round the size up: SoftHSM makes 1152 bits when 1100 are
 * requested. */
static bool has_size(const Craton__Object *object, CK_ATTRIBUTE_TYPE number, CK_ATTRIBUTE_TYPE bits)
{
	const Craton__Attribute *made = object_get(object, number);
	return !made || attribute_count_bits(made) ==
	                        object_number(object, bits, attribute_count_bits(made));
}

/* Generates domain parameters in the token. Some tokens refuse CKA_SUB_PRIME_BITS, so the caller
 * retries with `names_subprime` false. Such a token derives the subprime's size from the prime's,
 * and the caller checks whether that is the requested size. */
static CK_RV make_parameters(const struct module *module, CK_SESSION_HANDLE session,
                             CK_MECHANISM *mechanism, const Craton__Object *object,
                             bool names_subprime, CK_OBJECT_HANDLE *parameters)
{
	static const CK_ATTRIBUTE_TYPE wanted[] = { CKA_PRIME_BITS, CKA_PRIME, CKA_SUBPRIME };
	struct physical physical = { .count = 0 };

	plan_identity(&physical, &(struct plan_token){ .traits = module->traits }, object);
	for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++)
		physical_from(&physical, object, wanted[i]);
	if (names_subprime)
		physical_from(&physical, object, CKA_SUB_PRIME_BITS);

	return module_generate_key(module, session, mechanism, physical.list, physical.count,
	                           parameters);
}

CK_RV generate_parameters(struct domain *domain, CK_MECHANISM *mechanism, Craton__Object *object)
{
	struct token *token = domain_token(domain);
	CK_FUNCTION_LIST *p11 = token_functions(token);
	CK_SESSION_HANDLE session;
	CK_OBJECT_HANDLE parameters = 0;

	struct token_need need = { .work = TOKEN_WORK_LONG, .hold = TOKEN_HOLD_GENERATION };
	CK_RV rv = token_borrow_for(token, &need, &session);
	if (rv != CKR_OK)
		return rv;

	rv = make_parameters(token_module(token), session, mechanism, object, true, &parameters);
	if (rv == CKR_ATTRIBUTE_TYPE_INVALID)
		rv = make_parameters(token_module(token), session, mechanism, object, false,
		                     &parameters);

	if (rv == CKR_OK)
		rv = learn_twice(p11, session, parameters, object);
	if (rv == CKR_OK && !(has_size(object, CKA_PRIME, CKA_PRIME_BITS) &&
	                      has_size(object, CKA_SUBPRIME, CKA_SUB_PRIME_BITS)))
		rv = CKR_ATTRIBUTE_VALUE_INVALID;

	seal_session_return(domain, session, rv, &parameters, 1);
	return rv;
}
