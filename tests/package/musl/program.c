/* The start of a test program under musl. Its main function runs in a thread with musl's default
 * stack of 128 KiB, as the calls of a threaded application do. */
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define STACK_SIZE (128 << 10)

int __real_main(int argc, char **argv);
int __wrap_main(int argc, char **argv);
int __printf_chk(int level, const char *format, ...);

static int argument_count;

static void *run_main(void *arguments)
{
	exit(__real_main(argument_count, arguments));
}

int __wrap_main(int argc, char **argv)
{
	pthread_attr_t attributes;
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_SIZE);

	pthread_t thread;
	argument_count = argc;
	if (pthread_create(&thread, &attributes, run_main, argv) == 0)
		pthread_join(thread, NULL);
	return EXIT_FAILURE;
}

/* CUnit calls this function of glibc. The library does not. */
int __printf_chk(int level, const char *format, ...)
{
	va_list arguments;
	(void)level;
	va_start(arguments, format);
	int length = vprintf(format, arguments);
	va_end(arguments);
	return length;
}
