#include "backend/survey/question/question_answers.h"
#include "common/base/array.h"
#include <stdlib.h>
#include <string.h>

#define OUTCOME_MASK 0x07u
#define PARTS_SHIFT 3
#define PARTS_MASK 0x03u
#define HAS_MEANING 0x20u
#define HAS_RV 0x40u
#define HAS_PARTS_RV 0x80u

bool question_is_answered(const struct question_answer *answer)
{
	return answer && answer->outcome != OUTCOME_REFUSED && answer->outcome != OUTCOME_CRASHED;
}

bool question_meanings_differ(const struct question_answer *a, const struct question_answer *b)
{
	if (a->outcome == OUTCOME_STANDARD && b->outcome == OUTCOME_STANDARD)
		return false;
	return a->meaning != MEANING_UNKNOWN && b->meaning != MEANING_UNKNOWN &&
	       a->meaning != b->meaning;
}

void question_answers_finish(struct question_answers *answers)
{
	free(answers->list);
	*answers = (struct question_answers){ 0 };
}

const struct question_answer *question_answers_find(const struct question_answers *answers,
                                                    uint64_t id)
{
	size_t index = array_find_key(answers->list, answers->count, sizeof *answers->list, id);
	return index < answers->count && answers->list[index].id == id ? &answers->list[index]
	                                                               : NULL;
}

enum err question_answers_set(struct question_answers *answers,
                              const struct question_answer *answer)
{
	size_t index = array_find_key(answers->list, answers->count, sizeof *answers->list,
	                              answer->id);
	if (index >= answers->count || answers->list[index].id != answer->id) {
		if (answers->count == QUESTION_ANSWERS_MAX ||
		    !ARRAY_RESERVE(answers->list, answers->count + 1))
			return ERR_NO_MEMORY;
		memmove(&answers->list[index + 1], &answers->list[index],
		        (answers->count - index) * sizeof *answer);
		answers->count++;
	}

	answers->list[index] = *answer;
	return ERR_OK;
}

enum err question_answers_copy(const struct question_answers *answers, struct question_answers *out)
{
	*out = (struct question_answers){ 0 };
	if (!answers->count)
		return ERR_OK;
	if (!ARRAY_RESERVE(out->list, answers->count))
		return ERR_NO_MEMORY;

	memcpy(out->list, answers->list, answers->count * sizeof *out->list);
	out->count = answers->count;
	return ERR_OK;
}

/* ---- the packed form */

static void write_varint(struct buf *out, uint64_t value)
{
	for (; value >= 0x80; value >>= 7)
		buf_add_u8(out, (uint8_t)(value | 0x80));
	buf_add_u8(out, (uint8_t)value);
}

static uint64_t read_varint(struct cursor *cursor, uint64_t max)
{
	uint64_t value = 0;
	for (unsigned shift = 0; shift < 64; shift += 7) {
		uint8_t byte = cursor_u8(cursor);
		value |= (uint64_t)(byte & 0x7f) << shift;
		if (byte < 0x80) {
			cursor->failed = cursor->failed || value > max;
			return value;
		}
	}
	cursor->failed = true;
	return 0;
}

void question_answers_pack(const struct question_answers *answers, struct buf *out)
{
	for (size_t i = 0; i < answers->count; i++) {
		const struct question_answer *answer = &answers->list[i];
		unsigned fields = (answer->meaning ? HAS_MEANING : 0) | (answer->rv ? HAS_RV : 0) |
		                  (answer->parts_rv ? HAS_PARTS_RV : 0);

		write_varint(out, answer->id - (i ? answers->list[i - 1].id : 0));
		buf_add_u8(out, (uint8_t)(answer->outcome | (unsigned)answer->parts << PARTS_SHIFT |
		                          fields));
		if (answer->meaning)
			buf_add_u32(out, answer->meaning);
		if (answer->rv)
			write_varint(out, answer->rv);
		if (answer->parts_rv)
			write_varint(out, answer->parts_rv);
	}
}

static struct question_answer read_answer(struct cursor *cursor, uint64_t id_before)
{
	struct question_answer answer = { .id = id_before +
		                                read_varint(cursor, UINT64_MAX - id_before) };
	uint8_t state = cursor_u8(cursor);
	answer.outcome = state & OUTCOME_MASK;
	answer.parts = state >> PARTS_SHIFT & PARTS_MASK;
	answer.meaning = state & HAS_MEANING ? cursor_u32(cursor) : 0;
	answer.rv = state & HAS_RV ? (uint32_t)read_varint(cursor, UINT32_MAX) : 0;
	answer.parts_rv = state & HAS_PARTS_RV ? (uint32_t)read_varint(cursor, UINT32_MAX) : 0;
	cursor->failed = cursor->failed || answer.id == id_before;
	return answer;
}

enum err question_answers_unpack(const void *data, size_t size, struct question_answers *out)
{
	struct cursor cursor = cursor_over(data, size);
	struct question_answer answer = { .id = 0 };
	enum err err = size > QUESTION_ANSWERS_SIZE_MAX ? ERR_DAMAGED : ERR_OK;
	*out = (struct question_answers){ 0 };

	while (err == ERR_OK && cursor.size) {
		answer = read_answer(&cursor, answer.id);
		if (cursor.failed || out->count == QUESTION_ANSWERS_MAX)
			err = ERR_DAMAGED;
		else if (answer.outcome < OUTCOME_COUNT && question_is_known(answer.id))
			err = question_answers_set(out, &answer);
	}

	if (err != ERR_OK)
		question_answers_finish(out);
	return err;
}
