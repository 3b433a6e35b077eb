#include "raft/snapshot/chunk.h"
#include "common/base/file.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "raft/snapshot/io.h"

struct snapshot_source {
	int fd;
	uint64_t size, offset;
	uint64_t leader_term;
	struct snapshot_meta meta;
	struct buf announcement; /* empty once it was sent */
	struct mac_check check;
	bool is_checked;
};

static enum err announce(struct snapshot_source *source, uint64_t leader_term)
{
	struct message install = { .kind = MESSAGE_INSTALL, .term = leader_term, .install = { .meta = &source->meta } };
	source->leader_term = leader_term;
	buf_reset(&source->announcement);
	return message_encode(&install, &source->announcement);
}

enum err snapshot_source_open(const char *path, const struct message *install, struct snapshot_source **out)
{
	struct snapshot_source *source = calloc(1, sizeof *source);
	struct stat about = { 0 };
	if (!source)
		return ERR_NO_MEMORY;
	buf_init(&source->announcement, MESSAGE_SIZE_MAX);
	source->meta = *install->install.meta;
	source->fd = open(path, O_RDONLY | O_CLOEXEC);
	enum err err = ERR_OK;
	if (source->fd < 0 || fstat(source->fd, &about) != 0)
		err = source->fd < 0 && errno == ENOENT ? ERR_NOT_FOUND : ERR_IO;
	source->size = (uint64_t)about.st_size;
	if (err == ERR_OK && (source->size > SNAPSHOT_FILE_MAX || source->size == 0))
		err = ERR_TOO_BIG;
	if (err == ERR_OK)
		err = announce(source, install->term);
	if (err == ERR_OK)
		*out = source;
	else
		snapshot_source_close(source);
	return err;
}

enum err snapshot_source_check(struct snapshot_source *source, const struct snapshots *snapshots)
{
	enum err err = source->is_checked ? ERR_OK : mac_check_step(&source->check, snapshots, source->fd, source->size);
	source->is_checked = err == ERR_OK;
	return err;
}

enum err snapshot_source_next(struct snapshot_source *source, struct buf *out, bool *is_last)
{
	uint64_t left = source->size - source->offset;
	size_t size = left < CHUNK_SIZE ? (size_t)left : CHUNK_SIZE;
	buf_reset(out);
	buf_add_u64(out, source->meta.index);
	buf_add_u64(out, source->meta.term);
	buf_add_u64(out, source->size);
	buf_add_u64(out, source->offset);
	buf_add_block(out, source->announcement.data, source->announcement.size);
	buf_reset(&source->announcement);
	buf_add_u32(out, (uint32_t)size);
	uint8_t *at = buf_extend(out, size);
	if (!at)
		return ERR_NO_MEMORY;
	source->offset += size;
	*is_last = source->offset == source->size;
	return read_all(source->fd, at, size) == ERR_OK ? ERR_OK : ERR_IO;
}

bool snapshot_source_is_fresh(const struct snapshot_source *source)
{
	return source->announcement.size > 0;
}

uint64_t snapshot_source_size(const struct snapshot_source *source)
{
	return source->size;
}

bool snapshot_source_resume(struct snapshot_source *source, const struct snapshot_source *by, const struct snapshot_place *place)
{
	if (place->index != source->meta.index || place->term != source->meta.term || place->size != source->size || place->offset >= source->size)
		return false;
	if (source->check.context && !source->is_checked) /* its connection ended during the check */
		return false;
	if (lseek(source->fd, (off_t)place->offset, SEEK_SET) < 0 || announce(source, by->leader_term) != ERR_OK)
		return false;
	source->offset = place->offset;
	return true;
}

void snapshot_source_close(struct snapshot_source *source)
{
	if (!source)
		return;
	if (source->fd >= 0)
		close(source->fd);
	mac_check_finish(&source->check);
	buf_finish(&source->announcement);
	free(source);
}

/* ------------------------------------------------------------------ receiving */

void snapshot_sink_init(struct snapshot_sink *sink, struct snapshots *snapshots)
{
	*sink = (struct snapshot_sink){ .snapshots = snapshots, .fd = -1 };
}

void snapshot_sink_finish(struct snapshot_sink *sink)
{
	if (sink->path)
		message_release(&sink->install);
	file_remove(sink->path);
	if (sink->fd >= 0)
		close(sink->fd);
	snapshot_sink_init(sink, sink->snapshots);
	sink->path = NULL; /* clang-tidy does not see that it is */
}

struct piece {
	uint64_t index, term, size, offset;
	const uint8_t *announcement, *data;
	size_t announcement_size, data_size;
};

static enum err parse(const void *payload, size_t size, struct piece *piece)
{
	struct cursor cursor = cursor_over(payload, size);
	piece->index = cursor_u64(&cursor);
	piece->term = cursor_u64(&cursor);
	piece->size = cursor_u64(&cursor);
	piece->offset = cursor_u64(&cursor);
	piece->announcement = cursor_block(&cursor, &piece->announcement_size);
	piece->data = cursor_block(&cursor, &piece->data_size);
	if (cursor.failed || cursor.size != 0 || piece->data_size == 0 || piece->offset > piece->size ||
	    piece->data_size > piece->size - piece->offset)
		return ERR_MALFORMED;
	return piece->size > SNAPSHOT_FILE_MAX ? ERR_TOO_BIG : ERR_OK;
}

static enum err read_announcement(const struct piece *piece, struct message *install)
{
	enum err err = message_decode(piece->announcement, piece->announcement_size, install);
	if (err != ERR_OK)
		return err == ERR_NOT_FOUND ? ERR_MALFORMED : err;
	if (install->kind == MESSAGE_INSTALL && install->install.meta->index == piece->index && install->install.meta->term == piece->term)
		return ERR_OK;
	message_release(install);
	return ERR_MALFORMED;
}

/* With the directory that it becomes, and that on its way through SQLite's WAL. How large that is the file itself says, when all of it is there. */
#define SPACE_FACTOR 4

static enum err begin(struct snapshot_sink *sink, const struct piece *piece)
{
	struct message install;
	snapshot_sink_finish(sink); /* another one has begun: the last will not be finished */
	enum err err = read_announcement(piece, &install);
	if (err != ERR_OK)
		return err;
	err = snapshots_check_space(sink->snapshots, SPACE_FACTOR * piece->size, NULL);
	sink->path = err == ERR_OK ? snapshots_scratch(sink->snapshots) : NULL;
	if (!sink->path) {
		message_release(&install);
		return err == ERR_OK ? ERR_NO_MEMORY : err;
	}
	sink->install = install;
	sink->index = piece->index;
	sink->term = piece->term;
	sink->size = piece->size;
	sink->fd = open(sink->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	return sink->fd < 0 ? ERR_IO : ERR_OK;
}

/* The leader may have been elected again since. */
static enum err go_on(struct snapshot_sink *sink, const struct piece *piece)
{
	struct message install;
	enum err err = read_announcement(piece, &install);
	if (err != ERR_OK)
		return err;
	message_release(&sink->install);
	sink->install = install;
	return ERR_OK;
}

/* Pieces that a connection has left behind when the next one began may come twice. */
static enum err add(struct snapshot_sink *sink, const struct piece *piece)
{
	enum err err = piece->offset == 0 ? begin(sink, piece) : ERR_OK;
	if (err != ERR_OK)
		return err;
	if (!sink->path || piece->index != sink->index || piece->term != sink->term || piece->size != sink->size ||
	    piece->offset > sink->offset)
		return ERR_MALFORMED;
	if (piece->offset > 0 && piece->announcement_size)
		err = go_on(sink, piece);
	if (err != ERR_OK || piece->offset + piece->data_size <= sink->offset)
		return err;
	size_t known = (size_t)(sink->offset - piece->offset);
	sink->offset += piece->data_size - known;
	return file_write_all(sink->fd, piece->data + known, piece->data_size - known) ? ERR_OK : ERR_IO;
}

struct snapshot_place snapshot_sink_place(const struct snapshot_sink *sink)
{
	return sink->path ? (struct snapshot_place){ sink->index, sink->term, sink->size, sink->offset } : (struct snapshot_place){ 0 };
}

enum err snapshot_sink_add(struct snapshot_sink *sink, const void *payload, size_t size, struct message *install,
                           char **path)
{
	struct piece piece;
	*path = NULL;
	enum err err = parse(payload, size, &piece);
	if (err == ERR_OK)
		err = add(sink, &piece);
	if (err != ERR_OK && err != ERR_MALFORMED)
		snapshot_sink_finish(sink);
	if (err != ERR_OK || sink->offset < sink->size)
		return err;
	*install = sink->install;
	*path = sink->path;
	close(sink->fd);
	snapshot_sink_init(sink, sink->snapshots); /* both are the caller's now */
	return ERR_OK;
}
