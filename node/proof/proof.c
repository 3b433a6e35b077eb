#include "backend/domain/domain_list.h"
#include "backend/token/answer.h"
#include "common/base/log/log.h"
#include "common/base/routine.h"
#include "node/health/health.h"
#include "node/proof/proof_private.h"
#include "node/propose.h"
#include <stdlib.h>
#include <string.h>

#define LOOK_MS 60000               /* the time between turns if nothing wakes the thread */
#define RETRY_MS 1000               /* the time until the next turn after a failed one */
#define RECORD_SIZE_MAX (60u << 10) /* the directory allows 64 KiB for a record */

/* ---- Stopping and waking the thread */

static void set_flag(struct proofs *proofs, bool *flag, bool value)
{
	pthread_mutex_lock(&proofs->lock);
	*flag = value;
	pthread_cond_broadcast(&proofs->changed);
	pthread_mutex_unlock(&proofs->lock);
}

static bool is_told_to_stop(struct proofs *proofs)
{
	pthread_mutex_lock(&proofs->lock);
	bool is = proofs->is_stopping;
	pthread_mutex_unlock(&proofs->lock);
	return is;
}

void proofs_enter_token(struct proofs *proofs)
{
	set_flag(proofs, &proofs->is_in_token, true);
	token_begin_use(proofs->node->token, TOKEN_USE_LONG, 0);
}

bool proofs_leave_token(struct proofs *proofs)
{
	token_end_use(proofs->node->token, TOKEN_USE_LONG);
	set_flag(proofs, &proofs->is_in_token, false);
	return !is_told_to_stop(proofs);
}

void proofs_stop(struct proofs *proofs)
{
	if (!proofs)
		return;

	pthread_mutex_lock(&proofs->lock);
	proofs->is_stopping = true;
	while (proofs->is_at_work && !proofs->is_in_token)
		pthread_cond_wait(&proofs->changed, &proofs->lock);
	pthread_mutex_unlock(&proofs->lock);
}

void proofs_wake(struct proofs *proofs)
{
	if (!proofs)
		return;

	atomic_fetch_add(&proofs->wakes, 1);
	routine_wake(proofs->routine);
}

/* ---- Conclusions from the members' records */

static void log_kinds(uint64_t before, uint64_t now, const char *what)
{
	for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++)
		if (now & ~before & 1ull << kind)
			log_warn("node", "keys not made here kind=\"%s\" reason=\"%s\"",
			         sample_kind_name(kind), what);
}

/* Returns true if another member publishes a sample key of this `kind` and `way` of sealing
 * (wrapping for storage), and this token either has no such sample of its own or fails to unseal
 * one of the others' samples. */
static bool is_foreign(const struct proof_view *view, const struct proof_member *self, size_t kind,
                       enum sample_way way)
{
	bool has_others = false, is_refused = !self->samples[kind][way];
	for (size_t i = 0; i < view->count; i++) {
		if (&view->members[i] == self)
			continue;
		const Craton__KeySample *sample = view->members[i].samples[kind][way];
		if (!sample)
			continue;

		has_others = true;
		if (!is_refused)
			is_refused = proof_refusal(self, sample) != CKR_OK;
	}

	return has_others && is_refused;
}

static void note_foreign(struct proofs *proofs, const struct proof_view *view,
                         const struct proof_member *self)
{
	for (int way = 0; way < SAMPLE_WAY_COUNT; way++) {
		uint64_t foreign = 0;
		for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++)
			if (is_foreign(view, self, kind, (enum sample_way)way))
				foreign |= 1ull << kind;
		atomic_store(&proofs->foreign[way], foreign);
	}
}

/* Returns true if no member has a working sample key of this `kind` (key type and size), and this
 * token generates such keys but cannot unseal (unwrap) them again. Having the generating mechanism
 * does not prove that the kind works, because other kinds use the same mechanism. A failure that
 * may have been transient does not count. */
static bool is_never_opened(const struct proofs *proofs, const struct proof_kind *judged,
                            uint32_t ours, size_t kind)
{
	const struct capabilities *own = &proofs->node->capabilities;
	return judged->lacking & ours && !judged->makers && !judged->others &&
	       capabilities_find(own, sample_kind_generation(kind)) &&
	       !answer_is_transient(own->shortfalls[kind].why);
}

/* Returns true if another member has the RSA key pair among the cluster's wrapping keys, or if
 * there is no other member. A member that has published no record yet is assumed to have the
 * pair. */
static bool is_pair_shared(const struct proof_view *view, const struct proof_member *self)
{
	size_t others = 0, lacking = 0;
	for (size_t i = 0; i < view->count; i++) {
		const struct proof_member *member = &view->members[i];
		if (member == self)
			continue;

		others++;
		if (member->record && !member->record->has_pair)
			lacking++;
	}

	return !others || lacking < others;
}

static bool are_tokens_unlike(const struct proof_view *view, const struct proof_member *self)
{
	const ProtobufCBinaryData *own = &self->record->model;
	for (size_t i = 0; i < view->count; i++) {
		const Craton__TokenRecord *record = view->members[i].record;
		if (record && (record->model.len != own->len ||
		               memcmp(record->model.data, own->data, own->len) != 0))
			return true;
	}
	return false;
}

static void take_judgement(struct proofs *proofs, const struct proof_view *view,
                           const struct proof_member *self)
{
	uint32_t ours = 1u << (self - view->members);
	uint64_t here = 0, elsewhere = 0, nowhere = 0;
	unsigned held = 0;

	for (size_t kind = 0; kind < SAMPLE_KINDS_MAX; kind++) {
		struct proof_kind judged = proof_judge(view, kind);
		bool is_known = judged.makers || judged.others;
		bool is_ours = judged.makers & ours;
		if ((is_known && !judged.is_made) || is_never_opened(proofs, &judged, ours, kind))
			nowhere |= 1ull << kind;
		else if (is_known && !is_ours)
			elsewhere |= 1ull << kind;
		else if (is_ours)
			here |= 1ull << kind;

		if (self->samples[kind][SAMPLE_HELD] &&
		    (!self->samples[kind][SAMPLE_CLOSED] || (is_ours && judged.way == SAMPLE_HELD)))
			held |= sample_kind_held(kind);
	}

	samples_choose_held(proofs->node->domain, held);
	domain_allow_pair(proofs->node->domain, is_pair_shared(view, self));

	note_foreign(proofs, view, self);
	atomic_store(&proofs->are_unlike, are_tokens_unlike(view, self));
	atomic_store(&proofs->here, here);
	log_kinds(atomic_exchange(&proofs->elsewhere, elsewhere), elsewhere,
	          "the other members' tokens do not open them, or this one does not open theirs");
	log_kinds(atomic_exchange(&proofs->nowhere, nowhere), nowhere,
	          "too few members could open them");
	atomic_store(&proofs->has_judged, true);
}

static void take_offers(struct proofs *proofs, const struct proof_view *view)
{
	const struct node *node = proofs->node;
	size_t count;
	Craton__MechanismInfo *list = proof_list_mechanisms(view, (uint64_t)node->config->id,
	                                                    &node->capabilities,
	                                                    atomic_load(&proofs->nowhere), &count);
	if (!list)
		return;

	pthread_mutex_lock(&proofs->lock);
	Craton__MechanismInfo *before = proofs->offered;
	proofs->offered = list;
	proofs->offered_count = count;
	pthread_mutex_unlock(&proofs->lock);

	free(before);
}

/* ---- One turn of the thread */

/* Tests whether this token can unwrap the other members' sample keys, and packs the results into
 * `packed`, for publishing. The first of two rounds tests only the samples that this node needs to
 * know which types and sizes of keys it may create. The second round adds the samples that show
 * whether two tokens have the same wrapping keys. It covers every member, and so takes longer in a
 * large cluster. */
static enum err prove(struct proofs *proofs, const struct proof_view *view,
                      struct proof_member *self, struct buf *packed)
{
	enum err err = proof_record_update(proofs, view, self, packed);
	for (int i = 0; err == ERR_OK && i < 2; i++) {
		err = proof_samples_try(proofs, view, self, i > 0);
		if (err == ERR_OK)
			err = proof_record_update(proofs, view, self, packed);
		if (err == ERR_OK)
			take_judgement(proofs, view, self);
	}
	if (err == ERR_OK)
		take_offers(proofs, view);

	proofs_enter_token(proofs);
	survey_cache_save_verdicts(proofs->node->survey_cache, &proofs->node->capabilities);
	return proofs_leave_token(proofs) ? err : ERR_CLOSED;
}

/* Counts the other domains (sets of wrapping keys) in the token besides this cluster's. If the
 * count has changed, clears `seen`, so that this node publishes its record again even though no
 * record in the directory has changed. */
static void note_other_domains(struct proofs *proofs)
{
	unsigned count = domain_count_others(proofs->node->domain);

	if (count != proofs->other_domains)
		memset(proofs->seen, 0, sizeof proofs->seen);
	proofs->other_domains = count;
}

static enum err look(struct proofs *proofs)
{
	struct node *node = proofs->node;
	struct proof_view *view;
	struct buf packed;
	uint8_t digest[SHA256_SIZE];
	bool has_changed = false;

	note_other_domains(proofs);
	enum err err = directory_settings_digest(node->directory, &(const char *){ SETTING_TOKEN },
	                                         1, digest);
	if (err != ERR_OK || memcmp(digest, proofs->seen, sizeof digest) == 0)
		return err; /* no token record has changed: most wake-ups are for other settings */

	err = proof_view_read(node->directory, domain_id(node->domain), &view);
	if (err != ERR_OK)
		return err;

	struct proof_member *self = proof_view_find(view, (uint64_t)node->config->id);
	buf_init(&packed, RECORD_SIZE_MAX);
	err = ERR_NOT_FOUND;
	if (self)
		err = prove(proofs, view, self, &packed);
	if (err == ERR_OK)
		err = node_publish_record(node, SETTING_TOKEN, (uint64_t)node->config->id, &packed,
		                          &has_changed);
	if (err == ERR_OK && node_leads(node))
		err = node_clear_records(node, SETTING_TOKEN, view->gone, view->gone_count,
		                         &has_changed);
	if (err == ERR_OK)
		memcpy(proofs->seen, digest, sizeof digest);

	buf_finish(&packed);
	proof_view_free(view);
	return err;
}

static int64_t take_turn(void *context)
{
	struct proofs *proofs = context;
	struct node *node = proofs->node;
	int64_t next_ms = LOOK_MS;

	set_flag(proofs, &proofs->is_at_work, true);
	uint64_t wakes = atomic_load(&proofs->wakes);
	bool is_due = !is_told_to_stop(proofs) && health_token_identity(node->health) &&
	              node_token_state(node) == NODE_SERVING && !node->is_below_floor;
	if (is_due && look(proofs) != ERR_OK)
		next_ms = RETRY_MS;
	else if (is_due)
		atomic_store(&proofs->judged_wakes, wakes);
	set_flag(proofs, &proofs->is_at_work, false);
	return next_ms;
}

/* ---- Creation and destruction */

struct proofs *proofs_create(struct node *node)
{
	struct proofs *proofs = calloc(1, sizeof *proofs);
	if (!proofs)
		return NULL;

	proofs->node = node;
	pthread_mutex_init(&proofs->lock, NULL);
	pthread_cond_init(&proofs->changed, NULL);
	proofs->routine = routine_create("proofs", take_turn, proofs);
	if (proofs->routine)
		return proofs;

	proofs_destroy(proofs);
	return NULL;
}

bool proofs_start(struct proofs *proofs)
{
	return routine_start(proofs->routine);
}

void proofs_destroy(struct proofs *proofs)
{
	if (!proofs)
		return;

	routine_stop(proofs->routine);
	routine_destroy(proofs->routine);
	free(proofs->offered);
	pthread_cond_destroy(&proofs->changed);
	pthread_mutex_destroy(&proofs->lock);
	free(proofs);
}

/* ---- Functions for request handlers */

/* Returns false if a record may have changed since the thread's last completed turn. A turn that
 * tests the samples of a new token can take seconds. */
static bool is_judgement_current(const struct proofs *proofs)
{
	return atomic_load(&proofs->judged_wakes) == atomic_load(&proofs->wakes);
}

/* Reads the records that the members publish about their tokens. It serves requests for which the
 * background thread's last result may be too old. *out is NULL while the cluster keeps no such
 * records. */
static enum err read_records(const struct node *node, struct proof_view **out)
{
	*out = NULL;

	enum err err = proof_view_read(node->directory, domain_id(node->domain), out);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* Returns true if another member has published a record, or if the records cannot be read. The
 * result is not cached, because a node that has just joined starts with an empty directory. */
static bool has_samples_to_test(const struct node *node)
{
	struct proof_view *view;
	bool has = read_records(node, &view) != ERR_OK;
	for (size_t i = 0; view && i < view->count; i++) {
		const struct proof_member *member = &view->members[i];
		if (member->id != (uint64_t)node->config->id && member->record)
			has = true;
	}

	proof_view_free(view);
	return has;
}

/* Returns a bit mask of the kinds of keys (types and sizes) that no member creates. It starts from
 * the background thread's last result. It then removes each kind that some member does create
 * according to the newer records in `view`. */
static uint64_t find_unmade(const struct proofs *proofs, const struct proof_view *view)
{
	uint64_t unmade = atomic_load(&proofs->nowhere);
	for (size_t kind = 0; view && kind < SAMPLE_KINDS_MAX; kind++)
		if (unmade & 1ull << kind && proof_judge(view, kind).is_made)
			unmade &= ~(1ull << kind);
	return unmade;
}

/* Returns PROOF_NOT_MADE if the members' current records confirm that no member creates keys of
 * these `kinds`, and otherwise PROOF_PENDING. An application takes PROOF_NOT_MADE as a final
 * refusal, so it must not rest on an outdated result of the background thread. */
static enum proof confirm_refusal(const struct node *node, uint64_t kinds)
{
	struct proof_view *view;
	enum err err = read_records(node, &view);
	bool is_confirmed = err == ERR_OK && (find_unmade(node->proofs, view) & kinds);
	proof_view_free(view);
	return is_confirmed ? PROOF_NOT_MADE : PROOF_PENDING;
}

/* The thread's last result says that other members create keys of these `kinds`. Returns
 * PROOF_PENDING if newer records make this node one of them, and otherwise PROOF_MADE_ELSEWHERE.
 * The others may already leave the keys to this node, and a call fails if every member leaves it to
 * another. */
static enum proof confirm_elsewhere(const struct node *node, uint64_t kinds)
{
	struct proof_view *view;
	if (is_judgement_current(node->proofs) || read_records(node, &view) != ERR_OK || !view)
		return PROOF_MADE_ELSEWHERE;

	const struct proof_member *self = proof_view_find(view, (uint64_t)node->config->id);
	enum proof proof = PROOF_MADE_ELSEWHERE;
	for (size_t kind = 0; self && kind < SAMPLE_KINDS_MAX; kind++)
		if (kinds & 1ull << kind &&
		    proof_judge(view, kind).makers & 1u << (self - view->members))
			proof = PROOF_PENDING;

	proof_view_free(view);
	return proof;
}

enum proof proofs_look(struct node *node, const Craton__Object *object)
{
	const struct proofs *proofs = node->proofs;
	struct attribute_list list = { object->attributes, object->n_attributes };
	bool is_sealed = attribute_list_ulong(&list, CKA_CLASS, CKO_DATA) != CKO_PUBLIC_KEY;
	uint64_t kinds = proofs && is_sealed ? sample_possible_kinds(object) : 0;
	if (!kinds)
		return PROOF_MADE_HERE;

	if (!atomic_load(&proofs->has_judged))
		return has_samples_to_test(node) ? PROOF_PENDING : PROOF_MADE_HERE;

	if (atomic_load(&proofs->here) & kinds)
		return PROOF_MADE_HERE;
	if (atomic_load(&proofs->elsewhere) & kinds)
		return confirm_elsewhere(node, kinds);
	if (atomic_load(&proofs->nowhere) & kinds)
		return confirm_refusal(node, kinds);
	return PROOF_MADE_HERE;
}

bool proofs_are_tokens_unlike(const struct node *node)
{
	return node->proofs && atomic_load(&node->proofs->are_unlike);
}

bool proofs_open_elsewhere(const struct node *node, const Craton__Object *object)
{
	const struct proofs *proofs = node->proofs;
	size_t kind = proofs ? sample_kind(object) : SAMPLE_KIND_NONE;
	bool is_held = object->sealed && object->sealed->kind == SEAL_VALUE;
	enum sample_way way = is_held ? SAMPLE_HELD : SAMPLE_CLOSED;
	return kind != SAMPLE_KIND_NONE && (atomic_load(&proofs->foreign[way]) & 1ull << kind);
}

/* Returns a copy of the thread's list of offered mechanisms. Returns NULL if there is none yet, or
 * if memory runs out. */
static Craton__MechanismInfo *copy_offers(struct proofs *proofs, size_t *count)
{
	pthread_mutex_lock(&proofs->lock);
	*count = proofs->offered_count;
	Craton__MechanismInfo *list = proofs->offered ? calloc(*count + 1, sizeof *list) : NULL;
	if (list)
		memcpy(list, proofs->offered, *count * sizeof *list);
	pthread_mutex_unlock(&proofs->lock);
	return list;
}

static Craton__MechanismInfo *read_offers(struct node *node, size_t *count)
{
	struct proof_view *view;
	if (read_records(node, &view) != ERR_OK)
		return NULL;

	Craton__MechanismInfo *list = proof_list_mechanisms(view, (uint64_t)node->config->id,
	                                                    &node->capabilities,
	                                                    find_unmade(node->proofs, view), count);
	proof_view_free(view);
	return list;
}

/* The library refuses a mechanism that the list lacks, without a request. So the thread's list is
 * used only while it is current, or if the records cannot be read. */
Craton__MechanismInfo *proofs_list_offered(struct node *node, size_t *count)
{
	Craton__MechanismInfo *list = NULL;
	if (is_judgement_current(node->proofs))
		list = copy_offers(node->proofs, count);
	if (!list)
		list = read_offers(node, count);
	return list ? list : copy_offers(node->proofs, count);
}

bool proofs_offers(struct node *node, CK_MECHANISM_TYPE type, CK_FLAGS uses)
{
	size_t count;
	bool offers = false;
	Craton__MechanismInfo *list = proofs_list_offered(node, &count);
	for (size_t i = 0; list && i < count && !offers; i++)
		offers = list[i].type == type && (list[i].flags & uses);

	free(list);
	return offers;
}
