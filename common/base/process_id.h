/* A fast way to get the process id. The PKCS#11 library compares the id in every call, to detect
 * that the application has forked. */
#pragma once
#include <sys/types.h>

/* Returns the same value as getpid. On Linux 4.14 and later, only the first call in each process
 * makes a system call. The function takes no lock. Do not call it in the child of vfork. */
pid_t process_id_get(void);
