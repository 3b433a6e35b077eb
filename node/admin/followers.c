#include "node/admin/followers.h"
#include "common/base/crypto/digest.h"
#include "common/base/log/log.h"
#include "node/admin/admin_private.h"
#include "node/request/change.h"
#include "node/request/source.h"
#include "store/setting_types.h"
#include "store/transfer/refounding.h"
#include <string.h>

#define ENTRY_SIZE ((size_t)16) /* an entry of SETTING_FOLLOWERS: a hash and a time */

/* Returns a hash that identifies a client which runs `craton backup follow`, by its name and host.
 * The port or process id is left out, because it changes with each connection. The era, which grows
 * with each restore, is mixed in. A restore keeps the list of followers but loses their audit
 * records, so each follower must then count as new. */
static uint64_t hash_follower(const struct context *context)
{
	const struct client *client = context->client;
	const char *port = strrchr(client->origin, ':');
	uint8_t digest[SHA256_SIZE];
	sha256((struct bytes[]){ { client->name, strlen(client->name) + 1 },
	                         { client->origin, port ? (size_t)(port - client->origin) : 0 } },
	       2, digest);

	struct cursor cursor = cursor_over(digest, sizeof digest);
	return cursor_u64(&cursor) ^ directory_era(context->node->directory);
}

/* Reads the list of backup followers, which has the time of each one's last audit record. An
 * unreadable list counts as empty. That is harmless: the followers merely get a new audit record
 * early. */
static void read_list(struct node *node, struct buf *list)
{
	buf_init(list, FOLLOWERS_MAX * ENTRY_SIZE);
	if (directory_setting(node->directory, SETTING_FOLLOWERS, list) != ERR_OK)
		buf_reset(list);
}

/* Copies `list` to `out`, with a new entry for `follower` at the front. Returns false if the
 * follower's old entry is recent enough, so that no new audit record is due. */
static bool renew_entry(const struct buf *list, uint64_t follower, int64_t now_ms, struct buf *out)
{
	buf_add_u64(out, follower);
	buf_add_u64(out, (uint64_t)now_ms);

	for (struct cursor cursor = cursor_over(list->data, list->size);
	     cursor.size >= ENTRY_SIZE;) {
		uint64_t other = cursor_u64(&cursor);
		int64_t time_ms = (int64_t)cursor_u64(&cursor);
		if (other == follower && time_ms > now_ms - FOLLOWER_RECORD_MS &&
		    time_ms < now_ms + FOLLOWER_RECORD_MS)
			return false;
		if (other == follower || out->size == out->size_max)
			continue;

		buf_add_u64(out, other);
		buf_add_u64(out, (uint64_t)time_ms);
	}
	return true;
}

/* Commits the `renewed` list of backup followers, together with the `backup.follow` audit record.
 * The key by which the directory detects a repeated request is a hash of the follower and the old
 * list. So if several nodes propose the same record, only one proposal takes effect. */
static CK_RV commit_record(struct context *context, const struct buf *list,
                           const struct buf *renewed)
{
	static char action[] = "backup.follow";
	struct request_source source;
	struct setting_event event;
	struct request_record record;
	uint8_t digest[SHA256_SIZE];

	sha256((struct bytes[]){ { renewed->data, sizeof(uint64_t) }, { list->data, list->size } },
	       2, digest);
	struct id key = change_key(0, &(ProtobufCBinaryData){ sizeof digest, digest }, 0);

	setting_event_init(&event, SETTING_FOLLOWERS, renewed->data, renewed->size);
	event.event.source = source_describe(context, &source);
	event.event.source->action = action;

	CK_RV rv = change_commit_shared(context, &key, &event.event, &record);
	if (rv == CKR_OK)
		rv = change_rv(&record, CKR_FUNCTION_FAILED);
	if (rv == CKR_OK)
		log_info("node", "backup follower recorded client=%s origin=%s",
		         context->client->name, context->client->origin);
	return rv;
}

CK_RV followers_record(struct context *context)
{
	struct buf list, renewed;
	CK_RV rv = CKR_OK;

	read_list(context->node, &list);
	buf_init(&renewed, FOLLOWERS_MAX * ENTRY_SIZE);
	if (renew_entry(&list, hash_follower(context), clock_wall_ms(), &renewed))
		rv = renewed.failed ? CKR_HOST_MEMORY : commit_record(context, &list, &renewed);

	buf_finish(&renewed);
	buf_finish(&list);
	return rv;
}

int64_t followers_get_last_ms(struct node *node)
{
	struct buf list;
	read_list(node, &list);
	struct cursor cursor = cursor_over(list.data, list.size);
	cursor_u64(&cursor);
	int64_t time_ms = (int64_t)cursor_u64(&cursor);
	buf_finish(&list);
	return time_ms;
}
