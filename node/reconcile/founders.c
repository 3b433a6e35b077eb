#include "node/reconcile/founding.h"
#include "common/base/log/log.h"
#include <string.h>
#include <strings.h>

static const struct consensus_node *find_node(const struct consensus_status *status,
                                              const char *name)
{
	if (strcmp(status->self.name, name) == 0)
		return &status->self;
	for (size_t i = 0; i < status->peer_count; i++)
		if (strcmp(status->peers[i].node.name, name) == 0)
			return &status->peers[i].node;
	return NULL;
}

enum err founder_compare(const struct node_config *config, const struct node_founder *founder,
                         const struct consensus_status *status, struct complaint *complaint)
{
	const struct consensus_node *node = find_node(status, founder->name);
	char address[ADDRESS_TEXT_SIZE];
	if (!node)
		return complain(
			complaint, ERR_CONFIG,
			"%s: has no effect, the cluster has no such node: remove the section. To "
			"add the node run: craton member add %s --address %s",
			node_config_locate(config, "[founder %s] address", founder->name).text,
			founder->name, founder->address_text);

	if (node->address.port == founder->address.port &&
	    strcasecmp(node->address.host, founder->address.host) == 0)
		return ERR_OK;

	address_text(&node->address, address);
	return complain(complaint, ERR_CONFIG,
	                "%s: %s has no effect, the cluster reaches %s at %s. If the node has moved "
	                "run: craton member move %s --address %s",
	                node_config_locate(config, "[founder %s] address", founder->name).text,
	                founder->address_text, founder->name, address, founder->name,
	                founder->address_text);
}

void founders_compare(const struct node_config *config, const struct consensus_status *status)
{
	for (size_t i = 0; !config->has_joined && i < config->founder_count; i++) {
		struct complaint why;
		if (founder_compare(config, &config->founders[i], status, &why) == ERR_OK)
			continue;
		log_warn("settings", "questionable setting reason=\"%s\"", why.text);
	}
}

void founders_list(const struct node_config *config, struct consensus_node founders[FOUNDERS_MAX])
{
	for (size_t i = 0; i < config->founder_count; i++) {
		const struct node_founder *from = &config->founders[i];
		founders[i] = (struct consensus_node){ .id = (uint64_t)from->id,
			                               .address = from->address,
			                               .voter = true };
		/* The name fits, because config_check.c has checked its length. */
		memcpy(founders[i].name, from->name, strlen(from->name) + 1);
	}
}
