#include "raft/peer/greeting.h"
#include "raft/peer/confirmation.h"
#include "raft/peer/introduction.h"
#include <stdio.h>
#include <string.h>

#define STALL_MS 5000
#define EARLY_FRAME_MAX (LINK_FRAME_OVERHEAD + LINK_PAYLOAD_EARLY_MAX)

/* In a confirmation: do we know you as the one you are? */
enum { WELCOME = 1, ANOTHER_INCARNATION = 2, REMOVED = 3, CLONE = 4, REVOKED = 5 };

static struct id own_copy(const struct greeter *greeter)
{
	return greeter->copy ? greeter->copy(greeter->context) : (struct id){ { 0 } };
}

static enum err send_confirmation(const struct greeter *greeter, struct greeted *with,
                                  uint8_t verdict, deadline_ms deadline)
{
	const struct confirmation confirmation = {
		.verdict = verdict,
		.incarnation = greeter->incarnation,
		.address = greeter->address(greeter->context),
		.level = greeter->level,
		.era = greeter->era(greeter->context),
		.received = greeter->received ? greeter->received(greeter->context, with->id)
		                              : (struct snapshot_place){ 0 },
		.copy = own_copy(greeter),
		.instance = greeter->instance,
		.listen = greeter->listen,
	};
	struct buf payload, frame;
	buf_init(&payload, LINK_PAYLOAD_EARLY_MAX);
	buf_init(&frame, EARLY_FRAME_MAX);
	confirmation_pack(&confirmation, &payload);
	struct bytes part = { payload.data, payload.size };
	enum err err = payload.failed ? ERR_NO_MEMORY : ERR_OK;
	if (err == ERR_OK)
		err = link_seal(&with->out, LINK_CONFIRM, &part, 1, clock_wall_ms(), &frame);
	if (err == ERR_OK)
		err = deadline_passed(deadline)
		              ? ERR_TIMEOUT
		              : stream_write_all(&with->stream, frame.data, frame.size, STALL_MS);
	buf_finish(&payload);
	buf_finish(&frame);
	return err;
}

/* Byte by byte is good enough for one small frame, and leaves what follows it unread. */
static enum err receive_confirmation(struct greeted *with, deadline_ms deadline,
                                     struct confirmation *out)
{
	uint8_t data[EARLY_FRAME_MAX];
	struct link_frame frame;
	size_t used = 0, have = 4;
	enum err err = stream_read_all(&with->stream, data, have, deadline);
	struct cursor cursor = cursor_over(data, 4);
	size_t rest = cursor_u32(&cursor);
	if (err == ERR_OK && rest > sizeof data - 4)
		err = ERR_TOO_BIG;
	if (err == ERR_OK)
		err = stream_read_all(&with->stream, data + have, rest, deadline);
	if (err == ERR_OK)
		err = link_open(&with->in, data, have + rest, clock_wall_ms(), &frame, &used);
	with->has_other_secret = err == ERR_REFUSED;
	with->is_introduction = err == ERR_OK && used && frame.kind == LINK_INTRODUCTION;
	if (with->is_introduction)
		return ERR_BUSY;
	if (err == ERR_OK)
		err = used ? confirmation_parse(&frame, out) : ERR_MALFORMED;
	if (err == ERR_OK) {
		with->address = out->address;
		with->instance = out->instance;
		with->listen = out->listen;
		with->level = out->level;
		with->era = out->era;
		with->received = out->received;
	}
	return err;
}

/* To a node that takes this one for a host without a running node. */
static void send_side(struct greeted *with, const struct greeter *greeter)
{
	uint8_t side = greeter->is_witness ? INTRODUCTION_RUNS_WITNESS : INTRODUCTION_RUNS;
	struct bytes part = { &side, 1 };
	struct buf frame;
	buf_init(&frame, EARLY_FRAME_MAX);
	if (link_seal(&with->out, LINK_INTRODUCTION, &part, 1, clock_wall_ms(), &frame) == ERR_OK)
		/* The connection closes anyway. */
		(void)stream_write_all(&with->stream, frame.data, frame.size, STALL_MS);
	buf_finish(&frame);
}

static enum err send_hello(struct greeted *with, const struct link_hello *hello)
{
	uint8_t bytes[LINK_HELLO_SIZE];
	link_hello_write(hello, bytes);
	return stream_write_all(&with->stream, bytes, sizeof bytes, STALL_MS);
}

static enum err receive_hello(struct greeted *with, const struct greeter *greeter,
                              deadline_ms deadline, struct link_hello *hello)
{
	uint8_t bytes[LINK_HELLO_SIZE];
	enum err err = stream_read_all(&with->stream, bytes, sizeof bytes, deadline);
	if (err == ERR_OK)
		err = link_hello_read(bytes, hello);
	if (err != ERR_OK)
		return err;
	with->access = hello->to == greeter->self
	                       ? greeter->access(greeter->context, hello->from, with->name)
	                       : ACCESS_REFUSED;
	with->id = hello->from;
	standing_judge(greeter, with);
	if (with->access == ACCESS_GRANTED && !standing_is_good(with->standing))
		with->access = with->standing == PEER_REVOKED ? ACCESS_REVOKED : ACCESS_REFUSED;
	return ERR_OK;
}

static enum err make_links(const struct greeter *greeter, struct greeted *with,
                           const struct link_hello *opener, const struct link_hello *accepter,
                           bool opened_by_us)
{
	enum err err = link_init(&with->out, greeter->secret, opener, accepter, opened_by_us,
	                         greeter->age_ms_max, greeter->payload_max);
	if (err == ERR_OK)
		err = link_init(&with->in, greeter->secret, opener, accepter, !opened_by_us,
		                greeter->age_ms_max, LINK_PAYLOAD_EARLY_MAX);
	return err;
}

static enum err begin_tls(const struct greeter *greeter, bool is_server, int fd, const char *name,
                          deadline_ms deadline, struct greeted *out)
{
	struct identity expected = { .kind = IDENTITY_NODE }, peer;
	*out = (struct greeted){ .stream = { NULL, fd },
		                 .tls_generation = tls_generation(greeter->tls) };
	snprintf(expected.name, sizeof expected.name, "%s", name);
	enum err err = tls_handshake(greeter->tls, is_server, fd, &expected, deadline,
	                             &out->stream.ssl, &peer);
	if (err == ERR_OK)
		snprintf(out->name, sizeof out->name, "%s", peer.name);
	return err == ERR_OK ? peer_certificate_take(out->stream.ssl, &out->certificate) : err;
}

static enum err end(struct greeted *with, const struct greeter *greeter, enum err err)
{
	if (err != ERR_OK)
		greeted_finish(with);
	else
		with->in.payload_max = greeter->payload_max;
	return err;
}

/* A copy of the cluster, made for a rehearsal, may have the same secret, and run where a node did.
 * It is of a later era, but not of this cluster's. */
static void compare_states(const struct greeter *greeter, struct greeted *with,
                           const struct confirmation *confirmation)
{
	struct id ours = own_copy(greeter);
	uint64_t era = greeter->era(greeter->context);
	with->is_foreign = era != ERA_UNKNOWN && with->era != ERA_UNKNOWN &&
	                   !id_equal(&ours, &confirmation->copy);
	with->era_order = with->is_foreign ? ERA_SAME : era_compare(era, with->era);
	/* a revoked certificate must not make this node end */
	if (with->era_order == ERA_LATER && !standing_is_good(with->standing))
		with->era_order = ERA_SAME;

	with->is_too_old = !with->is_foreign && with->era_order == ERA_SAME &&
	                   with->level < greeter->level_min;
}

/* What a node of an earlier era says of this one does not count: it knows neither what the cluster
 * has become nor whom that has removed. */
static enum err judge_reply(const struct greeter *greeter, struct greeted *with,
                            const struct confirmation *confirmation)
{
	compare_states(greeter, with, confirmation);
	if (with->is_foreign || with->era_order != ERA_SAME || with->is_too_old)
		return ERR_REFUSED;
	with->is_expelled = confirmation->verdict == REMOVED;
	with->is_clone = confirmation->verdict == CLONE;
	with->is_revoked = confirmation->verdict == REVOKED;
	with->is_forgetful = confirmation->verdict != WELCOME && !with->is_expelled &&
	                     !with->is_clone && !with->is_revoked;
	bool is_welcome = confirmation->verdict == WELCOME &&
	                  greeter->is_remembered(greeter->context, with->id,
	                                         &confirmation->incarnation);
	return is_welcome ? ERR_OK : ERR_REFUSED;
}

enum err greeting_open(const struct greeter *greeter, int fd, uint64_t to, const char *name,
                       deadline_ms deadline, struct greeted *out)
{
	struct link_hello ours = link_hello_make(greeter->self, to), theirs;
	struct confirmation confirmation;
	enum err err = begin_tls(greeter, false, fd, name, deadline, out);
	if (err == ERR_OK)
		err = send_hello(out, &ours);
	if (err == ERR_OK)
		err = receive_hello(out, greeter, deadline, &theirs);
	if (err == ERR_OK && (theirs.from != to || out->access != ACCESS_GRANTED))
		err = ERR_REFUSED;
	if (err == ERR_OK)
		err = make_links(greeter, out, &ours, &theirs, true);
	if (err == ERR_OK)
		err = send_confirmation(greeter, out, WELCOME, deadline);
	if (err == ERR_OK)
		err = receive_confirmation(out, deadline, &confirmation);
	if (err == ERR_OK)
		err = judge_reply(greeter, out, &confirmation);
	return end(out, greeter, err);
}

static uint8_t verdict_of(const struct greeter *greeter, const struct greeted *with,
                          const struct confirmation *confirmation)
{
	if (with->access == ACCESS_REMOVED || with->era_order == ERA_EARLIER)
		return REMOVED;
	if (with->access == ACCESS_REVOKED)
		return REVOKED;
	return greeter->is_remembered(greeter->context, with->id, &confirmation->incarnation)
	               ? WELCOME
	               : ANOTHER_INCARNATION;
}

/* The other has shown that it holds the secret. One that is refused gets no reply, unless it is to
 * end. */
static enum err reply_to_caller(const struct greeter *greeter, struct greeted *with,
                                const struct confirmation *confirmation, deadline_ms deadline)
{
	compare_states(greeter, with, confirmation);
	if (with->is_foreign || with->era_order == ERA_LATER || with->is_too_old ||
	    (with->era_order == ERA_SAME && with->access == ACCESS_REFUSED))
		return ERR_REFUSED;
	uint8_t verdict = verdict_of(greeter, with, confirmation);
	enum instance_verdict instance = verdict == WELCOME && greeter->judge_instance
	                                         ? greeter->judge_instance(greeter->context, with)
	                                         : INSTANCE_ADMITTED;
	if (instance == INSTANCE_REFUSED)
		return ERR_CLOSED; /* it tries again */
	verdict = instance == INSTANCE_CLONE ? CLONE : verdict;
	enum err err = send_confirmation(greeter, with, verdict, deadline);
	if (verdict == CLONE)
		return ERR_CLOSED;
	return err == ERR_OK && verdict != WELCOME ? ERR_REFUSED : err;
}

enum err greeting_accept(const struct greeter *greeter, int fd, deadline_ms deadline,
                         struct greeted *out)
{
	struct link_hello ours, theirs;
	struct confirmation confirmation;
	enum err err = begin_tls(greeter, true, fd, "", deadline, out);
	if (err == ERR_OK)
		err = receive_hello(out, greeter, deadline, &theirs);
	if (err == ERR_OK) {
		/* also if it means another node: it may be of an earlier era, and to be told */
		ours = link_hello_make(theirs.to, theirs.from);
		err = send_hello(out, &ours);
	}
	if (err == ERR_OK)
		err = make_links(greeter, out, &theirs, &ours, false);
	if (err == ERR_OK)
		err = receive_confirmation(out, deadline, &confirmation);
	if (err == ERR_BUSY && out->access != ACCESS_REFUSED)
		send_side(out, greeter);
	if (err == ERR_OK)
		err = reply_to_caller(greeter, out, &confirmation, deadline);
	return end(out, greeter, err);
}

void greeted_finish(struct greeted *greeted)
{
	link_finish(&greeted->in);
	link_finish(&greeted->out);
	peer_certificate_finish(&greeted->certificate);
	stream_close(&greeted->stream);
}
