/* Proposes events to the Raft log. An event is one change of the directory, the replicated
 * database. Every event that the node proposes passes through node_propose. */
#pragma once
#include "node/node.h"
#include "store/events.pb-c.h"

/* Makes a Craton__Event that holds one change, for example `EVENT_OF(SLOT_REMOVED, slot_removed,
 * &change)`. The event borrows `change`. */
#define EVENT_OF(NAME, field, change) \
	((Craton__Event){ .base = PROTOBUF_C_MESSAGE_INIT(&craton__event__descriptor), \
	                  .change_case = CRATON__EVENT__CHANGE_##NAME, \
	                  .field = (change) })

/* Proposes `event`, and waits until it is committed and applied on this node. The caller can then
 * read its outcome with directory_request. Of several events with the same `request` id, only the
 * first takes effect. If `request` is NULL, a random id is used.
 *
 * Returns ERR_TIMEOUT at the deadline, and the event may then still be applied later. Returns
 * ERR_TOO_BIG if the event does not fit into a log entry, ERR_CLOSED while the node stops, or
 * ERR_NO_MEMORY. */
enum err node_propose(struct node *node, const struct id *request, const Craton__Event *event,
                      deadline_ms deadline);

/* An event that changes one setting in the directory, with the storage for that change. */
struct setting_event {
	Craton__SettingChanged change;
	Craton__Event event;
};

/* Makes out->event an event that sets the setting `name` to `value`. The event borrows `name` and
 * `value`, and points into `out`, so all three must stay in place while it is used. */
void setting_event_init(struct setting_event *out, const char *name, const void *value,
                        size_t size);

/* Makes `value` the directory's record of the type `type_name` for `member`
 * (store/setting_types.h). Proposes nothing if the record has that value already. Blocks for at
 * most two seconds. Sets *has_changed to true if this node's directory had another value, and
 * otherwise leaves it unchanged. */
enum err node_publish_record(struct node *node, const char *type_name, uint64_t member,
                             const struct buf *value, bool *has_changed);

/* Empties the records of the type `type_name` for the `count` ids in `members`, which the cluster
 * has removed. Stops at the first error. Sets *has_changed as node_publish_record does. */
enum err node_clear_records(struct node *node, const char *type_name, const uint64_t *members,
                            size_t count, bool *has_changed);
