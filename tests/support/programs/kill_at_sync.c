/* A library for LD_PRELOAD that kills its process at the call of sync(2). */
#include <signal.h>
#include <unistd.h>

__attribute__((visibility("default"))) void sync(void)
{
	raise(SIGKILL);
}
