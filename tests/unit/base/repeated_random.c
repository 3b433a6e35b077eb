/* The kernel of a restored virtual machine may repeat its random bytes. Here it gives only zeros.
 */
#include "common/base/id.h"
#include "common/naming/naming.h"
#include "tests/check.h"
#include <string.h>
#include <sys/random.h>
#include <time.h>

#define GCM_IV_SIZE 12

static struct timespec now = { .tv_sec = 1800000000 };

typeof(getrandom) __wrap_getrandom;
typeof(getentropy) __wrap_getentropy;
typeof(clock_gettime) __wrap_clock_gettime;

ssize_t __wrap_getrandom(void *out, size_t size, unsigned flags)
{
	(void)flags;
	memset(out, 0, size);
	return (ssize_t)size;
}

int __wrap_getentropy(void *out, size_t size)
{
	memset(out, 0, size);
	return 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
	(void)clock;
	*out = now;
	return 0;
}

static void ids_and_ivs_differ_while_the_clock_stands_still(void)
{
	struct id first = id_random();
	struct id second = id_random();
	CU_ASSERT_NOT_EQUAL(memcmp(first.bytes, second.bytes, GCM_IV_SIZE), 0);
}

/* A restored process has its earlier counter and process id again, so only the time can help. */
static void first_eight_bytes_follow_the_time(void)
{
	uint64_t first, second, third;
	random_bytes(&first, sizeof first);
	now.tv_nsec++;
	random_bytes(&second, sizeof second);
	now.tv_sec++;
	random_bytes(&third, sizeof third);

	CU_ASSERT_NOT_EQUAL(first, second);
	CU_ASSERT_NOT_EQUAL(second, third);
}

static void ids_of_a_key_version_differ_by_their_time(void)
{
	struct key_id first = version_id_create(2);
	now.tv_nsec++;
	struct key_id second = version_id_create(2);

	CU_ASSERT_FALSE(key_id_equal(&first, &second));
	CHECK_EQUAL(version_id_number(&second), 2);
}

TESTS("base/repeated_random", SAY(ids_and_ivs_differ_while_the_clock_stands_still),
      SAY(first_eight_bytes_follow_the_time), SAY(ids_of_a_key_version_differ_by_their_time))
