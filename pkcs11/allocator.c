/* All memory that the module frees comes from the malloc that the module itself is bound to.
 *
 * An application with a malloc of its own (BIND has jemalloc) may load the module with
 * RTLD_DEEPBIND. The module then calls glibc's malloc and free, while glibc's strdup and an already
 * loaded protobuf-c call the application's. So the linker sends the module's calls of such
 * functions here (--wrap in meson.build), and tests/system/library/own-malloc fails if the module
 * imports another one. OpenSSL's memory goes back to OpenSSL. */
#include <errno.h>
#include <protobuf-c/protobuf-c.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

char *__wrap_strdup(const char *text);
char *__wrap_strndup(const char *text, size_t size_max);
void *__wrap_reallocarray(void *array, size_t count, size_t element_size);
int __wrap_asprintf(char **out, const char *format, ...) __attribute__((format(printf, 2, 3)));
int __wrap___asprintf_chk(char **out, int level, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
int __wrap___vasprintf_chk(char **out, int level, const char *format, va_list arguments)
	__attribute__((format(printf, 3, 0)));
__typeof__(protobuf_c_message_unpack) __wrap_protobuf_c_message_unpack,
	__real_protobuf_c_message_unpack;
__typeof__(protobuf_c_message_free_unpacked) __wrap_protobuf_c_message_free_unpacked,
	__real_protobuf_c_message_free_unpacked;

/* ---- the C library */

char *__wrap_strndup(const char *text, size_t size_max)
{
	size_t size = strnlen(text, size_max);
	char *copy = malloc(size + 1);
	if (!copy)
		return NULL;
	memcpy(copy, text, size);
	copy[size] = '\0';
	return copy;
}

char *__wrap_strdup(const char *text)
{
	return __wrap_strndup(text, strlen(text));
}

void *__wrap_reallocarray(void *array, size_t count, size_t element_size)
{
	size_t size;
	if (!__builtin_mul_overflow(count, element_size, &size))
		return realloc(array, size ? size : 1);
	errno = ENOMEM;
	return NULL;
}

__attribute__((format(printf, 2, 0))) static int format_text(char **out, const char *format,
                                                             va_list arguments)
{
	va_list copy;
	va_copy(copy, arguments);
	int size = vsnprintf(NULL, 0, format, copy);
	va_end(copy);
	*out = size < 0 ? NULL : malloc((size_t)size + 1);
	return *out ? vsnprintf(*out, (size_t)size + 1, format, arguments) : -1;
}

int __wrap_asprintf(char **out, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	int size = format_text(out, format, arguments);
	va_end(arguments);
	return size;
}

/* asprintf under _FORTIFY_SOURCE */
int __wrap___asprintf_chk(char **out, int level, const char *format, ...)
{
	va_list arguments;
	(void)level;
	va_start(arguments, format);
	int size = format_text(out, format, arguments);
	va_end(arguments);
	return size;
}

/* With clang, the headers of Debian 13's glibc turn asprintf into this function. */
int __wrap___vasprintf_chk(char **out, int level, const char *format, va_list arguments)
{
	(void)level;
	return format_text(out, format, arguments);
}

/* ---- protobuf-c, which uses its own malloc and free if it is given no allocator */

static void *allocate_memory(void *context, size_t size)
{
	(void)context;
	return malloc(size);
}

static void free_memory(void *context, void *memory)
{
	(void)context;
	free(memory);
}

static ProtobufCAllocator own_allocator = { .alloc = allocate_memory, .free = free_memory };

ProtobufCMessage *__wrap_protobuf_c_message_unpack(const ProtobufCMessageDescriptor *descriptor,
                                                   ProtobufCAllocator *allocator, size_t size,
                                                   const uint8_t *data)
{
	return __real_protobuf_c_message_unpack(descriptor, allocator ? allocator : &own_allocator,
	                                        size, data);
}

void __wrap_protobuf_c_message_free_unpacked(ProtobufCMessage *message,
                                             ProtobufCAllocator *allocator)
{
	__real_protobuf_c_message_free_unpacked(message, allocator ? allocator : &own_allocator);
}
