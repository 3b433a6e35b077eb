/* The bytes of a snapshot file: what its writer and its reader share. */
#pragma once
#include "raft/snapshot/file.h"
#include <openssl/types.h>
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>

#define SNAPSHOT_MAGIC "CRATSNP1"
#define SNAPSHOT_MAGIC_SIZE 8
#define SNAPSHOT_MAC_SIZE 32
#define SNAPSHOT_HEAD_MAX (64u << 10)
#define SNAPSHOT_PIECE (256u << 10) /* bytes read or written at a time */

struct snapshots {
	char *folder;
	struct secret *key;
	pthread_mutex_t lock;        /* guards `newest` */
	struct snapshot_meta newest;
};

/* ERR_DAMAGED at the file's end, ERR_IO. */
enum err read_all(int fd, void *data, size_t size);
/* NULL without memory. */
EVP_MAC_CTX *snapshot_mac_start(const struct snapshots *snapshots);
bool snapshot_mac_end(EVP_MAC_CTX *context, uint8_t mac[SNAPSHOT_MAC_SIZE]);

/* The check of a file's HMAC, piece by piece. It begins as all zeros. */
struct mac_check {
	EVP_MAC_CTX *context;
	uint64_t offset;
};
/* Reads the next piece of the file, which has `size` bytes, without moving its position. Returns ERR_BUSY until the last piece,
 * and then ERR_OK or ERR_DAMAGED. An unreadable file is damaged too. */
enum err mac_check_step(struct mac_check *check, const struct snapshots *snapshots, int fd, uint64_t size);
void mac_check_finish(struct mac_check *check);
