/* Members that follow a script, behind the functions of the real ones. For programs with the stepped clock. */
#pragma once
#include "ha/call.h"
#include "tests/support/stepped_clock.h"
#include "common/wire/transport/call.h"
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define SCRIPT_MAX 16

/* One outcome: an error, or a reply with a fault, or a good one. */
struct say {
	enum err err;
	Craton__Fault fault;
	uint64_t index;
	bool is_late;    /* not before fake_speak */
	Craton__Duty duty;
};
/* Its descriptor becomes readable when there is an event. */
struct member_connection {
	struct fake *fake;
	struct say say;
	int fd;
	bool is_probe;
	bool is_new;     /* it greets first */
	bool is_dead;    /* a firewall on the way has forgotten it */
	bool wants_list; /* MemberList */
	int64_t sent_ms;
	unsigned beaten;
	struct member_connection *next;
};
struct fake {
	struct member member;
	struct say script[SCRIPT_MAX]; /* the last is said again and again */
	unsigned length;
	atomic_uint calls, probes, closes, retirements, ends;
	atomic_uint connections, freed, owing, broken; /* made or taken for calls, and how they were released */
	atomic_uint beats;              /* heartbeats that are to come */
	atomic_uint polls;              /* how often it was polled for an event */
	bool sends_parts;               /* part of each reply comes at once, and a poll does not wait for the rest */
	atomic_int probe_err;
	bool is_frozen;                 /* its host accepts the connections that it does not answer */
	bool swallows_probes;           /* until interrupted */
	bool greets;                    /* every connection is a new one */
	bool forgets_idle;              /* a firewall has forgotten every connection that was idle */
	atomic_bool is_full;            /* no room for a new connection */
	Craton__Duty duty;
	uint8_t cluster[16];
	uint64_t hello_index;
	struct address address;
	const Craton__MemberListReply *list; /* its version comes with every reply */
	atomic_uint lists;              /* how often it was asked for */
	bool waits;                     /* for an interrupt */
	/* Its token takes so long, and every HEARTBEAT_FIRST_MS comes a heartbeat. Nothing sleeps: the caller is told when to look again. */
	int64_t answers_after_ms;
	atomic_bool interrupted, speaks;
	pthread_mutex_t lock;
	struct member_connection *open;
	/* the last requests */
	struct id request_ids[SCRIPT_MAX];
	uint64_t index_min;
	uint32_t timeout_ms;
	bool was_shown;
};

static inline bool fake_may_speak(struct fake *fake, const struct member_connection *connection)
{
	if (atomic_load(&fake->interrupted))
		return true;
	if (connection->is_dead)
		return false;
	if (connection->is_probe)
		return !fake->swallows_probes;
	return !fake->waits && (!connection->say.is_late || atomic_load(&fake->speaks)) &&
	       clock_ms() >= connection->sent_ms + fake->answers_after_ms;
}

/* When there is an event that no descriptor tells of. */
static inline deadline_ms fake_due(const struct member_connection *connection)
{
	int64_t after_ms = connection->fake->answers_after_ms, beat_ms = (connection->beaten + 1) * HEARTBEAT_FIRST_MS;
	if (connection->is_new || connection->is_dead || !after_ms)
		return DEADLINE_NEVER;
	return connection->sent_ms + (beat_ms < after_ms ? beat_ms : after_ms);
}

static inline bool fake_beats(struct fake *fake, struct member_connection *connection)
{
	if (connection->is_new || connection->is_dead)
		return false;
	if (clock_ms() >= fake_due(connection) && fake_due(connection) < connection->sent_ms + fake->answers_after_ms)
		return ++connection->beaten;
	if (!atomic_load(&fake->beats))
		return false;
	atomic_fetch_sub(&fake->beats, 1);
	stepped_clock_advance(1); /* a caller that always finds a heartbeat never waits */
	return true;
}

static inline void fake_ring_all(struct fake *fake)
{
	pthread_mutex_lock(&fake->lock);
	for (struct member_connection *connection = fake->open; connection; connection = connection->next)
		eventfd_write(connection->fd, 1);
	pthread_mutex_unlock(&fake->lock);
}

/* Late replies come now. */
static inline void fake_speak(struct fake *fake)
{
	atomic_store(&fake->speaks, true);
	fake_ring_all(fake);
}

static inline void fake_beat(struct fake *fake)
{
	atomic_fetch_add(&fake->beats, 1);
	fake_ring_all(fake);
}

static inline struct member_connection *fake_connect(struct fake *fake, bool is_probe, enum connection_reuse reuse)
{
	struct member_connection *connection = calloc(1, sizeof *connection);
	connection->fake = fake;
	connection->fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	connection->is_probe = is_probe;
	connection->is_dead = fake->forgets_idle && reuse == REUSE_ANY;
	connection->is_new = !connection->is_dead && (is_probe || fake->greets);
	connection->next = fake->open;
	fake->open = connection;
	return connection;
}

static inline void fake_close_locked(struct fake *fake, struct member_connection *connection)
{
	struct member_connection **at = &fake->open;
	while (*at != connection)
		at = &(*at)->next;
	*at = connection->next;
	close(connection->fd);
	free(connection);
}

static inline void fake_take_request_locked(struct fake *fake, struct member_connection *connection, const Craton__Request *request)
{
	connection->wants_list = request->body_case == CRATON__REQUEST__BODY_MEMBER_LIST;
	if (connection->wants_list) {
		connection->say = (struct say){ .err = ERR_OK, .index = 1 };
		atomic_fetch_add(&fake->lists, 1);
		return;
	}
	unsigned n = atomic_fetch_add(&fake->calls, 1);
	connection->say = fake->script[n < fake->length ? n : fake->length - 1];
	connection->sent_ms = clock_ms();
	id_from_bytes(&fake->request_ids[n % SCRIPT_MAX], request->request_id.data, request->request_id.len);
	fake->index_min = request->index_min;
	fake->timeout_ms = request->timeout_ms;
	fake->was_shown = request->body_case == CRATON__REQUEST__BODY_CRYPT && request->crypt->key && request->crypt->key->carried;
}

static inline enum err fake_send(struct member *member, struct member_connection **connection, const Craton__Request *request,
                                 enum connection_reuse reuse, enum connection_state *state)
{
	struct fake *fake = (struct fake *)member;
	pthread_mutex_lock(&fake->lock);
	atomic_fetch_add(&fake->connections, !*connection && request);
	atomic_fetch_add(&fake->probes, !request);
	if (!*connection)
		*connection = fake_connect(fake, !request, reuse);
	if (request && !(*connection)->is_new)
		fake_take_request_locked(fake, *connection, request);
	*state = (*connection)->is_new ? CONNECTION_CONNECTING : (*connection)->is_dead ? CONNECTION_IDLE : CONNECTION_FRESH;
	eventfd_write((*connection)->fd, 1);
	pthread_mutex_unlock(&fake->lock);
	return ERR_OK;
}

static inline Craton__Reply *fake_hello(struct fake *fake)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->body_case = CRATON__REPLY__BODY_HELLO;
	reply->hello = malloc(sizeof *reply->hello);
	craton__hello_reply__init(reply->hello);
	reply->duty = fake->duty;
	reply->index = fake->hello_index;
	reply->hello->cluster.data = malloc(sizeof fake->cluster);
	reply->hello->cluster.len = sizeof fake->cluster;
	memcpy(reply->hello->cluster.data, fake->cluster, sizeof fake->cluster);
	return reply;
}

static inline Craton__MemberListReply *fake_copy_list(const Craton__MemberListReply *list)
{
	uint8_t packed[4096];
	size_t size = craton__member_list_reply__pack(list, packed);
	return craton__member_list_reply__unpack(NULL, size, packed);
}

static inline Craton__Reply *fake_reply(const struct member_connection *connection, Craton__Fault fault)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	craton__reply__init(reply);
	reply->fault = fault;
	reply->index = connection->say.index;
	reply->duty = connection->say.duty ? connection->say.duty : connection->fake->duty;
	reply->members = connection->fake->list ? connection->fake->list->version : 0;
	if (connection->wants_list) {
		reply->body_case = CRATON__REPLY__BODY_MEMBER_LIST;
		reply->member_list = fake_copy_list(connection->fake->list);
	}
	return reply;
}

static inline enum err fake_speak_locked(struct fake *fake, struct member_connection *connection, struct connection_poll *out)
{
	if (connection->is_probe && atomic_load(&fake->probe_err) != ERR_OK)
		return (enum err)atomic_load(&fake->probe_err);
	if (connection->is_new && atomic_load(&fake->is_full)) {
		out->event = CONNECTION_REFUSED;
		out->reply = fake_reply(connection, CRATON__FAULT__FAULT_BUSY);
		return ERR_OK;
	}
	if (connection->is_new) {
		connection->is_new = false;
		out->event = CONNECTION_WELCOME;
		out->reply = fake_hello(fake);
		return ERR_OK;
	}
	if (fake->waits || connection->is_dead)
		return ERR_CLOSED;
	if (connection->say.err == ERR_OK) {
		out->event = CONNECTION_REPLY;
		out->reply = fake_reply(connection, connection->say.fault);
	}
	return connection->say.err;
}

static inline enum err fake_poll_locked(struct fake *fake, struct member_connection *connection, struct connection_poll *out)
{
	eventfd_t ignored;
	eventfd_read(connection->fd, &ignored);
	*out = (struct connection_poll){ .event = CONNECTION_SILENT, .fd = connection->fd, .events = POLLIN };
	out->is_queued = fake->is_frozen;
	if (fake_beats(fake, connection)) {
		out->event = CONNECTION_HEARTBEAT;
		return ERR_OK;
	}
	enum err err = fake_may_speak(fake, connection) ? fake_speak_locked(fake, connection, out) : ERR_OK;
	out->until = fake_due(connection);
	return err;
}

static inline enum err fake_poll(struct member *member, struct member_connection **at, int64_t wait_ms, struct connection_poll *out)
{
	struct fake *fake = (struct fake *)member;
	deadline_ms until = deadline_in(fake->sends_parts ? 0 : wait_ms);
	enum err err;
	atomic_fetch_add(&fake->polls, 1);
	for (;;) {
		pthread_mutex_lock(&fake->lock);
		err = fake_poll_locked(fake, *at, out);
		if (err != ERR_OK || out->event == CONNECTION_REFUSED) {
			fake_close_locked(fake, *at);
			*at = NULL;
		}
		pthread_mutex_unlock(&fake->lock);
		if (err != ERR_OK || out->event != CONNECTION_SILENT || deadline_passed(until))
			return err;
		struct pollfd wanted = { .fd = out->fd, .events = POLLIN };
		poll(&wanted, 1, deadline_left(out->until < until ? out->until : until));
	}
}

static inline void fake_close_free(struct member *member, int64_t heard_before_ms)
{
	(void)heard_before_ms;
	struct fake *fake = (struct fake *)member;
	atomic_fetch_add(&fake->closes, 1);
}

static inline bool fake_learn_address(struct member *member, const struct address *address)
{
	struct fake *fake = (struct fake *)member;
	bool is_new = fake->address.port != address->port || strcmp(fake->address.host, address->host) != 0;
	fake->address = *address;
	return is_new;
}

static inline void fake_retire(struct member *member)
{
	struct fake *fake = (struct fake *)member;
	atomic_fetch_add(&fake->retirements, 1);
}

static inline void fake_interrupt(struct member *member)
{
	struct fake *fake = (struct fake *)member;
	atomic_store(&fake->interrupted, true);
	fake_ring_all(fake);
}

static inline void fake_destroy(struct member *member)
{
	struct fake *fake = (struct fake *)member;
	atomic_fetch_add(&fake->ends, 1);
	pthread_mutex_destroy(&fake->lock);
}

static inline void fake_release(struct member *member, struct member_connection *connection, enum connection_release how)
{
	struct fake *fake = (struct fake *)member;
	if (!connection->is_probe)
		atomic_fetch_add(how == RELEASE_FREE ? &fake->freed : how == RELEASE_OWING ? &fake->owing : &fake->broken, 1);
	pthread_mutex_lock(&fake->lock);
	fake_close_locked(fake, connection);
	pthread_mutex_unlock(&fake->lock);
}

static const struct member_ops fake_ops = {
	.send = fake_send, .poll = fake_poll, .release = fake_release, .close_free = fake_close_free,
	.learn_address = fake_learn_address, .retire = fake_retire, .interrupt = fake_interrupt, .destroy = fake_destroy,
};

/* Lives as long as the test's own memory. */
static inline struct member *fake_init(struct fake *fake, const char *name, const struct say *script, unsigned length)
{
	memset(fake, 0, sizeof *fake);
	fake->member = (struct member){ .ops = &fake_ops, .name = name };
	memcpy(fake->script, script, length * sizeof *script);
	fake->length = length;
	atomic_store(&fake->probe_err, ERR_CLOSED);
	pthread_mutex_init(&fake->lock, NULL);
	return &fake->member;
}

static inline bool read_flag(struct group *group, const bool *flag)
{
	pthread_mutex_lock(&group->lock);
	bool value = *flag;
	pthread_mutex_unlock(&group->lock);
	return value;
}

/* A set-up: time passes while a call on the test's thread has nothing but a timeout to wait for. */
static inline void expire_waits(void)
{
	stepped_clock_expire_waits(true);
}

#define SAYS(...) (const struct say[]){ __VA_ARGS__ }, sizeof((const struct say[]){ __VA_ARGS__ }) / sizeof(struct say)
#define GOOD { .err = ERR_OK, .index = 1 }
#define LATE { .err = ERR_OK, .index = 1, .is_late = true }
#define FAULTY(name) { .err = ERR_OK, .fault = CRATON__FAULT__FAULT_##name, .index = 1 }
#define GONE { .err = ERR_CLOSED }
#define AT_INDEX(at) { .err = ERR_OK, .index = (at) }

#define LONG_MS 100000 /* longer than any story */

/* No member is asked because another is slow. */
static const struct group_settings patient = {
	.slot = 1, .command_ms = 60000, .recovery_retries = -1, .recovery_interval_ms = 50, .may_start_threads = true,
	.may_hedge = true, .hedge_least_ms = LONG_MS, .hedge_most_ms = LONG_MS,
};
/* Where silence is the story. */
static const struct group_settings watchful = {
	.slot = 1, .command_ms = 60000, .recovery_retries = -1, .recovery_interval_ms = 50, .may_start_threads = true,
	.may_hedge = true, .hedge_least_ms = 20, .hedge_most_ms = 200,
};
