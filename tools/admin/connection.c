/* A connection to one member, and the same to all members in parallel. */
#include "tools/admin/client_private.h"
#include "common/base/terminal/advice.h"
#include "common/wire/requests.h"
#include "common/wire/transport/census.h"
#include "common/wire/transport/revoked_keys.h"
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

/* Heartbeats extend the wait by this time beyond the request's timeout. */
#define OVERTIME_MS 3000
/* They extend it by this time if no other member can take the request over. */
#define PATIENT_OVERTIME_MS 600000

/* ---- replies */

static enum err convert_fault(Craton__Fault fault)
{
	switch (fault) {
	case CRATON__FAULT__FAULT_UNKNOWN_OBJECT:
		return ERR_NOT_FOUND;
	case CRATON__FAULT__FAULT_BEHIND:
	case CRATON__FAULT__FAULT_NOT_SERVING:
	case CRATON__FAULT__FAULT_NO_MAJORITY:
	case CRATON__FAULT__FAULT_BUSY:
		return ERR_BUSY;
	default:
		return ERR_REFUSED;
	}
}

static const char *describe_fault(Craton__Fault fault)
{
	const ProtobufCEnumValue *value =
		protobuf_c_enum_descriptor_get_value(&craton__fault__descriptor, (int)fault);
	if (fault == CRATON__FAULT__FAULT_UNKNOWN_OBJECT)
		return "the node does not know this object";
	return value ? value->name : "an unknown fault";
}

static enum err check_codes(const char *name, const struct reply_codes *codes, const char *text,
                            struct complaint *complaint)
{
	if (codes->is_unknown_request)
		return complain(complaint, ERR_REFUSED,
		                "%s: its cratond is too old for this command: upgrade every node, "
		                "then run `craton cluster upgrade`",
		                name);
	if (codes->fault != CRATON__FAULT__FAULT_NONE)
		return complain(complaint, convert_fault(codes->fault), "%s: %s", name,
		                *text ? text : describe_fault(codes->fault));
	if (codes->rv != 0)
		return complain(complaint, ERR_REFUSED, "%s: %s%s0x%" PRIx64, name, text,
		                *text ? ", rv=" : "the request failed with PKCS#11 code ",
		                codes->rv);
	return ERR_OK;
}

/* A refused connection becomes ERR_CLOSED: other members may accept it. */
static enum err complain_of_silence(const struct client_member *member, enum err err,
                                    struct complaint *complaint)
{
	if (err == ERR_NOT_FOUND)
		return complain(complaint, ERR_CLOSED, "%s: %s", member->name,
		                advice_explain_unresolved(member->address.host).text);

	const char *hint = "";
	if (err == ERR_REFUSED)
		hint = "; a certificate or this user is not accepted, `craton doctor` shows why";
	else if (err == ERR_CLOSED && member->address.is_unix &&
	         access(member->address.host, W_OK) != 0 && errno == EACCES)
		hint = "; this user may not open the socket, run the command as root";
	else if (err == ERR_CLOSED)
		hint = "; check that the node runs and listens there";
	return complain(complaint, err == ERR_REFUSED ? ERR_CLOSED : err,
	                "%s: no answer from %s (%s)%s", member->name, member->address_text,
	                err_name(err), hint);
}

/* Returns the time at which a member's heartbeats stop extending the wait for its reply. */
static deadline_ms limit_heartbeats(const struct admin_connection *connection,
                                    const Craton__Request *request)
{
	if (connection->is_brief)
		return deadline_in(QUICK_PATIENCE_MS);

	bool is_patient = connection->is_patient || request_type(request)->awaits_token;
	int64_t overtime_ms = is_patient ? PATIENT_OVERTIME_MS : OVERTIME_MS;
	return deadline_in(request->timeout_ms + overtime_ms);
}

enum err admin_exchange(struct admin_connection *connection, const Craton__Request *request,
                        int64_t patience_ms, Craton__Reply **out, struct complaint *complaint)
{
	Craton__Request sent = *request;
	Craton__Reply *reply = NULL;
	if (out)
		*out = NULL;
	if (!sent.timeout_ms)
		sent.timeout_ms = (uint32_t)patience_ms;
	connection->codes = (struct reply_codes){ .rv = 0 };
	enum err err = call(connection->channel, &sent, patience_ms,
	                    limit_heartbeats(connection, &sent), &reply);
	if (err != ERR_OK)
		return complain_of_silence(connection->member, err, complaint);
	uint32_t waiting_act = reply->body_case == CRATON__REPLY__BODY_WAITING_ACT
	                               ? reply->waiting_act->id
	                               : 0;
	bool is_unknown_request = reply->fault == CRATON__FAULT__FAULT_MALFORMED &&
	                          reply->is_unknown_request;
	connection->codes = (struct reply_codes){ reply->fault,       reply->rv,
		                                  reply->index,       reply->may_be_stale,
		                                  is_unknown_request, waiting_act };
	err = check_codes(connection->member->name, &connection->codes, reply->complaint,
	                  complaint);
	if (err == ERR_OK && !request_matches_reply(request, reply))
		err = complain(complaint, ERR_MALFORMED,
		               "the node's reply does not match the request; compare the versions "
		               "of craton and cratond");
	if (err == ERR_OK && out)
		*out = reply;
	else
		reply_free(reply);
	return err;
}

/* ---- connecting */

struct identity connection_expect(const struct client_member *member)
{
	struct identity expected = { .kind = IDENTITY_NODE };
	snprintf(expected.name, sizeof expected.name, "%s", member->name);
	return expected;
}

/* A lease alone is not enough: a creation does not wait for a node whose connection to the leader
 * has closed (docs/protocol.md, "Contact"). */
static enum standing judge_health(const Craton__NodeHealth *health)
{
	if (health->is_suspended || health->voters_connected <= health->voters / 2)
		return STANDING_CUT_OFF;
	return health->in_contact ? STANDING_IN_CONTACT : STANDING_ELECTING;
}

enum err connection_finish_hello(struct admin_connection *connection, enum err err,
                                 struct complaint *complaint)
{
	const Craton__Reply *reply = connection->hello;
	struct complaint why;
	connection->has_refused = err == ERR_OK && (err = call_judge_hello(reply)) != ERR_OK;
	if (err == ERR_OK && claim_check_release(reply, &why) != ERR_OK) {
		connection->is_too_old = true;
		admin_disconnect(connection);
		return complain(complaint, ERR_CLOSED, "%s: %s", connection->member->name,
		                why.text);
	}
	if (err == ERR_OK) {
		connection->cluster = census_read_vote(reply).cluster;
		connection->claim = claim_read_welcome(reply);
		connection->standing = judge_health(reply->hello->health);
		return ERR_OK;
	}
	if (err == ERR_REFUSED && connection->has_refused &&
	    reply->revocation != CRATON__REVOCATION__NOT_REVOKED)
		complaint_set(complaint,
		              "%s: %s. Root on a node's Unix socket needs no certificate",
		              connection->member->name, reply->complaint);
	else
		err = complain_of_silence(connection->member,
		                          err == ERR_TOO_BIG ? ERR_MALFORMED : err, complaint);
	admin_disconnect(connection);
	return err;
}

enum err admin_connect_unchecked(const struct admin *admin, const struct client_member *member,
                                 int64_t connect_ms, struct admin_connection *out,
                                 struct complaint *complaint)
{
	struct identity expected = connection_expect(member);
	*out = (struct admin_connection){ .member = member };
	out->is_patient = admin->config.member_count < 2;
	enum err err = channel_connect(&member->address, admin->tls, &expected,
	                               deadline_in(connect_ms), &out->channel);
	if (err == ERR_OK)
		err = call_hello_for_health(out->channel, PROGRAM, deadline_in(connect_ms),
		                            &out->hello);
	return connection_finish_hello(out, err, complaint);
}

enum err admin_connect(struct admin *admin, const struct client_member *member,
                       struct admin_connection *out, struct complaint *complaint)
{
	enum err err = admin_connect_unchecked(admin, member, admin->config.connect_ms, out,
	                                       complaint);
	if (err == ERR_OK && (err = census_check_member(admin, out, complaint)) != ERR_OK)
		admin_disconnect(out);
	return err;
}

void admin_disconnect(struct admin_connection *connection)
{
	channel_close(connection->channel);
	reply_free(connection->hello);
	connection->channel = NULL;
	connection->hello = NULL;
}

enum err admin_call_member(struct admin *admin, const struct client_member *member,
                           const Craton__Request *request, int64_t patience_ms, Craton__Reply **out,
                           struct complaint *complaint)
{
	struct admin_connection connection;
	if (out)
		*out = NULL;
	enum err err = admin_connect(admin, member, &connection, complaint);
	if (err == ERR_OK)
		err = admin_exchange(&connection, request, patience_ms, out, complaint);
	admin->codes.waiting_act = connection.codes.waiting_act;
	admin_disconnect(&connection);
	return err;
}

/* ---- all members */

void admin_run_parallel(void *(*work)(void *item), void *items, size_t count, size_t item_size)
{
	pthread_t threads[2 * MEMBERS_MAX];
	size_t started = 0;
	for (char *item = items; count--; item += item_size) {
		if (pthread_create(&threads[started], NULL, work, item) == 0)
			started++;
		else
			work(item);
	}
	while (started)
		pthread_join(threads[--started], NULL);
}

struct member_job {
	const struct admin *admin;
	size_t member;
	const Craton__Request *request;
	int64_t patience_ms;
	struct member_reply *result;
};

static void *run_member_job(void *item)
{
	const struct member_job *job = item;
	const struct client_config *config = &job->admin->config;
	struct member_reply *result = job->result;
	bool is_suspect = job->admin->standings[job->member].standing == STANDING_SUSPECT;
	int64_t connect_ms = is_suspect && config->connect_ms > SUSPECT_MS ? SUSPECT_MS
	                                                                   : config->connect_ms;
	*result = (struct member_reply){ .reply = NULL };
	result->err = admin_connect_unchecked(job->admin, &config->members[job->member], connect_ms,
	                                      &result->connection, &result->complaint);
	if (result->err == ERR_OK)
		result->err = admin_exchange(&result->connection, job->request, job->patience_ms,
		                             &result->reply, &result->complaint);

	const char *node = result->connection.member->name;
	if (result->connection.hello)
		node = result->connection.hello->hello->node;
	snprintf(result->node, sizeof result->node, "%s", node);
	return NULL;
}

void admin_call_all(struct admin *admin, const Craton__Request *request, int64_t patience_ms,
                    bool is_checked, struct member_reply *out)
{
	struct member_job jobs[MEMBERS_MAX];
	size_t count = admin->config.member_count;
	for (size_t i = 0; i < count; i++)
		jobs[i] = (struct member_job){ admin, i, request, patience_ms, &out[i] };
	admin_run_parallel(run_member_job, jobs, count, sizeof *jobs);
	for (struct member_reply *result = out; result < out + count; result++) {
		result->is_revoked = result->reply &&
		                     revoked_keys_check_peer(result->connection.channel);
		if (is_checked && result->reply &&
		    (result->err = census_check_member(admin, &result->connection,
		                                       &result->complaint)) != ERR_OK) {
			reply_free(result->reply);
			result->reply = NULL;
		}
		admin_disconnect(&result->connection);
	}
}
