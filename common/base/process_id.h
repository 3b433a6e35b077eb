/* The id of this process, for a check in every call of whether it has forked. */
#pragma once
#include <sys/types.h>

/* As getpid, but from Linux 4.14 on only the first call in a process makes a system call. Takes no
 * lock. Not for the child of vfork. */
pid_t process_id_get(void);
