#include "raft/peer/incarnations.h"
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/file.h"
#include "common/base/log/log.h"
#include "common/base/state/state_folder.h"
#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define NODES_KNOWN_MAX 4096
#define NODE_SIZE (8 + ID_SIZE)
#define FILE_SIZE_MAX (NODES_KNOWN_MAX * NODE_SIZE + SHA256_SIZE)

struct known_node {
	uint64_t id;
	struct id incarnation;
};

struct incarnations {
	char *path;
	struct secret *secret;
	pthread_mutex_t lock;
	struct known_node *nodes;
	size_t count;
};

/* u64 id ‖ incarnation, for each; then an HMAC over it all. */
static void seal(const struct incarnations *known, const void *data, size_t size,
                 uint8_t mac[SHA256_SIZE])
{
	struct bytes parts[] = { { "acquaintances", sizeof "acquaintances" }, { data, size } };
	hmac_sha256(known->secret->data, known->secret->size, parts, size ? 2 : 1, mac);
}

static enum err parse(struct incarnations *known, const struct buf *file,
                      struct complaint *complaint)
{
	uint8_t mac[SHA256_SIZE];
	if (file->size < SHA256_SIZE || (file->size - SHA256_SIZE) % NODE_SIZE != 0)
		return complain_of_damage(complaint, known->path, "it has an invalid size");
	size_t size = file->size - SHA256_SIZE;
	seal(known, file->data, size, mac);
	if (!secret_equal(mac, SHA256_SIZE, file->data + size, SHA256_SIZE))
		return complain_of_damage(complaint, known->path, "its contents were altered");
	struct cursor cursor = cursor_over(file->data, size);
	for (; known->count < size / NODE_SIZE; known->count++) {
		known->nodes[known->count].id = cursor_u64(&cursor);
		memcpy(known->nodes[known->count].incarnation.bytes, cursor_bytes(&cursor, ID_SIZE),
		       ID_SIZE);
	}
	return ERR_OK;
}

static enum err load(struct incarnations *known, struct complaint *complaint)
{
	struct buf file;
	buf_init(&file, FILE_SIZE_MAX);
	enum err err = file_read(known->path, &file);
	if (err == ERR_OK)
		err = parse(known, &file, complaint);
	else if (err == ERR_NOT_FOUND)
		err = ERR_OK;
	else
		complaint_set(complaint, "%s cannot be read: %s%s", known->path, strerror(errno),
		              state_folder_advise(errno));
	buf_finish(&file);
	return err;
}

enum err incarnations_open(const char *folder, const struct secret *secret,
                           struct incarnations **out, struct complaint *complaint)
{
	struct incarnations *known = calloc(1, sizeof *known);
	if (!known)
		return complain(complaint, ERR_NO_MEMORY, "no memory to open %s", folder);
	pthread_mutex_init(&known->lock, NULL);
	known->path = file_path(folder, "acquaintances");
	known->secret = secret_create(secret->data, secret->size);
	known->nodes = calloc(NODES_KNOWN_MAX, sizeof *known->nodes);
	enum err err = known->path && known->secret && known->nodes
	                       ? load(known, complaint)
	                       : complain(complaint, ERR_NO_MEMORY, "no memory to open %s", folder);
	if (err == ERR_OK)
		*out = known;
	else
		incarnations_close(known);
	return err;
}

void incarnations_close(struct incarnations *known)
{
	if (!known)
		return;
	pthread_mutex_destroy(&known->lock);
	secret_destroy(known->secret);
	free(known->nodes);
	free(known->path);
	free(known);
}

static enum err save_locked(const struct incarnations *known)
{
	struct buf file;
	uint8_t mac[SHA256_SIZE];
	buf_init(&file, FILE_SIZE_MAX);
	for (size_t i = 0; i < known->count; i++) {
		buf_add_u64(&file, known->nodes[i].id);
		buf_add(&file, known->nodes[i].incarnation.bytes, ID_SIZE);
	}
	seal(known, file.data, file.size, mac);
	buf_add(&file, mac, sizeof mac);
	enum err err = file.failed ? ERR_NO_MEMORY
	                           : file_write(known->path, file.data, file.size, 0600);
	buf_finish(&file);
	return err;
}

static bool confirm_locked(struct incarnations *known, uint64_t id, const struct id *incarnation)
{
	for (size_t i = 0; i < known->count; i++)
		if (known->nodes[i].id == id)
			return id_equal(&known->nodes[i].incarnation, incarnation);
	if (known->count == NODES_KNOWN_MAX)
		return false;
	known->nodes[known->count++] = (struct known_node){ id, *incarnation };
	if (save_locked(known) == ERR_OK)
		return true;
	known->count--;
	log_error("raft", "file write failed file=%s reason=\"%s\"", known->path, strerror(errno));
	return false;
}

bool incarnations_confirm(struct incarnations *known, uint64_t id, const struct id *incarnation)
{
	pthread_mutex_lock(&known->lock);
	bool is_confirmed = confirm_locked(known, id, incarnation);
	pthread_mutex_unlock(&known->lock);
	return is_confirmed;
}
