/* Gives threads the names that `top -H`, gdb and the sanitizers show. */
#pragma once
#include <sys/prctl.h>

/* Sets the name of the calling thread. Linux keeps only the first 15 bytes. Do not call this in the
 * main thread, whose name is also the name of the process. */
static inline void thread_set_name(const char *name)
{
	prctl(PR_SET_NAME, name);
}
