#include "ha/connection_private.h"
#include "common/wire/transport/revoked_keys.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The most free connections that a pool keeps open. */
#define FREE_MAX 64
/* The smaller limit for keeping a connection that no request has used, so that the connections of
 * probes do not fill the pool. */
#define SPARE_MAX 4
/* The most connections that a pool keeps while they await the reply to an abandoned attempt. */
#define OWING_MAX 16

/* ---- lists of connections */

static void list_add(struct member_connection **list, struct member_connection *connection)
{
	connection->next = *list;
	connection->place = list;
	if (*list)
		(*list)->place = &connection->next;
	*list = connection;
}

static void list_remove(struct member_connection *connection)
{
	*connection->place = connection->next;
	if (connection->next)
		connection->next->place = connection->place;
}

static struct member_connection **list_end(struct member_connection **list)
{
	while (*list)
		list = &(*list)->next;
	return list;
}

/* Removes the free connections on which nothing has arrived since `heard_ms`, and returns them as a
 * list. */
static struct member_connection *remove_older(struct pool *pool, int64_t heard_ms)
{
	struct member_connection **older = &pool->free;
	while (*older && (*older)->heard_ms >= heard_ms)
		older = &(*older)->next;

	struct member_connection *first = *older;
	*older = NULL;
	for (struct member_connection *connection = first; connection;
	     connection = connection->next)
		pool->free_count--;
	return first;
}

static void close_list(struct member_connection *connection)
{
	while (connection) {
		struct member_connection *next = connection->next;
		channel_close(connection->channel);
		free(connection);
		connection = next;
	}
}

void pool_return(struct pool *pool, struct member_connection *connection,
                 enum connection_release how)
{
	struct member_connection *closed = NULL;
	size_t free_max = connection->is_used ? FREE_MAX : SPARE_MAX;

	pthread_mutex_lock(&pool->lock);
	list_remove(connection);
	bool is_closed = pool->is_interrupted || pool->is_retired;
	if (how == RELEASE_FREE && !is_closed && pool->free_count < free_max) {
		list_add(&pool->free, connection);
		pool->free_count++;
	} else if (how == RELEASE_OWING && !is_closed && pool->owing_count < OWING_MAX) {
		list_add(list_end(&pool->owing), connection);
		pool->owing_count++;
	} else {
		connection->next = NULL;
		closed = connection;
	}
	pthread_mutex_unlock(&pool->lock);

	close_list(closed);
}

static struct member_connection *take_first(struct pool *pool, struct member_connection **list,
                                            size_t *count, int64_t heard_after_ms)
{
	struct member_connection *connection = NULL;

	pthread_mutex_lock(&pool->lock);
	if (!pool->is_interrupted && *list && (*list)->heard_ms > heard_after_ms) {
		connection = *list;
		list_remove(connection);
		(*count)--;
		list_add(&pool->busy, connection);
	}
	pthread_mutex_unlock(&pool->lock);

	return connection;
}

/* Returns true if the cluster has been restored or recovered without this connection's node. */
static bool is_left_behind(const struct node_member *node,
                           const struct member_connection *connection)
{
	/* The load can be relaxed, because the era only rises and publishes no other data. */
	return connection->era < atomic_load_explicit(&node->member.era, memory_order_relaxed);
}

/* Returns true if the node is left behind or its certificate is revoked. No request goes to such a
 * node, and its replies do not count. */
static bool check_exclusion(const struct node_member *node, struct member_connection *connection)
{
	return is_left_behind(node, connection) || revoked_keys_check_peer(connection->channel);
}

static bool is_usable(const struct node_member *node, struct member_connection *connection,
                      enum connection_reuse reuse)
{
	if (!channel_has_socket(connection->channel))
		return false;
	if (check_exclusion(node, connection))
		return false;
	return reuse == REUSE_ANY || channel_is_idle(connection->channel);
}

static struct member_connection *take_free(struct node_member *node, enum connection_reuse reuse,
                                           int64_t now_ms)
{
	struct pool *pool = &node->pool;
	int64_t after_ms = reuse == REUSE_ANY ? INT64_MIN : now_ms - IDLE_MS;

	for (;;) {
		struct member_connection *connection = take_first(pool, &pool->free,
		                                                  &pool->free_count, after_ms);
		if (!connection || is_usable(node, connection, reuse))
			return connection;
		pool_return(pool, connection, RELEASE_BROKEN);
	}
}

/* Receives as much of an outstanding reply as has arrived, and discards the reply. */
static enum err collect_reply(struct member_connection *connection, enum received *received)
{
	if (!channel_has_socket(connection->channel))
		return ERR_CLOSED;

	Craton__Reply *reply = NULL;
	short events;
	enum err err;
	do
		err = call_receive_reply(connection->channel, FRAME_SIZE_MAX, 0, received, &reply,
		                         &events);
	while (err == ERR_OK && *received == RECEIVED_HEARTBEAT);

	reply_free(reply);
	return err;
}

static size_t owing_count(struct pool *pool)
{
	pthread_mutex_lock(&pool->lock);
	size_t count = pool->owing_count;
	pthread_mutex_unlock(&pool->lock);
	return count;
}

/* Returns a connection whose outstanding reply has arrived, or NULL. The reply may have arrived
 * long ago, so it does not update the connection's `heard_ms`. */
static struct member_connection *take_owing(struct node_member *node)
{
	struct pool *pool = &node->pool;
	for (size_t left = owing_count(pool); left; left--) {
		struct member_connection *connection = take_first(pool, &pool->owing,
		                                                  &pool->owing_count, INT64_MIN);
		if (!connection)
			break;

		enum received received;
		enum err err = ERR_REFUSED;
		if (!check_exclusion(node, connection))
			err = collect_reply(connection, &received);
		if (err == ERR_OK && received == RECEIVED_REPLY) {
			connection->stage = STAGE_READY;
			return connection;
		}

		/* A connection that still awaits its reply goes to the end of the list. */
		pool_return(pool, connection, err == ERR_OK ? RELEASE_OWING : RELEASE_BROKEN);
	}
	return NULL;
}

/* Returns the free connection that was used last, because it is the most likely to be alive and its
 * node's caches are warm. With REUSE_ANY, the second choice is a connection whose outstanding reply
 * has arrived. Returns NULL if the pool has neither. */
static struct member_connection *pool_take(struct node_member *node, enum connection_reuse reuse,
                                           int64_t now_ms)
{
	struct member_connection *connection = NULL;
	if (reuse != REUSE_NONE)
		connection = take_free(node, reuse, now_ms);
	if (!connection && reuse == REUSE_ANY)
		connection = take_owing(node);

	if (connection)
		connection->was_free = true;
	return connection;
}

enum err pool_add(struct pool *pool, struct member_connection *connection)
{
	pthread_mutex_lock(&pool->lock);
	bool is_interrupted = pool->is_interrupted;
	list_add(&pool->busy, connection);
	pthread_mutex_unlock(&pool->lock);
	return is_interrupted ? ERR_CLOSED : ERR_OK;
}

enum err pool_add_channel(struct pool *pool, struct member_connection *connection,
                          struct channel *channel)
{
	pthread_mutex_lock(&pool->lock);
	bool is_interrupted = pool->is_interrupted;
	connection->channel = channel;
	pthread_mutex_unlock(&pool->lock);
	return is_interrupted ? ERR_CLOSED : ERR_OK;
}

static struct node_member *node_of_member(struct member *member)
{
	return (struct node_member *)member; /* `member` is the first field */
}

/* ---- requests */

static enum err node_send(struct member *member, struct member_connection **at,
                          const Craton__Request *request, enum connection_reuse reuse,
                          enum connection_state *state)
{
	struct node_member *node = node_of_member(member);
	struct pool *pool = &node->pool;
	struct member_connection *connection = *at;
	int64_t now_ms = clock_ms();

	if (connection && !channel_has_socket(connection->channel))
		return ERR_CLOSED;
	if (connection && check_exclusion(node, connection))
		return ERR_CLOSED;

	/* Without a request, the caller wants only a new connection. */
	while (request) {
		if (!connection)
			connection = pool_take(node, reuse, now_ms);
		if (!connection)
			break;

		enum err err = call_send_request(connection->channel, request);
		if (err == ERR_OK) {
			bool is_fresh = now_ms - connection->heard_ms < IDLE_MS;
			*state = is_fresh ? CONNECTION_FRESH : CONNECTION_IDLE;
			connection->stage = STAGE_SENT;
			connection->is_just_sent = true;
			*at = connection;
			return ERR_OK;
		}
		if (*at)
			return err; /* the caller releases its own connection */

		/* Unless the error concerns the request, the node had closed this pooled
		 * connection, and the loop tries the next one. */
		bool is_about_request = err == ERR_TOO_BIG || err == ERR_NO_MEMORY;
		pool_return(pool, connection, is_about_request ? RELEASE_FREE : RELEASE_BROKEN);
		if (is_about_request)
			return err;
		connection = NULL;
	}

	*state = CONNECTION_CONNECTING;
	return connecting_begin(node, at);
}

static enum err poll_ready(const struct node_member *node, struct member_connection *connection,
                           int64_t wait_ms, struct connection_poll *out)
{
	enum received received;
	if (!connection->is_just_sent && !channel_has_socket(connection->channel))
		return ERR_CLOSED;
	connection->is_just_sent = false;

	enum err err = call_receive_reply(connection->channel, FRAME_SIZE_MAX, wait_ms, &received,
	                                  &out->reply, &out->events);
	if (err != ERR_OK)
		return err;
	if (check_exclusion(node, connection))
		return ERR_REFUSED;
	if (received == RECEIVED_NOTHING)
		return ERR_OK;

	connection->heard_ms = clock_ms();
	connection->was_free = false;
	connection->is_used = true;
	out->event = received == RECEIVED_REPLY ? CONNECTION_REPLY : CONNECTION_HEARTBEAT;
	if (received == RECEIVED_REPLY)
		connection->stage = STAGE_READY;
	return ERR_OK;
}

/* Returns true if the connection's end does not show that the node is down. A node closes a new
 * connection whose client takes too long to authenticate. */
static bool is_stale(const struct member_connection *connection)
{
	if (connection->was_free ||
	    (connection->channel && !channel_has_socket(connection->channel)))
		return true;

	bool is_late = connection->delay.total_ms || connection->extended_ms;
	return is_late && connecting_is_authenticating(connection);
}

static enum err node_poll(struct member *member, struct member_connection **at, int64_t wait_ms,
                          struct connection_poll *out)
{
	struct node_member *node = node_of_member(member);
	struct member_connection *connection = *at;
	*out = (struct connection_poll){ .event = CONNECTION_SILENT, .until = DEADLINE_NEVER };

	enum err err;
	if (connection->stage < STAGE_READY)
		err = connecting_poll(node, connection, out);
	else
		err = poll_ready(node, connection, wait_ms, out);

	if (connection->channel)
		out->fd = channel_fd(connection->channel);
	else if (connection->stage == STAGE_RESOLVING)
		out->fd = names_fd(connection->endpoint->names);
	else
		out->fd = -1;
	if (err == ERR_OK)
		return ERR_OK;

	out->is_stale = err == ERR_CLOSED && is_stale(connection);
	out->is_unsent = connection->stage < STAGE_SENT || channel_is_sending(connection->channel);
	pool_return(&node->pool, connection, RELEASE_BROKEN);
	*at = NULL;

	/* A node that refuses the connection has sent a reply, which the caller gets. */
	if (out->event == CONNECTION_REFUSED)
		return ERR_OK;
	reply_free(out->reply);
	out->reply = NULL;
	return err;
}

static void node_release(struct member *member, struct member_connection *connection,
                         enum connection_release how)
{
	bool is_outstanding = connection->stage == STAGE_SENT &&
	                      !channel_is_sending(connection->channel);
	struct node_member *node = node_of_member(member);
	bool has_old_certificate = node->tls &&
	                           connection->tls_generation != tls_generation(node->tls);

	if (has_old_certificate || (how == RELEASE_OWING && !is_outstanding))
		how = RELEASE_BROKEN;
	pool_return(&node->pool, connection, how);
}

/* ---- the member */

static void node_close_free(struct member *member, int64_t heard_before_ms)
{
	struct pool *pool = &node_of_member(member)->pool;
	struct member_connection *owing = NULL;

	pthread_mutex_lock(&pool->lock);
	struct member_connection *free = remove_older(pool, heard_before_ms);
	if (heard_before_ms == INT64_MAX) {
		owing = pool->owing;
		pool->owing = NULL;
		pool->owing_count = 0;
	}
	pthread_mutex_unlock(&pool->lock);

	close_list(free);
	close_list(owing);
}

static bool node_learn_address(struct member *member, const struct address *address)
{
	return endpoints_learn(&node_of_member(member)->endpoints, address);
}

static void node_retire(struct member *member)
{
	struct pool *pool = &node_of_member(member)->pool;
	pthread_mutex_lock(&pool->lock);
	pool->is_retired = true;
	pthread_mutex_unlock(&pool->lock);

	node_close_free(member, INT64_MAX);
}

static void node_interrupt(struct member *member)
{
	struct node_member *node = node_of_member(member);

	pthread_mutex_lock(&node->pool.lock);
	node->pool.is_interrupted = true;
	for (struct member_connection *connection = node->pool.busy; connection;
	     connection = connection->next)
		if (connection->channel)
			channel_interrupt(connection->channel);
	pthread_mutex_unlock(&node->pool.lock);

	endpoints_interrupt(&node->endpoints);
}

static void node_destroy(struct member *member)
{
	struct node_member *node = node_of_member(member);
	node_close_free(member, INT64_MAX);
	pthread_mutex_destroy(&node->pool.lock);
	endpoints_finish(&node->endpoints);
	free((char *)(uintptr_t)member->name);
	free(node);
}

static const struct member_ops node_ops = {
	.send = node_send,
	.poll = node_poll,
	.release = node_release,
	.close_free = node_close_free,
	.learn_address = node_learn_address,
	.retire = node_retire,
	.interrupt = node_interrupt,
	.destroy = node_destroy,
};

struct member *node_member_create(const struct client_member *config, struct tls *tls,
                                  int64_t connect_ms, bool may_start_threads)
{
	struct node_member *node = calloc(1, sizeof *node);
	char *name = strdup(config->name);
	bool is_ready = false;
	if (node && name)
		is_ready = endpoints_init(&node->endpoints, &config->address, may_start_threads);
	if (!is_ready) {
		free(node);
		free(name);
		return NULL;
	}

	node->member = (struct member){ .ops = &node_ops, .name = name };
	node->tls = tls;
	node->connect_ms = connect_ms;
	node->expected.kind = IDENTITY_NODE;
	snprintf(node->expected.name, sizeof node->expected.name, "%s", name);
	pthread_mutex_init(&node->pool.lock, NULL);
	return &node->member;
}
