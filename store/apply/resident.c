/* The events that attach and detach resident keys. */
#include "store/event.h"

static enum err apply_nothing(struct directory *directory, const Craton__Event *event,
                              struct request_record *record)
{
	(void)directory;
	(void)event;
	(void)record;
	return ERR_OK;
}

const struct event_kind event_keys_attached = { apply_nothing, NULL, NULL, EVENT_REVOKES_NOTHING };
const struct event_kind event_key_detach = { apply_nothing, NULL, NULL, EVENT_MAY_REVOKE };
