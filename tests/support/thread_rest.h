/* Whether the other threads of this process can still do anything. */
#pragma once
#include <stdbool.h>

/* True if there was a moment during the call at which all other threads slept in the kernel. A
 * thread that waits for a processor or a disk does not. */
bool threads_are_at_rest(void);
