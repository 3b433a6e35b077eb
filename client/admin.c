#include "client/admin.h"
#include "client/cluster_choice.h"
#include "client/learned_members.h"
#include "client/retry.h"
#include "wire/transport/revoked_keys.h"
#include "wire/transport/tls_group.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LIST_PATIENCE_MS 3000

enum err admin_open(const char *file, enum identity_kind other_role, struct admin *admin, struct complaint *complaint)
{
	*admin = (struct admin){ 0 };
	enum err err = client_config_load(file, &admin->config, complaint);
	if (err == ERR_OK && !(admin->cluster = calloc(1, sizeof *admin->cluster)))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err == ERR_OK && admin->config.certificate_file) {
		struct identity expected = { .kind = IDENTITY_ADMIN };
		err = tls_create(admin->config.authority_file, admin->config.certificate_file, admin->config.key_file,
		                 &expected, &admin->tls, complaint);
		if (err != ERR_OK && other_role != IDENTITY_ADMIN)
			err = tls_create(admin->config.authority_file, admin->config.certificate_file, admin->config.key_file,
			                 &(struct identity){ .kind = other_role }, &admin->tls, complaint);
		admin->is_auditor = err == ERR_OK && tls_identity(admin->tls)->kind == IDENTITY_AUDITOR;
		if (err != ERR_OK)
			complain(complaint, err, "%s ([tls] of %s; -c FILE or CRATON_ADMIN_CONF selects an administrator's file)", complaint->text, admin->config.file);
	}
	if (err == ERR_OK)
		learned_members_load(admin);
	else
		admin_close(admin);
	return err;
}

void admin_close(struct admin *admin)
{
	free(admin->cluster);
	tls_destroy(admin->tls);
	client_config_release(&admin->config);
	*admin = (struct admin){ 0 };
}

const struct client_member *admin_member(const struct admin *admin, const char *name, struct complaint *complaint)
{
	char names[256] = "";
	for (size_t i = 0; i < admin->config.member_count; i++) {
		const struct client_member *member = &admin->config.members[i];
		if (strcmp(member->name, name) == 0)
			return member;
		size_t used = strlen(names);
		snprintf(names + used, sizeof names - used, " %s", member->name);
	}
	complain(complaint, ERR_NOT_FOUND, "unknown member %s; the members in %s are:%s", name, admin->config.file, names);
	return NULL;
}

bool admin_is_learned(const struct admin *admin, const struct client_member *member)
{
	return (size_t)(member - admin->config.members) >= admin->config.member_count - admin->learned_count;
}

/* ---- one member */

/* Releases 0.1.0 and 0.2.0 do not send the code. Their texts can no longer change. */
static bool is_unknown_request(const Craton__Reply *reply)
{
	static const char text_0_1_0[] = "no such request is known to this node";
	static const char text_0_2_0[] = "this node does not know the request; upgrade it if the client is newer";
	if (reply->fault != CRATON__FAULT__FAULT_MALFORMED)
		return false;
	return reply->is_unknown_request || strcmp(reply->complaint, text_0_1_0) == 0 || strcmp(reply->complaint, text_0_2_0) == 0;
}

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
	const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(&craton__fault__descriptor, (int)fault);
	if (fault == CRATON__FAULT__FAULT_UNKNOWN_OBJECT)
		return "the node does not know this object";
	return value ? value->name : "an unknown fault";
}

static enum err check_codes(const char *name, const struct ask_codes *codes, const char *text, struct complaint *complaint)
{
	if (codes->is_unknown_request)
		return complain(complaint, ERR_REFUSED, "%s: its cratond is too old for this command: upgrade every node, then run `craton cluster upgrade`", name);
	if (codes->fault != CRATON__FAULT__FAULT_NONE)
		return complain(complaint, convert_fault(codes->fault), "%s: %s", name, *text ? text : describe_fault(codes->fault));
	if (codes->rv != 0)
		return complain(complaint, ERR_REFUSED, "%s: %s%s0x%" PRIx64, name, text, *text ? ", rv=" : "the request failed with PKCS#11 code ", codes->rv);
	return ERR_OK;
}

/* A refused connection becomes ERR_CLOSED: other members may accept it. */
static enum err complain_of_silence(const struct client_member *member, enum err err, struct complaint *complaint)
{
	const char *hint = "";
	if (err == ERR_REFUSED)
		hint = "; a certificate or this user is not accepted, `craton doctor` shows why";
	else if (err == ERR_CLOSED && member->address.is_unix && access(member->address.host, W_OK) != 0 && errno == EACCES)
		hint = "; this user may not open the socket, run the command as root";
	else if (err == ERR_CLOSED)
		hint = "; check that the node runs and listens there";
	return complain(complaint, err == ERR_REFUSED ? ERR_CLOSED : err, "%s: no answer from %s (%s)%s", member->name, member->address_text,
	                err_name(err), hint);
}

/* ERR_REFUSED only for a revoked certificate, which no member accepts. */
static enum err send_hello(struct ask_connection *connection, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = call_hello_for_reply(connection->channel, "craton", deadline_in(connection->admin->config.connect_ms), &reply);
	bool is_revoked = err == ERR_OK && reply->revocation != CRATON__REVOCATION__NOT_REVOKED;
	if (err == ERR_OK)
		err = call_judge_hello(reply);
	if (err == ERR_OK && !id_from_bytes(&connection->cluster, reply->hello->cluster.data, reply->hello->cluster.len))
		connection->cluster = (struct id){ { 0 } };
	if (err == ERR_REFUSED && is_revoked)
		complain(complaint, err, "%s: %s. Root on a node's Unix socket needs no certificate", connection->member->name, reply->complaint);
	else if (err != ERR_OK)
		err = complain_of_silence(connection->member, err, complaint);
	reply_free(reply);
	return err;
}

enum err ask_connect_unchecked(struct admin *admin, const struct client_member *member, struct ask_connection *out, struct complaint *complaint)
{
	struct identity expected = { .kind = IDENTITY_NODE };
	*out = (struct ask_connection){ .admin = admin, .member = member };
	snprintf(expected.name, sizeof expected.name, "%s", member->name);
	enum err err = channel_connect(&member->address, admin->tls, &expected, deadline_in(admin->config.connect_ms), &out->channel);
	err = err == ERR_OK ? send_hello(out, complaint) : complain_of_silence(member, err, complaint);
	if (err != ERR_OK)
		ask_disconnect(out);
	return err;
}

enum err ask_connect(struct admin *admin, const struct client_member *member, struct ask_connection *out, struct complaint *complaint)
{
	enum err err = ask_connect_unchecked(admin, member, out, complaint);
	if (err != ERR_OK)
		return err;
	bool is_foreign = cluster_choice_excludes(admin, member, &out->cluster); /* the other members tell of revoked nodes, too */
	if (!is_foreign && !revoked_keys_check_peer(out->channel))
		return ERR_OK;
	ask_disconnect(out);
	return complain(complaint, ERR_CLOSED, "%s: %s", member->name, is_foreign ? "belongs to another cluster than the others" : "its certificate is revoked");
}

void ask_disconnect(struct ask_connection *connection)
{
	channel_close(connection->channel);
	connection->channel = NULL;
}

enum err ask_through(struct ask_connection *connection, const Craton__Request *request, int64_t patience_ms, Craton__Reply **out,
                     struct complaint *complaint)
{
	Craton__Reply *reply = *out = NULL;
	connection->codes = (struct ask_codes){ .rv = 0 };
	enum err err = call(connection->channel, request, patience_ms, DEADLINE_NEVER, &reply);
	if (err != ERR_OK)
		return complain_of_silence(connection->member, err, complaint);
	connection->codes = (struct ask_codes){ reply->fault, reply->rv, is_unknown_request(reply) };
	err = check_codes(connection->member->name, &connection->codes, reply->complaint, complaint);
	if (err == ERR_OK)
		*out = reply;
	else
		reply_free(reply);
	return err;
}

enum err ask_member(struct admin *admin, const struct client_member *member, const Craton__Request *request,
                    int64_t patience_ms, Craton__Reply **out, struct complaint *complaint)
{
	struct ask_connection connection;
	*out = NULL;
	enum err err = ask_connect(admin, member, &connection, complaint);
	if (err == ERR_OK)
		err = ask_through(&connection, request, patience_ms, out, complaint);
	ask_disconnect(&connection);
	return err;
}

enum err reply_check(Craton__Reply **reply, Craton__Reply__BodyCase expected, struct complaint *complaint)
{
	if (*reply && (*reply)->body_case == expected)
		return ERR_OK;
	reply_free(*reply);
	*reply = NULL;
	complain(complaint, ERR_MALFORMED, "the node's reply does not match the request; compare the versions of craton and cratond");
	return ERR_MALFORMED;
}

/* ---- any member */

static Craton__Request make_list_request(Craton__MemberListRequest *body)
{
	Craton__Request request = CRATON__REQUEST__INIT;
	craton__member_list_request__init(body);
	request.timeout_ms = LIST_PATIENCE_MS;
	request.body_case = CRATON__REQUEST__BODY_MEMBER_LIST;
	request.member_list = body;
	return request;
}

static void save_members_if_changed(struct ask_connection *connection, const Craton__Reply *reply)
{
	Craton__MemberListRequest body;
	Craton__Request request = make_list_request(&body);
	Craton__Reply *list = NULL;
	if (!learned_members_are_stale(connection->admin, &connection->cluster, reply->members))
		return;
	if (ask_through(connection, &request, LIST_PATIENCE_MS, &list, NULL) == ERR_OK && reply_check(&list, CRATON__REPLY__BODY_MEMBER_LIST, NULL) == ERR_OK)
		learned_members_save(connection->admin, &connection->cluster, list->member_list);
	reply_free(list);
}

struct pending_request {
	struct ask_cursor *cursor;
	const Craton__Request *request;
	Craton__Reply **reply;
};

/* During an upgrade, another member may know a request that this one does not. */
static struct retry_result attempt_request(void *data, size_t index, struct complaint *complaint)
{
	const struct pending_request *pending = data;
	struct ask_cursor *cursor = pending->cursor;
	const struct client_member *member = cursor->only ? cursor->only : &cursor->admin->config.members[index];
	struct ask_connection connection;
	enum err err = ask_connect(cursor->admin, member, &connection, complaint);
	if (err == ERR_OK)
		err = ask_through(&connection, pending->request, pending->request->timeout_ms, pending->reply, complaint);
	if (err == ERR_OK || err == ERR_REFUSED)
		cursor->codes = connection.codes;
	const Craton__Reply *reply = *pending->reply;
	if (reply) {
		cursor->first = (size_t)(member - cursor->admin->config.members);
		cursor->is_classical = channel_is_classical(connection.channel);
		cursor->index = reply->index > cursor->index ? reply->index : cursor->index;
		save_members_if_changed(&connection, reply);
	}
	ask_disconnect(&connection);
	return (struct retry_result){ err, err == ERR_REFUSED && !cursor->codes.is_unknown_request };
}

static enum err send_request(struct ask_cursor *cursor, Craton__Request *request, deadline_ms deadline, Craton__Reply **out, struct complaint *complaint)
{
	const struct client_config *config = &cursor->admin->config;
	struct retry retry = { .count = cursor->only ? 1 : config->member_count, .first = cursor->first, .deadline = deadline };
	*out = NULL;
	cursor->codes = (struct ask_codes){ .rv = 0 };
	if (!retry.count)
		return complain(complaint, ERR_CONFIG, "%s has no [member NAME] section; add one for each node", config->file);
	if (request->index_min < cursor->index)
		request->index_min = cursor->index;
	if (!request->timeout_ms)
		request->timeout_ms = (uint32_t)config->command_ms;
	return retry_run(&retry, attempt_request, &(struct pending_request){ cursor, request, out }, complaint);
}

static enum err send_mutation(struct ask_cursor *cursor, Craton__Request *request, deadline_ms deadline, Craton__Reply **out, struct complaint *complaint)
{
	struct id request_id = id_random();
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	enum err err = send_request(cursor, request, deadline, out, complaint);
	request->request_id = (ProtobufCBinaryData){ 0, NULL };
	return err;
}

enum err ask_any(struct admin *admin, const Craton__Request *request, Craton__Reply **out, struct complaint *complaint)
{
	Craton__Request copy = *request;
	return send_request(&(struct ask_cursor){ .admin = admin, .first = admin->first_member }, &copy, 0, out, complaint);
}

enum err ask_mutation(struct admin *admin, Craton__Request *request, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = send_mutation(&(struct ask_cursor){ .admin = admin }, request, 0, &reply, complaint);
	reply_free(reply);
	return err;
}

enum err ask_next(struct ask_cursor *cursor, Craton__Request *request, Craton__Reply **out, struct complaint *complaint)
{
	return send_request(cursor, request, 0, out, complaint);
}

enum err ask_until_answered(struct ask_cursor *cursor, Craton__Request *request, Craton__Reply **out, struct complaint *complaint)
{
	return send_mutation(cursor, request, deadline_in(cursor->admin->config.command_ms), out, complaint);
}

enum err admin_learn_members(struct admin *admin, Craton__Reply **out, struct complaint *complaint)
{
	Craton__MemberListRequest body;
	Craton__Request request = make_list_request(&body);
	Craton__Reply *reply = NULL;
	struct ask_cursor cursor = { .admin = admin, .first = admin->first_member };
	enum err err = ask_next(&cursor, &request, &reply, complaint);
	if (err == ERR_OK)
		err = reply_check(&reply, CRATON__REPLY__BODY_MEMBER_LIST, complaint);
	if (err == ERR_OK && learned_members_are_wanted(admin))
		learned_members_replace(admin, reply->member_list);
	admin->first_member = cursor.first < admin->config.member_count ? cursor.first : 0;
	if (out)
		*out = reply;
	else
		reply_free(reply);
	return err;
}
