/* Runs one call: this file sends, waits and receives as call_next decides. */
#include "ha/call.h"
#include "common/base/log/report.h"
#include "common/base/secret.h"
#include "ha/settings/settings_file.h"
#include "common/wire/transport/call.h"
#include "common/cryptoki/cryptoki.h"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

struct run {
	struct group *group;
	unsigned phase; /* the group's phase when the call began */
	struct request *request;
	struct call call;
	struct own_delay delay;
	int64_t postponed_ms; /* the part of the delay by which the call is postponed already */
	bool is_early;        /* cluster_choice_is_early, when the call began */
	struct id released[RELEASED_MAX];
};

/* Returns the time in microseconds, after it has postponed the call by the thread's own delay.
 * Every time that the call's state machine gets must come from here. */
static int64_t read_clock(struct run *run)
{
	int64_t now_us = clock_us();
	int64_t stretched_ms = run->delay.stretched_ms;
	own_delay_note(&run->delay, now_us / 1000);
	if (run->delay.total_ms == run->postponed_ms)
		return now_us;

	call_postpone(&run->call, run->delay.total_ms - run->postponed_ms);
	run->postponed_ms = run->delay.total_ms;

	/* The members were slow during a stretched wait, so it counts towards their latency. */
	for (size_t i = 0; i < run->call.count; i++)
		run->call.attempts[i].own_delay_ms -= run->delay.stretched_ms - stretched_ms;
	return now_us;
}

/* ---- session objects: only the library keeps them, and sends a key to each member once */

/* Puts the whole session object into the request if the member needs it. Returns true if it did. */
static bool fill_object(struct request *request, const struct member *member, bool is_whole)
{
	struct object *about = request->about;
	if (!request->object || !about || !about->carried)
		return false;

	/* A node keeps only the session keys that it uses for cryptography. */
	bool is_key_use = request->message.body_case == CRATON__REQUEST__BODY_CRYPT;
	if (!is_key_use || !(atomic_load(&about->shown) & member->bit))
		is_whole = true;

	request->object->carried = is_whole ? about->carried : NULL;
	return is_whole;
}

/* Records that the member now has the session object, or that the token object no longer exists. */
static void note_object(const struct request *request, const struct member *member,
                        const Craton__Reply *reply)
{
	struct object *about = request->about;
	if (!about || !request->object)
		return;

	if (about->carried && reply->fault == CRATON__FAULT__FAULT_NONE)
		atomic_fetch_or(&about->shown, member->bit);
	if (about->carried || reply->fault != CRATON__FAULT__FAULT_UNKNOWN_OBJECT)
		return;

	/* Only raise `gone_by`, because another thread may have stored a higher index. */
	uint_fast64_t known = atomic_load(&about->gone_by);
	while (reply->index > known) {
		if (atomic_compare_exchange_weak(&about->gone_by, &known, reply->index))
			break;
	}
}

/* ---- multi-part operations */

/* Returns true if the node keeps the operation open after this reply. Any fault or error ends the
 * operation on the node too. */
static bool is_still_open(const struct request *request, const Craton__Reply *reply)
{
	bool has_more = reply->body_case == CRATON__REPLY__BODY_CRYPT && reply->crypt->more;
	bool is_last = request->message.crypt->stage == CRATON__CRYPT_STAGE__LAST && !has_more;
	return reply->fault == CRATON__FAULT__FAULT_NONE && reply->rv == CKR_OK && !is_last;
}

void multipart_end(struct multipart *multipart)
{
	struct member *member = multipart->member;
	if (!member)
		return;

	member->ops->release(member, multipart->connection, RELEASE_BROKEN);
	multipart->connection = NULL;
	multipart->member = NULL;
	atomic_fetch_sub(&member->multiparts, 1); /* the member may be freed from now on */
}

/* Keeps the attempt's connection and member for the operation's next request. The member stays held
 * during that request, until end_call releases it. */
static void multipart_keep(struct multipart *multipart, const struct attempt *attempt)
{
	multipart->member = attempt->member;
	multipart->connection = attempt->connection;
	atomic_fetch_add(&attempt->member->multiparts, 1);
}

static struct member_connection *multipart_take(struct multipart *multipart)
{
	struct member_connection *connection = multipart->connection;
	*multipart = (struct multipart){ .is_repeatable = multipart->is_repeatable };
	return connection;
}

/* ---- operations that have returned output */

static bool repeats_known(const struct continuation *continuation,
                          const ProtobufCBinaryData *output)
{
	size_t size = 0;
	if (output->len > continuation->offset)
		size = output->len - (size_t)continuation->offset;
	if (size > continuation->known.size)
		size = continuation->known.size;
	if (!size)
		return true;

	return secret_equal(output->data + continuation->offset, size, continuation->known.data,
	                    size);
}

/* Returns false if the member's output differs from the output that the application already has.
 * The reply's fault then becomes FAULT_UNABLE. */
static bool check_output(struct continuation *continuation, const struct member *member,
                         Craton__Reply *reply)
{
	if (reply->fault != CRATON__FAULT__FAULT_NONE || reply->rv != CKR_OK ||
	    reply->body_case != CRATON__REPLY__BODY_CRYPT)
		return true;

	if (repeats_known(continuation, &reply->crypt->data)) {
		continuation->source = member->bit;
		continuation->unlike &= ~member->bit;
		return true;
	}

	report_line(LOG_WARN_LINE, "ha", NULL,
	            "member gives other output name=%s do=\"run craton status\"", member->name);
	continuation->unlike |= member->bit;
	reply->fault = CRATON__FAULT__FAULT_UNABLE;
	return false;
}

/* An error from a member other than the source of the earlier output proves nothing: a token that
 * decrypts differently finds a wrong padding. The call waits for lost members, unless the source
 * itself has given other output. */
static void classify_failure(const struct request *request, const struct member *member,
                             Craton__Reply *reply)
{
	const struct continuation *continuation = request->continuation;
	if (continuation->unlike && reply->fault == CRATON__FAULT__FAULT_UNABLE) {
		reply->rv = CKR_DEVICE_ERROR;
		reply->may_differ = true;
		if (continuation->unlike & continuation->source && !request->multipart)
			reply->fault = CRATON__FAULT__FAULT_NONE;
	} else if (continuation->known.size && reply->rv != CKR_OK &&
	           member->bit != continuation->source) {
		if (reply->fault == CRATON__FAULT__FAULT_NONE)
			reply->may_differ = true;
	}
}

/* ---- one attempt */

static void release_connection(struct member *member, struct member_connection *connection,
                               enum connection_release how)
{
	if (connection)
		member->ops->release(member, connection, how);
}

static void end_lost(struct run *run, struct attempt *attempt, enum err err,
                     const struct connection_poll *poll)
{
	struct attempt ended = *attempt;

	pthread_mutex_lock(&run->group->lock);
	struct member_change change = call_lost(&run->call, attempt, err, poll,
	                                        read_clock(run) / 1000);
	pthread_mutex_unlock(&run->group->lock);

	release_connection(ended.member, ended.connection, RELEASE_BROKEN);
	member_change_report(&change);
}

static void send_request(struct run *run, struct attempt *attempt, enum connection_reuse reuse)
{
	struct request *request = run->request;
	if (run->call.bound && !attempt->connection)
		attempt->connection = multipart_take(request->multipart);

	attempt->events = 0; /* no part of the reply has arrived */
	attempt->is_whole = fill_object(request, attempt->member, attempt->is_whole);
	request->message.timeout_ms = attempt->timeout_ms;
	request->message.doubts_index = run->call.doubts_index;
	request->message.has_other_member = run->call.bound && run->call.is_repeatable;

	size_t released = 0;
	if (request->objects)
		released = objects_take_released(request->objects, attempt->member->bit,
		                                 run->released);
	request->message.released_keys = (ProtobufCBinaryData){ released * ID_SIZE,
		                                                (uint8_t *)run->released };

	enum connection_state state;
	attempt->poll_at = 0; /* the descriptor and its events must be read anew */
	enum err err = attempt->member->ops->send(attempt->member, &attempt->connection,
	                                          &request->message, reuse, &state);
	if (err == ERR_OK)
		call_sent(&run->call, attempt, state, read_clock(run));
	else
		end_lost(run, attempt, err, &(struct connection_poll){ .is_unsent = true });
}

static void end_connecting(struct run *run, struct attempt *attempt,
                           const struct connection_poll *welcome)
{
	struct group *group = run->group;
	struct attempt before = *attempt;
	struct member_change change = { .what = CHANGE_NONE };
	int64_t now_ms = read_clock(run) / 1000;

	pthread_mutex_lock(&group->lock);
	if (cluster_choice_claim(group, welcome->reply)) {
		cluster_choice_make(group, run->call.deadline_ms, &run->delay);
		now_ms = read_clock(run) / 1000;
	}
	enum err err = member_welcome(group, attempt->member, welcome, now_ms, &change);
	bool is_wanted = false;
	if (err == ERR_OK)
		is_wanted = call_connected(&run->call, attempt, now_ms);
	pthread_mutex_unlock(&group->lock);

	reply_free(welcome->reply);
	member_change_report(&change);

	if (err != ERR_OK)
		end_lost(run, attempt, err, &(struct connection_poll){ .is_unsent = true });
	else if (is_wanted)
		send_request(run, attempt, REUSE_NONE);
	else
		release_connection(before.member, before.connection, RELEASE_FREE);
}

static void end_replied(struct run *run, struct attempt *attempt, Craton__Reply *reply,
                        bool is_refused)
{
	struct request *request = run->request;
	const struct fault_rule *rule = fault_rule(reply->fault);
	struct attempt ended = *attempt;

	/* The node no longer has the session object, so send the request again with the whole
	 * object. */
	if (rule->action == FAULT_SHOW && request->object && request->about &&
	    request->about->carried && !attempt->is_whole) {
		reply_free(reply);
		attempt->is_whole = true;
		send_request(run, attempt, REUSE_NONE);
		return;
	}

	if (rule->action == FAULT_RETRY)
		log_debug("ha", "member cannot serve name=%s fault=%s reason=\"%s\"",
		          ended.member->name, rule->name, reply->complaint);

	bool is_unlike = false;
	if (request->continuation) {
		is_unlike = !check_output(request->continuation, ended.member, reply);
		classify_failure(request, ended.member, reply);
	}

	if (reply->fault != CRATON__FAULT__FAULT_NONE || reply->rv != CKR_OK)
		snprintf(request->failed_at, sizeof request->failed_at, "%s", ended.member->name);
	note_object(request, ended.member, reply);
	if (reply->body_case == CRATON__REPLY__BODY_CREATED)
		request->loaded_at = reply->created->is_loaded ? ended.member->bit : 0;
	if (request->multipart && !is_refused && is_still_open(request, reply)) {
		multipart_keep(request->multipart, &ended);
		ended.connection = NULL;
	}

	pthread_mutex_lock(&run->group->lock);
	int64_t now_us = read_clock(run);
	if (!request->hint)
		window_note_reply(&ended.member->pace, reply, now_us);
	struct member_change change = call_replied(&run->call, attempt, reply, is_refused, now_us);
	pthread_mutex_unlock(&run->group->lock);

	/* Closing the connection makes the node end the multi-part operation. */
	bool is_left_open = is_unlike && request->multipart;
	release_connection(ended.member, ended.connection,
	                   is_left_open ? RELEASE_BROKEN : RELEASE_FREE);
	member_change_report(&change);
}

/* Waits up to `wait_ms` for an event on the attempt's connection, and handles the event. */
static void receive_event(struct run *run, struct attempt *attempt, int64_t wait_ms)
{
	struct connection_poll poll;
	enum err err = attempt->member->ops->poll(attempt->member, &attempt->connection, wait_ms,
	                                          &poll);
	if (err != ERR_OK) {
		end_lost(run, attempt, err, &poll);
		return;
	}

	switch (poll.event) {
	case CONNECTION_SILENT:
		attempt->fd = poll.fd;
		attempt->events = poll.events;
		attempt->poll_at = poll.until;
		attempt->is_queued = poll.is_queued;
		break;
	case CONNECTION_HEARTBEAT:
		pthread_mutex_lock(&run->group->lock);
		call_heartbeat(attempt, read_clock(run) / 1000);
		pthread_mutex_unlock(&run->group->lock);
		attempt->poll_at = 0; /* more frames may have arrived already */
		break;
	case CONNECTION_WELCOME:
		end_connecting(run, attempt, &poll);
		break;
	case CONNECTION_REFUSED:
	case CONNECTION_REPLY:
		end_replied(run, attempt, poll.reply, poll.event == CONNECTION_REFUSED);
		break;
	}
}

/* ---- all attempts of the call */

static void poll_all(struct run *run, deadline_ms until)
{
	struct call *call = &run->call;
	struct pollfd wanted[ATTEMPTS_MAX];
	for (size_t i = 0; i < call->count; i++) {
		const struct attempt *attempt = &call->attempts[i];
		wanted[i] = (struct pollfd){ .fd = attempt->fd, .events = attempt->events };
		if (attempt->poll_at < until)
			until = attempt->poll_at;
	}

	int ready = poll(wanted, call->count, deadline_left(until));
	if (ready < 0)
		return; /* a signal interrupted the wait */

	/* Go backwards, because an attempt that ends is removed from the array. */
	for (size_t i = call->count; i-- && !call->is_done;) {
		struct attempt *attempt = &call->attempts[i];
		/* A large request is making progress. */
		if (wanted[i].revents & POLLOUT)
			attempt->heard_ms = read_clock(run) / 1000;

		/* After a timeout, check every connection: the application may have closed its
		 * descriptor. */
		if (!ready || wanted[i].revents || deadline_passed(attempt->poll_at))
			receive_event(run, attempt, 0);
	}
}

static bool has_reached_node(const struct call *call)
{
	for (size_t i = 0; i < call->count; i++)
		if (call->attempts[i].is_sent || call->attempts[i].is_queued)
			return true;
	return false;
}

static void wait_for_event(struct run *run, deadline_ms until)
{
	if (run->is_early && has_reached_node(&run->call))
		until = cluster_choice_plan_early_wait(run->group, &run->delay, until);
	else
		until = own_delay_plan_wait(&run->delay, until);

	struct attempt *first = &run->call.attempts[0];
	/* If only part of the request was sent, or only part of the reply has arrived,
	 * receive_event would not wait for the rest. */
	bool is_partial = first->events;
	if (run->call.count == 1 && first->is_sent && !is_partial)
		receive_event(run, first, deadline_left(until));
	else
		poll_all(run, until);
}

static void wait_for_members(struct run *run, deadline_ms until)
{
	struct group *group = run->group;
	int64_t wait_ms = run->request->is_look ? 0 : group->settings.recovery_wait_ms;
	bool is_recovered = recovery_wait(group, until, wait_ms, &run->delay);

	pthread_mutex_lock(&group->lock);
	call_recovered(&run->call, is_recovered, read_clock(run) / 1000);
	pthread_mutex_unlock(&group->lock);
}

/* Ends all attempts in flight without their replies. Either another member has replied, another
 * member is to be tried instead, or the time is up. */
static void abandon_all(struct run *run)
{
	while (run->call.count) {
		struct attempt *last = &run->call.attempts[run->call.count - 1];
		struct attempt ended = *last;
		/* Closing the connection makes the node end a multi-part operation. */
		bool is_open = !ended.is_forgotten && !ended.is_idle && !run->request->multipart;

		pthread_mutex_lock(&run->group->lock);
		struct member_change change = call_abandon(&run->call, last, read_clock(run));
		pthread_mutex_unlock(&run->group->lock);

		release_connection(ended.member, ended.connection,
		                   is_open ? RELEASE_OWING : RELEASE_BROKEN);

		/* A firewall or NAT that has dropped this connection may also have dropped every
		 * other connection, to any member, that has been quiet since. */
		if (ended.is_forgotten)
			group_close_free(run->group, ended.sent_us / 1000);
		else if (ended.is_idle)
			ended.member->ops->close_free(ended.member, ended.sent_us / 1000);
		member_change_report(&change);
	}
}

/* Returns true if the caller must update the group's members. The caller holds the lock. */
static bool claim_member_update(struct group *group)
{
	if (group->membership.told <= group->membership.known)
		return false;
	return membership_claim_update(group);
}

/* Returns true if a member cannot serve and the call has no other member to try. The cluster's list
 * may name a member that craton.conf lacks. */
static bool lacks_member(const struct call *call, const struct call_step *step)
{
	return step->action == CALL_WAIT && call->reply && call->is_replacement;
}

/* Performs one step. The caller holds the group's lock, and this function releases it. */
static void run_step(struct run *run, const struct call_step *step, int64_t now_us)
{
	struct group *group = run->group;
	if (step->action == CALL_SEND && group->is_choice_due) {
		cluster_choice_make(group, run->call.deadline_ms, &run->delay);
		run->request->message.index_min = call_take_census_index(&run->call);
		pthread_mutex_unlock(&group->lock);
		return;
	}

	if (lacks_member(&run->call, step) && claim_member_update(group)) {
		pthread_mutex_unlock(&group->lock);
		membership_update(group);
		run->delay.due_ms = clock_ms(); /* without a thread, that was a wait for members */
		return;
	}

	bool is_pause = step->action == CALL_WAIT && !run->call.count;
	struct attempt *attempt = NULL;
	if (step->action == CALL_SEND)
		attempt = call_take(&run->call, step, now_us);
	if (step->is_urgent)
		recovery_hurry(group, now_us / 1000);
	if (is_pause) {
		group_wait(group, own_delay_plan_wait(&run->delay, step->until));
		/* A member may have recovered during the pause, so try the members again. */
		call_recovered(&run->call, true, read_clock(run) / 1000);
	}
	pthread_mutex_unlock(&group->lock);

	if (attempt)
		send_request(run, attempt, step->reuse);
	else if (step->action == CALL_RECOVER)
		wait_for_members(run, step->until);
	else if (step->action == CALL_ABANDON)
		abandon_all(run);
	else if (!is_pause)
		wait_for_event(run, step->until);
}

/* Abandons the remaining attempts and releases the members. The caller holds the group's lock, and
 * this function releases it. Returns true if the caller must update the group's members. */
static bool end_call(struct run *run)
{
	struct group *group = run->group;
	if (run->call.count) {
		pthread_mutex_unlock(&group->lock);
		abandon_all(run);
		pthread_mutex_lock(&group->lock);
	}

	if (run->call.bound && run->call.has_sent)
		atomic_fetch_sub(&run->call.bound->multiparts, 1);
	members_release(group, run->phase);

	bool has_update = claim_member_update(group);
	pthread_mutex_unlock(&group->lock);
	return has_update;
}

/* ---- the call */

static void fill_message(const struct group *group, struct request *request)
{
	bool is_mutation = request_is_mutation(request_kind(&request->message));
	if (is_mutation) {
		if (id_is_zero(&request->request_id))
			request->request_id = id_random();
		request->message.request_id = (ProtobufCBinaryData){ ID_SIZE,
			                                             request->request_id.bytes };
	}

	request->message.slot = group->settings.slot;

	/* Only for nodes of 0.6.0. */
	request->message.knows_may_differ = true;
	request->message.knows_deferred_check = is_mutation;
}

static Craton__Reply *make_device_error(void)
{
	Craton__Reply *reply = malloc(sizeof *reply);
	if (reply) {
		craton__reply__init(reply);
		reply->rv = CKR_DEVICE_ERROR;
	}
	return reply;
}

static enum err take_result(struct call *call, Craton__Reply **out)
{
	/* An ambiguous request may have been performed, and must not be performed twice. The
	 * application sees that as a failure of the token. */
	if (call->is_ambiguous) {
		reply_free(call->reply);
		call->reply = make_device_error();
	}

	*out = call->reply;
	if (!*out)
		return call->is_ambiguous ? ERR_NO_MEMORY : call->err;
	return ERR_OK;
}

enum err group_call(struct group *group, struct request *request, Craton__Reply **reply)
{
	struct run run;
	run.group = group;
	run.request = request;
	fill_message(group, request);

	struct object *mutated = NULL;
	if (request_is_mutation(request_kind(&request->message)))
		mutated = request->about;
	if (mutated)
		atomic_fetch_add(&mutated->mutations, 1);

	int64_t now_us = clock_us();
	settings_file_renew(group->settings_file, group, now_us / 1000);

	pthread_mutex_lock(&group->lock);
	struct window_seat seat = { 0, 0 };
	if (!request->multipart && !request->hint)
		seat = window_enter(group, &now_us);
	run.phase = members_hold(group);
	call_begin(&run.call, group, request, now_us / 1000);
	run.delay = own_delay_begin(now_us / 1000);
	run.postponed_ms = 0;
	run.is_early = cluster_choice_is_early(group);
	request->message.index_min = run.call.index_min;

	struct call_step step = call_next(&run.call, now_us);
	while (step.action != CALL_END) {
		run_step(&run, &step, now_us);
		now_us = read_clock(&run);
		pthread_mutex_lock(&group->lock);
		step = call_next(&run.call, now_us);
	}

	struct window_waiter *admitted = window_leave(group, seat, now_us);
	bool has_update = end_call(&run);
	window_wake(admitted);
	if (has_update)
		membership_update(group);

	if (mutated)
		atomic_fetch_sub(&mutated->mutations, 1);
	if (request->object)
		request->object->carried = NULL;
	request->message.released_keys = (ProtobufCBinaryData){ 0, NULL };

	request->is_ambiguous = run.call.is_ambiguous;
	return take_result(&run.call, reply);
}
