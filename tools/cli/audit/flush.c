#include "tools/cli/audit/flush.h"
#include <stdio.h>
#include <string.h>

#define CONNECT_MS_MAX 1000
#define FLUSH_PATIENCE_MS 2000

static void note_result(struct admin *admin, const struct member_reply *result,
                        struct audit_flush *flush)
{
	const struct admin_connection *connection = &result->connection;
	size_t used = strlen(flush->names);
	/* An index of another cluster, or a false one, would make the next read wait. */
	if (result->reply && result->reply->index > admin->index &&
	    id_equal(&connection->cluster, &admin->cluster) &&
	    !claim_is_far_ahead(result->reply->index, admin->index))
		admin->index = result->reply->index;
	if (!result->reply)
		snprintf(flush->names + used, sizeof flush->names - used, "%s%s",
		         flush->missing++ ? ", " : "", connection->member->name);
	reply_free(result->reply);
}

struct audit_flush audit_flush_members(struct admin *admin)
{
	struct member_reply results[MEMBERS_MAX];
	struct audit_flush flush = { .missing = 0 };
	int64_t connect_ms = admin->config.connect_ms;
	if (admin->tls && tls_identity(admin->tls)->kind == IDENTITY_AUDITOR)
		return flush;
	admin->config.connect_ms = connect_ms < CONNECT_MS_MAX ? connect_ms : CONNECT_MS_MAX;
	admin_call_all(admin, REQUEST_FOR(usage_flush, NULL), FLUSH_PATIENCE_MS, false, results);
	admin->config.connect_ms = connect_ms;
	for (size_t i = 0; i < admin->config.member_count; i++)
		note_result(admin, &results[i], &flush);
	return flush;
}
