/* The sources rely on `{ 0 }` to clear a whole union. gcc does that only with an option, which
 * meson.build gives it. */
#include "tests/check.h"

union sample {
	unsigned char first;
	unsigned char bytes[64];
};

/* Counts the bytes that are not zero, and then sets them all. */
static size_t count_and_spoil(union sample *sample)
{
	size_t count = 0;
	for (size_t i = 0; i < sizeof sample->bytes; i++) {
		count += sample->bytes[i] != 0;
		sample->bytes[i] = 0xff;
	}
	return count;
}

/* The compiler cannot see through this pointer, so it must keep the union on the stack. */
static size_t (*volatile inspect)(union sample *) = count_and_spoil;

/* Each round's union lies on the bytes that the round before has spoilt. */
static void zero_clears_whole_union(void)
{
	for (volatile int round = 0; round < 2; round++) {
		union sample sample = { 0 };
		CU_ASSERT_EQUAL(inspect(&sample), 0);
	}
}

TESTS("base/initialiser", SAY(zero_clears_whole_union))
