/* Preloaded: gives a program a malloc of its own, and loads the module with RTLD_DEEPBIND, as BIND
 * does with jemalloc and pkcs11-provider. A block that goes to the wrong free ends the process, in
 * either direction. */
#include <dlfcn.h>
#include <errno.h>
#include <malloc.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#define EXPORTED __attribute__((visibility("default")))
#define MAGIC 0x6f776e206d616c6cu

void *__libc_malloc(size_t size);
void __libc_free(void *memory);

struct header {
	void *base;
	size_t size;
	uint64_t magic;
	size_t zero; /* in the place of glibc's chunk size, which its free rejects */
};

static struct header *get_header(void *memory)
{
	struct header *header = (struct header *)memory - 1;
	if (header->zero || header->magic != MAGIC)
		abort();
	return header;
}

EXPORTED void *memalign(size_t alignment, size_t size)
{
	char *base = size < SIZE_MAX / 2 ? __libc_malloc(sizeof(struct header) + alignment + size)
	                                 : NULL;
	if (!base)
		return NULL;
	struct header *after = (struct header *)(((uintptr_t)base + sizeof *after + alignment - 1) /
	                                         alignment * alignment);
	after[-1] = (struct header){ base, size, MAGIC, 0 };
	return after;
}

EXPORTED void *aligned_alloc(size_t alignment, size_t size)
{
	return memalign(alignment, size);
}

EXPORTED int posix_memalign(void **memptr, size_t alignment, size_t size)
{
	return (*memptr = memalign(alignment, size)) ? 0 : ENOMEM;
}

EXPORTED void *malloc(size_t size)
{
	return memalign(16, size);
}

EXPORTED void *calloc(size_t nmemb, size_t size)
{
	size_t total;
	void *memory = __builtin_mul_overflow(nmemb, size, &total) ? NULL : memalign(16, total);
	return memory ? memset(memory, 0, total) : NULL;
}

EXPORTED size_t malloc_usable_size(void *ptr)
{
	return ptr ? get_header(ptr)->size : 0;
}

EXPORTED void free(void *ptr)
{
	if (ptr)
		__libc_free(get_header(ptr)->base);
}

EXPORTED void *realloc(void *ptr, size_t size)
{
	size_t before = malloc_usable_size(ptr);
	void *memory = memalign(16, size);
	if (memory && ptr) {
		memcpy(memory, ptr, before < size ? before : size);
		free(ptr);
	}
	return memory;
}

EXPORTED void *dlopen(const char *file, int mode)
{
	__typeof__(dlopen) *next = (__typeof__(dlopen) *)dlsym(RTLD_NEXT, "dlopen");
	return next(file, file && strstr(file, "libcraton") ? mode | RTLD_DEEPBIND : mode);
}
