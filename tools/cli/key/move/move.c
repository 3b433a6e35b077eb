/* The order of a move's steps, and the handling of their failures. */
#include "tools/cli/key/move/move_private.h"
#include "tools/cli/key/transfer/other_token.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

CK_OBJECT_CLASS move_object_get_class(const struct move_object *object)
{
	return attribute_list_ulong(&object->attributes, CKA_CLASS, CKO_VENDOR_DEFINED);
}

const char *move_object_name_class(const struct move_object *object)
{
	switch (move_object_get_class(object)) {
	case CKO_DATA:
		return "data";
	case CKO_CERTIFICATE:
		return object->is_authority ? "authority" : "certificate";
	case CKO_PUBLIC_KEY:
		return "public key";
	case CKO_PRIVATE_KEY:
		return "private key";
	case CKO_SECRET_KEY:
		return "secret key";
	case CKO_DOMAIN_PARAMETERS:
		return "parameters";
	default:
		return "other";
	}
}

bool move_object_has_arrived(const struct move_object *object)
{
	return object->outcome == MOVE_CREATED || object->outcome == MOVE_PRESENT;
}

void move_show_progress(struct move *move, const char *step, size_t done, size_t count)
{
	char text[80];
	if (!move->progress.next_ms)
		progress_begin(&move->progress);

	snprintf(text, sizeof text, "%s: %zu of %zu objects", step, done, count);
	if (move->progress.is_terminal)
		progress_show(&move->progress, "%s", text);
	else if (progress_take_line(&move->lines, text))
		fprintf(stderr, "craton: %s\n", text);
}

/* ---- Failures */

enum err move_report_memory(struct move *move)
{
	return complain(move->complaint, ERR_NO_MEMORY, "out of memory");
}

enum err move_leave_object(struct move *move, struct move_object *object, enum move_outcome outcome,
                           const char *reason)
{
	free(object->reason);
	object->outcome = outcome;
	object->reason = strdup(reason);
	return object->reason ? ERR_OK : move_report_memory(move);
}

/* A slot returns CKR_FUNCTION_FAILED for one bad object, but also without a majority. */
static bool is_lasting_failure(const struct key_session *side, CK_RV rv)
{
	if (rv == CKR_FUNCTION_FAILED)
		return key_slot_synchronize(KEY_SLOT(side), false) != CKR_OK;
	return other_token_is_failure(rv) || rv == CKR_SESSION_READ_ONLY ||
	       rv == CKR_TOKEN_WRITE_PROTECTED;
}

enum err move_check_code(struct move *move, struct move_object *object,
                         const struct key_session *side, CK_RV rv, const char *what)
{
	struct complaint reason;
	if (rv == CKR_OK)
		return ERR_OK;
	if (is_lasting_failure(side, rv))
		return other_token_explain_side(side, rv, what, move->complaint);

	(void)other_token_explain_side(side, rv, what, &reason); /* only the text is needed */
	return move_leave_object(move, object, MOVE_FAILED, reason.text);
}

/* ---- Steps */

int move_lock_settings(const struct key_session *slot)
{
	const char *path = slot->settings.client.config.file;
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
		fprintf(stderr,
		        "craton: waiting for another import or export, which has locked %s\n",
		        path);
		flock(fd, LOCK_EX);
	}
	return fd;
}

enum err move_plan(struct move *move, struct complaint *complaint)
{
	move->complaint = complaint;
	move->is_planned = true;
	for (size_t i = 0; i < move->objects.count; i++) {
		struct move_object *object = &move->objects.list[i];
		object->hashes = move_hash_name(object, move_object_get_class(object));
	}

	enum err err = move_search_target(move);
	if (err == ERR_OK)
		err = move_fetch_limits(move);
	if (err == ERR_OK)
		err = move_match_objects(move);
	if (err == ERR_OK)
		err = move_find_conflicts(move);

	progress_end(&move->progress);
	return err;
}

static size_t count_pending(const struct move *move)
{
	size_t count = 0;

	for (size_t i = 0; i < move->objects.count; i++)
		count += move->objects.list[i].outcome == MOVE_PENDING;
	return count;
}

enum err move_run(struct move *move, struct complaint *complaint)
{
	enum err err = move->is_planned ? ERR_OK : move_plan(move, complaint);
	move->complaint = complaint;
	if (err == ERR_OK)
		err = move_admit_pending(move);

	size_t total = count_pending(move);
	if (err == ERR_OK && total)
		err = move_copy_pending(move, total);

	/* Only a slot returns objects in the order of their creation, on which two moves agree. */
	if (err == ERR_OK && total && !move->is_dry_run && move->target->craton)
		err = move_remove_surplus(move);

	progress_end(&move->progress);
	return err;
}

void move_finish(struct move *move)
{
	move_objects_finish(&move->objects);
	move_objects_finish(&move->existing);
}
