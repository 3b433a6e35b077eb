#include "node/witness.h"
#include "common/base/log/log.h"
#include "store/cluster/members.h"

#define LOOK_MS 100

enum err witness_check_settings(struct node *node, struct complaint *complaint)
{
	const struct node_config *config = node->config;
	struct members members;
	enum err err = members_read(node->directory, &members);
	if (err != ERR_OK)
		return complain(complaint, err, "the members cannot be read (%s)", err_name(err));

	const Craton__MemberRecord *record = members_find_id(&members, (uint64_t)config->id);
	if (record && record->member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED &&
	    record->member->is_witness != config->is_witness)
		err = complain(complaint, ERR_CONFIG,
		               "%s: %s joined %s; correct the settings, or run `craton member "
		               "remove %s` and let the host join again",
		               node_config_locate(config, "[node] witness").text, config->name,
		               config->is_witness ? "with a token" : "as a witness", config->name);

	members_finish(&members);
	return err;
}

int64_t witness_take_turn(void *context)
{
	struct node *node = context;
	struct complaint why = { "" };
	if (node_leads(node) &&
	    consensus_transfer(node->consensus, 0, deadline_in(node->config->election_ms), &why) ==
	            ERR_OK)
		log_info("node", "leadership handed over reason=\"this node is a witness\"");
	return LOOK_MS;
}
