/* Lists, creates and changes objects for the operator's commands. Each function decides on a
 * current view of the slot, and reads no object's value. It sees the objects of the session's
 * group, or all objects if the session has no group.
 *
 * Each returns ERR_CLOSED if the cluster refuses the server, or has not answered when the session's
 * `wait` callback gives up. It returns ERR_NOT_FOUND for an unknown identifier, and ERR_REFUSED for
 * any other refusal. */
#pragma once
#include "common/cryptoki/key/kmip_head.h"
#include "tools/kmip/service/service.h"

/* The facts about one object that the commands show. */
struct kmip_summary {
	/* The identifier, the unique name and the owner. The last two may be empty. */
	char *id, *name, *group;

	/* The Object Type as a constant text, such as "symmetric-key". */
	const char *type;

	enum kmip_state state;

	/* The dates in seconds since 1970, or KMIP_NO_DATE for a date that is not set. */
	int64_t created_s, changed_s, activation_s, deactivation_s, compromise_s;
};

struct kmip_summaries {
	struct kmip_summary *list;
	size_t count;
};

/* Frees the list and its texts, and leaves it empty. */
void kmip_summaries_finish(struct kmip_summaries *summaries);

/* Lists the objects whose identifier or name is `wanted`. If that is NULL, lists all objects in the
 * order of their creation. The caller finishes `out`, which is empty after an error. */
enum err service_list_objects(struct service_session *session, const char *wanted,
                              struct kmip_summaries *out, struct complaint *complaint);

/* Creates an active AES-256 key called `name`, as the KMIP operation Create does, and writes its
 * identifier to `id`. */
enum err service_create_key(struct service_session *session, const char *name,
                            char id[ID_TEXT_SIZE], struct complaint *complaint);

/* Performs the KMIP operation Revoke, with the reason Key Compromise or Unspecified. */
enum err service_revoke_object(struct service_session *session, const char *id, bool is_compromised,
                               struct complaint *complaint);

/* Performs the KMIP operation Destroy. */
enum err service_destroy_object(struct service_session *session, const char *id,
                                struct complaint *complaint);

/* Makes `group` the owner of the `listed` object. Refuses if the object has gone to a third group
 * since it was listed. In a full slot, the owner takes its space from the record's padding. */
enum err service_assign_object(struct service_session *session, const struct kmip_summary *listed,
                               const char *group, struct complaint *complaint);
