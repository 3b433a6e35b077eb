/* The seeded choices of the differential test, and the byte strings that they fill. */
#pragma once
#include "tests/conformance/reference.h"

#define BLOB_SIZE_MAX 4736 /* a signature of ML-DSA-87 has 4627 bytes */

struct blob {
	size_t size;
	uint8_t data[BLOB_SIZE_MAX];
};
void blob_set(struct blob *blob, const void *data, size_t size);
void blob_add(struct blob *blob, const void *data, size_t size);
bool blob_equals(const struct blob *a, const struct blob *b);
/* NULL if it is empty, as applications pass it. */
uint8_t *blob_pointer(struct blob *blob);

struct draw_state {
	uint64_t position;
	bool is_plain; /* every choice takes its first alternative, which is the usual one */
};
extern struct draw_state draw_state;
/* Starts the sequence that belongs to this seed, name and round. It does not depend on earlier
 * draws. */
void draw_restart(uint64_t seed, const char *name, unsigned round);
/* From now on OpenSSL takes its random bytes from a sequence that restarts with ours, so that a
 * seed also gives the same keys. */
void draw_seed_openssl(void);

size_t draw_below(size_t limit);
/* True once in so many times; never if plain. */
bool draw_once_in(size_t times);
/* 0 in at least a third of the draws, so that most calls are unusual in few respects. */
size_t draw_index(size_t count);
#define DRAW_FROM(array) ((array)[draw_index(COUNT(array))])
#define DRAW(...) \
	(((const size_t[]){ __VA_ARGS__ })[draw_index(sizeof((const size_t[]){ __VA_ARGS__ }) / \
	                                              sizeof(size_t))])
void draw_bytes(struct blob *blob, size_t size);
/* The size of a message: at the edges of blocks, or any. */
size_t draw_message_size(void);
void draw_flipped_bit(struct blob *blob);
