#include "ha/settings/names.h"
#include <pthread.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define HOSTS_MAX 256 /* for the clusters of all slots */
/* the lock is held for microseconds, or for ever in a child that was forked at that moment */
#define LOCK_S 1

struct host {
	struct resolved found;
	pid_t process; /* that looked it up; 0: the entry is free */
	struct address address;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards what follows */
static struct host hosts[HOSTS_MAX];
static size_t added_count;

static bool take_lock(void)
{
	struct timespec until;
	if (clock_gettime(CLOCK_REALTIME, &until) != 0)
		return false;
	until.tv_sec += LOCK_S;
	return pthread_mutex_timedlock(&lock, &until) == 0;
}

static struct host *find_host_locked(const struct address *address)
{
	for (size_t i = 0; i < HOSTS_MAX && hosts[i].process; i++)
		if (strcmp(hosts[i].address.host, address->host) == 0 &&
		    hosts[i].address.port == address->port)
			return &hosts[i];
	return NULL;
}

void names_keep_result(const struct address *address, const struct resolved *found)
{
	if (!take_lock())
		return;
	struct host *host = find_host_locked(address);
	if (!host)
		host = &hosts[added_count++ % HOSTS_MAX];
	*host = (struct host){ *found, getpid(), *address };
	pthread_mutex_unlock(&lock);
}

bool names_find_inherited(const struct address *address, struct resolved *out)
{
	if (!take_lock())
		return false;
	const struct host *host = find_host_locked(address);
	bool is_inherited = host && host->process != getpid();
	if (is_inherited)
		*out = host->found;
	pthread_mutex_unlock(&lock);
	return is_inherited;
}
