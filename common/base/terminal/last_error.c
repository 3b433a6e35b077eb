#include "common/base/terminal/last_error.h"
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#define WARNING "warning: "

/* Forked children share this memory. */
struct last_error {
	/* A flag instead of a lock, because a child may be killed while it writes. */
	atomic_flag is_in_use;

	struct complaint complaint;
};

static const char *watched_program;
static struct last_error *last;

void last_error_watch(const char *program)
{
	if (last)
		munmap(last, sizeof *last);

	void *memory = mmap(NULL, sizeof *last, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
	                    -1, 0);
	watched_program = program;
	last = memory == MAP_FAILED ? NULL : memory;
}

void last_error_note(const char *message)
{
	if (!last)
		return;

	size_t size = strlen(watched_program);
	if (strncmp(message, watched_program, size) != 0 || strncmp(message + size, ": ", 2) != 0)
		return;

	const char *text = message + size + 2;
	if (strncmp(text, WARNING, strlen(WARNING)) == 0 ||
	    atomic_flag_test_and_set(&last->is_in_use))
		return;

	complaint_set(&last->complaint, "%.*s", (int)strcspn(text, "\n"), text);
	atomic_flag_clear(&last->is_in_use);
}

struct complaint last_error_get(void)
{
	if (!last || atomic_flag_test_and_set(&last->is_in_use))
		return (struct complaint){ "" };

	struct complaint copy = last->complaint;
	atomic_flag_clear(&last->is_in_use);
	return copy;
}
