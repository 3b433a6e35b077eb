#include "node/server/connection.h"
#include "common/base/log/log.h"
#include "common/base/log/reminder.h"
#include "node/client_table.h"
#include "node/crypt/crypt.h"
#include "node/access.h"
#include "node/server/dispatch.h"
#include "node/server/greeting.h"
#include "node/tls/client_chains.h"
#include "node/server/server.h"
#include "store/cluster/members.h"
#include "store/repair.h"
#include "store/transfer/refounding.h"
#include "common/messages/bytes.h"
#include "common/messages/envelope.h"
#include "common/wire/transport/socket.h"
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define HEARTBEAT_FIRST_MS 200
#define HEARTBEAT_MS 2000

struct connection *connection_create(struct server *server, struct node *node, struct tls *tls,
                                     int fd)
{
	struct connection *connection = calloc(1, sizeof *connection);
	if (!connection)
		return NULL;

	*connection = (struct connection){ .server = server,
		                           .node = node,
		                           .tls = tls,
		                           .fd = fd,
		                           .handshake_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0) };
	pthread_mutex_init(&connection->lock, NULL);
	return connection;
}

void connection_destroy(struct connection *connection)
{
	channel_close(connection->channel);
	peer_certificate_finish(&connection->certificate);

	if (connection->handshake_fd >= 0)
		close(connection->handshake_fd);
	if (connection->fd >= 0)
		close(connection->fd);

	pthread_mutex_destroy(&connection->lock);
	free(connection);
}

static void interrupt_locked(struct connection *connection)
{
	channel_interrupt(connection->channel);
	if (connection->node->token)
		token_cancel_borrower(connection->node->token, &connection->borrower);
	budget_cancel(&connection->claim);
}

static void end_locked(struct connection *connection, bool now)
{
	connection->is_closing = true;
	budget_cancel(&connection->claim);

	if (connection->handshake_fd >= 0)
		shutdown(connection->handshake_fd, SHUT_RDWR);
	else if (connection->channel && (now || !connection->is_busy))
		interrupt_locked(connection);
}

void connection_end(struct connection *connection, bool now)
{
	pthread_mutex_lock(&connection->lock);
	end_locked(connection, now);
	pthread_mutex_unlock(&connection->lock);
}

void connection_drain(struct connection *connection)
{
	bool can_finish = node_token_state(connection->node) == NODE_SERVING;

	pthread_mutex_lock(&connection->lock);
	connection->is_draining = true;
	if (!connection->has_operation || !can_finish)
		end_locked(connection, false);
	pthread_mutex_unlock(&connection->lock);
}

bool connection_has_spoken(struct connection *connection)
{
	pthread_mutex_lock(&connection->lock);
	struct pollfd input = { .fd = connection->handshake_fd, .events = POLLIN };
	if (poll(&input, 1, 0) > 0)
		connection->has_spoken = true;
	pthread_mutex_unlock(&connection->lock);
	return connection->has_spoken;
}

bool connection_heed_verdict(struct connection *connection, struct trust_verdict verdict)
{
	if (verdict.rejection)
		connection->rejection = verdict.rejection;
	return !verdict.rejection;
}

void connection_review(struct connection *connection)
{
	if (!connection->is_watched || connection->is_closing)
		return;

	struct trust_verdict verdict = trust_check_client(
		connection->node, &connection->certificate, &connection->watched);
	if (!connection_heed_verdict(connection, verdict))
		connection_end(connection, false);
}

static bool is_queue_advancing_locked(struct connection *connection, int64_t now_ms)
{
	const struct queue_progress *queue = connection->borrower.queue;
	return queue && now_ms <= progress_get_deadline(queue, connection->patience_ms);
}

/* Returns true if the client should still get heartbeats for its request. It gets them while the
 * request waits in a queue that advances. It also gets them during a token call, up to
 * generate_limit_ms for a long call and answer_limit_ms for any other. In all other states it gets
 * them only for `patience_ms`, the time that it would wait without heartbeats. */
static bool is_at_work_locked(struct connection *connection, int64_t now_ms)
{
	const struct node *node = connection->node;
	if (is_queue_advancing_locked(connection, now_ms)) {
		connection->has_queued = true;
		return true;
	}

	/* The request has just left a queue. Restart the clock, so that the time in the queue does
	 * not count against `patience_ms`. */
	if (connection->has_queued && !connection->borrower.queue) {
		connection->has_queued = false;
		connection->at_work_ms = now_ms;
	}

	struct token_call call;
	if (!node->token || !token_call_of(node->token, connection->thread, &call))
		return now_ms - connection->at_work_ms <= connection->patience_ms;

	connection->at_work_ms = now_ms;
	if (call.work == TOKEN_WORK_LONG)
		return call.age_ms <= node->config->generate_limit_ms;
	return call.age_ms <= node->config->answer_limit_ms;
}

/* Returns an empty reply with the fields that every reply has, for use outside of a handler. */
static Craton__Reply make_bare_reply(struct node *node)
{
	Craton__Reply reply = CRATON__REPLY__INIT;
	reply.index = consensus_applied(node->consensus);
	reply.duty = (Craton__Duty)atomic_load(&node->settings.duty);
	reply.members = directory_members_version(node->directory);
	return reply;
}

/* Fails a key generation that has exceeded its time limit. The reply is CKR_FUNCTION_FAILED and not
 * a protocol fault, because after a fault or a timeout the client library would start the
 * generation again on the next member. The connection is then closed, because its thread is still
 * in the token call. */
static void abandon_generation_locked(struct connection *connection)
{
	struct node *node = connection->node;
	Craton__Reply reply = make_bare_reply(node);
	reply.rv = CKR_FUNCTION_FAILED;
	count_one(&node->counters, COUNTER_GENERATIONS_ABANDONED);
	/* The connection closes anyway. */
	(void)call_answer(connection->channel, &reply, deadline_in(0));

	connection->is_closing = true;
	connection->beat_ms = INT64_MAX;
	interrupt_locked(connection);

	log_warn("node", "generation abandoned client=%s origin=%s generate_limit_ms=%lld",
	         connection->client->name, connection->client->origin,
	         (long long)node->config->generate_limit_ms);
}

/* Sends a heartbeat without blocking, because one watchdog thread serves all connections. If the
 * heartbeat cannot be sent, the connection is ended: a full socket buffer shows that the client is
 * not reading, and so not waiting for a reply. */
static void send_heartbeat_locked(struct connection *connection)
{
	if (channel_send(connection->channel, FRAME_HEARTBEAT, NULL, 0, deadline_in(0)) != ERR_OK)
		interrupt_locked(connection);
	count_one(&connection->node->counters, COUNTER_HEARTBEATS);
}

static void watch_call_locked(struct connection *connection, int64_t now_ms)
{
	const struct node *node = connection->node;
	int64_t left_ms;
	connection->beat_ms = now_ms + HEARTBEAT_MS;

	enum generation_state generation = GENERATION_NONE;
	if (node->token)
		generation = token_watch_generation(node->token, &connection->borrower,
		                                    node->config->generate_limit_ms, &left_ms);

	switch (generation) {
	case GENERATION_ABANDONED:
		abandon_generation_locked(connection);
		break;
	case GENERATION_ACTIVE:
		connection->at_work_ms = now_ms;
		connection->beat_ms = now_ms + (left_ms < HEARTBEAT_MS ? left_ms : HEARTBEAT_MS);
		send_heartbeat_locked(connection);
		break;
	case GENERATION_NONE:
		if (is_at_work_locked(connection, now_ms))
			send_heartbeat_locked(connection);
		break;
	}
}

/* Sends a heartbeat if the connection is busy and one is due. Returns the time of the next one, or
 * INT64_MAX. The lock is held while the heartbeat is sent, so that no heartbeat can follow the
 * reply. That is safe because the sending never blocks. */
int64_t connection_heartbeat(struct connection *connection, int64_t now_ms)
{
	pthread_mutex_lock(&connection->lock);
	if (connection->is_busy && connection->beat_ms <= now_ms)
		watch_call_locked(connection, now_ms);
	int64_t due_ms = connection->is_busy ? connection->beat_ms : INT64_MAX;
	pthread_mutex_unlock(&connection->lock);
	return due_ms;
}

/* Marks the connection as busy, which starts its heartbeats. Returns false if it is closing. */
static bool call_begin(struct connection *connection, int64_t patience_ms, bool opens_operation)
{
	int64_t now_ms = clock_ms();

	pthread_mutex_lock(&connection->lock);
	bool go_on = !connection->is_closing;
	connection->is_busy = go_on;
	connection->has_operation |= opens_operation;
	connection->idle_since_ms = 0;
	connection->thread = pthread_self();
	connection->patience_ms = patience_ms;
	connection->at_work_ms = now_ms;
	connection->has_queued = false;
	connection->beat_ms = now_ms + HEARTBEAT_FIRST_MS;
	pthread_mutex_unlock(&connection->lock);

	return go_on;
}

static bool call_end(struct connection *connection)
{
	pthread_mutex_lock(&connection->lock);
	connection->is_busy = false;
	connection->has_operation = connection->client->multipart != NULL;
	if (connection->is_draining && !connection->has_operation)
		connection->is_closing = true;

	bool go_on = !connection->is_closing;
	pthread_mutex_unlock(&connection->lock);
	return go_on;
}

/* Stops the heartbeats and sends the reply. The sending counts as part of the call, so a stopping
 * node waits for it. If the reply is too big for a frame, the client gets CKR_DEVICE_MEMORY
 * instead. */
static enum err send_reply(struct connection *connection, const Craton__Reply *reply,
                           const struct message_envelope *envelope)
{
	Craton__Reply too_big = CRATON__REPLY__INIT;
	int64_t frame_ms = connection->node->config->frame_ms;

	pthread_mutex_lock(&connection->lock);
	connection->beat_ms = INT64_MAX;
	pthread_mutex_unlock(&connection->lock);

	enum err err = channel_send_envelope(connection->channel, FRAME_REPLY, envelope,
	                                     deadline_in(frame_ms));
	if (err != ERR_TOO_BIG)
		return err;

	too_big.index = reply->index;
	too_big.rv = CKR_DEVICE_MEMORY;
	return call_answer(connection->channel, &too_big, deadline_in(frame_ms));
}

/* Runs the request's handler, and returns the reply. Any fault or error also ends the connection's
 * open multi-part operation. The client regards that operation as over and reuses the connection,
 * but a connection with an open operation would refuse all other requests. */
static Craton__Reply *answer(struct connection *connection, struct client *client,
                             const Craton__Request *request)
{
	sighting_note_request(client->sighting);
	pace_begin(&connection->pace);
	Craton__Reply *reply = dispatch_request(connection->node, client, request);
	pace_end(&connection->pace, reply);

	bool is_refused = reply &&
	                  (reply->fault != CRATON__FAULT__FAULT_NONE || reply->rv != CKR_OK);
	if (client->multipart && is_refused)
		crypt_give_up(connection->node, client);
	return reply;
}

/* Waits until the memory budget has room for a request of `size` bytes. The client gets heartbeats
 * during the wait, as it does while its request waits for a token session. */
static enum err await_memory(struct connection *connection, size_t size)
{
	int64_t patience_ms = connection->node->config->command_ms;
	int64_t idle_since_ms = connection->idle_since_ms;

	bool go_on = call_begin(connection, patience_ms, false);
	/* Until the request has been read, the connection counts as idle, and may be evicted. */
	connection->idle_since_ms = idle_since_ms;

	bool is_granted = false;
	if (go_on)
		is_granted = budget_await(&connection->claim, size, deadline_in(patience_ms));

	if (!call_end(connection))
		return ERR_CLOSED;
	return is_granted ? ERR_OK : ERR_BUSY;
}

/* Receives the next request. A large one stays in the socket until the node's memory budget has
 * room for it. */
static enum err receive_request(struct connection *connection, Craton__Request **out)
{
	int64_t frame_ms = connection->node->config->frame_ms;
	size_t size;
	enum err err = channel_await_header(connection->channel, FRAME_SIZE_MAX, frame_ms, &size);
	if (err == ERR_OK && size > CLAIM_FREE_SIZE)
		err = await_memory(connection, size);
	if (err != ERR_OK)
		return err;

	return call_receive(connection->channel, FRAME_SIZE_MAX, DEADLINE_NEVER, frame_ms, out);
}

/* Claims memory for the reply from the node's budget, and prepares `envelope` for sending it,
 * unless *reply ends up NULL. If the budget has no room, the reply is replaced by FAULT_BUSY, and
 * the client sends the request again. A Crypt request cannot safely be sent again, so its reply
 * needs no claim. Such a reply is about as large as its request, or belongs to one of the few
 * multi-part operations. */
static void claim_reply(struct connection *connection, const Craton__Request *request,
                        Craton__Reply **reply, struct message_envelope *envelope)
{
	if (!*reply)
		return;

	envelope_init(envelope, &(*reply)->base);
	if (request->body_case == CRATON__REQUEST__BODY_CRYPT)
		return;
	if (budget_extend(&connection->claim, envelope->size))
		return;

	reply_free(*reply);
	*reply = malloc(sizeof **reply);
	if (!*reply)
		return;

	**reply = make_bare_reply(connection->node);
	(*reply)->fault = CRATON__FAULT__FAULT_BUSY;
	envelope_init(envelope, &(*reply)->base);
}

static void release_memory(struct connection *connection)
{
	if (connection->claim.size)
		channel_trim(connection->channel);
	budget_release(&connection->claim);
}

/* Returns false if the client's certificate was revoked while its request ran, so that the result
 * is withheld. A request to revoke a certificate always gets its reply, so that administrators who
 * revoke their own certificate learn the result. */
static bool may_reply(struct connection *connection, struct client *client,
                      const Craton__Request *request)
{
	if (request->body_case == CRATON__REQUEST__BODY_CERTIFICATE_REVOKE)
		return true;

	struct trust_verdict verdict = trust_check_revocations(connection->node,
	                                                       client->certificate, &client->trust);
	return connection_heed_verdict(connection, verdict);
}

/* Receives one request and replies to it. Afterwards it does the work for which the client need not
 * wait: it preinitialises the next signature, and removes evicted keys from the token. */
static enum err serve_one(struct connection *connection, struct client *client)
{
	struct node *node = connection->node;
	Craton__Request *request = NULL;
	enum err err = receive_request(connection, &request);
	if (err != ERR_OK)
		return err;

	bool is_out_of_place = client->multipart && !crypt_is_part(request);
	struct trust_verdict verdict = trust_check_client(node, client->certificate,
	                                                  &client->trust);
	bool is_trusted = connection_heed_verdict(connection, verdict);
	if (is_out_of_place || !is_trusted) {
		request_free(request);
		return is_out_of_place ? ERR_MALFORMED : ERR_CLOSED;
	}

	if (!call_begin(connection, dispatch_patience_ms(node, request), crypt_is_first(request))) {
		request_free(request);
		return ERR_CLOSED;
	}

	Craton__Reply *reply = answer(connection, client, request);
	bool is_withheld = !may_reply(connection, client, request);

	struct message_envelope envelope;
	claim_reply(connection, request, &reply, &envelope);
	/* Free a large request before the reply is packed, which takes as much memory again. */
	if (connection->claim.size) {
		request_free(request);
		request = NULL;
	}

	/* From here on the connection may be evicted as idle, but its reply is still sent first. */
	connection->idle_since_ms = client->multipart ? 0 : clock_ms();
	if (is_withheld)
		err = ERR_CLOSED;
	else if (reply)
		err = send_reply(connection, reply, &envelope);
	else
		err = ERR_NO_MEMORY;

	bool go_on = call_end(connection);
	request_free(request);
	reply_free(reply);
	release_memory(connection);
	if (!go_on)
		return ERR_CLOSED;

	if (!node->token)
		return err;
	if (err == ERR_OK)
		preinit_next(node->preinit, &client->last_signature);
	key_cache_tidy(node->key_cache);
	return err;
}

static enum err shake_hands(struct connection *connection, deadline_ms deadline)
{
	struct channel *channel = NULL;
	int fd = connection->fd;
	connection->fd = -1;
	enum err err = channel_accept(fd, connection->tls, deadline, &channel);

	pthread_mutex_lock(&connection->lock);
	connection->channel = channel;
	if (connection->handshake_fd >= 0)
		close(connection->handshake_fd);
	connection->handshake_fd = -1;
	if (err == ERR_OK && connection->is_closing)
		err = ERR_CLOSED;
	pthread_mutex_unlock(&connection->lock);

	return err;
}

static void read_origin(int fd, struct client *client)
{
	struct place peer;
	struct ucred process;
	socklen_t process_size = sizeof process;
	char host[64], port[8];
	if (!socket_get_peer(fd, &peer))
		return;

	if (peer.name.ss_family == AF_UNIX &&
	    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &process, &process_size) == 0)
		snprintf(client->origin, sizeof client->origin, "pid:%ld", (long)process.pid);
	else if (getnameinfo((struct sockaddr *)&peer.name, peer.size, host, sizeof host, port,
	                     sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) == 0)
		snprintf(client->origin, sizeof client->origin,
		         peer.name.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
}

static enum err take_certificate(struct connection *connection, struct client *client)
{
	struct peer_certificate *certificate = &connection->certificate;
	enum err err = peer_certificate_take_of_channel(connection->channel, certificate);
	client->certificate = certificate->certificate ? certificate : NULL;
	client->trust.expires_ms = certificate->chain_expires_ms;
	return err;
}

static void watch_certificate(struct connection *connection, const struct client *client)
{
	connection->watched = client->trust;
	connection->is_watched = true;
}

static enum err serve(struct connection *connection, struct client *client)
{
	deadline_ms deadline = deadline_in(connection->node->config->hello_ms);
	read_origin(connection->fd, client);

	enum err err = socket_wait(connection->fd, POLLIN, deadline);
	if (err != ERR_OK)
		return err;
	connection->has_spoken = true;

	/* Note which version of the TLS files is loaded before the handshake begins, because the
	 * files may be reloaded during it. */
	client->trust.tls_generation = connection->tls ? tls_generation(connection->tls) : 0;
	err = shake_hands(connection, deadline);
	if (err == ERR_OK)
		err = take_certificate(connection, client);
	if (err != ERR_OK)
		return err;

	client->identity = *channel_peer(connection->channel);
	identity_text(&client->identity, client->name);
	client->may_administer = access_administers(&client->identity);
	connection->client = client;
	connection->borrower.client = greeting_number_client(client);
	connection->claim.client = connection->borrower.client;
	client->claim = &connection->claim;
	connection->pace = pace_make(!connection->tls);
	token_set_borrower(&connection->borrower);

	err = greeting_await(connection, client, deadline);
	if (err == ERR_OK && client->certificate)
		watch_certificate(connection, client);
	connection->idle_since_ms = clock_ms();

	struct client_chain *chain = NULL;
	if (err == ERR_OK)
		chain = client_chains_open(connection->node->client_chains, client->certificate);
	local_users_count(&connection->node->local_users, &client->identity, 1);
	while (err == ERR_OK)
		err = serve_one(connection, client);
	local_users_count(&connection->node->local_users, &client->identity, -1);
	outdated_libraries_disconnect(&connection->node->outdated_libraries,
	                              client->outdated_library);
	client_chains_close(chain);
	return err;
}

/* Counts and logs the end of a connection, unless it was simply closed. The log lines are
 * rate-limited. */
static void note_end(struct connection *connection, const struct client *client, enum err err)
{
	static struct seldom seldom;
	struct counters *counters = &connection->node->counters;
	unsigned untold;
	if (err == ERR_CLOSED)
		return;

	if (err == ERR_MALFORMED || err == ERR_TOO_BIG)
		count_one(counters, COUNTER_FRAMES_REFUSED);
	if (connection->is_busy_here)
		count_one(counters, COUNTER_CONNECTIONS_BUSY);
	else if (err == ERR_REFUSED)
		count_one(counters, COUNTER_CONNECTIONS_REFUSED);
	else
		count_one(counters, COUNTER_CONNECTIONS_DROPPED);

	if (seldom_may_tell(&seldom, &untold))
		log_warn("node", "connection dropped client=%s origin=%s err=%s suppressed=%u",
		         *client->name ? client->name : "unknown", client->origin,
		         connection->is_busy_here ? "busy" : err_name(err), untold);
}

/* Counts and logs a rejected certificate. New and established connections have separate rate limits
 * for the log. A client with a revoked certificate keeps trying to connect, and those lines must
 * not suppress the one that reports the end of another client's connection. */
static void note_rejection(struct connection *connection, const struct client *client)
{
	static struct seldom refused, ended;
	unsigned untold;
	count_one(&connection->node->counters, COUNTER_CONNECTIONS_REFUSED);
	if (seldom_may_tell(connection->is_watched ? &ended : &refused, &untold))
		log_warn("node",
		         "client certificate rejected client=%s origin=%s reason=\"%s\" "
		         "suppressed=%u",
		         client->name, client->origin, connection->rejection, untold);
}

void connection_run(struct connection *connection)
{
	struct client client = { .may_administer = false };
	enum err err = serve(connection, &client);

	client_table_disconnect(connection->node->clients, client.entry);
	sightings_disconnect(client_table_get_sightings(connection->node->clients),
	                     client.sighting);
	count_end_connection(connection->node, &client);
	crypt_give_up(connection->node, &client);
	release_memory(connection);
	token_set_borrower(NULL);

	if (connection->rejection)
		note_rejection(connection, &client);
	else
		note_end(connection, &client, err);
	secret_wipe(&client, sizeof client);
}
