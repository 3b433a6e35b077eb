#include "common/base/log/log.h"
#include "tools/kmip/kmip_private.h"
#include "common/wire/eviction.h"
#include "common/wire/transport/channel.h"
#include <malloc.h>
#include <netdb.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#define STOP_MS 1000 /* for requests in flight */
#define PAUSE_MS 10  /* while there is no place or descriptor for a connection */
#define FILES_SPARE (ROSTER_SPARE + 64)
#define FILES_PER_CONNECTION 4 /* its socket, and the library's to the members */

/* The kernel would otherwise buffer megabytes for each client that reads nothing. */
#define SOCKET_BUFFER_SIZE (128 << 10)

#define TURN_AWAY_MS 2000 /* for the handshakes of a server that cannot start */

static int stop_fd = -1;

static void note_stop(int signal_number)
{
	(void)signal_number;
	(void)!write(stop_fd, &(eventfd_t){ 1 }, sizeof(eventfd_t));
}

static bool await_stop(int ms)
{
	return poll(&(struct pollfd){ .fd = stop_fd, .events = POLLIN }, 1, ms) > 0;
}

/* Under a limit, locked memory would make allocations fail. A mapping beyond the limit shows
 * whether it binds this process: root is exempt. */
static void lock_memory(void)
{
	struct rlimit limit = { RLIM_INFINITY, RLIM_INFINITY };
	setrlimit(RLIMIT_MEMLOCK, &limit);
	getrlimit(RLIMIT_MEMLOCK, &limit);
	bool is_locked = mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0;
	if (is_locked && limit.rlim_cur != RLIM_INFINITY) {
		void *trial = mmap(NULL, limit.rlim_cur + 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS,
		                   -1, 0);
		is_locked = trial != MAP_FAILED && munmap(trial, limit.rlim_cur + 1) == 0;
	}
	if (is_locked)
		return;
	munlockall();
	log_warn("kmip", "KMIP limit too low of=MEMLOCK");
}

/* By default, glibc has eight arenas for each processor, and each keeps the large blocks that were
 * freed in it. */
static void limit_allocator(void)
{
	mallopt(M_ARENA_MAX, 8);
	mallopt(M_MMAP_THRESHOLD, 256 << 10);
	mallopt(M_TRIM_THRESHOLD, 1 << 20);
}

static size_t fit_connections(size_t wanted)
{
	struct rlimit files;
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	size_t possible = files.rlim_cur >= FILES_SPARE + FILES_PER_CONNECTION
	                          ? (files.rlim_cur - FILES_SPARE) / FILES_PER_CONNECTION
	                          : 1;
	if (possible < wanted)
		log_warn("kmip", "KMIP limit too low of=NOFILE connections=%zu", possible);
	return possible < wanted ? possible : wanted;
}

static struct address describe_place(const struct place *place)
{
	struct address address = { .host = "unknown" };
	char port[8];
	if (getnameinfo((const struct sockaddr *)&place->name, place->size, address.host,
	                sizeof address.host, port, sizeof port,
	                NI_NUMERICHOST | NI_NUMERICSERV) == 0)
		address_parse_port(port, &address.port);
	return address;
}

/* The socket's own address, which systemd may have bound before `listen` was changed. */
static void announce_listener(int listener)
{
	struct place place = { .size = sizeof place.name };
	char text[ADDRESS_TEXT_SIZE];
	getsockname(listener, (struct sockaddr *)&place.name, &place.size);
	struct address address = describe_place(&place);
	address_text(&address, text);
	log_info("kmip", "listening address=%s", text);
	sd_notifyf(0, "READY=1\nSTATUS=listening on %s", text);
}

static void accept_connection(struct kmip_server *server, int listener)
{
	struct place place = { .size = sizeof place.name };
	struct roster_entry *entry = NULL;
	int fd = accept4(listener, (struct sockaddr *)&place.name, &place.size, SOCK_CLOEXEC);
	if (fd < 0) {
		await_stop(PAUSE_MS);
		return;
	}

	socket_tune(fd);
	setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &(int){ SOCKET_BUFFER_SIZE }, sizeof(int));
	setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &(int){ SOCKET_BUFFER_SIZE }, sizeof(int));

	while (!(entry = roster_enter(&server->roster, fd,
	                              eviction_source_of_address(&place.name))) &&
	       !await_stop(PAUSE_MS))
		;
	struct address peer = describe_place(&place);
	if (entry)
		kmip_connection_start(server, entry, &peer);
	else
		close(fd);
}

static void serve_until_stop(struct kmip_server *server, int listener)
{
	struct pollfd wanted[] = { { .fd = stop_fd, .events = POLLIN },
		                   { .fd = listener, .events = POLLIN } };
	signal(SIGTERM, note_stop);
	signal(SIGINT, note_stop);
	lock_memory();
	announce_listener(listener);
	while (!wanted[0].revents)
		if (poll(wanted, 2, -1) > 0 && !wanted[0].revents)
			accept_connection(server, listener);
	close(listener);
	if (!roster_drain(&server->roster, deadline_in(STOP_MS)))
		_exit(0);
}

/* Each waiting client gets its handshake before its connection is closed, because Ceph's request
 * hangs after a failed one. */
static void close_backlog(struct kmip_server *server, int listener)
{
	deadline_ms deadline = deadline_in(TURN_AWAY_MS);
	socket_tune(listener);
	roster_init(&server->roster, 1);

	do {
		if (socket_wait(listener, POLLIN, deadline_in(PAUSE_MS)) == ERR_OK)
			accept_connection(server, listener);
		else if (roster_is_empty(&server->roster))
			return;
	} while (!deadline_passed(deadline));

	roster_drain(&server->roster, deadline_in(STOP_MS));
}

void kmip_server_turn_away(struct kmip_server *server)
{
	struct complaint ignored;
	if (sd_listen_fds(1) > 0 &&
	    trust_init(&server->trust, &server->settings, &ignored) == ERR_OK)
		close_backlog(server, SD_LISTEN_FDS_START);
}

enum err kmip_server_run(struct kmip_server *server, const struct service_settings *library,
                         struct complaint *complaint)
{
	int listener = SD_LISTEN_FDS_START;
	enum err err = trust_init(&server->trust, &server->settings, complaint);
	if (err == ERR_OK && sd_listen_fds(1) < 1)
		err = address_listen(&server->settings.listen, 0, &listener, complaint);
	if (err != ERR_OK)
		return err;

	/* A cluster that does not answer delays this. Connections then wait in the backlog. */
	limit_allocator();
	err = service_create(library, &server->service, complaint);
	if (err != ERR_OK) {
		close_backlog(server, listener);
		return err;
	}

	if ((stop_fd = eventfd(0, EFD_CLOEXEC)) < 0)
		return complain(complaint, ERR_IO, "no file descriptor is left");
	socket_tune(listener); /* systemd's would block */
	roster_init(&server->roster, fit_connections((size_t)server->settings.connections_max));
	serve_until_stop(server, listener);
	return ERR_OK;
}
