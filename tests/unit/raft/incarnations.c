#include "raft/peer/incarnations.h"
#include "tests/check.h"
#include "tests/unit/raft/scratch.h"

static const uint8_t key[32] = { 3 };
static struct scratch scratch;
static struct secret *secret;

static void begin(void)
{
	scratch_make(&scratch);
	secret = secret_create(key, sizeof key);
}

static void end(void)
{
	secret_destroy(secret);
	scratch_remove(&scratch);
}

static struct incarnations *look(enum err expected)
{
	struct incarnations *incarnations = NULL;
	CU_ASSERT_EQUAL(incarnations_open(scratch.path, secret, &incarnations, NULL), expected);
	return incarnations;
}

static void incarnations_are_kept_over_a_restart(void)
{
	begin();
	struct id one = id_random(), two = id_random();
	struct incarnations *incarnations = look(ERR_OK);
	CU_ASSERT(incarnations_confirm(incarnations, 2, &one));
	CU_ASSERT(incarnations_confirm(incarnations, 3, &two));
	incarnations_close(incarnations);
	incarnations = look(ERR_OK);
	CU_ASSERT(incarnations_confirm(incarnations, 2, &one));
	CU_ASSERT(incarnations_confirm(incarnations, 3, &two));
	CU_ASSERT(!incarnations_confirm(incarnations, 2, &two));
	incarnations_close(incarnations);
	end();
}

static void any_flipped_byte_of_the_file_is_refused(void)
{
	begin();
	struct id one = id_random();
	struct incarnations *incarnations = look(ERR_OK);
	CU_ASSERT(incarnations_confirm(incarnations, 2, &one));
	incarnations_close(incarnations);
	char path[300];
	snprintf(path, sizeof path, "%s/acquaintances", scratch.path);
	struct bytes_of bytes = scratch_read(path);
	for (size_t i = 0; i < bytes.size; i++) {
		bytes.data[i] ^= 1;
		scratch_write(path, bytes.data, bytes.size);
		look(ERR_DAMAGED);
		bytes.data[i] ^= 1;
	}
	free(bytes.data);
	end();
}

TESTS("incarnations", SAY(incarnations_are_kept_over_a_restart),
      SAY(any_flipped_byte_of_the_file_is_refused))
