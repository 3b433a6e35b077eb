/* The one way to create or replace a file. The content goes into a draft beside the file, which is
 * synced and then renamed. That gives these promises:
 *
 *   - A reader sees the old or the new content, whole. So does a machine after a power failure.
 *   - After success, the new content survives a power failure.
 *   - A full disk leaves the old file, and no draft.
 *   - A link stays, and its target is replaced, under the rule in place.h.
 *   - The file keeps its owner, mode and access control list, as access.h describes.
 *   - Only a regular file is replaced, and no other file is ever removed but an abandoned draft.
 *
 * A draft is named .FILE.craton-draft-NUMBER, and is locked while its writer lives. The next write
 * of FILE removes a draft that a killed process has left.
 *
 * After a failure, file_strerror(errno) gives the reason. file_write in common/base/file.h is the
 * short form for the usual options. */
#pragma once
#include "common/base/crypto/digest.h"
#include "common/base/file.h"
#include "common/base/write/access.h"

struct file_options {
	struct file_access access;

	/* If it is not NULL, the access comes from this file, and not from the replaced one. */
	const char *model;

	/* A name for the draft in place of the usual one, or NULL. */
	const char *draft_name;

	/* The write fails if the last part of the path is a link. */
	bool refuses_link;

	/* The write fails with EEXIST if the file exists, even if it has only just appeared. */
	bool must_be_new;
};

/* Writes a file. Returns ERR_IO and sets errno on failure. `complaint` may be NULL. */
enum err file_save(const char *path, struct bytes content, const struct file_options *options,
                   struct complaint *complaint);

/* Writes the complaint "PATH: cannot be written: REASON" from errno, and returns ERR_IO. */
enum err file_report(const char *path, struct complaint *complaint);

/* Copies a small file to PATH.old, with the same access. A missing file is no error. */
enum err file_keep_old(const char *path, struct complaint *complaint);

/* ---- writing in two steps, for a caller that changes something else in between */

/* A draft that is all zeros is empty. Committing or closing an empty draft does nothing. */
struct file_draft {
	struct file_place place;
	char name[NAME_MAX + 1];
	int fd;
	bool must_be_new;

	/* True once the draft has replaced the file, even if the folder's sync has then failed. */
	bool is_committed;
};

/* Writes and syncs the draft. Returns false and sets errno on failure, and leaves `out` empty. */
bool file_draft_write(const char *path, struct bytes content, const struct file_options *options,
                      struct file_draft *out);

/* Replaces the file by the draft. Returns false and sets errno on failure. */
bool file_draft_commit(struct file_draft *draft);

/* Closes the draft, and removes it unless it is committed. errno is preserved. */
void file_draft_close(struct file_draft *draft);

/* Commits a draft that the caller has written and named itself, such as a download that can be
 * resumed. It is open as `fd`, and has the name `name` in the folder of file_resolve(path). If it
 * replaces no file, it keeps its own access. It is neither closed nor removed. */
bool file_commit_own(int fd, const char *name, const char *path,
                     const struct file_options *options);
