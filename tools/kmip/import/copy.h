/* Copies one object from another KMIP server into the slot. The source gets only requests that
 * read, and no object of the slot is ever changed. */
#pragma once
#include "tools/kmip/import/remote.h"
#include "tools/kmip/service/service.h"
#include <jansson.h>

/* The results of a copy. Those from COPY_INCOMPLETE on make the command fail. */
enum kmip_copy_outcome {
	/* The object was stored, or would be without the dry run. */
	COPY_CREATED,

	/* The slot has the same object already. */
	COPY_PRESENT,

	/* The source has only the attributes of a destroyed object. */
	COPY_DESTROYED,

	/* The operator has left the object out, because it was destroyed in the slot. */
	COPY_SKIPPED,

	/* The slot has the object, but not all of its attributes. */
	COPY_INCOMPLETE,

	/* The slot has a different object with this identifier. */
	COPY_CONFLICT,

	COPY_FAILED,
	COPY_OUTCOME_COUNT,
};

/* The state that the copies of one command share. */
struct kmip_copier {
	struct kmip_remote *source;

	/* The session whose group gets the objects. */
	struct service_session *session;

	/* A function that is called before each request to the session, or NULL. */
	void (*before_request)(void *context);
	void *context;

	bool is_dry_run;

	/* A JSON object, in which a dry run records the names that it would have taken. The caller
	 * creates and releases it. */
	json_t *planned_names;
};

/* The report on one object. The caller sets `id` and `notes`, and zeroes the other fields. */
struct kmip_copy {
	const char *id;

	/* A JSON array, which gets a text for each change or loss. */
	json_t *notes;

	/* The object's name at the source, or an empty text. */
	struct remote_text name;

	enum kmip_copy_outcome outcome;
	bool has_loss;

	/* The cause of a conflict or a failure. */
	struct complaint reason;
};

/* Copies the object copy->id, compares the copy with the original, and fills in the report. Returns
 * false if the source or the cluster is lost, so that no further object can be copied. */
bool kmip_copy_object(struct kmip_copier *copier, struct kmip_copy *copy);

/* Returns true if the slot lacks the object copy->id, and the source may still have its value. Sets
 * copy->name if the source tells it. */
bool kmip_copy_is_missing(struct kmip_copier *copier, struct kmip_copy *copy);
