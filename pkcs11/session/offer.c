#include "common/base/crypto/digest.h"
#include "pkcs11/session/library.h"
#include "pkcs11/session/request.h"
#include "common/cryptoki/mechanism/mechanism_table.h"
#include <stdlib.h>
#include <string.h>

#define FRESH_MS 5000 /* CKR_MECHANISM_INVALID is returned only on a list that is younger */

/* Operations that a member can do for this library. USES_KNOWN has all operations that the library has functions for. */
#define USES_REMOTE (CKF_ENCRYPT | CKF_DECRYPT | CKF_SIGN | CKF_SIGN_RECOVER | CKF_VERIFY | CKF_VERIFY_RECOVER | \
	CKF_GENERATE | CKF_GENERATE_KEY_PAIR | CKF_WRAP | CKF_UNWRAP | CKF_DERIVE)
#define USES_KEM (CKF_ENCAPSULATE | CKF_DECAPSULATE) /* only of ML-KEM: the library must know the length of the ciphertext */
#define USES_MESSAGES (CKF_MESSAGE_ENCRYPT | CKF_MESSAGE_DECRYPT | CKF_MESSAGE_SIGN | CKF_MESSAGE_VERIFY | CKF_MULTI_MESSAGE)
#define USES_KNOWN (USES_MESSAGES | USES_KEM | CKF_ENCRYPT | CKF_DECRYPT | CKF_DIGEST | CKF_SIGN | CKF_SIGN_RECOVER | CKF_VERIFY | \
	CKF_VERIFY_RECOVER | CKF_GENERATE | CKF_GENERATE_KEY_PAIR | CKF_WRAP | CKF_UNWRAP | CKF_DERIVE)

void offer_init(struct offer *offer)
{
	*offer = (struct offer){ .list = NULL };
	pthread_mutex_init(&offer->lock, NULL);
}

void offer_finish(struct offer *offer)
{
	free(offer->list);
	pthread_mutex_destroy(&offer->lock);
}

static struct offered *find_mechanism(struct offered *list, size_t count, CK_MECHANISM_TYPE type)
{
	for (size_t i = 0; i < count; i++)
		if (list[i].type == type)
			return &list[i];
	return NULL;
}

static size_t add_remote_mechanism(struct offered *list, size_t count, const Craton__MechanismInfo *item)
{
	CK_FLAGS uses = (CK_FLAGS)item->flags & (USES_REMOTE | (item->type == CKM_ML_KEM ? USES_KEM : 0));
	if (!uses || find_mechanism(list, count, (CK_MECHANISM_TYPE)item->type))
		return count;
	list[count] = (struct offered){ .type = (CK_MECHANISM_TYPE)item->type, .remote = uses, .takes_bytes = item->takes_bytes, .info = {
		.ulMinKeySize = (CK_ULONG)item->key_size_min, .ulMaxKeySize = (CK_ULONG)item->key_size_max,
		.flags = ((CK_FLAGS)item->flags & ~USES_KNOWN) | uses } };
	return count + 1;
}

/* Digests need no member. Hash-then-sign mechanisms need a member that signs the hash. */
static size_t add_library_mechanism(struct offered *list, size_t count, const struct mechanism_facts *facts)
{
	struct offered *raw = facts->is_split ? find_mechanism(list, count, facts->raw) : NULL;
	struct offered *known = find_mechanism(list, count, facts->type);
	CK_FLAGS uses = facts->uses & CKF_DIGEST && hash_facts(facts->type) ? CKF_DIGEST : 0;
	if (raw)
		uses |= facts->uses & raw->remote & (CKF_SIGN | CKF_VERIFY);
	if (!uses)
		return count;
	if (!known) {
		known = &list[count++];
		*known = (struct offered){ .type = facts->type };
		if (raw)
			known->info = raw->info;
		known->info.flags &= ~USES_KNOWN;
	}
	known->info.flags |= uses;
	return count;
}

bool mechanism_is_for_messages(CK_MECHANISM_TYPE type)
{
	return type == CKM_AES_GCM || type == CKM_AES_CCM || type == CKM_CHACHA20_POLY1305;
}

/* Each message is sent as an ordinary operation, so a mechanism that supports the operation supports messages too. A cipher must also have an IV
 * and a tag. */
static void add_message_flags(struct offered *offered)
{
	bool is_cipher = mechanism_is_for_messages(offered->type);
	CK_FLAGS uses = offered->info.flags, messages = 0;
	messages |= is_cipher && uses & CKF_ENCRYPT ? CKF_MESSAGE_ENCRYPT : 0;
	messages |= is_cipher && uses & CKF_DECRYPT ? CKF_MESSAGE_DECRYPT : 0;
	messages |= uses & CKF_SIGN ? CKF_MESSAGE_SIGN : 0;
	messages |= uses & CKF_VERIFY ? CKF_MESSAGE_VERIFY : 0;
	offered->info.flags |= messages ? messages | CKF_MULTI_MESSAGE : 0;
}

static int compare_types(const void *a, const void *b)
{
	CK_MECHANISM_TYPE x = ((const struct offered *)a)->type, y = ((const struct offered *)b)->type;
	return x < y ? -1 : x > y;
}

/* The library computes these hashes itself, and the host's policy may forbid that. */
static bool needs_forbidden_hash(const struct mechanism_facts *facts)
{
	const struct hash_facts *hash = facts ? hash_facts(facts->is_split ? facts->hash : facts->type) : NULL;
	return hash && digest_host_policy() && !digest_algorithm(hash->name);
}

static CK_RV make_list(const Craton__MechanismListReply *reply, struct offered **out, size_t *count)
{
	size_t facts_count;
	const struct mechanism_facts *facts = mechanism_facts_all(&facts_count);
	struct offered *list = calloc(reply->n_list + facts_count + 1, sizeof *list);
	*count = 0;
	if (!list)
		return CKR_HOST_MEMORY;
	for (size_t i = 0; i < reply->n_list; i++)
		if (!needs_forbidden_hash(mechanism_facts((CK_MECHANISM_TYPE)reply->list[i]->type)))
			*count = add_remote_mechanism(list, *count, reply->list[i]);
	for (size_t i = 0; i < facts_count; i++)
		if (!needs_forbidden_hash(&facts[i]))
			*count = add_library_mechanism(list, *count, &facts[i]);
	for (size_t i = 0; i < *count; i++)
		add_message_flags(&list[i]);
	qsort(list, *count, sizeof *list, compare_types);
	*out = list;
	return CKR_OK;
}

static CK_RV refresh_offer(struct library *library)
{
	struct request request = REQUEST_INIT;
	Craton__MechanismListRequest body = CRATON__MECHANISM_LIST_REQUEST__INIT;
	Craton__Reply *reply;
	struct offered *list = NULL;
	size_t count = 0;
	request.message.body_case = CRATON__REQUEST__BODY_MECHANISM_LIST;
	request.message.mechanism_list = &body;
	CK_RV rv = request_send(library, &request, CRATON__REPLY__BODY_MECHANISM_LIST, &reply);
	if (rv == CKR_OK)
		rv = make_list(reply->mechanism_list, &list, &count);
	reply_free(reply);
	if (rv != CKR_OK)
		return rv;
	struct offer *offer = &library->offer;
	pthread_mutex_lock(&offer->lock);
	struct offered *before = offer->list;
	offer->list = list;
	offer->count = count;
	offer->asked_at_ms = clock_ms();
	pthread_mutex_unlock(&offer->lock);
	free(before);
	return CKR_OK;
}

static bool look_up_mechanism(struct offer *offer, CK_MECHANISM_TYPE type, CK_FLAGS use, struct offered *out, bool *is_fresh)
{
	struct offered key = { .type = type };
	pthread_mutex_lock(&offer->lock);
	const struct offered *found = offer->count ? bsearch(&key, offer->list, offer->count, sizeof key, compare_types) : NULL;
	*is_fresh = offer->list && clock_ms() - offer->asked_at_ms < FRESH_MS;
	if (found)
		*out = *found;
	pthread_mutex_unlock(&offer->lock);
	return found && (out->info.flags & use) == use;
}

CK_RV offer_find(struct library *library, CK_MECHANISM_TYPE type, CK_FLAGS use, struct offered *out)
{
	bool is_fresh;
	if (look_up_mechanism(&library->offer, type, use, out, &is_fresh))
		return CKR_OK;
	CK_RV rv = is_fresh ? CKR_OK : refresh_offer(library);
	if (rv != CKR_OK)
		return rv;
	return look_up_mechanism(&library->offer, type, use, out, &is_fresh) ? CKR_OK : CKR_MECHANISM_INVALID;
}

CK_RV offer_types(struct library *library, CK_MECHANISM_TYPE **types, CK_ULONG *count)
{
	struct offer *offer = &library->offer;
	struct offered ignored;
	bool is_fresh;
	look_up_mechanism(offer, 0, 0, &ignored, &is_fresh);
	CK_RV rv = is_fresh ? CKR_OK : refresh_offer(library);
	if (rv != CKR_OK)
		return rv;
	pthread_mutex_lock(&offer->lock);
	*count = offer->count;
	*types = calloc(offer->count + 1, sizeof **types);
	for (size_t i = 0; *types && i < offer->count; i++)
		(*types)[i] = offer->list[i].type;
	pthread_mutex_unlock(&offer->lock);
	return *types ? CKR_OK : CKR_HOST_MEMORY;
}
