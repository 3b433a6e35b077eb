#include "backend/survey/capabilities.h"
#include "backend/key/trial.h"
#include "common/base/array.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

/* If one test of a mechanism has crashed or hung the module with this many different test keys, it
 * is skipped for all other keys too. */
#define KEYS_EXCLUDED 2

const char *key_stage_name(enum key_stage stage)
{
	return stage == KEY_STAGE_MAKE     ? "make and seal"
	       : stage == KEY_STAGE_UNSEAL ? "unseal"
	                                   : "use";
}

void capabilities_finish(struct capabilities *capabilities)
{
	free(capabilities->list);
	question_answers_finish(&capabilities->answers);
	for (size_t i = 0; i < capabilities->sample_count; i++)
		craton__key_sample__free_unpacked(capabilities->samples[i], NULL);
	*capabilities = (struct capabilities){ 0 };
}

int capabilities_compare_types(const void *a, const void *b)
{
	uint64_t left = ((const Craton__MechanismInfo *)a)->type,
		 right = ((const Craton__MechanismInfo *)b)->type;
	return left < right ? -1 : left > right;
}

const Craton__MechanismInfo *capabilities_find(const struct capabilities *capabilities,
                                               CK_MECHANISM_TYPE type)
{
	Craton__MechanismInfo wanted = { .type = type };
	return capabilities->count ? bsearch(&wanted, capabilities->list, capabilities->count,
	                                     sizeof *capabilities->list, capabilities_compare_types)
	                           : NULL;
}

bool capabilities_take_bytes(const struct capabilities *capabilities, CK_MECHANISM_TYPE type)
{
	const Craton__MechanismInfo *info = capabilities_find(capabilities, type);
	return info && info->takes_bytes;
}

bool capabilities_have_keys(const struct capabilities *capabilities)
{
	size_t count;
	const struct trial_key *keys = trial_keys(&count);
	for (size_t i = 0; i < count; i++)
		if (capabilities_find(capabilities, keys[i].generation))
			return true;
	return false;
}

bool capabilities_exclude(const struct capabilities *capabilities, const struct survey_step *step)
{
	size_t other_keys = 0;
	for (size_t i = 0; i < capabilities->exclusion_count; i++) {
		const struct survey_step *excluded = &capabilities->exclusions[i];
		if (excluded->mechanism != step->mechanism || excluded->uses != step->uses ||
		    excluded->question != step->question)
			continue;
		if (excluded->key == step->key)
			return true;
		other_keys++;
	}

	return other_keys >= KEYS_EXCLUDED && step->uses &&
	       !(step->uses & (CKF_GENERATE | CKF_GENERATE_KEY_PAIR));
}

void capabilities_set(struct capabilities *capabilities, const Craton__MechanismInfo *info)
{
	size_t at = 0;
	while (at < capabilities->count && capabilities->list[at].type < info->type)
		at++;

	if (at == capabilities->count || capabilities->list[at].type != info->type) {
		if (!ARRAY_RESERVE(capabilities->list, capabilities->count + 1)) {
			capabilities->is_doubtful = true;
			return;
		}
		memmove(capabilities->list + at + 1, capabilities->list + at,
		        (capabilities->count++ - at) * sizeof *info);
	}
	capabilities->list[at] = *info;
}

/* ---- serialisation */

static void write_message(const ProtobufCMessage *message, struct buf *out)
{
	buf_add_u32(out, (uint32_t)protobuf_c_message_get_packed_size(message));
	wire_pack_into(message, out);
}

/* Reads and unpacks a message that write_message has written. On failure, it returns NULL and marks
 * the cursor as failed. */
static void *read_message(struct cursor *cursor, const ProtobufCMessageDescriptor *descriptor)
{
	size_t size;
	const uint8_t *packed = cursor_block(cursor, &size);
	ProtobufCMessage *message =
		cursor->failed ? NULL : protobuf_c_message_unpack(descriptor, NULL, size, packed);
	cursor->failed = !message;
	return message;
}

static void write_answers(const struct question_answers *answers, struct buf *out)
{
	struct buf packed;
	buf_init(&packed, QUESTION_ANSWERS_SIZE_MAX);
	question_answers_pack(answers, &packed);
	buf_add_block(out, packed.data, packed.size);
	out->failed = out->failed || packed.failed;
	buf_finish(&packed);
}

void capabilities_write(const struct capabilities *capabilities, struct buf *out)
{
	buf_add_u32(out, capabilities->held);
	buf_add_u8(out, capabilities->is_doubtful);
	buf_add_u32(out, capabilities->keys_tried);
	for (size_t i = 0; i < SAMPLE_KINDS_MAX; i++) {
		buf_add_u8(out, (uint8_t)capabilities->shortfalls[i].stage);
		buf_add_u64(out, capabilities->shortfalls[i].why);
	}

	buf_add_u32(out, (uint32_t)capabilities->exclusion_count);
	buf_add(out, capabilities->exclusions,
	        capabilities->exclusion_count * sizeof *capabilities->exclusions);

	buf_add_u32(out, (uint32_t)capabilities->count);
	for (size_t i = 0; i < capabilities->count; i++)
		write_message(&capabilities->list[i].base, out);

	buf_add_u32(out, (uint32_t)capabilities->sample_count);
	for (size_t i = 0; i < capabilities->sample_count; i++)
		write_message(&capabilities->samples[i]->base, out);

	write_answers(&capabilities->answers, out);
}

/* Reads a count. If it exceeds `count_max`, this returns 0 and marks the cursor as failed. */
static size_t read_count(struct cursor *cursor, size_t count_max)
{
	uint32_t count = cursor_u32(cursor);
	cursor->failed = cursor->failed || count > count_max;
	return cursor->failed ? 0 : count;
}

static void read_mechanisms(struct cursor *cursor, struct capabilities *out)
{
	size_t count = read_count(cursor, cursor->size);
	for (size_t i = 0; i < count && !cursor->failed; i++) {
		Craton__MechanismInfo *info = read_message(cursor,
		                                           &craton__mechanism_info__descriptor);
		if (info && info->base.n_unknown_fields == 0)
			capabilities_set(out, info);
		craton__mechanism_info__free_unpacked(info, NULL);
	}
	cursor->failed = cursor->failed || out->count != count;
}

static void read_samples(struct cursor *cursor, struct capabilities *out)
{
	size_t count = read_count(cursor, SAMPLES_MAX);
	while (out->sample_count < count && !cursor->failed) {
		Craton__KeySample *sample = read_message(cursor, &craton__key_sample__descriptor);
		if (sample)
			out->samples[out->sample_count++] = sample;
		cursor->failed = !sample || !sample->object || !sample->object->sealed;
	}
}

enum err capabilities_read(struct cursor *cursor, struct capabilities *out)
{
	*out = (struct capabilities){ .held = cursor_u32(cursor) };
	out->is_doubtful = cursor_u8(cursor);
	out->keys_tried = cursor_u32(cursor);
	for (size_t i = 0; i < SAMPLE_KINDS_MAX; i++) {
		out->shortfalls[i].stage = (enum key_stage)cursor_u8(cursor);
		out->shortfalls[i].why = cursor_u64(cursor);
	}

	out->exclusion_count = read_count(cursor, EXCLUSIONS_MAX);
	const uint8_t *exclusions = cursor_bytes(cursor,
	                                         out->exclusion_count * sizeof *out->exclusions);
	if (exclusions)
		memcpy(out->exclusions, exclusions, out->exclusion_count * sizeof *out->exclusions);

	read_mechanisms(cursor, out);
	read_samples(cursor, out);

	size_t size;
	const uint8_t *answers = cursor_block(cursor, &size);
	if (!cursor->failed && question_answers_unpack(answers, size, &out->answers) == ERR_OK)
		return ERR_OK;

	capabilities_finish(out);
	return ERR_DAMAGED;
}
