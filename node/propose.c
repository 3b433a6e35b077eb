#include "node/propose.h"
#include "store/audit.h"
#include "store/size.h"
#include "wire/encoding/bytes.h"
#include <stdlib.h>

static enum err propose_packed(struct node *node, const struct id *request, const Craton__Event *event, deadline_ms deadline)
{
	struct id id = request ? *request : id_random();
	uint64_t index;
	ProtobufCBinaryData packed;
	if (!wire_pack(&event->base, &packed))
		return ERR_NO_MEMORY;
	enum err err = packed.len > ENTRY_SIZE_MAX ? ERR_TOO_BIG : consensus_propose(node->consensus, &id, packed.data, packed.len, deadline, &index);
	free(packed.data);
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
	out->change.name = (char *)(uintptr_t)name; /* protobuf-c's strings are not const; packing only reads them */
	out->change.value = (ProtobufCBinaryData){ size, (uint8_t *)(uintptr_t)value };
	out->event = EVENT_OF(SETTING_CHANGED, setting_changed, &out->change);
}
