/* Stores an original with the service's operation Import, and checks the result. The requests to
 * the service pass the same checks as those of a client. */
#include "common/base/text/json_output.h"
#include "tools/kmip/import/copy_private.h"
#include "tools/kmip/service/operation/import.h"
#include <stdarg.h>
#include <string.h>

#define NOTES_MAX 100

/* The values of State for an object whose value is gone. */
enum destroyed_state { STATE_DESTROYED = 5, STATE_DESTROYED_COMPROMISED };

struct copy_work {
	struct kmip_copier *copier;
	struct kmip_copy *copy;

	/* This server's own service. */
	struct kmip_remote target;

	struct kmip_original original;

	/* The fields of the Import request, after the identifier. */
	struct buf fields;
};

void kmip_copy_add_note(struct kmip_copy *copy, bool is_loss, const char *format, ...)
{
	char text[1024] = "further notes are left out";
	size_t count = json_array_size(copy->notes);
	copy->has_loss |= is_loss;

	if (count < NOTES_MAX) {
		va_list arguments;
		va_start(arguments, format);
		vsnprintf(text, sizeof text, format, arguments);
		va_end(arguments);
	}

	if (count <= NOTES_MAX)
		json_append(copy->notes, json_from_text(text));
}

/* Records that `step` has failed with the last call to `remote`, and returns `err`. */
static enum err fail_step(struct copy_work *work, enum err err, const char *step,
                          const struct kmip_remote *remote)
{
	work->copy->outcome = COPY_FAILED;

	return complain(&work->copy->reason, err, "%s: %s", step, remote->failure.text);
}

static enum err exchange_with_service(void *context, struct bytes request, struct buf *reply,
                                      struct complaint *complaint)
{
	struct kmip_copier *copier = context;
	if (copier->before_request)
		copier->before_request(copier->context);

	buf_init(reply, SERVICE_REPLY_SIZE_MAX);
	bool is_answered = service_answer(copier->session, request, reply);
	service_release_memory(copier->session, 0);
	if (is_answered)
		return ERR_OK;

	const char *refusal = service_session_get_refusal(copier->session);
	if (refusal)
		return complain(complaint, ERR_CONFIG, "%s", refusal);

	return complain(complaint, ERR_TIMEOUT,
	                "the cluster gave no reliable answer; see `craton doctor`");
}

/* ---- names */

/* Finds the other object that would have taken `name` earlier in a dry run. The two halves of a
 * pair can share a name, so each name has two places, and any other object takes both. */
static void plan_name(struct copy_work *work, struct bytes name, struct kmip_id *holder)
{
	json_t *planned = work->copier->planned_names;
	char places[2][NAME_SIZE_MAX + 2];
	size_t first = work->original.type == OBJECT_PUBLIC_KEY;
	size_t last = work->original.type != OBJECT_PRIVATE_KEY;

	for (size_t i = first; i <= last; i++) {
		snprintf(places[i], sizeof places[i], "%c%.*s", "01"[i], (int)name.size,
		         (const char *)name.data);
		const char *id = json_string_value(json_object_get(planned, places[i]));
		if (id)
			snprintf(holder->text, sizeof holder->text, "%s", id);
	}

	for (size_t i = first; i <= last && !*holder->text; i++)
		json_object_set_new_nocheck(planned, places[i],
		                            json_string_nocheck(work->copy->id));
}

/* ---- the import */

static void write_fields(struct copy_work *work, bool keeps_name, struct kmip_copy *report)
{
	buf_reset(&work->fields);
	kmip_adaptation_write(&work->original, keeps_name, report, &work->fields);
	buf_add(&work->fields, work->original.object.data, work->original.object.size);
}

static enum err send_import(struct copy_work *work, struct import_job *job)
{
	struct service_session *session = work->copier->session;

	session->import_job = job;
	enum err err = remote_call_on(&work->target, OPERATION_IMPORT, work->copy->id,
	                              &work->fields);
	session->import_job = NULL;

	return err;
}

/* Writes the request. A trial shows whether another object has the original's name. */
static enum err prepare_import(struct copy_work *work)
{
	struct bytes name = kmip_adaptation_find_name(&work->original);
	struct import_job job = { .is_trial = true };

	if (name.size) {
		struct kmip_copy unused = { .notes = json_array() };
		write_fields(work, true, &unused);
		json_decref(unused.notes);

		enum err err = send_import(work, &job);
		if (remote_is_lost(err))
			return fail_step(work, err, "it cannot be stored", &work->target);
		if (err == ERR_OK && work->copier->is_dry_run && !*job.namesake.text)
			plan_name(work, name, &job.namesake);
	}

	/* This is a loss even if both objects have the name at the source. There, a client could
	 * choose between them, by their order, state or type. */
	if (*job.namesake.text)
		kmip_copy_add_note(work->copy, true,
		                   "its name is kept only as x-Name: a search for that name finds "
		                   "the object \"%s\" instead",
		                   job.namesake.text);

	write_fields(work, !*job.namesake.text, work->copy);

	return ERR_OK;
}

static void describe_states(struct kmip_copy *copy, const struct import_job *job)
{
	const char *advice = "the slot's later state stays";
	if (job->given_state == KMIP_COMPROMISED)
		advice = "revoke the copy too, with `craton-kmip revoke --compromised`";
	else if (job->stored_state == KMIP_PRE_ACTIVE)
		advice = "remove the copy with `craton-kmip destroy`, and repeat the import with "
			 "--yes";
	else if (job->given_state > job->stored_state)
		advice = "revoke the copy too, with `craton-kmip revoke`";

	complaint_set(&copy->reason, "it is %s at the source, but %s in the slot; %s",
	              kmip_state_name(job->given_state), kmip_state_name(job->stored_state),
	              advice);
}

static void describe_conflict(struct copy_work *work, const struct import_job *job)
{
	struct kmip_copy *copy = work->copy;
	copy->outcome = COPY_CONFLICT;

	if (job->stored_state)
		describe_states(copy, job);
	else if (job->was_present)
		complaint_set(&copy->reason, "in the slot, %s", work->target.failure.text);
	else
		complaint_set(&copy->reason,
		              "in the slot, an object outside the group has this identifier");
}

/* Returns the encoded value in a managed object of any type. */
static struct bytes find_value(struct ttlv object)
{
	if (object.tag == TAG_CERTIFICATE)
		return ttlv_find(object, TAG_CERTIFICATE_VALUE).value;
	if (object.tag == TAG_OPAQUE_OBJECT)
		return ttlv_find(object, TAG_OPAQUE_DATA_VALUE).value;

	struct ttlv key_value = ttlv_find(ttlv_find(object, TAG_KEY_BLOCK), TAG_KEY_VALUE);

	return ttlv_find(key_value, TAG_KEY_MATERIAL).value;
}

/* A trial compares the stored object with the request. Then Get shows what a client receives. */
static enum err check_copy(struct copy_work *work)
{
	struct kmip_remote *target = &work->target;
	struct import_job job = { .is_trial = true };

	enum err err = send_import(work, &job);
	if (err == ERR_OK && !job.was_present)
		return complain(&target->failure, ERR_REFUSED, "it has been destroyed");
	if (err != ERR_OK || job.is_closed)
		return err;

	err = remote_call_on(target, OPERATION_GET, work->copy->id, NULL);
	struct bytes fetched = find_value(kmip_original_find_object(target->payload));
	struct bytes given =
		find_value(ttlv_find_next(ttlv_view_buffer(&work->original.object), NULL));
	if (err != ERR_OK || secret_equal(fetched.data, fetched.size, given.data, given.size))
		return err;

	if (work->original.type != OBJECT_PRIVATE_KEY && work->original.type != OBJECT_PUBLIC_KEY)
		return complain(&target->failure, ERR_REFUSED, "Get returns another value");

	kmip_copy_add_note(work->copy, false, "Get returns the same key in another encoding");

	return ERR_OK;
}

static enum err store_original(struct copy_work *work)
{
	struct kmip_copy *copy = work->copy;
	struct import_job job = { .is_trial = work->copier->is_dry_run };

	enum err err = send_import(work, &job);
	if (work->target.reason == REASON_OBJECT_ALREADY_EXISTS) {
		describe_conflict(work, &job);
		return ERR_OK;
	}
	if (err != ERR_OK)
		return fail_step(work, err, "it cannot be stored", &work->target);

	if (!job.is_trial && !job.was_present)
		err = check_copy(work);
	if (err != ERR_OK)
		return fail_step(work, err, "the copy is stored, but its check failed",
		                 &work->target);

	if (job.is_inert)
		kmip_copy_add_note(copy, false,
		                   "it can be fetched, but not used here: its algorithm or size "
		                   "fits no cipher of this server");

	copy->outcome = job.was_present ? COPY_PRESENT : COPY_CREATED;
	if (copy->has_loss)
		copy->outcome = COPY_INCOMPLETE;

	return ERR_OK;
}

/* Returns ERR_OK if the slot has an object with the original's identifier. */
static enum err look_up_copy(struct copy_work *work)
{
	struct buf name = { .size_max = REMOTE_REQUEST_SIZE_MAX };
	ttlv_add_text(&name, TAG_ATTRIBUTE_NAME, "State");

	enum err err = remote_call_on(&work->target, OPERATION_GET_ATTRIBUTES, work->copy->id,
	                              &name);
	buf_finish(&name);
	return err;
}

static bool is_destroyed(const struct kmip_original *original)
{
	int64_t state = attribute_get_number(&original->attributes, ATTRIBUTE_STATE, 0);
	return state == STATE_DESTROYED || state == STATE_DESTROYED_COMPROMISED;
}

/* An earlier run may have copied the object before it was destroyed. */
static enum err examine_destroyed(struct copy_work *work)
{
	enum err err = look_up_copy(work);
	if (work->target.reason == REASON_ITEM_NOT_FOUND) {
		work->copy->outcome = COPY_DESTROYED;
		return complain(&work->copy->reason, ERR_OK, "the source no longer has its value");
	}
	if (err != ERR_OK)
		return fail_step(work, err, "the slot cannot be searched", &work->target);

	work->copy->outcome = COPY_CONFLICT;

	return complain(
		&work->copy->reason, ERR_OK,
		"it is destroyed at the source, but the slot has an object with this identifier");
}

static enum err run_steps(struct copy_work *work)
{
	struct kmip_remote *source = work->copier->source;
	struct kmip_original *original = &work->original;

	enum err err = kmip_original_fetch_attributes(source, work->copy, original);
	if (err != ERR_OK)
		return fail_step(work, err, "its attributes cannot be fetched", source);

	work->copy->name = remote_escape_text(kmip_adaptation_find_name(original));
	if (is_destroyed(original))
		return examine_destroyed(work);

	int64_t state = attribute_get_number(&original->attributes, ATTRIBUTE_STATE, 0);
	err = kmip_original_fetch_object(source, work->copy, original);
	if (err != ERR_OK)
		return fail_step(work, err, "it cannot be fetched", source);

	/* A revoked key must not pass for a new one because the request for its State failed. */
	if (!state && original->type != OBJECT_OPAQUE)
		kmip_copy_add_note(
			work->copy, true,
			"the source gives no State, so the copy's state follows from its dates");

	err = prepare_import(work);

	return err == ERR_OK ? store_original(work) : err;
}

static struct copy_work begin_work(struct kmip_copier *copier, struct kmip_copy *copy)
{
	return (struct copy_work){
		.copier = copier,
		.copy = copy,
		.target = { exchange_with_service, copier, .minor = VERSION_MINOR_MAX },
		.original.attributes.size_max = REMOTE_REQUEST_SIZE_MAX,
		.original.object.size_max = REMOTE_REQUEST_SIZE_MAX / 2,
		.fields.size_max = REMOTE_REQUEST_SIZE_MAX,
	};
}

static void finish_work(struct copy_work *work)
{
	buf_finish(&work->original.attributes);
	buf_finish(&work->original.object);
	buf_finish(&work->fields);
	remote_finish(&work->target);
}

bool kmip_copy_object(struct kmip_copier *copier, struct kmip_copy *copy)
{
	struct copy_work work = begin_work(copier, copy);
	enum err err = run_steps(&work);

	/* The notes describe a copy, so they do not apply without one. */
	if (*copy->reason.text)
		json_array_clear(copy->notes);

	finish_work(&work);

	return !remote_is_lost(err);
}

/* A failure counts as true, so that it cannot let an object come back unnamed. */
bool kmip_copy_is_missing(struct kmip_copier *copier, struct kmip_copy *copy)
{
	struct copy_work work = begin_work(copier, copy);
	bool is_missing = look_up_copy(&work) != ERR_OK;

	if (is_missing &&
	    kmip_original_fetch_attributes(copier->source, copy, &work.original) == ERR_OK) {
		copy->name = remote_escape_text(kmip_adaptation_find_name(&work.original));
		is_missing = !is_destroyed(&work.original);
	}

	finish_work(&work);

	return is_missing;
}
