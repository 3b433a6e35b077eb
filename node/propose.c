#include "node/propose.h"
#include "store/audit.h"
#include "store/size.h"
#include <stdlib.h>

static enum err propose_packed(struct node *node, const struct id *request, const Craton__Event *event, deadline_ms deadline)
{
	struct id id = request ? *request : id_random();
	uint64_t index;
	size_t size = craton__event__get_packed_size(event);
	if (size > ENTRY_SIZE_MAX)
		return ERR_TOO_BIG;
	uint8_t *packed = malloc(size);
	if (!packed)
		return ERR_NO_MEMORY;
	craton__event__pack(event, packed);
	enum err err = consensus_propose(node->consensus, &id, packed, size, deadline, &index);
	free(packed);
	return err;
}

enum err node_propose(struct node *node, const struct id *request, const Craton__Event *event, deadline_ms deadline)
{
	Craton__Event complete = *event;
	Craton__DiskSpace disk = CRATON__DISK_SPACE__INIT;
	if (directory_level(node->directory) >= AUDIT_LEVEL) {
		disk.limit = space_get_recent_limit(node);
		disk.used = directory_used(node->directory);
		complete.disk = &disk;
	}
	return propose_packed(node, request, &complete, deadline);
}

void setting_event_init(struct setting_event *out, const char *name, const void *value, size_t size)
{
	craton__setting_changed__init(&out->change);
	craton__event__init(&out->event);
	out->change.name = (char *)(uintptr_t)name; /* protobuf-c's strings are not const; packing only reads them */
	out->change.value = (ProtobufCBinaryData){ size, (uint8_t *)(uintptr_t)value };
	out->event.change_case = CRATON__EVENT__CHANGE_SETTING_CHANGED;
	out->event.setting_changed = &out->change;
}
