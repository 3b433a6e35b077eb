/* Messages on stdin. */
#include "common/base/text/armour.h"
#include "tests/check.h"
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define MESSAGE "-----BEGIN CRATON X-----\nAAAA\n-----END CRATON X-----\n"

/* From a pipe whose other end is closed. */
static void say(const char *text)
{
	int ends[2];
	CU_ASSERT_EQUAL_FATAL(pipe(ends), 0);
	CU_ASSERT_EQUAL(write(ends[1], text, strlen(text)), (ssize_t)strlen(text));
	close(ends[1]);
	dup2(ends[0], STDIN_FILENO);
	close(ends[0]);
	clearerr(stdin);
	fflush(stdin);
}

static enum err read_all(size_t size_max, size_t *size)
{
	struct complaint complaint = { "" };
	struct buf text;
	buf_init(&text, size_max);
	enum err err = armour_read(&text, &complaint);
	*size = text.size;
	buf_finish(&text);
	return err;
}

static void message_ends_with_its_end_line(void)
{
	size_t size;
	say(MESSAGE ARMOUR_ENROLLED);
	CU_ASSERT_EQUAL(read_all(1000, &size), ERR_OK);
	CU_ASSERT_EQUAL(size, strlen(MESSAGE));
	CU_ASSERT_TRUE(armour_await_enrolled());
}

static void message_that_is_cut_short_or_too_long_is_refused(void)
{
	size_t size;
	say("-----BEGIN CRATON X-----\nAAAA\n");
	CU_ASSERT_EQUAL(read_all(1000, &size), ERR_CLOSED);
	say(MESSAGE);
	CU_ASSERT_EQUAL(read_all(30, &size), ERR_TOO_BIG);
}

static void command_that_ended_early_did_not_enroll(void)
{
	say("-----CRATON TOKEN ENR");
	CU_ASSERT_FALSE(armour_await_enrolled());
}

static void file_tells_nothing(void)
{
	CU_ASSERT_PTR_NOT_NULL(freopen("/dev/null", "r", stdin));
	CU_ASSERT_TRUE(armour_await_enrolled());
}

TESTS("base: armour", SAY(message_ends_with_its_end_line),
      SAY(message_that_is_cut_short_or_too_long_is_refused),
      SAY(command_that_ended_early_did_not_enroll), SAY(file_tells_nothing))
