/* Names of threads, as `top -H`, gdb and the sanitizers show them. */
#pragma once
#include <sys/prctl.h>

/* Names the calling thread. Linux keeps 15 bytes. The main thread keeps its name, which is that of
 * the process. */
static inline void thread_set_name(const char *name)
{
	prctl(PR_SET_NAME, name);
}
