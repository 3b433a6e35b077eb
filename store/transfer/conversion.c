/* Converts the slots and the settings to a new domain, that is, to new keys under which the cluster
 * seals its objects and checks PINs. It also writes the audit records. sealed_walk.c converts the
 * objects.
 *
 * Pending requests for approval and invitations of members can permit handing out the domain keys,
 * but need no step here. The conversion restarts the cluster from one node, as a recovery does.
 * That ends all such requests, and removes all other members, including the invited ones. */
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/messages/bytes.h"
#include "store/cluster/backup_mark.h"
#include "store/parts.h"
#include "store/slot/pending_pin.h"
#include "store/transfer/audit_heads.h"
#include "store/transfer/conversion_private.h"
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

static const char *const fate_names[] = {
	[PIN_FATE_LEFT] = "left",
	[PIN_FATE_KEPT] = "kept",
	[PIN_FATE_REPLACED] = "replaced",
};

struct conversion_run {
	struct directory *directory;
	const struct refounding *refounding;
	const struct conversion *conversion;
	struct complaint *complaint;

	/* The facts that the conversion's audit record reports. */
	struct former_domain former;
	uint64_t object_count;
	uint64_t pin_counts[COUNT(fate_names)];
};

/* ---- slots */

/* Converts one PIN of a slot to the new domain keys. The PIN gets a new verifier (salt and MAC), or
 * is left unusable until it is set again. Appends to `detail` whether the PIN was kept, replaced or
 * left. Its lockouts are lifted unless it keeps its value. */
static enum err convert_slot_pin(struct conversion_run *run, const struct slot_record *old,
                                 Craton__Role role, struct pin_record *pin,
                                 struct audit_detail *detail)
{
	if (!pin->is_set) {
		audit_detail_add(detail, "none");
		return ERR_OK;
	}

	struct converted_pin converted = { .fate = PIN_FATE_LEFT };
	enum err err = run->conversion->convert_pin(run->conversion->context, old, role, &converted,
	                                            run->complaint);
	if (err != ERR_OK)
		return err;

	pin_make_pending(pin);
	if (converted.fate != PIN_FATE_LEFT) {
		memcpy(pin->salt, converted.verifier.salt, sizeof pin->salt);
		memcpy(pin->mac, converted.verifier.mac, sizeof pin->mac);
	}

	run->pin_counts[converted.fate]++;
	audit_detail_add(detail, "%s", fate_names[converted.fate]);
	if (converted.fate == PIN_FATE_KEPT)
		return ERR_OK;
	return table_guesses_unlock(run->directory, old->slot, role);
}

static enum err convert_slot_pins(struct conversion_run *run, struct slot_record *slot)
{
	const struct slot_record old = *slot;
	struct audit_detail detail;
	audit_detail_begin(&detail);

	audit_detail_add(&detail, "so=");
	enum err err = convert_slot_pin(run, &old, CRATON__ROLE__ROLE_SO, &slot->so, &detail);
	audit_detail_add(&detail, " user=");
	if (err == ERR_OK)
		err = convert_slot_pin(run, &old, CRATON__ROLE__ROLE_USER, &slot->user, &detail);
	if (err != ERR_OK)
		return err;
	slot->generation++;

	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	record.action = wire_text("domain.pins");
	record.slot = slot->slot;
	record.label = slot->label;
	record.detail = detail.text;
	return audit_append_for_caller(run->directory, run->refounding, &record);
}

/* Converts the PINs of an existing slot, and counts its bytes for the quota again. Objects may be
 * larger once they are sealed (wrapped) under the new domain keys. So the slot can end up above its
 * quota, but it keeps all its objects. */
static enum err convert_live_slot(struct conversion_run *run, uint32_t id)
{
	struct slot_record slot;
	enum err err = table_slot_read(run->directory, id, &slot);
	if (err == ERR_OK)
		err = convert_slot_pins(run, &slot);
	if (err == ERR_OK)
		err = quota_recount(run->directory, &slot);
	if (err == ERR_OK)
		err = table_slot_change(run->directory, &slot, NULL);
	return err;
}

/* Converts all existing slots. directory_slots does not see the changes of this transaction, so
 * only the ids are taken from its list, and each slot is read again. */
static enum err convert_live_slots(struct conversion_run *run)
{
	struct slot_record *slots = NULL;
	size_t count = 0;

	enum err err = directory_slots(run->directory, &slots, &count);
	for (size_t i = 0; err == ERR_OK && i < count; i++)
		err = convert_live_slot(run, slots[i].slot);

	free(slots);
	return err;
}

/* ---- settings */

/* Deletes the record of a member's token, because it holds sample keys that are sealed under the
 * old domain. Each node publishes a new record. */
static enum err remove_token_record(void *directory, const char *name, const struct bytes *value)
{
	(void)value;
	return table_setting_remove(directory, name);
}

static enum err mark_spare_unenrolled(void *directory, const char *name, const struct bytes *value)
{
	/* An empty value stands for a spare that was removed. */
	if (!value->size)
		return ERR_OK;

	Craton__SpareToken *spare = craton__spare_token__unpack(NULL, value->size, value->data);
	if (!spare)
		return ERR_NO_MEMORY;

	spare->needs_enrolment = true;
	spare->passed_ms = 0;
	enum err err = table_setting_write_message(directory, name, &spare->base);
	craton__spare_token__free_unpacked(spare, NULL);
	return err;
}

/* Removes the records of the members' tokens, and marks the spare tokens as lacking the new domain
 * keys. The settings are listed through a reader's connection, so that the writes made here do not
 * disturb the listing. */
static enum err convert_token_settings(struct directory *directory)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = settings_visit(reader, SETTING_TOKEN, remove_token_record, directory);
	if (err == ERR_OK)
		err = settings_visit(reader, SETTING_SPARE, mark_spare_unenrolled, directory);
	readers_return(directory->readers, reader);
	return err;
}

static enum err read_old_domain(struct conversion_run *run)
{
	struct buf id;
	buf_init(&id, SETTING_SIZE_MAX);

	enum err err = setting_read(&run->directory->writer, SETTING_DOMAIN, &id);
	if (err == ERR_OK && id.size == SHA256_SIZE)
		memcpy(run->former.id, id.data, SHA256_SIZE);
	else if (err == ERR_OK || err == ERR_NOT_FOUND)
		err = complain(run->complaint, ERR_REFUSED,
		               "this node's state names no domain; use a node that has served");

	buf_finish(&id);
	return err;
}

/* Refuses a conversion to domain keys that the cluster uses now or has used before. The keys would
 * then also be on the list of former domains, and `cratond domain retire` could remove them while
 * they are in use. */
static enum err refuse_used_domain(struct conversion_run *run)
{
	const uint8_t *id = run->conversion->domain;
	struct former_domains domains;
	enum err err = directory_former_domains(run->directory, &domains);
	bool is_used = memcmp(id, run->former.id, SHA256_SIZE) == 0 ||
	               former_domains_find(&domains, id);
	former_domains_finish(&domains);

	if (is_used)
		return complain(run->complaint, ERR_REFUSED,
		                "the cluster has used these domain keys before; make new ones");
	return err;
}

static enum err switch_domain_setting(struct conversion_run *run)
{
	struct directory_place last = directory_last_place(run->directory);
	run->former = (struct former_domain){ .replaced_ms = run->refounding->now_ms,
		                              .era = last.era,
		                              .term = run->conversion->term,
		                              .index = last.index,
		                              .next_era = run->refounding->era };

	enum err err = read_old_domain(run);
	if (err == ERR_OK)
		err = refuse_used_domain(run);
	if (err == ERR_OK)
		err = table_former_domain_add(run->directory, &run->former);
	if (err == ERR_OK)
		err = table_setting_write(run->directory, SETTING_DOMAIN,
		                          &(struct bytes){ run->conversion->domain, SHA256_SIZE });
	return err;
}

/* ---- the whole conversion */

static enum err record_domain_change(const struct conversion_run *run)
{
	struct audit_detail detail;
	audit_detail_begin(&detail);
	audit_detail_add_hex(&detail, "old=", run->former.id, SHA256_SIZE);
	audit_detail_add_hex(&detail, " new=", run->conversion->domain, SHA256_SIZE);
	audit_detail_add(&detail, " objects=%" PRIu64, run->object_count);
	for (size_t i = 0; i < COUNT(fate_names); i++)
		audit_detail_add(&detail, " pins-%s=%" PRIu64, fate_names[i], run->pin_counts[i]);

	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	record.action = wire_text("domain.replace");
	record.detail = detail.text;
	return audit_append_for_caller(run->directory, run->refounding, &record);
}

enum err conversion_write_all(struct directory *directory, const struct refounding *refounding,
                              struct complaint *complaint)
{
	struct conversion_run run = { .directory = directory,
		                      .refounding = refounding,
		                      .conversion = refounding->conversion,
		                      .complaint = complaint };

	enum err err = switch_domain_setting(&run);
	if (err == ERR_OK)
		err = conversion_replace_seals(directory, run.conversion, &run.object_count,
		                               complaint);
	if (err == ERR_OK)
		err = convert_live_slots(&run);
	if (err == ERR_OK)
		err = table_carried_remove_all(directory, 0);
	if (err == ERR_OK)
		err = convert_token_settings(directory);
	if (err == ERR_OK)
		err = backup_mark_forget_backups(directory);
	if (err == ERR_OK)
		err = record_domain_change(&run);
	return err;
}

/* Rewrites the directory's file, so that no key that is wrapped under the old domain keys stays in
 * its free space. It takes a snapshot, which has only the present rows, and installs that snapshot,
 * which overwrites every page. A checkpoint comes first, so that SQLite can reuse its write-ahead
 * log. That log would otherwise grow to hold the directory twice. */
enum err conversion_rebuild_file(struct directory *directory)
{
	struct path copy = path_format("%s.rebuilt", directory->path);
	uint64_t index = 0;

	enum err err = checkpoint_move_all(directory->checkpoint, &directory->writer);
	if (err == ERR_OK)
		err = directory_snapshot(directory, copy.text, &index);
	if (err == ERR_OK)
		err = directory_restore(directory, copy.text, index);

	unlink(copy.text);
	return err;
}
