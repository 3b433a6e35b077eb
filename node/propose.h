/* The one way from an event to the Raft log. */
#pragma once
#include "node/node.h"
#include "store/events.pb-c.h"

/* An event with this change: `EVENT_OF(SLOT_REMOVED, slot_removed, &change)`. */
#define EVENT_OF(NAME, field, change) \
	((Craton__Event){ .base = PROTOBUF_C_MESSAGE_INIT(&craton__event__descriptor), \
	                  .change_case = CRATON__EVENT__CHANGE_##NAME, \
	                  .field = (change) })

/* Returns when the event is committed and applied on this node; directory_request has its outcome.
 * Of several events with the same `request`, only the first takes effect. NULL: a new request id.
 * ERR_TIMEOUT (it may yet be applied), ERR_TOO_BIG, ERR_NO_MEMORY, ERR_CLOSED while the node
 * stops. */
enum err node_propose(struct node *node, const struct id *request, const Craton__Event *event,
                      deadline_ms deadline);

/* The event that changes a setting of the directory. Valid as long as `name` and `value` are. */
struct setting_event {
	Craton__SettingChanged change;
	Craton__Event event;
};
void setting_event_init(struct setting_event *out, const char *name, const void *value,
                        size_t size);

/* Makes `value` the member's record of this type (store/setting_types.h), unless it is that
 * already. Holds up the caller for two seconds at most. Sets *has_changed if this node's directory
 * had another value. */
enum err node_publish_record(struct node *node, const char *type_name, uint64_t member,
                             const struct buf *value, bool *has_changed);
/* Empties these records of members that were removed. */
enum err node_clear_records(struct node *node, const char *type_name, const uint64_t *members,
                            size_t count, bool *has_changed);
/* Event.level for a setting. It is 0 below the level of its type, where only a cluster that never
 * ran an older release writes it. */
uint32_t node_get_setting_level(struct node *node, const char *name);
