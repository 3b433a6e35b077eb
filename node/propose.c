#include "node/propose.h"
#include "store/audit.h"
#include "store/size.h"
#include "common/messages/bytes.h"
#include <stdlib.h>
#include <string.h>

#define PUBLISH_MS 1000

enum err node_propose(struct node *node, const struct id *request, const Craton__Event *event,
                      deadline_ms deadline)
{
	struct id id = request ? *request : id_random();
	uint64_t index;
	ProtobufCBinaryData packed;
	Craton__Event complete = *event;
	Craton__DiskSpace disk = CRATON__DISK_SPACE__INIT;

	disk.limit = space_get_recent_limit(node);
	disk.used = directory_used(node->directory);
	complete.disk = &disk;

	if (!wire_pack(&complete.base, &packed))
		return ERR_NO_MEMORY;

	enum err err = ERR_TOO_BIG;
	if (packed.len <= ENTRY_SIZE_MAX)
		err = consensus_propose(node->consensus, &id, packed.data, packed.len, deadline,
		                        &index);
	free(packed.data);
	return err;
}

void setting_event_init(struct setting_event *out, const char *name, const void *value, size_t size)
{
	craton__setting_changed__init(&out->change);
	/* protobuf-c's strings are not const; packing only reads them */
	out->change.name = (char *)(uintptr_t)name;
	out->change.value = (ProtobufCBinaryData){ size, (uint8_t *)(uintptr_t)value };
	out->event = EVENT_OF(SETTING_CHANGED, setting_changed, &out->change);
}

/* ---- The members' records */

/* Returns true if the directory's setting `name` has this value. A setting that was never set
 * counts as empty. */
static bool has_value(struct node *node, const char *name, const struct buf *value)
{
	struct buf found;
	buf_init(&found, SETTING_SIZE_MAX);
	enum err err = directory_setting(node->directory, name, &found);
	bool is_equal = found.size == value->size &&
	                (!value->size || memcmp(found.data, value->data, value->size) == 0);
	buf_finish(&found);
	return is_equal && (err == ERR_OK || err == ERR_NOT_FOUND);
}

/* Proposes `value` as the member's record of the type `type_name`, unless the record has that value
 * already. The record is compared a second time after catching up with the leader. An earlier
 * proposal of the same value may be in the log, but not applied on this node yet. */
enum err node_publish_record(struct node *node, const char *type_name, uint64_t member,
                             const struct buf *value, bool *has_changed)
{
	struct setting_name name = setting_name_member(type_name, member);
	struct setting_event setting;
	uint64_t index;
	if (has_value(node, name.text, value))
		return ERR_OK;

	*has_changed = true;
	enum err err = consensus_barrier(node->consensus, deadline_in(PUBLISH_MS), &index);
	if (err != ERR_OK || has_value(node, name.text, value))
		return err;

	setting_event_init(&setting, name.text, value->data, value->size);
	return node_propose(node, NULL, &setting.event, deadline_in(PUBLISH_MS));
}

enum err node_clear_records(struct node *node, const char *type_name, const uint64_t *members,
                            size_t count, bool *has_changed)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = node_publish_record(node, type_name, members[i], &(struct buf){ .size = 0 },
		                          has_changed);
	return err;
}
