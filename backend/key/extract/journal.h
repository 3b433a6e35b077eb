/* The journal of `cratond extract` is a file that lets an interrupted run continue. It has the
 * facts that the token cannot show, such as which of two keys with one name is placed if neither
 * can be tested. It holds no secret.
 *
 * Each entry is id (16) ‖ u32 step ‖ u32 number, and replaces earlier entries with its id. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/base/id.h"

/* The file stores these numbers. */
enum journal_step { JOURNAL_NONE = 0, JOURNAL_BEGUN = 1, JOURNAL_PLACED = 2 };

struct journal_entry {
	/* An object's id, the start of a backup's hash, or one of the ids below. */
	struct id id;

	uint32_t step;

	/* In an object's entry, it counts the token's untestable objects of the same name before
	 * this one was stored. In a backup's entry, it counts the objects that were not placed. */
	uint32_t number;
};

/* This entry has the slot's id in `number`. JOURNAL_PLACED means that the removal of the domain
 * keys may have begun. */
#define JOURNAL_SLOT ((struct id){ { 1 } })

/* This entry counts the token's half-written objects before the first run. */
#define JOURNAL_FRAGMENTS ((struct id){ { 2 } })

struct extract_journal {
	/* The file, or -1 if entries are kept only in memory. */
	int fd;

	/* A tree of tsearch(3). */
	void *entries;
};

/* Reads the journal at `path`, which may be absent. With `is_writable`, the file is created and
 * locked, and ERR_BUSY means that another run has it. The caller closes `out`, also on failure. */
enum err journal_open(const char *path, bool is_writable, struct extract_journal *out,
                      struct complaint *complaint);

/* Adds the whole entries in `content` to the journal's memory. Returns false without memory. */
bool journal_parse(struct extract_journal *journal, struct bytes content);

/* Returns the last entry with this id, or one with JOURNAL_NONE. */
struct journal_entry journal_find(const struct extract_journal *journal, struct id id);

/* Appends an entry. With `must_sync`, the entry also survives a power failure. */
enum err journal_add(struct extract_journal *journal, struct journal_entry entry, bool must_sync,
                     struct complaint *complaint);

void journal_close(struct extract_journal *journal);
