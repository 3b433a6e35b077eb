#include "node/monitor/monitor.h"
#include "common/base/log/log.h"
#include "common/base/routine.h"
#include "common/base/thread_name.h"
#include "node/monitor/monitor_private.h"
#include "common/wire/transport/channel.h"
#include <netdb.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* For this long after the start, the peers' reports are read every FIRST_REPORTS_LOOK_MS. */
#define FIRST_REPORTS_MS (2 * OVERVIEW_SAMPLE_MS)
#define FIRST_REPORTS_LOOK_MS 100

struct monitor {
	struct sampler sampler;
	struct address_watch addresses;
	struct routine *address_routine;
	struct http *http;
	int stop_fd, listening; /* `listening` is -1 while there is no HTTP socket */
	struct reminder cannot_listen;
	bool was_preset_taken;
	pthread_t thread;
};

/* Logs the address with the port that the socket really has, because the settings may say port 0.
 */
static void log_listening(struct address address, int fd)
{
	struct sockaddr_storage bound;
	socklen_t size = sizeof bound;
	char port[8], text[ADDRESS_TEXT_SIZE];
	if (getsockname(fd, (struct sockaddr *)&bound, &size) == 0 &&
	    getnameinfo((struct sockaddr *)&bound, size, NULL, 0, port, sizeof port,
	                NI_NUMERICSERV) == 0)
		address.port = (uint16_t)strtoul(port, NULL, 10);

	address_text(&address, text);
	log_info("http", "serving status and metrics address=%s", text);
}

/* Tries to open the HTTP socket, unless it is open already. If the default address is taken, that
 * is logged only once and is no warning: several nodes on one host all have that default, and only
 * one of them can listen on it. */
static void try_listening(struct monitor *monitor)
{
	const struct node_config *config = monitor->sampler.node->config;
	struct complaint why = { "" };
	int fd;
	if (!config->listens_http || monitor->listening >= 0)
		return;

	if (address_listen(&config->http_listen, 0, &fd, &why) == ERR_OK) {
		monitor->listening = fd;
		log_listening(config->http_listen, fd);
	} else if (config->http_listen_text && reminder_is_due(&monitor->cannot_listen, why.text)) {
		log_warn("http", "cannot serve HTTP yet, retrying reason=%s", why.text);
	} else if (!config->http_listen_text && !monitor->was_preset_taken) {
		monitor->was_preset_taken = true;
		log_info("http", "default HTTP address not available address=%s",
		         HTTP_LISTEN_PRESET);
	}
}

/* Serves HTTP until the next sample is due, and returns false if the thread must stop. Until
 * `reports_due`, shortly after the start, it also reads the other nodes' status reports frequently.
 * The node refuses new objects that would overfill a peer's disk, so it needs these reports early:
 * a client can fill a small disk between two samples. */
static bool serve_until_sample(struct monitor *monitor, deadline_ms reports_due)
{
	struct node *node = monitor->sampler.node;
	struct consensus_status consensus;
	deadline_ms sample_due = deadline_in(OVERVIEW_SAMPLE_MS);

	while (!deadline_passed(reports_due) && deadline_left(sample_due) > FIRST_REPORTS_LOOK_MS) {
		if (!http_serve_until(monitor->http, monitor->listening, monitor->stop_fd,
		                      deadline_in(FIRST_REPORTS_LOOK_MS)))
			return false;
		consensus_status(node->consensus, &consensus);
		peer_disks_update(node, &consensus);
		peer_pairs_update(node, &consensus);
	}

	return http_serve_until(monitor->http, monitor->listening, monitor->stop_fd, sample_due);
}

static void *run_monitor(void *context)
{
	thread_set_name("monitor");
	struct monitor *monitor = context;
	deadline_ms reports_due = deadline_in(FIRST_REPORTS_MS);
	do {
		try_listening(monitor);
		sampler_sample(&monitor->sampler);
	} while (serve_until_sample(monitor, reports_due));
	return NULL;
}

static void free_monitor(struct monitor *monitor)
{
	routine_stop(monitor->address_routine);
	routine_destroy(monitor->address_routine);
	http_destroy(monitor->http);
	if (monitor->listening >= 0)
		close(monitor->listening);
	if (monitor->stop_fd >= 0)
		close(monitor->stop_fd);
	free(monitor);
}

struct monitor *monitor_start(struct node *node)
{
	struct monitor *monitor = calloc(1, sizeof *monitor);
	if (monitor) {
		monitor->sampler.node = monitor->addresses.node = node;
		monitor->address_routine = routine_create("addresses", address_watch_take_turn,
		                                          &monitor->addresses);
		monitor->listening = -1;
		monitor->stop_fd = eventfd(0, EFD_CLOEXEC);
		monitor->http = http_create(&monitor->sampler);
		if (monitor->stop_fd >= 0 && monitor->http && monitor->address_routine &&
		    routine_start(monitor->address_routine) &&
		    pthread_create(&monitor->thread, NULL, run_monitor, monitor) == 0)
			return monitor;
		free_monitor(monitor);
	}

	log_error("http", "monitoring not started");
	return NULL;
}

void monitor_stop(struct monitor *monitor)
{
	if (!monitor)
		return;
	eventfd_write(monitor->stop_fd, 1);
	pthread_join(monitor->thread, NULL);
	free_monitor(monitor);
}
