#include "common/base/state/state_folder.h"
#include "common/base/terminal/advice.h"
#include "common/base/file.h"
#include "common/base/state/state_access.h"
#include "common/base/state/state_next.h"
#include "common/base/state/state_record.h"
#include "common/base/write/overwrite.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define NODE_FILE "node"
#define MEMBER_FILE "member" /* the id that the cluster gave to a node that joined */
#define STATE_FILE "state"
#define LOCK_FILE "node.lock"
#define NODE_TEXT_SIZE 192

static const char *const directory_files[] = { "directory.db", "directory.db-wal",
	                                       "directory.db-shm", NULL };
static const char *const log_files[] = { "log.db", "log.db-wal", "watermark", NULL };

enum err complain_of_damage(struct complaint *complaint, const char *file, const char *format, ...)
{
	char what[400];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(what, sizeof what, format, arguments);
	va_end(arguments);
	return complain(complaint, ERR_DAMAGED, "%s: %s. " ADVICE_DAMAGED_FOLDER, file, what);
}

const char *state_folder_advise(int error)
{
	return error == EIO ? ". Mend the disk, or " ADVICE_REPLACE_NODE : "";
}

void complaint_drop_folder_advice(struct complaint *complaint)
{
	/* A long complaint may end in the middle of the advice. */
	char *advice = strstr(complaint->text, ". " ADVICE_CANNOT_START);
	if (advice)
		*advice = '\0';
}

/* ------------------------------------------------------------------ files */

static bool has_file(const char *folder, const char *name)
{
	return path_exists(state_next_find_file(folder, name));
}

/* The first of `names` that is there, or NULL. */
static const char *find_file(const char *folder, const char *const *names)
{
	while (*names && !has_file(folder, *names))
		names++;
	return *names;
}

static enum err remove_files(const char *folder, const char *const *names,
                             struct complaint *complaint)
{
	for (; *names; names++)
		if (unlink(path_format("%s/%s", folder, *names).text) != 0 && errno != ENOENT)
			return complain(complaint, ERR_IO, "%s/%s: cannot remove: %s", folder,
			                *names, strerror(errno));
	return ERR_OK;
}

static enum err write_file(const char *folder, const char *name, const char *text,
                           struct complaint *complaint)
{
	enum err err = file_write(path_format("%s/%s", folder, name).text, text, strlen(text),
	                          0600);
	if (err != ERR_OK)
		complaint_set(complaint, "%s/%s: cannot write: %s", folder, name,
		              file_strerror(errno));
	return err;
}

/* Whole, or its beginning if it is longer than out->size_max. ERR_NOT_FOUND without a complaint. */
static enum err read_file(const char *folder, const char *name, struct buf *out,
                          struct complaint *complaint)
{
	enum err err = file_read(state_next_find_file(folder, name).text, out);
	if (err == ERR_TOO_BIG)
		err = ERR_OK;
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		complaint_set(complaint, "%s/%s: cannot read: %s%s", folder, name, strerror(errno),
		              state_folder_advise(errno));
	return err;
}

/* ------------------------------------------------------------------ the lock */

/* The lock file names the process that has it, but may still be empty. */
static enum err complain_of_lock(const struct state_folder *folder, struct complaint *complaint)
{
	char pid[32] = "";
	ssize_t size = pread(folder->lock, pid, sizeof pid - 1, 0);
	pid[size > 0 ? strcspn(pid, "\n") : 0] = '\0';
	return complain(complaint, ERR_BUSY,
	                "%s: another process%s%s is using this state folder; stop that cratond "
	                "first, or give this node a folder of its own ([node] state)",
	                folder->path, *pid ? ", pid " : "", pid);
}

static enum err take_lock(struct state_folder *folder, struct complaint *complaint)
{
	struct path path = path_join(folder->path, LOCK_FILE);
	folder->lock = open(path.text, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (folder->lock < 0)
		return complain(complaint, ERR_IO, "%s: cannot open: %s", path.text,
		                strerror(errno));
	if (flock(folder->lock, LOCK_EX | LOCK_NB) != 0)
		return complain_of_lock(folder, complaint);
	if (!file_write_pid(folder->lock))
		return complain(complaint, ERR_IO, "%s: cannot write: %s", path.text,
		                strerror(errno));
	return ERR_OK;
}

enum err state_folder_lock(const char *path, struct state_folder **out, struct complaint *complaint)
{
	struct state_folder *folder = calloc(1, sizeof *folder);
	*out = NULL;
	if (!folder || !(folder->path = strdup(path))) {
		free(folder);
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	}
	folder->lock = -1;
	enum err err = file_make_folder(path, 0700);
	if (err != ERR_OK)
		complaint_set(complaint, "%s: cannot make the state folder: %s", path,
		              file_strerror(errno));
	if (err == ERR_OK)
		err = state_access_check(path, true, complaint);
	if (err == ERR_OK)
		err = take_lock(folder, complaint);
	if (err == ERR_OK)
		err = state_next_finish(path, complaint);
	if (err != ERR_OK) {
		state_folder_unlock(folder);
		return err;
	}
	file_sweep(path);
	*out = folder;
	return ERR_OK;
}

void state_folder_unlock(struct state_folder *folder)
{
	if (!folder)
		return;
	if (folder->lock >= 0)
		close(folder->lock);
	free(folder->path);
	free(folder);
}

/* ------------------------------------------------------------------ the owner */

/* The files `node` and `member`, which begin with their names. */
static void node_text(char text[NODE_TEXT_SIZE], const char *file, uint64_t id, const char *name)
{
	snprintf(text, NODE_TEXT_SIZE, "craton %s id=%" PRIu64 " name=%s\n", file, id, name);
}

static enum err write_node_file(const char *folder, const char *file, uint64_t id, const char *name,
                                struct complaint *complaint)
{
	char text[NODE_TEXT_SIZE];
	node_text(text, file, id, name);
	return write_file(folder, file, text, complaint);
}

static enum err complain_of_owner(struct complaint *complaint, const char *folder, const char *file,
                                  const char *owner, int size)
{
	return complain(complaint, ERR_CONFIG,
	                "%s/%s: this is the state of another node (%.*s); name the right folder in "
	                "[node] state, or set the id and name it was made for. If the settings "
	                "are unchanged, this file or the file " MEMBER_FILE
	                " is damaged: correct it as damage.md says, or keep the folder "
	                "and " ADVICE_REPLACE_NODE,
	                folder, file, size, owner);
}

/* ERR_NOT_FOUND: no node has claimed the folder. */
static enum err check_node_file(const char *folder, uint64_t id, const char *name,
                                struct complaint *complaint)
{
	struct buf text;
	char expected[NODE_TEXT_SIZE];
	node_text(expected, NODE_FILE, id, name);
	buf_init(&text, sizeof expected);
	enum err err = read_file(folder, NODE_FILE, &text, complaint);
	if (err == ERR_OK &&
	    (text.size != strlen(expected) || memcmp(text.data, expected, text.size) != 0))
		err = complain_of_owner(complaint, folder, NODE_FILE, (const char *)text.data,
		                        text.size ? (int)text.size - 1 : 0);
	buf_finish(&text);
	return err;
}

/* A node that has met no other one with this secret has promised nothing: `acquaintances` is
 * written before the first message. */
static enum err complain_of_secret(const char *folder, struct complaint *complaint)
{
	return complain(complaint, ERR_CONFIG,
	                "%s/" STATE_FILE ": this folder was made with another cluster secret than "
	                "the one that is set now; nothing in it is "
	                "damaged. Set the secret that it was made with in [raft] secret_file, or "
	                "the right folder in [node] state%s",
	                folder,
	                has_file(folder, "acquaintances")
	                        ? ""
	                        : ". If the earlier secret was a mistake, no other node has "
	                          "accepted this one: unless "
	                          "it is a cluster by itself, its folder may be emptied");
}

static enum err complain_of_missing(const char *folder, const char *file, const char *present,
                                    struct complaint *complaint)
{
	return complain_of_damage(complaint, path_join(folder, file).text,
	                          "missing, although %s is there", present);
}

static enum err judge_state(const char *folder, uint64_t node, enum err err,
                            const struct state_record *record, struct complaint *complaint)
{
	char id[32];
	if (err == ERR_MALFORMED)
		return complain_of_damage(complaint, path_join(folder, STATE_FILE).text,
		                          "its contents were altered");
	if (record->node != node)
		return complain_of_owner(complaint, folder, STATE_FILE, id,
		                         snprintf(id, sizeof id, "id=%" PRIu64, record->node));
	return err == ERR_REFUSED ? complain_of_secret(folder, complaint) : err;
}

/* ERR_NOT_FOUND: the creation of the log has not begun. */
static enum err read_state(const char *folder, const struct state_owner *owner,
                           struct state_record *out, struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, STATE_RECORD_SIZE_MAX);
	enum err err = read_file(folder, STATE_FILE, &text, complaint);
	if (err == ERR_OK)
		err = judge_state(folder, owner->id, state_record_decode(&text, owner->secret, out),
		                  out, complaint);
	buf_finish(&text);
	return err;
}

enum err state_folder_compare(const struct state_folder *folder, const struct state_owner *owner,
                              struct complaint *complaint)
{
	struct state_record record;
	enum err err = check_node_file(folder->path, owner->id, owner->name, complaint);
	return err == ERR_OK ? read_state(folder->path, owner, &record, complaint) : err;
}

/* ------------------------------------------------------------------ the steps of a first start */

static enum err write_state(const char *folder, const struct state_owner *owner,
                            struct id incarnation, bool is_complete, struct complaint *complaint)
{
	char text[STATE_RECORD_SIZE_MAX];
	struct state_record record = { is_complete, owner->id, incarnation };
	state_record_encode(&record, owner->secret, text);
	return write_file(folder, STATE_FILE, text, complaint);
}

static enum err begin_directory(struct state_folder *folder, struct complaint *complaint)
{
	const char *present = has_file(folder->path, STATE_FILE)
	                              ? STATE_FILE
	                              : find_file(folder->path, log_files);
	if (present)
		return complain_of_missing(folder->path, NODE_FILE, present, complaint);
	folder->step = STATE_FOLDER_EMPTY;
	return remove_files(folder->path, directory_files, complaint);
}

static enum err begin_log(struct state_folder *folder, struct complaint *complaint)
{
	folder->step = STATE_FOLDER_CLAIMED;
	folder->incarnation = id_random();
	enum err err = remove_files(folder->path, log_files, complaint);
	return err == ERR_OK ? write_state(folder->path, &folder->owner, folder->incarnation, false,
	                                   complaint)
	                     : err;
}

enum err state_folder_identify(struct state_folder *folder, const struct state_owner *owner,
                               struct complaint *complaint)
{
	struct state_record record = { .node = 0 };
	folder->owner = *owner;
	enum err err = check_node_file(folder->path, owner->id, owner->name, complaint);
	if (err == ERR_NOT_FOUND)
		return begin_directory(folder, complaint);
	if (err == ERR_OK)
		err = read_state(folder->path, owner, &record, complaint);
	if (err == ERR_NOT_FOUND && find_file(folder->path, log_files))
		return complain_of_missing(folder->path, STATE_FILE,
		                           find_file(folder->path, log_files), complaint);
	if (err == ERR_NOT_FOUND || (err == ERR_OK && !record.is_complete))
		return begin_log(folder, complaint);
	folder->step = STATE_FOLDER_COMPLETE;
	folder->incarnation = record.incarnation;
	return err;
}

enum err state_folder_claim(struct state_folder *folder, struct complaint *complaint)
{
	enum err err = write_node_file(folder->path, NODE_FILE, folder->owner.id,
	                               folder->owner.name, complaint);
	return err == ERR_OK ? begin_log(folder, complaint) : err;
}

enum err state_folder_complete(struct state_folder *folder, struct complaint *complaint)
{
	enum err err = write_state(folder->path, &folder->owner, folder->incarnation, true,
	                           complaint);
	if (err == ERR_OK)
		folder->step = STATE_FOLDER_COMPLETE;
	return err;
}

enum err state_folder_own(const char *path, const struct state_owner *owner,
                          struct complaint *complaint)
{
	enum err err = write_node_file(path, NODE_FILE, owner->id, owner->name, complaint);
	if (err == ERR_OK)
		err = state_folder_give_id(path, owner->id, owner->name, complaint);
	return err == ERR_OK ? write_state(path, owner, id_random(), true, complaint) : err;
}

/* ------------------------------------------------------------------ without the lock */

bool state_folder_is_claimed(const char *path)
{
	return has_file(path, NODE_FILE);
}

enum err state_folder_check(const char *path, uint64_t id, const char *name,
                            struct complaint *complaint)
{
	if (access(path, F_OK) != 0 && errno == ENOENT)
		return ERR_NOT_FOUND;
	enum err err = state_access_check(path, false, complaint);
	if (err == ERR_OK)
		err = check_node_file(path, id, name, complaint);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

/* ------------------------------------------------------------------ ids */

/* 0 if the file is not there, or is of another node. */
static enum err read_id(const char *folder, const char *file, const char *name, uint64_t *id,
                        struct complaint *complaint)
{
	struct buf text;
	char expected[NODE_TEXT_SIZE];
	buf_init(&text, sizeof expected);
	enum err err = read_file(folder, file, &text, complaint);
	buf_add_u8(&text, 0);
	const char *at = err == ERR_OK && !text.failed ? strstr((const char *)text.data, " id=")
	                                               : NULL;
	*id = at ? strtoull(at + strlen(" id="), NULL, 10) : 0;
	node_text(expected, file, *id, name);
	if (*id && strcmp((const char *)text.data, expected) != 0)
		*id = 0;
	buf_finish(&text);
	return err == ERR_NOT_FOUND ? ERR_OK : err;
}

enum err state_folder_ids(const char *path, const char *name, struct state_ids *out,
                          struct complaint *complaint)
{
	enum err err = read_id(path, MEMBER_FILE, name, &out->given, complaint);
	return err == ERR_OK ? read_id(path, NODE_FILE, name, &out->owner, complaint) : err;
}

struct path state_folder_name_owner(const char *path)
{
	struct buf text;
	buf_init(&text, NODE_TEXT_SIZE);
	enum err err = read_file(path, NODE_FILE, &text, NULL);
	buf_add_u8(&text, 0);
	const char *field = err == ERR_OK && !text.failed
	                            ? strstr((const char *)text.data, " name=")
	                            : NULL;
	const char *name = field ? field + strlen(" name=") : "";
	struct path owner = path_format("%.*s", (int)strcspn(name, "\n"), name);
	buf_finish(&text);
	return owner;
}

enum err state_folder_give_id(const char *path, uint64_t id, const char *name,
                              struct complaint *complaint)
{
	return write_node_file(path, MEMBER_FILE, id, name, complaint);
}
