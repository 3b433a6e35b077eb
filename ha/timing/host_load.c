#include "ha/timing/host_load.h"
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The load is excessive beyond this many threads for each processor, plus the margin. */
#define THREADS_PER_PROCESSOR 2
#define THREADS_MARGIN 8

/* The file reads like "0.20 0.18 0.12 3/80 11206", and the number before the slash is wanted
 * (proc_loadavg(5)). The averages would follow a burst too slowly. */
static long count_runnable_threads(void)
{
	char text[128] = "";
	int fd = open("/proc/loadavg", O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	ssize_t size = read(fd, text, sizeof text - 1);
	close(fd);

	char *slash = size > 0 ? strchr(text, '/') : NULL;
	if (!slash)
		return 0;

	*slash = '\0';
	const char *space = strrchr(text, ' ');
	return space ? strtol(space, NULL, 10) : 0;
}

int64_t host_load_get_slowdown(void)
{
	long threads = count_runnable_threads();
	if (threads <= THREADS_MARGIN)
		return 1;

	long processors = sysconf(_SC_NPROCESSORS_ONLN);
	if (processors < 1 || threads <= THREADS_PER_PROCESSOR * processors + THREADS_MARGIN)
		return 1;
	return threads / processors;
}
