/* RAND_set_rand_method; its successor needs a whole provider */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "tests/conformance/differential/draw.h"
#include <openssl/rand.h>

struct draw_state draw_state;
static uint64_t openssl_position;

void blob_add(struct blob *blob, const void *data, size_t size)
{
	CU_ASSERT_FATAL(size <= BLOB_SIZE_MAX - blob->size);
	if (size)
		memmove(blob->data + blob->size, data, size);
	blob->size += size;
}

void blob_set(struct blob *blob, const void *data, size_t size)
{
	blob->size = 0;
	blob_add(blob, data, size);
}

bool blob_equals(const struct blob *a, const struct blob *b)
{
	return a->size == b->size && memcmp(a->data, b->data, a->size) == 0;
}

uint8_t *blob_pointer(struct blob *blob)
{
	return blob->size ? blob->data : NULL;
}

/* SplitMix64. */
static uint64_t draw_next(uint64_t *position)
{
	uint64_t value = *position += 0x9e3779b97f4a7c15;
	value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9;
	value = (value ^ (value >> 27)) * 0x94d049bb133111eb;
	return value ^ (value >> 31);
}

void draw_restart(uint64_t seed, const char *name, unsigned round)
{
	uint64_t position = draw_next(&seed) + round;
	for (; *name; name++)
		position = draw_next(&position) + (uint8_t)*name;
	openssl_position = draw_next(&position);
	draw_state = (struct draw_state){ .position = draw_next(&position) };
}

static int draw_for_openssl(unsigned char *out, int size)
{
	for (int i = 0; i < size; i++)
		out[i] = (uint8_t)draw_next(&openssl_position);
	return 1;
}

static int report_seeded(void)
{
	return 1;
}

void draw_seed_openssl(void)
{
	static const RAND_METHOD method = { .bytes = draw_for_openssl,
		                            .pseudorand = draw_for_openssl,
		                            .status = report_seeded };
	CU_ASSERT_EQUAL_FATAL(RAND_set_rand_method(&method), 1);
}

size_t draw_below(size_t limit)
{
	return limit ? (size_t)(draw_next(&draw_state.position) % limit) : 0;
}

bool draw_once_in(size_t times)
{
	return !draw_state.is_plain && draw_below(times) == 0;
}

size_t draw_index(size_t count)
{
	return draw_state.is_plain || draw_below(3) == 0 ? 0 : draw_below(count);
}

void draw_bytes(struct blob *blob, size_t size)
{
	CU_ASSERT_FATAL(size <= BLOB_SIZE_MAX);
	blob->size = size;
	for (size_t i = 0; i < size; i++)
		blob->data[i] = (uint8_t)draw_below(256);
}

size_t draw_message_size(void)
{
	return draw_once_in(3) ? draw_below(1500)
	                       : DRAW(32, 0, 1, 7, 8, 15, 16, 17, 24, 31, 33, 64, 512, 1025);
}

void draw_flipped_bit(struct blob *blob)
{
	size_t bit = draw_below(8 * blob->size);
	blob->data[bit / 8] ^= (uint8_t)(1u << bit % 8);
}
