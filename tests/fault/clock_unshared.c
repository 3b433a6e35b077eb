/* For LD_PRELOAD beside libfaketime: keeps it from sharing its state between processes.
 *
 * libfaketime guards that state with a named semaphore. If one thread holds it while a node
 * restarts by exec, the new program waits for it for ever. Without the semaphore, each process
 * keeps its own state. No other code in a node opens a named semaphore. */
#include <errno.h>
#include <semaphore.h>

__attribute__((visibility("default"))) sem_t *sem_open(const char *name, int oflag, ...)
{
	(void)name;
	(void)oflag;
	errno = ENOSYS;
	return SEM_FAILED;
}
