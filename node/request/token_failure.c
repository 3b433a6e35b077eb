#include "node/request/token_failure.h"
#include "backend/token/answer.h"
#include "common/base/log/log.h"
#include "node/health/health.h"
#include "node/request/context.h"
#include "common/messages/bytes.h"
#include <string.h>

/* The most times that a request's handler is repeated after a token error. The second repeat
 * happens only if the first has failed with a different return code. The original failure may then
 * have been a transient fault that hid the operation's real error. */
#define REPEATS_MAX 2

/* A request that follows a diverted one within this many milliseconds is served, although the token
 * fails its self-test (prefer_other_members). */
#define REST_MS 200

static CK_RV fail_as_not_serving(struct context *context, CK_RV rv)
{
	return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
	                    "the node's token answered %s", answer_describe(rv).text);
}

static bool is_reproduced(const struct context *context, CK_RV rv)
{
	const struct token_failure *failure = &context->failure;
	const struct token *token = context->node->token;
	return rv == failure->doubtful_rv && failure->generation == token_generation(token) &&
	       !token_is_shut(token);
}

bool token_failure_passes_test(const struct context *context)
{
	struct node *node = context->node;
	return domain_try_mac(node->domain) == CKR_OK &&
	       token_generation(node->token) == context->failure.begun_generation;
}

bool token_failure_ask_for_repeat(struct context *context)
{
	struct token_failure *failure = &context->failure;
	if (failure->repeats || failure->is_last_try)
		return false;

	failure->is_repeat_due = failure->is_explained = true;
	context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING, "the token has failed a call");
	return true;
}

CK_RV token_failure_doubt(struct context *context, CK_RV rv)
{
	struct token_failure *failure = &context->failure;
	struct node *node = context->node;
	bool is_new = !is_reproduced(context, rv);
	if (rv == CKR_WRONG_RESULT) {
		failure->has_wrong_result = true;
		health_ask_for_self_test(node->health);
	}

	if (is_new && domain_probe(node->domain) != CKR_OK) {
		count_one(&node->counters, COUNTER_TOKEN_ERRORS);
		health_tell(node->health);
		return fail_as_not_serving(context, rv);
	}

	if (is_new && !failure->is_last_try && failure->repeats < REPEATS_MAX) {
		failure->doubtful_rv = rv;
		failure->generation = token_generation(node->token);
		failure->control = CONTROL_NOT_RUN;
		failure->is_repeat_due = true;
		return fail_as_not_serving(context, rv);
	}

	failure->is_refused = true;
	if (answer_is_transient(rv) && answer_classify(rv) != ANSWER_MEMORY)
		return CKR_DEVICE_ERROR;
	return rv;
}

/* ---- Running the handler again */

/* Returns true if the client may have chosen numbers of the request's key, as it does for an
 * imported private key or with its own CKA_PRIME. With bad numbers, even a sound token sometimes
 * computes a wrong result. A wrong result of such a request is therefore not held against the
 * token. */
static bool has_client_numbers(const struct context *context)
{
	const Craton__Request *request = context->request;
	if (request->body_case == BODY(GENERATE_KEY_PAIR)) {
		const Craton__GenerateKeyPair *pair = request->generate_key_pair;
		struct attribute_list wanted = { pair->public_attributes,
			                         pair->n_public_attributes };
		return attribute_list_get(&wanted, CKA_PRIME) != NULL;
	}

	if (context->mechanism.type == CKM_RSA_X_509 && request->body_case == BODY(UNWRAP_KEY))
		return true;

	struct attribute_list given;
	if (request->body_case == BODY(CREATE_OBJECT))
		given = (struct attribute_list){ request->create_object->attributes,
			                         request->create_object->n_attributes };
	else if (request->body_case == BODY(UNWRAP_KEY))
		given = (struct attribute_list){ request->unwrap_key->attributes,
			                         request->unwrap_key->n_attributes };
	else
		return context->failure.has_imported_key;
	return attribute_list_ulong(&given, CKA_CLASS, CKO_PRIVATE_KEY) == CKO_PRIVATE_KEY;
}

/* Counts a transient token error: the request failed first, and succeeded when it was repeated. */
static void count_passing_failure(struct context *context)
{
	const struct token_failure *failure = &context->failure;
	if (failure->has_wrong_result) {
		if (has_client_numbers(context))
			return;
		damage_count_wrong_result(&context->node->damage);
		log_warn("node", "wrong token result discarded slot=%u", context->request->slot);
	}

	if (!failure->is_explained)
		count_one(&context->node->counters, COUNTER_TOKEN_ERRORS);
}

/* Runs the handler again. It gets newly opened token sessions, because the pool's other sessions
 * may have been lost together with the one that failed. */
static CK_RV repeat_handler(struct context *context, request_handler *handler)
{
	struct token_failure *failure = &context->failure;
	failure->repeats++;
	failure->begun_generation = token_generation(context->node->token);
	failure->is_repeat_due = failure->is_refused = false;
	context->resident_key = NULL;
	context_clear_fault(context);
	reply_drop_body(context->reply);

	token_want_fresh_sessions(true);
	CK_RV rv = handler(context);
	token_want_fresh_sessions(false);

	if (rv == CKR_OK)
		count_passing_failure(context);
	return rv;
}

/* ---- Leaving a request to other members */

static bool is_mutation(const Craton__Request *request)
{
	return request->request_id.len && request->body_case != CRATON__REQUEST__BODY_CRYPT &&
	       request->body_case != CRATON__REQUEST__BODY_WRAP_KEY;
}

/* Computes a digest by which a retry of the request is recognised. It covers only fields that are
 * the same in each attempt, and no PIN. */
static void hash_request(const Craton__Request *request, uint8_t out[SHA256_SIZE])
{
	const Craton__Crypt *crypt = NULL;
	if (request->body_case == CRATON__REQUEST__BODY_CRYPT)
		crypt = request->crypt;

	const Craton__ObjectRef *key = NULL;
	if (crypt)
		key = crypt->key;
	else if (request->body_case == CRATON__REQUEST__BODY_WRAP_KEY)
		key = request->wrap_key->key;

	struct bytes parts[5] = { { &request->body_case, sizeof request->body_case } };
	if (is_mutation(request))
		parts[1] = bytes_of_field(request->request_id);
	if (key)
		parts[2] = bytes_of_field(key->id);
	if (crypt) {
		parts[3] = bytes_of_field(crypt->data);
		parts[4] = bytes_of_field(crypt->signature);
	}

	sha256(parts, sizeof parts / sizeof *parts, out);
}

/* Handles the error `rv` with which the token has refused a request, so that the client library
 * tries other members. That is worthwhile even if all tokens are of one model: they may differ in
 * their policies, or one may have a fault that the health check does not see. */
static CK_RV mark_refusal(struct context *context, CK_RV rv)
{
	/* No other member can continue a multi-part operation, so `rv` is returned as it is. Only
	 * CKR_DEVICE_ERROR becomes a fault, after which the library begins the operation again, at
	 * most a few times. */
	if (context->failure.is_bound)
		return rv == CKR_DEVICE_ERROR ? fail_as_not_serving(context, rv) : rv;

	/* `craton` turns to another member only after a fault. */
	if (rv == CKR_DEVICE_ERROR && !request_type(context->request)->is_from_library)
		return fail_as_not_serving(context, rv);

	context->reply->may_differ = true;
	return rv;
}

/* ---- A token that fails its self-test */

CK_RV token_failure_check_algorithms(struct context *context, uint64_t needed)
{
	uint64_t failing = health_get_failing(context->node->health) & needed;
	if (!failing)
		return CKR_OK;
	return context_fail(context, CRATON__FAULT__FAULT_NOT_SERVING,
	                    "the node's token fails its self-test in %s",
	                    algorithm_describe(failing).text);
}

/* Returns the algorithms that a request needs besides that of its key. */
static uint64_t list_needed_algorithms(const Craton__Request *request)
{
	const struct request_type *type = request_type(request);
	Craton__Request__BodyCase body = request->body_case;
	bool makes_key = type->creation != CREATION_NONE && type->creation != CREATION_COPY;
	uint64_t needed = 0;

	if (type->needs & NEEDS_REQUEST)
		needed |= ALGORITHM_BIT(ALGORITHM_DOMAIN_MAC);
	if (makes_key || body == BODY(WRAP_KEY))
		needed |= ALGORITHM_BIT(ALGORITHM_SEALS) | ALGORITHM_BIT(ALGORITHM_DOMAIN_MAC);
	if (type->creation == CREATION_GENERATE || body == BODY(RANDOM) ||
	    body == BODY(ENCAPSULATE_KEY))
		needed |= ALGORITHM_BIT(ALGORITHM_RANDOM);

	if (body == BODY(GENERATE_KEY_PAIR))
		needed |= ALGORITHM_BIT(ALGORITHM_PAIR_GENERATION);
	else if (type->creation == CREATION_GENERATE)
		needed |= ALGORITHM_BIT(ALGORITHM_SECRET_GENERATION);
	return needed;
}

static bool has_connected_peer(struct node *node)
{
	struct consensus_status status;
	consensus_status(node->consensus, &status);

	for (size_t i = 0; i < status.peer_count; i++)
		if (status.peers[i].connected)
			return true;
	return false;
}

/* Returns true if the client library could retry this request on another member. It cannot for a
 * later part of a multi-part operation, and it never retries a stateful signature. The table of
 * mechanisms has no stateful ones, so any mechanism that the table lacks gives false. */
static bool may_go_elsewhere(const struct context *context)
{
	const Craton__Request *request = context->request;
	if (!(request_type(request)->needs & NEEDS_SLOT) || !has_connected_peer(context->node))
		return false;
	if (request->body_case != BODY(CRYPT))
		return true;

	const Craton__Crypt *crypt = request->crypt;
	return crypt->stage != CRATON__CRYPT_STAGE__PART &&
	       crypt->stage != CRATON__CRYPT_STAGE__LAST && crypt->mechanism &&
	       mechanism_facts(crypt->mechanism->type);
}

/* Refuses a request once with FAULT_NOT_SERVING while the token fails its self-test, so that the
 * client library tries other members. Only the library knows whether one of them can serve it.
 * Returns CKR_OK if the same request comes back, or if any request of this connection follows
 * within REST_MS. That is taken to mean that no other member could serve it. */
static CK_RV prefer_other_members(struct context *context)
{
	struct deferred_request *last = &context->client->diverted;
	struct deferred_request now = { .at_ms = clock_ms(), .is_awaited = true };
	hash_request(context->request, now.digest);

	bool is_same = last->is_awaited && memcmp(last->digest, now.digest, sizeof now.digest) == 0;
	if (is_same || now.at_ms - last->at_ms < REST_MS) {
		last->is_awaited = false;
		return CKR_OK;
	}

	*last = now;
	return token_failure_check_algorithms(context, UINT64_MAX);
}

static CK_RV admit_to_failing_token(struct context *context)
{
	if (!(request_type(context->request)->needs & NEEDS_SERVING))
		return CKR_OK;

	CK_RV rv = token_failure_check_algorithms(context,
	                                          list_needed_algorithms(context->request));
	if (rv != CKR_OK || !may_go_elsewhere(context))
		return rv;
	return prefer_other_members(context);
}

/* ---- Running a request */

CK_RV token_failure_run(struct context *context, request_handler *handler)
{
	struct token_failure *failure = &context->failure;

	failure->fails_self_test = health_get_failing(context->node->health) != 0;
	if (failure->fails_self_test && admit_to_failing_token(context) != CKR_OK)
		return CKR_FUNCTION_FAILED;

	if (context->node->token)
		failure->begun_generation = token_generation(context->node->token);

	CK_RV rv = handler(context);
	while (failure->is_repeat_due && context->reply->fault == CRATON__FAULT__FAULT_NOT_SERVING)
		rv = repeat_handler(context, handler);

	bool is_refusal = rv != CKR_OK && failure->is_refused &&
	                  context->reply->fault == CRATON__FAULT__FAULT_NONE;
	return is_refusal ? mark_refusal(context, rv) : rv;
}
