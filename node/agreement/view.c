#include "node/agreement/view.h"
#include "common/base/array.h"
#include "node/agreement/ways.h"
#include "store/cluster/members.h"
#include "common/messages/bytes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The size limit for a member's packed results. It leaves room in the record for the member's name.
 */
#define ANSWERS_SIZE_MAX (AGREEMENT_RECORD_SIZE_MAX - 1024)

/* ---- Sets of ids */

bool member_ids_have(const struct member_ids *ids, uint64_t id)
{
	for (size_t i = 0; i < ids->count; i++)
		if (ids->list[i] == id)
			return true;
	return false;
}

void member_ids_add(struct member_ids *ids, uint64_t id)
{
	if (ids->count < NODES_MAX + 1 && !member_ids_have(ids, id))
		ids->list[ids->count++] = id;
}

void member_ids_remove(struct member_ids *ids, uint64_t id)
{
	size_t kept = 0;
	for (size_t i = 0; i < ids->count; i++)
		if (ids->list[i] != id)
			ids->list[kept++] = ids->list[i];
	ids->count = kept;
}

/* ---- A member's answers */

/* Returns true if the token's result for this test call does not matter, because the node makes up
 * for it. The node checks a block cipher's padding itself, and pads the data of a raw RSA signature
 * (node/crypt/crypt.c). */
static bool is_corrected_by_node(const struct question *question)
{
	const struct mechanism_facts *facts = mechanism_facts(question->mechanism);
	if (question->mechanism == CKM_RSA_X_509)
		return question->use == CKF_VERIFY &&
		       (question->kind == CASE_EMPTY || question->kind == CASE_SHORT_INPUT);
	return question->kind == CASE_WRONG_PADDING && question->use == CKF_DECRYPT && facts &&
	       facts->result == RESULT_PADDED;
}

/* Reduces a test result to the parts that are compared between members. `key_wrap` is the mechanism
 * under which the token implements RFC 5649. */
static struct question_answer reduce_answer(const struct question_answer *answer,
                                            CK_MECHANISM_TYPE key_wrap)
{
	struct question_answer out = { .id = answer->id,
		                       .meaning = answer->meaning,
		                       .outcome = answer->outcome };
	struct question question = question_from_id(answer->id);
	if (out.outcome == OUTCOME_OTHER && is_corrected_by_node(&question))
		out.outcome = OUTCOME_STANDARD;

	if (way_is_wrong_input(answer->id)) {
		bool is_odd = out.outcome == OUTCOME_OTHER || out.outcome == OUTCOME_CRASHED;
		return (struct question_answer){ .id = answer->id,
			                         .outcome = is_odd ? OUTCOME_OTHER
			                                           : OUTCOME_STANDARD };
	}

	/* OUTCOME_OWN_KEY means that the output cannot be compared with the standard's, as when the
	 * token could not import the fixed test key. For padded key wrap, the outcome is then
	 * inferred from `key_wrap`, the mechanism under which this token implements RFC 5649. */
	if (out.outcome == OUTCOME_OWN_KEY &&
	    (question.mechanism == key_wrap || question.mechanism == CKM_AES_KEY_WRAP_PAD))
		out.outcome = question.mechanism == key_wrap ? OUTCOME_STANDARD : OUTCOME_OTHER;

	/* `meaning` is a digest of the token's output. If the output is the standard's, the digest
	 * is needed only to find key wrap mechanisms that can replace each other. For other
	 * mechanisms it is dropped. */
	if (out.outcome == OUTCOME_STANDARD && question.mechanism != key_wrap &&
	    !way_is_translated(question.mechanism))
		out.meaning = MEANING_UNKNOWN;
	return out;
}

/* If the token decrypts a wrong RSA padding to random bytes (implicit rejection), marks its
 * unwrapping as accepting wrong input too. Such a token unwraps a damaged key whenever the number
 * of random bytes fits the template, which a single test call may miss. */
static void spread_implicit_rejection(struct question_answers *answers)
{
	struct question decrypt = { .mechanism = CKM_RSA_PKCS,
		                    .use = CKF_DECRYPT,
		                    .key_type = CKK_RSA,
		                    .kind = CASE_WRONG_PADDING };
	struct question unwrap = { .mechanism = CKM_RSA_PKCS,
		                   .use = CKF_UNWRAP,
		                   .key_type = CKK_RSA,
		                   .kind = CASE_DAMAGED_KEY };

	const struct question_answer *decrypted = question_answers_find(answers,
	                                                                question_id(&decrypt));
	const struct question_answer *unwrapped = question_answers_find(answers,
	                                                                question_id(&unwrap));
	if (decrypted && unwrapped && decrypted->outcome == OUTCOME_OTHER)
		answers->list[unwrapped - answers->list].outcome = OUTCOME_OTHER;
}

static bool answers_fit(const struct question_answers *answers)
{
	struct buf packed;
	buf_init(&packed, ANSWERS_SIZE_MAX);
	question_answers_pack(answers, &packed);
	bool fits = !packed.failed;
	buf_finish(&packed);
	return fits;
}

enum err member_answers_init(struct member_answers *out, const struct question_answers *survey,
                             CK_MECHANISM_TYPE key_wrap)
{
	struct question_answers *answers = &out->answers;
	out->key_wrap = key_wrap;
	enum err err = question_answers_copy(survey, answers);

	for (size_t i = 0; i < answers->count; i++)
		answers->list[i] = reduce_answer(&answers->list[i], key_wrap);
	spread_implicit_rejection(answers);

	while (answers->count && !answers_fit(answers))
		answers->count -= answers->count / 16 + 1;
	return err;
}

/* ---- Packing */

static enum err pack_message(const ProtobufCMessage *message, struct buf *out)
{
	buf_reset(out);
	if (wire_pack_into(message, out))
		return ERR_OK;

	if (protobuf_c_message_get_packed_size(message) > out->size_max)
		return ERR_TOO_BIG;
	return ERR_NO_MEMORY;
}

/* Packs `list` into the new buffer `packed`, which the caller finishes. The result points into it.
 */
static ProtobufCBinaryData pack_list(const struct question_answers *list, struct buf *packed)
{
	buf_init(packed, 32 * (size_t)QUESTION_ANSWERS_MAX);
	question_answers_pack(list, packed);
	return (ProtobufCBinaryData){ packed->size, packed->data };
}

enum err member_answers_pack(const struct member_answers *member, struct buf *out)
{
	Craton__MemberAnswers record = CRATON__MEMBER_ANSWERS__INIT;
	struct buf list;
	record.name = (char *)(uintptr_t)member->name; /* packing only reads it */
	record.key_wrap = member->key_wrap;
	record.answers = pack_list(&member->answers, &list);

	enum err err = ERR_NO_MEMORY;
	if (!list.failed)
		err = pack_message(&record.base, out);
	buf_finish(&list);
	return err;
}

enum err meanings_pack(const struct meanings *meanings, struct buf *out)
{
	Craton__Meanings record = CRATON__MEANINGS__INIT;
	struct meanings copy = *meanings; /* protobuf-c's fields are not const */
	ProtobufCBinaryData fields[MEANINGS_MAX];
	struct buf lists[MEANINGS_MAX];
	bool has_failed = false;

	for (size_t i = 0; i < MEANINGS_MAX; i++) {
		fields[i] = pack_list(&meanings->lists[i], &lists[i]);
		if (fields[i].len > 0)
			record.n_lists++;
		has_failed = has_failed || lists[i].failed;
	}

	record.version = copy.version;
	record.lists = fields;
	record.awaited = copy.awaited.list;
	record.n_awaited = copy.awaited.count;
	record.heard = copy.heard.list;
	record.n_heard = copy.heard.count;
	record.is_full = copy.is_full;
	record.chosen_by = (ProtobufCBinaryData){ ID_SIZE, copy.chosen_by.bytes };

	enum err err = ERR_NO_MEMORY;
	if (!has_failed)
		err = pack_message(&record.base, out);

	for (size_t i = 0; i < MEANINGS_MAX; i++)
		buf_finish(&lists[i]);
	return err;
}

/* ---- The view */

size_t agreement_view_find(const struct agreement_view *view, uint64_t id)
{
	size_t index = 0;
	while (index < view->count && view->members[index].id != id)
		index++;
	return index;
}

size_t agreement_view_set(struct agreement_view *view, const struct member_answers *member)
{
	size_t index = agreement_view_find(view, member->id);
	if (index == NODES_MAX)
		index--;

	if (index < view->count) {
		question_answers_finish(&view->members[index].answers);
	} else {
		/* The members stay sorted by id. */
		view->count++;
		for (; index > 0 && view->members[index - 1].id > member->id; index--)
			view->members[index] = view->members[index - 1];
	}

	view->members[index] = *member;
	return index;
}

void agreement_view_free(struct agreement_view *view)
{
	for (size_t i = 0; view && i < view->count; i++)
		question_answers_finish(&view->members[i].answers);
	for (size_t i = 0; view && i < MEANINGS_MAX; i++)
		question_answers_finish(&view->meanings.lists[i]);
	free(view);
}

uint64_t *agreement_view_list_questions(const struct agreement_view *view, size_t *count)
{
	const struct question_answers *recorded = &view->meanings.lists[0];
	size_t total = recorded->count, filled = 0;
	for (size_t i = 0; i < view->count; i++)
		total += view->members[i].answers.count;
	uint64_t *ids = calloc(total + 1, sizeof *ids);
	*count = 0;
	if (!ids)
		return NULL;

	for (size_t i = 0; i < recorded->count; i++)
		ids[filled++] = recorded->list[i].id;
	for (size_t i = 0; i < view->count; i++)
		for (size_t j = 0; j < view->members[i].answers.count; j++)
			if (!question_answers_find(recorded, view->members[i].answers.list[j].id))
				ids[filled++] = view->members[i].answers.list[j].id;

	qsort(ids, filled, sizeof *ids, array_compare_keys);
	for (size_t i = 0; i < filled; i++)
		if (!*count || ids[*count - 1] != ids[i])
			ids[(*count)++] = ids[i];
	return ids;
}

/* ---- Reading from the directory */

static enum err take_answers(void *context, const char *key, void *message)
{
	struct member_answers member = { .id = strtoull(key, NULL, 10) };
	Craton__MemberAnswers *record = message;
	snprintf(member.name, sizeof member.name, "%s", record->name);
	member.key_wrap = record->key_wrap;

	enum err err = question_answers_unpack(record->answers.data, record->answers.len,
	                                       &member.answers);
	if (err == ERR_OK)
		agreement_view_set(context, &member);

	craton__member_answers__free_unpacked(record, NULL);
	return err;
}

static enum err take_meanings(void *context, const char *key, void *message)
{
	(void)key;
	struct meanings *out = context;
	Craton__Meanings *record = message;
	enum err err = ERR_OK;

	out->version = record->version;
	out->is_full = record->is_full;
	id_from_bytes(&out->chosen_by, record->chosen_by.data, record->chosen_by.len);

	for (size_t i = 0; i < record->n_awaited; i++)
		member_ids_add(&out->awaited, record->awaited[i]);
	for (size_t i = 0; i < record->n_heard; i++)
		member_ids_add(&out->heard, record->heard[i]);
	for (size_t i = 0; err == ERR_OK && i < record->n_lists && i < MEANINGS_MAX; i++)
		err = question_answers_unpack(record->lists[i].data, record->lists[i].len,
		                              &out->lists[i]);

	craton__meanings__free_unpacked(record, NULL);
	return err;
}

static void drop_removed(struct directory *directory, struct agreement_view *view)
{
	size_t kept = 0;
	for (size_t i = 0; i < view->meanings.awaited.count; i++)
		if (directory_has_removed(directory, view->meanings.awaited.list[i]))
			member_ids_add(&view->removed, view->meanings.awaited.list[i]);

	for (size_t i = 0; i < view->count; i++) {
		struct member_answers member = view->members[i];
		if (!directory_has_removed(directory, member.id)) {
			view->members[kept++] = member;
			continue;
		}
		member_ids_add(&view->removed, member.id);
		question_answers_finish(&member.answers);
	}
	view->count = kept;
}

/* Finds out whether an older release founded the cluster, and whether the cluster stores its
 * tokens' test results. A cluster with SETTING_CLUSTER but without SETTING_FOUNDED counts as old. A
 * founding node writes SETTING_FOUNDED first, and this function reads it last. So a cluster that is
 * just being founded is not mistaken for an old one. */
static enum err read_origin(struct directory *directory, struct agreement_view *view)
{
	uint32_t founded = LEVEL_FIRST;
	enum err err = directory_find_setting(directory, SETTING_CLUSTER);
	bool is_founded = err == ERR_OK;
	if (is_founded)
		err = directory_read_founding_level(directory, &founded);

	view->is_upgraded = is_founded && founded < AGREEMENT_LEVEL;
	view->is_kept = is_founded;
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err agreement_view_read(struct directory *directory, struct agreement_view **out)
{
	struct agreement_view *view = calloc(1, sizeof *view);
	enum err err = ERR_NO_MEMORY;
	if (view)
		err = read_origin(directory, view);
	if (err == ERR_OK && view->is_kept)
		err = directory_records(directory, SETTING_MEANINGS, take_meanings,
		                        &view->meanings);
	if (err == ERR_OK && view->is_kept)
		err = directory_records(directory, SETTING_ANSWERS, take_answers, view);

	if (err != ERR_OK) {
		agreement_view_free(view);
		*out = NULL;
		return err;
	}

	drop_removed(directory, view);
	*out = view;
	return ERR_OK;
}

enum err agreement_view_digest(struct directory *directory, uint8_t out[SHA256_SIZE])
{
	static const char *const prefixes[] = { SETTING_CLUSTER, SETTING_MEANINGS,
		                                SETTING_ANSWERS };
	return directory_settings_digest(directory, prefixes, COUNT(prefixes), out);
}
