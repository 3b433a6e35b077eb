#include "tools/cli/key/require.h"
#include "common/status/vitals.h"
#include <stdio.h>
#include <string.h>

static const char lacks_keys[] = "cannot open such keys";

static enum err list_members(struct admin *client, Craton__Reply **out, struct complaint *complaint)
{
	enum err err = admin_read_retrying(client, REQUEST_FOR(member_list, NULL), out, complaint);
	if (err == ERR_OK && !(*out)->member_list->n_members)
		return complain(complaint, ERR_REFUSED,
		                "--require all: the cluster has no list of its members yet; see "
		                "`craton status`");
	return err;
}

static bool find_address(struct admin *client, const Craton__Member *listed,
                         struct client_member *out)
{
	const struct client_member *configured = admin_member(client, listed->name, NULL);
	if (configured)
		*out = *configured;
	return configured || (client->tls && client_member_from_list(listed, out));
}

static const char *judge_health(const Craton__NodeHealth *health, const char *example)
{
	if (node_state_parse(health->state) != NODE_SERVING || health->is_suspended)
		return "is not serving";
	if (!health->in_contact)
		return "is not in contact with the majority";
	for (size_t i = 0; i < health->n_key_kinds; i++)
		if (strcmp(health->key_kinds[i], example) == 0)
			return NULL;
	return health->n_key_kinds ? lacks_keys : "has not reported its token's keys yet";
}

/* NULL if the member is ready. */
static const char *judge_member(struct admin *client, const Craton__Member *listed,
                                const char *example)
{
	struct client_member member;
	if (listed->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
		return "has not finished joining";
	if (!find_address(client, listed, &member))
		return "has no address in these settings; add its [member] section and a "
		       "certificate";
	struct admin_connection connection;
	enum err err = admin_connect_unchecked(client, &member, client->config.connect_ms,
	                                       &connection, NULL);
	if (connection.is_too_old)
		return "must be upgraded";
	if (err != ERR_OK)
		return connection.has_refused ? "refuses this client" : "does not answer";
	const Craton__HelloReply *hello = connection.hello->hello;
	bool is_itself = strcmp(hello->node, listed->name) == 0 &&
	                 id_equal(&connection.cluster, &client->cluster);
	const char *reason = is_itself ? judge_health(hello->health, example)
	                               : "has another node at its address";
	admin_disconnect(&connection);
	return reason;
}

enum err require_find_unready(struct admin *client, const char *example, struct complaint *reasons,
                              struct complaint *complaint)
{
	*reasons->text = '\0';
	Craton__Reply *reply = NULL;
	enum err err = list_members(client, &reply, complaint);

	for (size_t i = 0; err == ERR_OK && i < reply->member_list->n_members; i++) {
		const Craton__Member *member = reply->member_list->members[i];
		if (member->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED || member->is_witness)
			continue;

		const char *reason = judge_member(client, member, example);
		if (reason)
			complaint_set(reasons, "%sMember %s %s. ", reasons->text, member->name,
			              reason);
	}

	reply_free(reply);
	return err;
}

enum err require_all_members(struct admin *client, const char *example, struct complaint *complaint)
{
	struct complaint reasons;
	enum err err = require_find_unready(client, example, &reasons, complaint);
	if (*reasons.text)
		return complain(
			complaint, ERR_REFUSED,
			"--require all: no %s key was made. %.600s`craton status` has the details",
			example, reasons.text);
	return err;
}

void require_warn_of_members(struct admin *client, const char *example)
{
	char names[400] = "";
	Craton__Reply *reply = NULL;
	struct complaint ignored = { "" };
	enum err err = list_members(client, &reply, &ignored);
	for (size_t i = 0; err == ERR_OK && i < reply->member_list->n_members; i++) {
		const Craton__Member *member = reply->member_list->members[i];
		const char *reason = judge_member(client, member, example);
		size_t used = strlen(names);
		if (reason == lacks_keys)
			snprintf(names + used, sizeof names - used, "%s%s", used ? ", " : "",
			         member->name);
	}
	reply_free(reply);
	fflush(stdout);
	if (*names)
		fprintf(stderr,
		        "craton: these members cannot use the key: %s. It works only while another "
		        "member serves; docs/post-quantum.md shows how to "
		        "replace their tokens\n",
		        names);
}
