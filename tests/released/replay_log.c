/* replay-log STATE ID SECRET-FILE SCRATCH: applies the log in the state folder of a stopped node to
 * empty directories in the folder SCRATCH, and compares their digests with that of the node's own
 * directory. One replay begins at the first entry, like a node that joins. The other begins at the
 * snapshot, like a node that rebuilds its directory. */
#include "common/base/text/format.h"
#include "node/node_secrets.h"
#include "raft/refounding.h"
#include "store/directory.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct stopped_node {
	const char *state;
	uint64_t id;
	struct secret *secret;
};

struct directory_summary {
	uint8_t digest[DIRECTORY_DIGEST_SIZE];
	uint64_t index;
	uint64_t object_count;
	uint32_t level;
};

static void require(enum err err, const char *step, const struct complaint *complaint)
{
	if (err == ERR_OK)
		return;

	fprintf(stderr, "replay-log: %s: %s %s\n", step, err_name(err), complaint->text);
	exit(1);
}

static struct directory *open_directory(const struct stopped_node *node, const char *folder,
                                        bool is_new)
{
	struct complaint complaint = {};
	struct directory *directory;

	require(directory_open(folder, node->secret, is_new, &directory, &complaint), folder,
	        &complaint);
	return directory;
}

/* Opening a directory also checks that its rows have its digest. */
static struct directory_summary read_summary(const struct stopped_node *node, const char *folder)
{
	struct directory *directory = open_directory(node, folder, false);
	struct directory_summary summary = { .level = directory_level(directory) };

	require(directory_digest(directory, summary.digest, &summary.index, &summary.object_count),
	        folder, &(struct complaint){});
	directory_close(directory);

	printf("%s: index=%" PRIu64 " level=%" PRIu32 " objects=%" PRIu64 " digest=%s\n", folder,
	       summary.index, summary.level, summary.object_count,
	       hex_format(summary.digest, sizeof summary.digest).text);
	return summary;
}

/* Replays the log into the new folder `folder`. Returns true if the result equals `expected`. */
static bool replay_and_compare(const struct stopped_node *node, const struct machine_ops *ops,
                               const char *folder, const struct directory_summary *expected)
{
	struct complaint complaint = {};
	struct consensus_past past;

	require(mkdir(folder, 0700) == 0 ? ERR_OK : ERR_IO, folder, &complaint);
	struct directory *directory = open_directory(node, folder, true);
	require(consensus_replay_until(node->state, node->id, node->secret, ops, directory,
	                               expected->index, &past, &complaint),
	        folder, &complaint);
	directory_close(directory);

	struct directory_summary found = read_summary(node, folder);
	return found.index == expected->index &&
	       memcmp(found.digest, expected->digest, sizeof found.digest) == 0;
}

/* The directory stays empty, so the replay applies all entries. */
static enum err ignore_snapshot(void *, const char *, uint64_t)
{
	return ERR_OK;
}

int main(int argc, char **argv)
{
	if (argc != 5) {
		fprintf(stderr, "usage: replay-log STATE ID SECRET-FILE SCRATCH\n");
		return 2;
	}

	struct complaint complaint = {};
	struct stopped_node node = { .state = argv[1], .id = strtoull(argv[2], nullptr, 10) };
	require(node_read_cluster_secret(argv[3], &node.secret, &complaint), argv[3], &complaint);
	struct directory_summary stored = read_summary(&node, node.state);

	struct machine_ops without_snapshot = directory_machine;
	without_snapshot.restore = ignore_snapshot;

	char folder[PATH_MAX];
	snprintf(folder, sizeof folder, "%s/from-first-entry", argv[4]);
	bool is_equal = replay_and_compare(&node, &without_snapshot, folder, &stored);

	snprintf(folder, sizeof folder, "%s/from-snapshot", argv[4]);
	is_equal &= replay_and_compare(&node, &directory_machine, folder, &stored);

	secret_destroy(node.secret);
	return is_equal ? 0 : 1;
}
