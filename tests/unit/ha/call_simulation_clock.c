/* The clock, and the functions of the system and of ha/group.c that wait for it: the linker puts
 * these in their place (--wrap). */
#include "tests/unit/ha/call_simulation.h"
#include <poll.h>
#include <time.h>

#define WAITS_MAX 200000 /* in one run: more is a loop that waits for nothing */
#define WAIT_MAX_US (3600LL * SECOND_US)

int __wrap_clock_gettime(clockid_t clock, struct timespec *out);
int __wrap_poll(struct pollfd *wanted, nfds_t count, int timeout_ms);
int __wrap___poll_chk(struct pollfd *wanted, nfds_t count, int timeout_ms, size_t size);
void __wrap_group_wait(struct group *group, deadline_ms until);

int64_t client_us(void)
{
	return simulation.now_us + simulation.skew_us;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
	int64_t us = client_us();
	(void)clock;
	*out = (struct timespec){ .tv_sec = us / SECOND_US, .tv_nsec = us % SECOND_US * 1000 };
	return 0;
}

static void pass_until(int64_t until_us)
{
	int64_t next_us;
	while ((next_us = cluster_next_us()) <= until_us) {
		simulation.now_us = next_us > simulation.now_us ? next_us : simulation.now_us;
		cluster_happen();
	}
	simulation.now_us = until_us > simulation.now_us ? until_us : simulation.now_us;
}

/* The client's machine is stopped while the cluster goes on, or its clock jumps. */
static void disturb_client(void)
{
	int64_t by_us = (int64_t)roll(chance(300) ? 60000 : 3000) * 1000;
	bool is_stopped = chance(600);
	trace("client %s for %lld ms", is_stopped ? "stopped" : "has its clock put forward",
	      (long long)by_us / 1000);
	simulation.disturbed_us += by_us;
	if (is_stopped)
		pass_until(simulation.now_us + by_us);
	else
		simulation.skew_us += by_us;
	simulation.disturbed_at_us = simulation.now_us;
}

void client_wait(int64_t until_us, bool (*is_ready)(const void *argument), const void *argument)
{
	static unsigned waits;
	static int64_t waited_at_us;
	waits = simulation.now_us == waited_at_us ? waits + 1 : 0;
	waited_at_us = simulation.now_us;
	if (waits > WAITS_MAX)
		violation("BUSY WAIT: no time passes");
	if (!simulation.is_calm && chance(4))
		disturb_client();
	int64_t began_us = simulation.now_us;
	while (!is_ready(argument) && client_us() < until_us) {
		int64_t next_us = earlier(earlier(cluster_next_us(), cluster_next_arrival_us()),
		                          until_us - simulation.skew_us);
		if (next_us - began_us > WAIT_MAX_US)
			violation("WAITS FOREVER");
		pass_until(next_us);
	}
}

/* ---- poll */

struct watched {
	struct pollfd *wanted;
	nfds_t count;
};

static bool has_event(const void *argument)
{
	const struct watched *watched = argument;
	for (nfds_t i = 0; i < watched->count; i++)
		if (watched->wanted[i].fd >= 0 &&
		    connection_has_packet(connection_of_descriptor(watched->wanted[i].fd)))
			return true;
	return false;
}

int __wrap_poll(struct pollfd *wanted, nfds_t count, int timeout_ms)
{
	struct watched watched = { wanted, count };
	int ready = 0;
	client_wait(timeout_ms < 0 ? NEVER_US : client_us() + (int64_t)timeout_ms * 1000, has_event,
	            &watched);
	for (nfds_t i = 0; i < count; i++) {
		bool is_ready = wanted[i].fd >= 0 &&
		                connection_has_packet(connection_of_descriptor(wanted[i].fd));
		wanted[i].revents = is_ready ? POLLIN : 0;
		ready += is_ready;
	}
	return ready;
}

int __wrap___poll_chk(struct pollfd *wanted, nfds_t count, int timeout_ms, size_t size)
{
	(void)size;
	return __wrap_poll(wanted, count, timeout_ms);
}

/* ---- group_wait */

struct seen {
	const struct group *group;
	uint64_t losses;
	size_t lost_count, count;
};

static bool has_changed(const void *argument)
{
	const struct seen *seen = argument;
	return seen->group->losses != seen->losses || seen->group->lost_count != seen->lost_count ||
	       seen->group->count != seen->count;
}

void __wrap_group_wait(struct group *group, deadline_ms until)
{
	struct seen seen = { group, group->losses, group->lost_count, group->count };
	pthread_mutex_unlock(&group->lock);
	client_wait(until > NEVER_US / 1000 ? NEVER_US : until * 1000, has_changed, &seen);
	pthread_mutex_lock(&group->lock);
}
