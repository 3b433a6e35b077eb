#include "store/transfer/refounding.h"
#include "common/base/log/log.h"
#include "store/cluster/backup_mark.h"
#include "store/cluster/certificates.h"
#include "store/cluster/cluster_setting.h"
#include "store/object/destroyed_private.h"
#include "store/cluster/members.h"
#include "store/parts.h"
#include "store/object/retention.h"
#include "store/transfer/audit_heads.h"
#include "store/transfer/conversion_private.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ERA_TEXT_SIZE 21

/* The assumed greatest number of log entries that were lost after the last known one. */
#define LOST_ENTRIES_MAX (UINT64_C(1) << 32)

/* ------------------------------------------------------------------ the era */

static uint64_t later(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* Chooses the era, the log index at which the cluster continues after a restore or recovery. It
 * must be above every log index that was ever used. The time in microseconds normally is, because a
 * cluster makes fewer than a million changes a second. If that time is not above the last known
 * index, the era is that index plus LOST_ENTRIES_MAX instead, to skip the entries that were lost.
 * The time in milliseconds is then added too, so that a second restore of the same backup begins
 * above the log of the first. */
void refounding_begin(struct refounding *out, const struct directory_place *last, int64_t now_us)
{
	uint64_t known = later(last->era, last->index), now = now_us > 0 ? (uint64_t)now_us : 0;
	uint64_t era = now > known ? now : known + LOST_ENTRIES_MAX + now / 1000;
	*out = (struct refounding){ .era = era, .now_ms = (int64_t)(now / 1000) };
}

struct directory_place directory_last_place(const struct directory *directory)
{
	return (struct directory_place){ atomic_load(&directory->open_era),
		                         directory->state.applied, directory->state.time_ms };
}

/* ------------------------------------------------------------------ the new era's members */

static uint64_t next_id(const struct members *members, const struct refounding *refounding)
{
	uint64_t last = 0;
	for (size_t i = 0; i < members->count; i++)
		last = later(last, members->list[i]->member->id);
	for (size_t i = 0; i < refounding->other_count; i++)
		last = later(last, refounding->others[i]->id);
	return last + 1;
}

static enum err remove_member(struct directory *directory, const Craton__Member *member,
                              uint64_t self, uint64_t index)
{
	Craton__Member removed = *member;
	if (member->id == self || !member->id)
		return ERR_OK;

	removed.stage = CRATON__MEMBER_STAGE__MEMBER_REMOVED;
	return table_member_write(directory, &removed, index);
}

static enum err remove_others(struct directory *directory, const struct members *members,
                              const struct refounding *refounding, uint64_t self)
{
	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < refounding->other_count; i++)
		if (!members_find_id(members, refounding->others[i]->id))
			err = remove_member(directory, refounding->others[i], self,
			                    refounding->era);

	for (size_t i = 0; err == ERR_OK && i < members->count; i++)
		if (!member_is_removed(members->list[i]->member))
			err = remove_member(directory, members->list[i]->member, self,
			                    refounding->era);
	return err;
}

static enum err write_members(struct directory *directory, const struct members *members,
                              const struct refounding *refounding, uint64_t *id)
{
	Craton__Member self = *refounding->self;
	*id = self.id = self.id ? self.id : next_id(members, refounding);
	self.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	self.learner = false;

	/* If this node joined to replace a member, its record holds the approval for giving it the
	 * domain keys. That approval was for the old keys, so drop it when the cluster is converted
	 * to new ones. */
	if (refounding->conversion)
		self.replacement = NULL;

	enum err err = remove_others(directory, members, refounding, self.id);

	/* After a restore, delete the list of resident keys (keys in its own tokens) that this
	 * member has published. The backup may be restored on a host with other tokens than the
	 * member had. */
	if (err == ERR_OK && refounding->backup_ms)
		err = table_setting_remove(directory,
		                           setting_name_member(SETTING_HOLDINGS, self.id).text);

	return err == ERR_OK ? table_member_write(directory, &self, refounding->era) : err;
}

static enum err admit_certificate(struct directory *directory, const struct refounding *refounding)
{
	const Craton__CertificateInfo *entry = refounding->certificate;
	struct key_forms forms = certificate_get_forms(entry);
	Craton__Revocation revocation;

	enum err err = certificates_judge_key(&directory->writer, entry->identity, &forms,
	                                      &revocation);
	if (err != ERR_OK || revocation != CRATON__REVOCATION__REVOKED_IDENTITY)
		return err;

	/* An event without an actor counts as root's. */
	const Craton__Event event = CRATON__EVENT__INIT;
	struct request_record result = { .index = refounding->era };
	err = certificates_record(directory, &event, entry, &result);
	if (err != ERR_OK || result.outcome != OUTCOME_DONE)
		return err;

	char action[] = "certificate.record";
	struct audit_detail detail;
	audit_detail_begin(&detail);
	audit_detail_add_hex(&detail, "key=", entry->key.data, entry->key.len);

	Craton__AuditRecord record = CRATON__AUDIT_RECORD__INIT;
	record.action = action;
	record.label = entry->identity;
	record.detail = detail.text;
	return audit_append_for_caller(directory, refounding, &record);
}

/* ------------------------------------------------------------------ the whole transaction */

static enum err write_setting(struct directory *directory, const char *name, const void *value,
                              size_t size)
{
	return table_setting_write(directory, name, &(struct bytes){ value, size });
}

/* Raises the cluster's format level to the highest that this program knows. That is safe, because
 * this node is now the only member. */
static enum err open_gate(struct directory *directory)
{
	char level[ERA_TEXT_SIZE];
	struct request_record ignored = { .index = 0 };
	int size = snprintf(level, sizeof level, "%u", LEVEL_KNOWN);
	return apply_level(directory, &(struct bytes){ level, (size_t)size }, &ignored);
}

static enum err write_decimal(struct directory *directory, const char *name, uint64_t value)
{
	char text[ERA_TEXT_SIZE];
	int size = snprintf(text, sizeof text, "%llu", (unsigned long long)value);
	return write_setting(directory, name, text, (size_t)size);
}

/* Ends all logins. A login ticket is valid only while it matches a login counter of its slot, so
 * each counter is set to `era`, the log index at which the cluster restarts. No ticket can have
 * that value, because all other changes of a counter skip it (era_next_number). */
static enum err end_logins(struct directory *directory, uint64_t era)
{
	struct slot_record *slots = NULL;
	size_t count = 0;
	enum err err = directory_slots(directory, &slots, &count);
	for (size_t i = 0; err == ERR_OK && i < count; i++) {
		slots[i].so_logins = slots[i].user_logins = era;
		err = table_slot_change(directory, &slots[i], NULL);
	}
	free(slots);
	return err;
}

static enum err write_times(struct directory *directory, const struct refounding *refounding)
{
	int64_t backup_ms = refounding->backup_ms < refounding->now_ms ? refounding->backup_ms
	                                                               : refounding->now_ms;
	enum err err = directory->state.time_ms > refounding->now_ms
	                       ? retention_advance(directory, refounding->now_ms)
	                       : ERR_OK;
	return err == ERR_OK && backup_ms > 0
	               ? write_decimal(directory, SETTING_BACKUP, (uint64_t)backup_ms)
	               : err;
}

static enum err outdate_check(void *directory, const char *name, const struct bytes *value)
{
	/* An empty value stands for a spare that was removed. */
	if (!value->size)
		return ERR_OK;

	Craton__SpareToken *spare = craton__spare_token__unpack(NULL, value->size, value->data);
	if (!spare)
		return ERR_NO_MEMORY;

	spare->is_check_outdated = spare->passed_ms != 0;
	enum err err = table_setting_write_message(directory, name, &spare->base);
	craton__spare_token__free_unpacked(spare, NULL);
	return err;
}

/* Marks the last check of each spare token as outdated. The restored directory shows an earlier
 * time, and the token may have lost its domain keys since then. The settings are listed through a
 * reader's connection, so that the writes made here do not disturb the listing. */
static enum err outdate_spare_checks(struct directory *directory)
{
	struct database *reader = NULL;
	enum err err = readers_borrow(directory->readers, &reader);
	if (err == ERR_OK)
		err = settings_visit(reader, SETTING_SPARE, outdate_check, directory);
	readers_return(directory->readers, reader);
	return err;
}

/* Turns the directory into that of a separate cluster, a copy of the original with the new id
 * `cluster`. Approvals are switched off. A copy usually has its own certificate authority, so it
 * would not accept the approvers' certificates, and no approver could vote. */
static enum err write_copy(struct directory *directory, const struct id *cluster)
{
	enum err err = write_setting(directory, SETTING_CLUSTER, cluster->bytes, ID_SIZE);
	if (err == ERR_OK)
		err = write_setting(directory, SETTING_COPY, cluster->bytes, ID_SIZE);
	if (err == ERR_OK)
		err = table_setting_remove(directory, cluster_settings[SETTING_APPROVALS].name);
	return err;
}

static enum err write_all(struct directory *directory, const struct members *members,
                          const struct refounding *refounding, uint64_t *id,
                          struct complaint *reason)
{
	enum err err = database_do(&directory->writer, BEGIN_WRITE);
	directory->in_batch = err == ERR_OK;
	directory->index = refounding->era;
	directory->now_ms = refounding->now_ms;

	if (err == ERR_OK)
		err = open_gate(directory);
	if (err == ERR_OK && refounding->backup_ms)
		err = backup_mark_note_restore(directory);
	if (err == ERR_OK)
		err = write_decimal(directory, SETTING_ERA, refounding->era);
	if (err == ERR_OK)
		err = table_setting_remove(directory, SETTING_SUPERSEDED);

	if (err == ERR_OK)
		err = write_times(directory, refounding);
	if (err == ERR_OK)
		err = grace_restart(directory);
	if (err == ERR_OK && (refounding->ends_logins || refounding->conversion))
		err = end_logins(directory, refounding->era);
	if (err == ERR_OK && refounding->cluster)
		err = write_copy(directory, refounding->cluster);
	if (err == ERR_OK && !refounding->conversion)
		err = outdate_spare_checks(directory);

	if (err == ERR_OK)
		err = write_members(directory, members, refounding, id);
	if (err == ERR_OK)
		err = audit_record_era(directory, refounding);
	if (err == ERR_OK && refounding->certificate)
		err = admit_certificate(directory, refounding);
	if (err == ERR_OK && refounding->conversion)
		err = conversion_write_all(directory, refounding, reason);
	return err == ERR_OK ? directory_flush(directory, refounding->era) : err;
}

enum err directory_refound(struct directory *directory, const struct refounding *refounding,
                           uint64_t *id, struct complaint *complaint)
{
	struct members members;
	if (!member_is_well_formed(refounding->self))
		return complain(complaint, ERR_CONFIG,
		                "this node's name or address is not valid for a member; check "
		                "[node] name and --address");
	if (refounding->era <= directory->state.applied)
		return complain(complaint, ERR_CONFIG, "%s has applied entries up to %llu already",
		                directory->path, (unsigned long long)directory->state.applied);

	struct complaint reason = { "" };
	enum err err = members_read(directory, &members);
	if (err == ERR_OK) {
		err = write_all(directory, &members, refounding, id, &reason);
		members_finish(&members);
	}
	if (err == ERR_OK)
		err = directory_take_era(directory);
	if (err == ERR_OK && refounding->conversion)
		err = conversion_rebuild_file(directory);

	if (err != ERR_OK && *reason.text)
		return complain(complaint, err, "%s", reason.text);
	return err == ERR_OK ? err
	                     : complain(complaint, err, "%s can't be written (%s)", directory->path,
	                                err_name(err));
}
