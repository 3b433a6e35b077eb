/* craton snapshot and craton transfer. */
#include "cli/command.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A directory of gigabytes is copied for minutes. A node gives no call more time than this, and shows all the while that it is there. */
#define SNAPSHOT_MS (600 * 1000)

static enum err snapshot_member(struct admin *admin, const struct client_member *member,
                                struct complaint *complaint)
{
	Craton__SnapshotRequest body = CRATON__SNAPSHOT_REQUEST__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply;
	request.timeout_ms = SNAPSHOT_MS;
	request.body_case = CRATON__REQUEST__BODY_SNAPSHOT;
	request.snapshot = &body;
	enum err err = ask_member(admin, member, &request, admin->config.command_ms, &reply, complaint);
	if (err == ERR_OK && reply->body_case == CRATON__REPLY__BODY_SNAPSHOT)
		printf("%s: snapshot at index %" PRIu64 "\n", member->name, reply->snapshot->index);
	else if (err == ERR_OK)
		err = complain(complaint, ERR_MALFORMED, "%s: the node's reply does not match the request; compare the versions of craton and cratond", member->name);
	if (reply)
		craton__reply__free_unpacked(reply, NULL);
	return err;
}

COMMAND(snapshot_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	int exit_status = COMMAND_OK;
	struct admin admin;
	if (admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint) != ERR_OK)
		return command_failed(&complaint);
	if (options->operand && !admin_member(&admin, options->operand, &complaint))
		exit_status = command_failed(&complaint);
	for (size_t i = 0; exit_status != COMMAND_FAILED && i < admin.config.member_count; i++) {
		const struct client_member *member = &admin.config.members[i];
		if (options->operand && strcmp(options->operand, member->name) != 0)
			continue;
		if (snapshot_member(&admin, member, &complaint) != ERR_OK && (options->operand || !admin.cluster->is_foreign[i]))
			exit_status = command_failed(&complaint);
	}
	admin_close(&admin);
	return exit_status;
}

/* Only the leader can give the leadership away. */
static const struct client_member *find_leader(struct admin *admin, struct complaint *complaint)
{
	struct member_status statuses[MEMBERS_MAX] = { 0 };
	const struct client_member *leader = NULL;
	member_status_fetch(admin, statuses);
	for (size_t i = 0; i < admin->config.member_count; i++) {
		const Craton__Status *body = member_status(&statuses[i]);
		if (body && !statuses[i].is_excluded && strcmp(body->role, "leader") == 0)
			leader = &admin->config.members[i];
	}
	member_status_release(statuses, admin->config.member_count);
	if (!leader)
		complain(complaint, ERR_NOT_FOUND, "no reachable member is the leader; see `craton status`");
	return leader;
}

COMMAND(transfer_run)(const struct options *options)
{
	struct complaint complaint = { "" };
	Craton__TransferLeadership body = CRATON__TRANSFER_LEADERSHIP__INIT;
	Craton__Request request = CRATON__REQUEST__INIT;
	Craton__Reply *reply = NULL;
	struct admin admin;
	if (admin_conf_open(options->conf, IDENTITY_ADMIN, &admin, &complaint) != ERR_OK)
		return command_failed(&complaint);
	const struct client_member *member = admin_member(&admin, options->operand, &complaint);
	const struct client_member *leader = member ? find_leader(&admin, &complaint) : NULL;
	enum err err = leader ? ERR_OK : ERR_NOT_FOUND;
	if (leader && leader != member) {
		body.node = member->name;
		request.timeout_ms = (uint32_t)admin.config.command_ms;
		request.body_case = CRATON__REQUEST__BODY_TRANSFER;
		request.transfer = &body;
		err = ask_member(&admin, leader, &request, admin.config.command_ms, &reply, &complaint);
	}
	if (err == ERR_OK)
		printf("%s leads\n", member->name);
	if (reply)
		craton__reply__free_unpacked(reply, NULL);
	admin_close(&admin);
	return err == ERR_OK ? COMMAND_OK : command_failed(&complaint);
}
