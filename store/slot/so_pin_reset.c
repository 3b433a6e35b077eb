#include "store/slot/so_pin_reset.h"
#include "store/parts.h"
#include <string.h>

#define ROOT_IDENTITY "uid:0"

uint64_t slot_get_life_start(const struct slot_record *slot)
{
	return slot->undeleted_index > slot->life ? slot->undeleted_index : slot->life;
}

/* Returns true if the event comes from uid 0 on a node's Unix socket. This is stricter than
 * event_is_from_root, which also accepts the user that the daemon runs as. */
static bool is_from_superuser(const Craton__Event *event)
{
	return !event->actor && event->source && strcmp(event->source->client, ROOT_IDENTITY) == 0;
}

enum err so_pin_reset_judge(struct directory *directory, const Craton__Event *event,
                            struct slot_record *slot, enum outcome *outcome)
{
	const Craton__SoPinReset *change = event->so_pin_reset;
	const Craton__PinVerifier *pin = change->pin;
	*outcome = OUTCOME_MALFORMED;
	if (directory->level < SO_PIN_RESET_LEVEL)
		return ERR_OK;
	if (!pin || pin->salt.len != sizeof slot->so.salt || pin->mac.len != sizeof slot->so.mac)
		return ERR_OK;

	enum err err = table_slot_read(directory, change->slot, slot);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;

	if (!is_from_superuser(event))
		*outcome = OUTCOME_NEEDS_ROOT;
	else if (err == ERR_NOT_FOUND)
		*outcome = OUTCOME_NOT_FOUND;
	else if (change->life_start != slot_get_life_start(slot))
		*outcome = OUTCOME_STALE;
	else
		*outcome = OUTCOME_DONE;
	return ERR_OK;
}
