#include "node/backup/backup_write.h"
#include "backend/token/answer.h"
#include "backup/file.h"
#include "base/state/disk_budget.h"
#include "node/reconcile/member.h"
#include "node/health/health.h"
#include "node/message.h"
#include "node/node.h"
#include "store/transfer/transfer.h"
#include <errno.h>
#include <string.h>
#include <sys/statvfs.h>

#define LOOK_EVERY 4 /* records, of at most BACKUP_RECORD_MAX */

/* On a small disk the logs grow less. */
static uint64_t measure_room_left(const struct node *node)
{
	uint64_t bytes = 4 * disk_budget_measure_unit(node->config->state_folder);
	return bytes < BACKUP_ROOM_LEFT ? bytes : BACKUP_ROOM_LEFT;
}

static enum err check_room(int fd, uint64_t needed, struct complaint *complaint)
{
	struct statvfs about;
	if (fstatvfs(fd, &about) != 0)
		return complain(complaint, ERR_IO, "the state folder's disk: %s", strerror(errno));
	uint64_t room = (uint64_t)about.f_bavail * about.f_frsize;
	if (room >= needed)
		return ERR_OK;
	return complain(complaint, ERR_BUSY, "its disk is nearly full: %llu MiB are free, and the node needs %llu MiB for itself",
	                (unsigned long long)(room >> 20), (unsigned long long)(needed >> 20));
}

static enum err add_records(struct directory_export *export, const Craton__BackupHead *head, struct backup_writer *writer, int fd, uint64_t room_left,
                            backup_progress *progress, void *context, struct complaint *complaint)
{
	const Craton__BackupRecord *record;
	uint64_t written = 0;
	for (unsigned count = 0;; count++) {
		enum err err = count % LOOK_EVERY ? ERR_OK : check_room(fd, room_left, complaint);
		if (err == ERR_OK && count % LOOK_EVERY == 0 && !progress(context, head, written))
			err = ERR_CLOSED;
		if (err == ERR_OK)
			err = directory_export_next(export, &record, complaint);
		if (err != ERR_OK || !record)
			return err;
		err = backup_writer_add(writer, record, complaint);
		if (err != ERR_OK)
			return err;
		written += record->content_case == CRATON__BACKUP_RECORD__CONTENT_OBJECT;
	}
}

enum err backup_list_nodes(struct node *node, Craton__MemberListReply **out)
{
	struct membership_state state;
	enum err err = membership_look(node, &state);
	if (err != ERR_OK)
		return err;
	Craton__MemberListReply *list = *out = message_create(&craton__member_list_reply__descriptor);
	bool ok = list != NULL;
	for (size_t i = 0; ok && i < state.view.count; i++)
		ok = member_append(node, &state, state.view.nodes[i].id, list);
	membership_state_release(&state);
	return ok ? ERR_OK : ERR_NO_MEMORY;
}

/* The directory is read no longer than necessary: changes made during that time stay in its write-ahead log. */
static enum err write_records(struct node *node, int fd, uint32_t format_max, const Craton__MemberListReply *nodes, struct backup_writer **writer,
                              backup_progress *progress, void *context, struct complaint *complaint)
{
	struct directory_export *export = NULL;
	int64_t taken_ms = clock_wall_ms();
	enum err err = directory_export_begin(node->directory, &export, complaint);
	if (err != ERR_OK)
		return err;
	Craton__BackupHead head = *directory_export_head(export);
	head.format = head.level >= BACKUP_FORMAT_LEVEL && format_max >= BACKUP_FORMAT ? BACKUP_FORMAT : BACKUP_FORMAT_FIRST;
	head.version = (char *)(uintptr_t)CRATON_VERSION; /* protobuf-c's strings are not const; packing only reads them */
	head.node = (char *)(uintptr_t)node->config->name;
	head.taken_ms = taken_ms;
	head.time_ms = backup_head_changed_ms(&head);
	if (!head.n_members) {
		head.members = nodes->members;
		head.n_members = nodes->n_members;
	}
	err = backup_writer_begin(fd, "the backup", &head, writer, complaint);
	if (err == ERR_OK)
		err = add_records(export, &head, *writer, fd, measure_room_left(node), progress, context, complaint);
	directory_export_end(export);
	return err;
}

static enum err authenticate(struct node *node, const uint8_t hash[SHA256_SIZE], uint8_t mac[SHA256_SIZE], struct complaint *complaint)
{
	CK_RV rv = domain_mac(node->domain, BACKUP_PURPOSE, &(struct bytes){ hash, SHA256_SIZE }, 1, mac);
	if (rv == CKR_OK)
		return ERR_OK;
	health_tell(node->health);
	return complain(complaint, ERR_NOT_YET, "its token failed to authenticate the backup: %s", answer_describe(rv).text);
}

enum err backup_write(struct node *node, int fd, uint32_t format_max, const Craton__MemberListReply *nodes, backup_progress *progress, void *context,
                      struct complaint *complaint)
{
	struct backup_writer *writer = NULL;
	uint8_t hash[SHA256_SIZE], mac[SHA256_SIZE];
	enum err err = write_records(node, fd, format_max, nodes, &writer, progress, context, complaint);
	if (err == ERR_OK)
		err = backup_writer_close(writer, hash, complaint);
	if (err == ERR_OK)
		err = authenticate(node, hash, mac, complaint);
	if (err == ERR_OK)
		err = backup_writer_seal(writer, mac, complaint);
	backup_writer_destroy(writer);
	return err;
}
