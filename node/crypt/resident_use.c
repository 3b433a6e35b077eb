#include "node/crypt/resident_use.h"
#include "backend/token/answer.h"
#include "common/cryptoki/arithmetic/signature_check.h"
#include "node/crypt/crypt.h"
#include "node/health/health.h"
#include "node/holders.h"
#include "node/object/object.h"
#include "node/resident/residents.h"
#include <stdlib.h>
#include <string.h>

/* The token's owner may replace a key under its old name and handle. If the key has no modulus,
 * check value or the like, its attributes do not show that. So the node checks such a key with a
 * test operation (a proof) before a use, if the last proof is this old. */
#define BLIND_PROOF_AGE_MS 60000

static struct id get_id(const Craton__Object *object)
{
	struct id id = { { 0 } };
	id_from_bytes(&id, object->id.data, object->id.len);
	return id;
}

/* ---- Replies that name the holders */

/* Lists the members that hold the resident key `object`, for a reply. Returns NULL if memory runs
 * out. The other members come from the replicated directory. This node is listed if `is_holder` is
 * true, because the directory's entry for it may be outdated. */
static Craton__KeyHolders *describe_holders(struct node *node, const Craton__Object *object,
                                            bool is_holder)
{
	struct id id = get_id(object);
	Craton__KeyHolders *holders = holders_describe(node->holders, &id);
	if (!holders)
		return NULL;

	size_t kept = 0;
	for (size_t i = 0; i < holders->n_nodes; i++) {
		if (strcmp(holders->nodes[i], node->config->name) == 0)
			free(holders->nodes[i]);
		else
			holders->nodes[kept++] = holders->nodes[i];
	}
	holders->n_nodes = kept;

	bool is_complete = wire_set_bytes(&holders->key, id.bytes, ID_SIZE);
	if (is_complete && is_holder)
		is_complete = message_append_text(&holders->nodes, &holders->n_nodes,
		                                  node->config->name);
	if (is_complete)
		return holders;

	craton__key_holders__free_unpacked(holders, NULL);
	return NULL;
}

void resident_add_holders(struct context *context, const struct loaded_key *key)
{
	context->reply->crypt->holders = describe_holders(context->node, key->object, true);
}

static bool set_holders_body(struct context *context, const Craton__Object *object, bool is_holder)
{
	Craton__Reply *reply = context->reply;
	reply_drop_body(reply);

	reply->holders = describe_holders(context->node, object, is_holder);
	if (reply->holders)
		reply->body_case = CRATON__REPLY__BODY_HOLDERS;
	return reply->holders != NULL;
}

/* Replies that this node holds the key but cannot use it at the moment. The client library then
 * tries the other members that hold it, and this node again later. */
static CK_RV reply_pending(struct context *context, const Craton__Object *object)
{
	set_holders_body(context, object, true);
	return context_fail(context, CRATON__FAULT__FAULT_BUSY,
	                    "this node cannot use the resident key at the moment");
}

static bool is_any_connected(struct node *node, const Craton__KeyHolders *holders)
{
	struct consensus_status status;
	consensus_status(node->consensus, &status);

	for (size_t i = 0; i < status.peer_count; i++)
		for (size_t n = 0; status.peers[i].connected && n < holders->n_nodes; n++)
			if (strcmp(status.peers[i].node.name, holders->nodes[n]) == 0)
				return true;
	return false;
}

/* Replies that this node does not hold the resident key, and lists the members that do (the
 * holders). The code guides a call that ignores that list, because its key is the copy of a public
 * key. FAULT_UNABLE sends it to another member. CKR_DEVICE_REMOVED, the code for the loss of all
 * members, is returned if no holder is connected. */
static CK_RV reply_absent(struct context *context, const Craton__Object *object)
{
	static const char text[] = "this node does not hold the resident key";
	struct node *node = context->node;
	if (!set_holders_body(context, object, false) || !consensus_in_contact(node->consensus))
		return context_fail(context, CRATON__FAULT__FAULT_BUSY, text);

	if (is_any_connected(node, context->reply->holders))
		return context_fail(context, CRATON__FAULT__FAULT_UNABLE, text);

	context->reply->may_differ = true;
	return CKR_DEVICE_REMOVED;
}

/* ---- Loading */

CK_RV resident_load(struct context *context, uint64_t epoch, Craton__Object *object,
                    struct loaded_key **out)
{
	struct node *node = context->node;
	struct attribute_list attributes = object_list(object);
	struct source_key *key = NULL;
	CK_RV rv = CKR_USER_NOT_LOGGED_IN;

	/* residents_find may run a test operation with the key. A client must not cause that unless
	 * it may see the key, which usually needs a login. */
	if (rules_visible(&context->asker, &attributes)) {
		enum key_presence presence = residents_find(node->residents, object,
		                                            context->deadline, &key);
		if (presence == KEY_PRESENT)
			return key_cache_add_resident(node->key_cache, epoch, object, key, out);

		if (presence == KEY_PENDING)
			rv = reply_pending(context, object);
		else
			rv = reply_absent(context, object);
	}

	usage_note_object(&context->client->usage, object);
	object_destroy(object);
	return rv;
}

bool resident_evict_outdated(struct context *context, const struct loaded_key *key)
{
	if (source_key_is_current(key->resident))
		return false;

	struct id id = get_id(key->object);
	key_cache_remove(context->node->key_cache, &id);
	return true;
}

/* ---- Checking a use */

CK_RV resident_compare(struct context *context, const struct loaded_key *key)
{
	CK_RV rv = source_key_compare(key->resident);
	if (rv == CKR_OK)
		return CKR_OK;
	if (rv == CKR_KEY_CHANGED)
		residents_ask_for_search(context->node->residents);
	else if (key->is_in_second_token && rv != CKR_SESSION_COUNT)
		residents_suspect_token(context->node->residents);

	if (key->is_in_second_token || answer_classify(rv) == ANSWER_CALL)
		return reply_pending(context, key->object);
	return context_check_rv(context, rv);
}

static CK_RV prove_again(struct context *context, const struct loaded_key *key, int64_t age_max_ms)
{
	if (residents_prove_again(context->node->residents, key->resident, key->object, age_max_ms))
		return CKR_OK;
	return reply_pending(context, key->object);
}

static CK_RV confirm_key(struct context *context, const struct loaded_key *key)
{
	CK_RV rv = resident_compare(context, key);
	if (rv != CKR_OK || source_key_has_fingerprint(key->resident))
		return rv;
	return prove_again(context, key, BLIND_PROOF_AGE_MS);
}

/* Returns true if the request asks for a private key's signature in a single part. */
static bool is_result_checked(const Craton__Request *request, const struct loaded_key *key)
{
	return request->body_case == BODY(CRYPT) &&
	       request->crypt->kind == CRATON__CRYPT_KIND__SIGN &&
	       request->crypt->stage == CRATON__CRYPT_STAGE__WHOLE &&
	       source_key_get_public_key(key->resident);
}

/* Returns true if the request derives with a mechanism that may copy the base key's bytes into the
 * new key. The node wraps each derived key and takes it out of the token, so that would export the
 * resident key. */
static bool would_copy_key(const Craton__Request *request)
{
	return request->body_case == BODY(DERIVE_KEY) &&
	       rules_may_copy_base(request->derive_key->mechanism->type);
}

/* Refuses to derive, wrap or unwrap with a key in the node's second token, which lacks the
 * cluster's wrapping keys (the domain keys). The fault sends the client library to other members,
 * which may have the key in their main token. A request to wrap the key itself gets
 * CKR_KEY_UNEXTRACTABLE. */
static CK_RV refuse_in_second_token(struct context *context, const struct loaded_key *key)
{
	const Craton__Request *request = context->request;
	if (request->body_case == BODY(WRAP_KEY) && request->wrap_key->key &&
	    bytes_equal(bytes_of_field(request->wrap_key->key->id),
	                bytes_of_field(key->object->id)))
		return CKR_KEY_UNEXTRACTABLE;

	return context_fail(context, CRATON__FAULT__FAULT_UNABLE,
	                    "a key in this node's second token cannot derive, wrap or unwrap");
}

CK_RV resident_admit(struct context *context, const struct loaded_key *key)
{
	const Craton__Request *request = context->request;
	struct attribute_list attributes = object_list(key->object);
	context->resident_key = key;

	if (!rules_visible(&context->asker, &attributes))
		return CKR_USER_NOT_LOGGED_IN;
	if (key->is_in_second_token && request->body_case != BODY(CRYPT))
		return refuse_in_second_token(context, key);
	if (would_copy_key(request))
		return CKR_MECHANISM_INVALID;
	if (!source_key_is_current(key->resident))
		return reply_pending(context, key->object);

	return is_result_checked(request, key) ? CKR_OK : confirm_key(context, key);
}

CK_RV resident_check_result(struct context *context, const struct token_result *result,
                            bool *is_verified)
{
	struct loaded_key *key = result->key;
	*is_verified = false;
	if (!is_result_checked(context->request, key))
		return CKR_OK;

	EVP_PKEY *public_key = source_key_get_public_key(key->resident);
	enum signature_verdict verdict = signature_check_kept(
		public_key, &key->verification, result->mechanism, result->input, result->output);
	if (verdict == SIGNATURE_UNCHECKED)
		return confirm_key(context, key);

	/* The token has signed with another PSS salt length than the parameter asks for. Another
	 * member's token may obey the parameter. */
	if (verdict == SIGNATURE_OTHER_SALT) {
		context->failure.is_refused = true;
		return CKR_MECHANISM_PARAM_INVALID;
	}

	*is_verified = verdict == SIGNATURE_RIGHT;
	return *is_verified ? CKR_OK : resident_reject_result(context, key);
}

CK_RV resident_reject_result(struct context *context, const struct loaded_key *key)
{
	if (!key->is_in_second_token)
		health_ask_for_self_test(context->node->health);

	CK_RV rv = resident_compare(context, key);
	if (rv == CKR_OK)
		rv = prove_again(context, key, 0);
	if (rv != CKR_OK)
		return rv;

	/* The key is the right one, so the token has miscalculated. */
	context->failure.has_wrong_result = true;
	if (!token_failure_ask_for_repeat(context))
		context->failure.is_refused = true;
	return CKR_DEVICE_ERROR;
}

CK_RV resident_test_own_key(struct context *context, const struct loaded_key *key)
{
	if (context->failure.has_key_passed)
		return CKR_OK;

	enum retest_verdict verdict = residents_test_key(context->node->residents, key->resident,
	                                                 key->object, deadline_in(0));
	context->failure.has_key_passed = verdict == RETEST_PASSED;
	return verdict == RETEST_FAILED ? reply_pending(context, key->object) : CKR_OK;
}

/* Returns CKR_OK once a failure can be blamed on the call rather than on the device. For that, the
 * call must fail twice, and the key must pass a test operation in between. The token's code alone
 * does not tell. A failing TPM gives the same code as for a wrong ciphertext, and a failing YubiHSM
 * may give CKR_ENCRYPTED_DATA_INVALID. */
static CK_RV confirm_failure(struct context *context, const struct loaded_key *key)
{
	if (context->failure.has_key_passed)
		return CKR_OK;
	if (residents_test_key(context->node->residents, key->resident, key->object,
	                       context->deadline) != RETEST_PASSED)
		return reply_pending(context, key->object);

	context->failure.has_key_passed = true;
	return token_failure_ask_for_repeat(context) ? CKR_FUNCTION_FAILED : CKR_OK;
}

/* Translates a code `rv` of the second token that does not blame the call. A code that gives no
 * reason, such as CKR_GENERAL_ERROR, is kept. After a decryption it becomes the standard's code for
 * a wrong ciphertext, because that is how a TPM reports one. All other codes become
 * CKR_DEVICE_ERROR. */
static CK_RV judge_vague_code(struct context *context, const struct key_call *call, CK_RV rv)
{
	context->failure.is_refused = true;
	if (answer_classify(rv) != ANSWER_AMBIGUOUS)
		return CKR_DEVICE_ERROR;

	CK_RV verdict = call->use == CKF_DECRYPT ? input_get_verdict(call) : CKR_OK;
	return verdict != CKR_OK ? verdict : rv;
}

CK_RV resident_judge_second_token(struct context *context, const struct key_call *call,
                                  const struct loaded_key *key, CK_RV rv)
{
	if (rv == CKR_SESSION_COUNT || !source_key_is_current(key->resident))
		return reply_pending(context, key->object);

	CK_RV other_rv = input_check(call);
	if (other_rv == CKR_OK)
		other_rv = resident_compare(context, key);
	if (other_rv == CKR_OK)
		other_rv = confirm_failure(context, key);
	if (other_rv != CKR_OK)
		return other_rv;

	if (answer_classify(rv) != ANSWER_CALL)
		return judge_vague_code(context, call, rv);

	/* The node, not the application, has supplied the output buffer, and made it large enough.
	 * So CKR_BUFFER_TOO_SMALL means that the token cannot take so much data. */
	if (rv == CKR_BUFFER_TOO_SMALL)
		rv = call->use == CKF_DECRYPT ? CKR_ENCRYPTED_DATA_LEN_RANGE : CKR_DATA_LEN_RANGE;

	context->failure.is_refused = rv != input_get_verdict(call);
	return input_fold_code(call, rv);
}
