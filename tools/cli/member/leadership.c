/* craton snapshot and craton transfer. */
#include "tools/cli/command.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A directory of gigabytes is copied for minutes. A node gives no call more time than this, and
 * shows all the while that it is there. */
#define SNAPSHOT_MS (600 * 1000)

static enum err snapshot_member(struct admin *admin, const struct client_member *member,
                                struct complaint *complaint)
{
	Craton__Request *request = REQUEST_FOR(snapshot, NULL);
	Craton__Reply *reply;
	request->timeout_ms = SNAPSHOT_MS;
	enum err err = admin_call_member(admin, member, request, admin->config.command_ms, &reply,
	                                 complaint);
	if (err == ERR_OK) {
		json_t *object = json_append(json_result_list("members"), json_object());
		json_put_text(object, "name", member->name);
		json_put_unsigned(object, "index", reply->snapshot->index);
		printf("%s: snapshot at index %" PRIu64 "\n", member->name, reply->snapshot->index);
	}
	reply_free(reply);
	return err;
}

ADMIN_COMMAND(snapshot_run)(struct admin *admin, const struct options *options,
                            struct complaint *complaint)
{
	if (options->operand) {
		const struct client_member *member = admin_member(admin, options->operand,
		                                                  complaint);
		return member ? snapshot_member(admin, member, complaint) : ERR_NOT_FOUND;
	}
	for (size_t i = 0; i < admin->config.member_count; i++) {
		enum err err = snapshot_member(admin, &admin->config.members[i], complaint);
		if (err != ERR_OK && !admin->standings[i].is_foreign)
			return err;
	}
	return ERR_OK;
}

/* Only the leader can give the leadership away. One that was cut off may not know yet that another
 * has followed it. */
static const struct client_member *find_leader(struct admin *admin, struct complaint *complaint)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	const struct client_member *leader = NULL;
	uint64_t term = 0;
	admin_take_census(admin);
	member_status_fetch(admin, statuses);
	for (size_t i = 0; i < admin->config.member_count; i++) {
		const Craton__Status *body = member_status(&statuses[i]);
		if (body && !statuses[i].is_excluded && strcmp(body->role, "leader") == 0 &&
		    body->in_contact && body->term >= term) {
			leader = &admin->config.members[i];
			term = body->term;
		}
	}
	member_status_release(statuses, admin->config.member_count);
	if (!leader)
		complaint_set(complaint, "no reachable member is the leader; see `craton status`");
	return leader;
}

ADMIN_COMMAND(transfer_run)(struct admin *admin, const struct options *options,
                            struct complaint *complaint)
{
	Craton__TransferLeadership body = CRATON__TRANSFER_LEADERSHIP__INIT;
	const struct client_member *member = admin_member(admin, options->operand, complaint);
	const struct client_member *leader = member ? find_leader(admin, complaint) : NULL;
	if (!leader)
		return ERR_NOT_FOUND;
	body.node = member->name;
	enum err err = leader == member
	                       ? ERR_OK
	                       : admin_call_member(admin, leader, REQUEST_FOR(transfer, &body),
	                                           admin->config.command_ms, NULL, complaint);
	json_put_text(json_result(), "leader", member->name);
	if (err == ERR_OK)
		printf("%s leads\n", member->name);
	return err;
}
