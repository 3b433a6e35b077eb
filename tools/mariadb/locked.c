/* SPDX-License-Identifier: GPL-2.0-only */
#include "tools/mariadb/locked.h"
#include <errno.h>
#include <string.h>
#include <sys/mman.h>

union locked_head {
	size_t mapped_size;
	max_align_t alignment;
};

void *locked_allocate(size_t size, struct failure *failure)
{
	size_t mapped_size = sizeof(union locked_head) + size;
	union locked_head *head = mmap(NULL, mapped_size, PROT_READ | PROT_WRITE,
	                               MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (head == MAP_FAILED) {
		failure_set(failure, "out of memory");
		return NULL;
	}
	if (mlock(head, mapped_size) != 0 || madvise(head, mapped_size, MADV_DONTDUMP) != 0) {
		failure_set(failure,
		            "cannot lock memory for the keys: %s; raise the server's limit "
		            "(LimitMEMLOCK, ulimit -l)",
		            strerror(errno));
		munmap(head, mapped_size);
		return NULL;
	}
	head->mapped_size = mapped_size;
	return head + 1;
}

void locked_free(void *memory)
{
	if (!memory)
		return;
	union locked_head *head = (union locked_head *)memory - 1;
	size_t mapped_size = head->mapped_size;
	explicit_bzero(head, mapped_size);
	munmap(head, mapped_size);
}
