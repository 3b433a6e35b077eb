/* Enforces the limits on the number of connections, which are separate for authenticated clients
 * and for unauthenticated connections. It also chooses which connection is closed at a limit. */
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "common/base/wait.h"
#include "node/server/connection.h"
#include "node/server/server_private.h"
#include "common/wire/eviction.h"
#include <sys/resource.h>

/* The most connections of one listener that have sent nothing. */
#define SILENT_MAX 128

/* The most unauthenticated connections of one listener. It is high because, when an application's
 * workers start together on a busy host, all their handshakes are open at once. Closing some would
 * not help, because those workers would only connect again. */
#define UNKNOWN_MAX 1024

/* A listener may have at most one unauthenticated connection for every 8 file descriptors that the
 * process may open. Each such connection takes two descriptors. So the two listeners, TLS and Unix
 * socket, together use at most half of all descriptors for them. */
#define DESCRIPTORS_PER_UNKNOWN 8
#define DESCRIPTORS_WANTED 65536

/* The most unauthenticated connections that were told to close and whose threads still run. At this
 * limit a new connection waits. */
#define ENDING_MAX 128
#define ENDING_MS 1000 /* the longest such wait; then the new connection is closed */

/* The number of connections by which administrators may exceed [limits] connections. */
#define ADMINS_MAX 128

static void end_displaced(struct server *server, struct connection *connection)
{
	static struct seldom seldom;
	unsigned untold;

	connection_end(connection, !connection->idle_since_ms);
	count_one(&server->node->counters, COUNTER_CONNECTIONS_GAVE_WAY);

	if (seldom_may_tell(&seldom, &untold))
		log_warn("node", "connection limit reached limit=%lld suppressed=%u",
		         (long long)server->config->connections, untold);
}

static bool is_staying(const struct connection *connection)
{
	return connection->is_known && !connection->is_closing;
}

/* A summary of the authenticated connections of one client, or of all clients. */
struct places {
	size_t count;
	struct connection *idle; /* the one that has been idle longest; NULL if all are busy */
	struct connection *newest;
};

static struct places count_places_locked(struct server *server, uint64_t client)
{
	struct places places = { 0 };
	int64_t longest_ms = INT64_MAX;

	for (struct connection *connection = LIST_FIRST(&server->connections); connection;
	     connection = LIST_NEXT(connection, link)) {
		int64_t since_ms = connection->idle_since_ms;
		if (!is_staying(connection) || (client && connection->borrower.client != client))
			continue;

		if (!places.count)
			places.newest = connection;
		places.count++;

		if (!since_ms || since_ms >= longest_ms)
			continue;
		longest_ms = since_ms;
		places.idle = connection;
	}

	return places;
}

/* Returns the client that has more than half of the connections. If there is none, it returns an
 * arbitrary client. This is Boyer and Moore's majority vote. */
static uint64_t find_majority_locked(const struct server *server)
{
	uint64_t client = 0;
	size_t lead = 0;

	for (const struct connection *connection = LIST_FIRST(&server->connections); connection;
	     connection = LIST_NEXT(connection, link)) {
		if (!is_staying(connection))
			continue;

		if (!lead)
			client = connection->borrower.client;
		if (connection->borrower.client == client)
			lead++;
		else
			lead--;
	}

	return client;
}

/* Returns the connection to close in favour of `newcomer`, or NULL. If the newcomer's client
 * already has at least half of the allowed connections, only one of its own idle ones is closed. If
 * another client has more than half, that client loses an idle connection, or else its newest busy
 * one. No busy connection is closed for an administrator, who may exceed the limit instead. In all
 * other cases the connection that has been idle longest is closed. */
static struct connection *choose_displaced_locked(struct server *server,
                                                  const struct connection *newcomer,
                                                  bool may_administer)
{
	size_t half = ((size_t)server->config->connections + 1) / 2;
	struct places own = count_places_locked(server, newcomer->borrower.client);
	if (own.count >= half)
		return own.idle;

	struct places most = count_places_locked(server, find_majority_locked(server));
	if (most.count > half && (most.idle || !may_administer))
		return most.idle ? most.idle : most.newest;

	return count_places_locked(server, 0).idle;
}

bool server_accept_client(struct server *server, struct connection *connection, bool may_administer)
{
	size_t limit = (size_t)server->config->connections;

	pthread_mutex_lock(&server->lock);
	bool has_room = server->known < limit;
	if (!has_room) {
		size_t staying = count_places_locked(server, 0).count;
		struct connection *displaced = NULL;
		if (staying >= limit)
			displaced = choose_displaced_locked(server, connection, may_administer);
		if (displaced)
			end_displaced(server, displaced);
		has_room = staying < limit || displaced ||
		           (may_administer && staying < limit + ADMINS_MAX);
	}

	connection->is_known = has_room;
	server->known += has_room;
	pthread_mutex_unlock(&server->lock);
	return has_room;
}

/* ---- Unauthenticated connections */

void server_fit_to_descriptors(struct server *server)
{
	struct rlimit files = { 0 };
	getrlimit(RLIMIT_NOFILE, &files);
	if (files.rlim_cur < DESCRIPTORS_WANTED) {
		files.rlim_cur = files.rlim_max < DESCRIPTORS_WANTED ? files.rlim_max
		                                                     : DESCRIPTORS_WANTED;
		setrlimit(RLIMIT_NOFILE, &files);
	}

	size_t most = UNKNOWN_MAX;
	if (most > (size_t)server->config->connections)
		most = (size_t)server->config->connections;
	if (most > files.rlim_cur / DESCRIPTORS_PER_UNKNOWN)
		most = files.rlim_cur / DESCRIPTORS_PER_UNKNOWN;
	server->unknown_max = most > SILENT_MAX ? most : SILENT_MAX;
}

static void end_unknown(struct server *server, struct connection *connection, size_t limit)
{
	static struct seldom seldom;
	unsigned untold;

	connection_end(connection, true);
	count_one(&server->node->counters, COUNTER_CONNECTIONS_DROPPED);

	if (seldom_may_tell(&seldom, &untold))
		log_warn("node", "too many unauthenticated connections limit=%zu suppressed=%u",
		         limit, untold);
}

/* The unauthenticated connections of one listener, the newest first. */
struct unknown {
	size_t staying_count, silent_count, ending_count;
	struct eviction_candidate staying[UNKNOWN_MAX];
	/* The connections in `staying` that have sent nothing yet. */
	struct eviction_candidate silent[SILENT_MAX];
};

static void list_unknown_locked(const struct server *server, bool has_tls, struct unknown *unknown)
{
	unknown->staying_count = unknown->silent_count = unknown->ending_count = 0;
	if (server->count - server->known < SILENT_MAX)
		return; /* too few to reach any limit, so there is no need to count */

	for (struct connection *connection = LIST_FIRST(&server->connections); connection;
	     connection = LIST_NEXT(connection, link)) {
		if (connection->is_known || (connection->tls != NULL) != has_tls)
			continue;
		if (connection->is_closing) {
			unknown->ending_count++;
			continue;
		}

		struct eviction_candidate candidate = { connection->source, connection };
		if (unknown->staying_count < UNKNOWN_MAX)
			unknown->staying[unknown->staying_count++] = candidate;
		if (!connection->has_spoken && unknown->silent_count < SILENT_MAX)
			unknown->silent[unknown->silent_count++] = candidate;
	}
}

/* Closes at most one connection, so that a new one from `source` exceeds neither the limit on
 * silent connections nor that on unauthenticated ones. */
static void make_room_locked(struct server *server, const struct unknown *unknown, uint64_t source)
{
	if (unknown->silent_count >= SILENT_MAX) {
		struct connection *chosen = eviction_choose(unknown->silent, unknown->silent_count,
		                                            source);
		if (!connection_has_spoken(chosen)) {
			end_unknown(server, chosen, SILENT_MAX);
			return;
		}
	}

	if (unknown->staying_count >= server->unknown_max)
		end_unknown(server,
		            eviction_choose(unknown->staying, unknown->staying_count, source),
		            server->unknown_max);
}

/* Makes room for one more unauthenticated connection from `source`, and returns false if there is
 * none or the server is stopping. Such connections have a limit of their own, so they cannot
 * displace clients. If too many are still closing, it waits for them, but only briefly: their
 * threads end at once, unless they are blocked in a lookup in the user database. */
bool server_expect_locked(struct server *server, bool has_tls, uint64_t source)
{
	deadline_ms deadline = deadline_in(ENDING_MS);
	struct unknown unknown;
	list_unknown_locked(server, has_tls, &unknown);
	while (unknown.ending_count >= ENDING_MAX && !server->is_stopping) {
		if (!wait_until(&server->changed, &server->lock, deadline))
			break;
		list_unknown_locked(server, has_tls, &unknown);
	}
	if (unknown.ending_count >= ENDING_MAX || server->is_stopping)
		return false;

	make_room_locked(server, &unknown, source);
	return true;
}
