#include "common/base/process_id.h"
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/mman.h>
#include <unistd.h>

#define NO_SUCH_ADVICE (-1)

/* The kernel gives a child this page zeroed, however the child was forked: a pthread_atfork handler
 * would miss _Fork and clone. */
struct id_page {
	_Atomic pid_t id; /* 0: not read yet in this process */
};

static _Atomic(struct id_page *) page; /* NULL: the system has no such pages */
static atomic_bool is_tried;

/* Some emulators accept every advice and follow none. */
static struct id_page *map_page(void)
{
	struct id_page *made = mmap(NULL, sizeof *made, PROT_READ | PROT_WRITE,
	                            MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (made == MAP_FAILED)
		return NULL;
	if (madvise(made, sizeof *made, NO_SUCH_ADVICE) != 0 &&
	    madvise(made, sizeof *made, MADV_WIPEONFORK) == 0)
		return made;
	munmap(made, sizeof *made);
	return NULL;
}

pid_t process_id_get(void)
{
	if (!atomic_load(&is_tried) && !atomic_exchange(&is_tried, true))
		atomic_store(&page, map_page());
	struct id_page *found = atomic_load(&page);
	if (!found)
		return getpid();
	if (!atomic_load(&found->id))
		atomic_store(&found->id, getpid());
	return atomic_load(&found->id);
}
