/* Applies the events about logins: failed and successful logins, the lifting of lockouts after
 * wrong PINs, and the end of all logins of a slot. */
#include "common/base/array.h"
#include "common/base/text/quantity.h"
#include "store/apply/holdings.h"
#include "store/event.h"
#include "store/parts.h"
#include <inttypes.h>

/* Reads the counts of wrong PINs for one role of a slot. If none were ever stored, *out is empty
 * and the result is ERR_NOT_FOUND. */
static enum err read_guesses(struct directory *directory, uint32_t slot, Craton__Role role,
                             struct guesses *out)
{
	struct buf packed;
	buf_init(&packed, SETTING_SIZE_MAX);

	enum err found = setting_read(&directory->writer, guesses_name(slot, role).text, &packed);
	enum err err = found == ERR_OK || found == ERR_NOT_FOUND
	                       ? guesses_unpack(&(struct bytes){ packed.data, packed.size }, out)
	                       : found;

	buf_finish(&packed);
	return err == ERR_OK ? found : err;
}

static enum err write_guesses(struct directory *directory, uint32_t slot, Craton__Role role,
                              const struct guesses *guesses)
{
	struct buf packed;
	buf_init(&packed, SETTING_SIZE_MAX);

	enum err err = guesses_pack(guesses, &packed);
	if (err == ERR_OK)
		err = table_setting_write(directory, guesses_name(slot, role).text,
		                          &(struct bytes){ packed.data, packed.size });
	buf_finish(&packed);
	return err;
}

enum err table_guesses_unlock(struct directory *directory, uint32_t slot, Craton__Role role)
{
	struct guesses guesses;
	enum err err = read_guesses(directory, slot, role, &guesses);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_OK : err;

	guesses_unlock(&guesses);
	return write_guesses(directory, slot, role, &guesses);
}

/* Clears the counts of wrong PINs for both roles of the slot. Their settings are not deleted, but
 * overwritten with an empty list. */
enum err table_guesses_remove(struct directory *directory, uint32_t slot)
{
	static const Craton__Role roles[] = { CRATON__ROLE__ROLE_USER, CRATON__ROLE__ROLE_SO };
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < COUNT(roles); i++) {
		struct guesses guesses;
		err = read_guesses(directory, slot, roles[i], &guesses);
		if (err == ERR_OK)
			err = write_guesses(directory, slot, roles[i],
			                    &(struct guesses){ .count = 0 });
		else if (err == ERR_NOT_FOUND)
			err = ERR_OK;
	}
	return err;
}

/* The result of one attempt to log in, taken from a LoginFailed or LoginSucceeded event. */
struct login_end {
	uint32_t slot;
	Craton__Role role;
	uint64_t generation;
	const ProtobufCBinaryData *client;
	bool has_failed;
};

/* Counts a failed or successful login while the cluster's format level is below LOGINS_LEVEL. A PIN
 * then has one count of failures for all clients, which a successful login resets, and its lock
 * does not expire. The login is not counted if the slot's PINs have changed after it was attempted,
 * or if the PIN is locked or not set. */
static enum err count_together(struct directory *directory, const struct login_end *end,
                               struct slot_record *slot, struct request_record *record)
{
	struct pin_record *pin = slot_pin(slot, end->role);

	if (end->generation != 0 && end->generation != slot->generation) {
		record->outcome = OUTCOME_STALE;
		return ERR_OK;
	}

	if (!pin->is_set || PIN_LOCKED(pin)) {
		record->outcome = pin->is_set ? OUTCOME_LOCKED : OUTCOME_NOT_FOUND;
		return ERR_OK;
	}

	pin->failures = end->has_failed ? pin->failures + 1 : 0;
	return table_slot_change(directory, slot, NULL);
}

/* Counts a failed or successful login separately for its client. This is used once the cluster's
 * format level has reached LOGINS_LEVEL. An event that was proposed before then names no client.
 * Such an event counts against an unknown client if its PIN was wrong, and changes nothing if its
 * PIN was right. */
static enum err count_by_client(struct directory *directory, const struct login_end *end,
                                struct slot_record *slot, struct request_record *record)
{
	const uint8_t *client = end->client->len == GUESSER_SIZE ? end->client->data : NULL;
	struct guesses guesses;

	if (!slot_pin(slot, end->role)->is_set) {
		record->outcome = OUTCOME_NOT_FOUND;
		return ERR_OK;
	}
	if (!client && !end->has_failed)
		return ERR_OK;

	enum err err = read_guesses(directory, end->slot, end->role, &guesses);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return err;

	if (end->has_failed)
		guesses_fail(&guesses, client, directory->now_ms);
	else
		guesses_login(&guesses, client, directory->now_ms);
	return write_guesses(directory, end->slot, end->role, &guesses);
}

static enum err count(struct directory *directory, const struct login_end *end,
                      struct request_record *record)
{
	struct slot_record slot;
	if (!slot_pin(&slot, end->role))
		return ERR_OK;

	enum err err = slot_find(directory, end->slot, 0, &slot, record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	return (directory->level < LOGINS_LEVEL ? count_together : count_by_client)(directory, end,
	                                                                            &slot, record);
}

static enum err apply_login_failed(struct directory *directory, const Craton__Event *event,
                                   struct request_record *record)
{
	const Craton__LoginFailed *change = event->login_failed;
	return count(directory,
	             &(struct login_end){ change->slot, change->role, change->generation,
	                                  &change->client, true },
	             record);
}

static enum err apply_login_succeeded(struct directory *directory, const Craton__Event *event,
                                      struct request_record *record)
{
	const Craton__LoginSucceeded *change = event->login_succeeded;
	return count(directory,
	             &(struct login_end){ change->slot, change->role, change->generation,
	                                  &change->client, false },
	             record);
}

/* These two events append no audit record. The nodes count logins for the audit trail as they count
 * the uses of keys (node/usage). */
const struct event_kind event_login_failed = { apply_login_failed, NULL, NULL, EVENT_MAY_REVOKE };
const struct event_kind event_login_succeeded = { apply_login_succeeded, NULL, NULL,
	                                          EVENT_REVOKES_NOTHING };

/* Limits how often an administrator other than root may lift a slot's PIN lockouts, if members
 * offer resident keys (keys in their own tokens) to that slot. A second unlock within a day gets
 * OUTCOME_NEEDS_ROOT. Without this limit, the administrator could try any number of PINs. One
 * unlock a day adds about as many guesses as a day of waiting out the lockouts allows anyway. */
static enum err limit_unlocks(struct directory *directory, const Craton__Event *event,
                              const struct slot_record *slot, struct request_record *record)
{
	bool is_restricted;
	enum err err = holdings_judge_sender(directory, event, slot, &is_restricted);
	if (err != ERR_OK || !is_restricted)
		return err;

	struct setting_name name = setting_name_member(SETTING_UNLOCKED, slot->slot);
	uint64_t last_ms, now_ms = (uint64_t)directory->state.time_ms;
	err = setting_read_numbers(&directory->writer, name.text, &last_ms, 1);
	if (err != ERR_OK)
		return err;

	uint64_t distance_ms = now_ms > last_ms ? now_ms - last_ms : last_ms - now_ms;
	if (last_ms && distance_ms < QUANTITY_DAY_MS) {
		record->outcome = OUTCOME_NEEDS_ROOT;
		return ERR_OK;
	}
	return table_setting_write_numbers(directory, name.text, &now_ms, 1);
}

static enum err apply_slot_unlocked(struct directory *directory, const Craton__Event *event,
                                    struct request_record *record)
{
	struct slot_record slot;
	enum err err = slot_find(directory, event->slot_unlocked->slot, 0, &slot, record);
	if (record->outcome == OUTCOME_DONE)
		err = limit_unlocks(directory, event, &slot, record);
	if (err != ERR_OK || record->outcome != OUTCOME_DONE)
		return err;

	err = table_guesses_unlock(directory, slot.slot, CRATON__ROLE__ROLE_USER);
	return err == ERR_OK ? table_guesses_unlock(directory, slot.slot, CRATON__ROLE__ROLE_SO)
	                     : err;
}

static enum err record_unlock(struct event_record *record, const Craton__Event *event)
{
	(void)event;
	return audit_record_slot(record, "slot.unlock");
}

const struct event_kind event_slot_unlocked = { apply_slot_unlocked, NULL, record_unlock,
	                                        EVENT_MAY_REVOKE };

static enum err apply_slot_logged_out(struct directory *directory, const Craton__Event *event,
                                      struct request_record *record)
{
	struct slot_record slot;
	enum err err = slot_find(directory, event->slot_logged_out->slot, 0, &slot, record);
	if (record->outcome != OUTCOME_DONE)
		return err;

	slot_end_logins(directory, &slot);
	return table_slot_change(directory, &slot, NULL);
}

static enum err record_logout(struct event_record *record, const Craton__Event *event)
{
	(void)event;
	return audit_record_slot(record, "slot.logout");
}

const struct event_kind event_slot_logged_out = { apply_slot_logged_out, NULL, record_logout,
	                                          EVENT_MAY_REVOKE };
