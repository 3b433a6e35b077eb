#include "common/wire/host_names.h"
#include "common/base/terminal/advice.h"
#include "common/wire/transport/socket.h"

static bool is_unresolved(const struct address *address)
{
	struct resolved where;
	return !address->is_unix && socket_resolve(address, &where) != ERR_OK;
}

enum err host_name_check(const char *address, struct complaint *complaint)
{
	struct address parsed;
	if (address_parse(&parsed, address, NULL) != ERR_OK || !is_unresolved(&parsed))
		return ERR_OK;
	return complain(complaint, ERR_NOT_FOUND, "%s",
	                advice_explain_unresolved(parsed.host).text);
}

enum err host_name_check_members(const struct client_config *config, struct complaint *complaint)
{
	for (size_t i = 0; i < config->member_count; i++) {
		const struct client_member *member = &config->members[i];
		if (is_unresolved(&member->address))
			return complain(complaint, ERR_NOT_FOUND, "[member %s] in %s: %s",
			                member->name, config->file,
			                advice_explain_unresolved(member->address.host).text);
	}
	return ERR_OK;
}
