/* The three passes of `cratond domain replace` over the sealed objects. The first checks that the
 * token opens them, the second converts and proves them, and the third reads them back. */
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "tools/commands/replace/other_tokens.h"
#include "tools/commands/replace/replace_private.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAMED_OBJECTS_MAX 100
#define LABEL_SIZE 128
#define PROGRESS_SIZE 96

/* ---- Progress */

static void begin_pass(struct replace_task *task, const char *verb)
{
	fflush(stdout);
	fprintf(stderr, "%s the objects\n", verb);

	task->pass = (struct object_pass){ .verb = verb };
	progress_begin(&task->pass.progress);
}

static void advance_pass(struct replace_task *task)
{
	struct object_pass *pass = &task->pass;
	char line[PROGRESS_SIZE];

	pass->done++;
	snprintf(line, sizeof line, "%s: %" PRIu64 " of %" PRIu64 " objects", pass->verb,
	         pass->done, task->counts.total);

	if (pass->done == task->counts.total)
		progress_end(&pass->progress);
	else if (pass->progress.is_terminal)
		progress_show(&pass->progress, "%s", line);
	else if (progress_take_line(&pass->lines, line))
		fprintf(stderr, "%s\n", line);
}

/* ---- Objects that cannot be converted */

static void report_object(struct object_pass *pass, const Craton__Object *object,
                          enum sealed_state state, const char *reason)
{
	static const char *const remarks[SEALED_STATE_COUNT] = {
		[SEALED_LIVE] = "",
		[SEALED_DESTROYED] = ", destroyed",
		[SEALED_IN_DESTROYED_SLOT] = ", in a removed or erased slot",
	};
	struct attribute_list attributes = object_list(object);
	struct bytes label = attribute_list_bytes(&attributes, CKA_LABEL);
	struct bytes id = attribute_list_bytes(&attributes, CKA_ID);
	char text[LABEL_SIZE];

	pass->refused++;
	if (pass->refused > NAMED_OBJECTS_MAX)
		return;

	escape_prefix(text, sizeof text, label.data, label.size);
	progress_end(&pass->progress);
	fprintf(stderr, "    slot %" PRIu32 ", label \"%s\", id %s%s: %s\n", object->slot, text,
	        id.size ? hex_format(id.data, id.size).text : "none", remarks[state], reason);
}

static bool is_about_object(enum err err)
{
	return err == ERR_REFUSED || err == ERR_DAMAGED;
}

static enum err refuse_objects(struct replace_task *task)
{
	uint64_t refused = task->pass.refused;
	if (refused > NAMED_OBJECTS_MAX)
		fprintf(stderr, "    and %" PRIu64 " more\n", refused - NAMED_OBJECTS_MAX);

	return complain(task->complaint, ERR_REFUSED,
	                "this token cannot convert %" PRIu64 " of %" PRIu64
	                " objects, which would be lost. Run this command on a node with another "
	                "token. If they are not needed, start the cluster, destroy and purge them "
	                "(see \"Undoing a deletion\" in keys.md), and repeat this command",
	                refused, task->counts.total);
}

static enum err check_object(void *context, const Craton__Object *object, enum sealed_state state,
                             struct complaint *complaint)
{
	struct replace_task *task = context;
	enum err err = other_tokens_check_object(task->tokens, task->recovery.self->id,
	                                         task->old_domain, object, complaint);

	task->routes[seal_conversion_route(object)]++;
	advance_pass(task);
	if (!is_about_object(err))
		return err;

	report_object(&task->pass, object, state, complaint->text);
	return ERR_OK;
}

enum err replace_check_objects(struct replace_task *task)
{
	struct directory *directory = task->recovery.refound.directory;
	enum err err = proof_view_read(directory, task->old_id, &task->tokens);
	if (err != ERR_OK && err != ERR_NOT_FOUND)
		return complain(task->complaint, err,
		                "the records of the members' tokens cannot be read (%s)",
		                err_name(err));

	begin_pass(task, "checking");
	err = directory_visit_sealed(directory, check_object, task, task->complaint);
	progress_end(&task->pass.progress);
	proof_view_free(task->tokens);
	task->tokens = NULL;

	if (err == ERR_OK && task->pass.refused)
		return refuse_objects(task);
	return err;
}

/* ---- The conversion */

/* Adds `object` to the hash chain of the pass. */
static enum err hash_object(void *context, const Craton__Object *object, enum sealed_state state,
                            struct complaint *complaint)
{
	struct replace_task *task = context;
	size_t size = SHA256_SIZE + 1 + craton__object__get_packed_size(object);
	uint8_t *input = malloc(size);
	if (!input)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	memcpy(input, task->pass.hash, SHA256_SIZE);
	input[SHA256_SIZE] = (uint8_t)state;
	craton__object__pack(object, input + SHA256_SIZE + 1);
	sha256(&(struct bytes){ input, size }, 1, task->pass.hash);
	free(input);

	advance_pass(task);
	return ERR_OK;
}

static Craton__Sealed *copy_seal(const Craton__Sealed *sealed)
{
	uint8_t *packed = malloc(craton__sealed__get_packed_size(sealed) + 1);
	if (!packed)
		return NULL;

	size_t size = craton__sealed__pack(sealed, packed);
	Craton__Sealed *copy = craton__sealed__unpack(NULL, size, packed);
	free(packed);
	return copy;
}

static enum err convert_object(void *context, const Craton__Object *object, enum sealed_state state,
                               Craton__Sealed **out, struct complaint *complaint)
{
	struct replace_task *task = context;
	Craton__Object converted = *object;
	converted.sealed = copy_seal(object->sealed);
	if (!converted.sealed)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = seal_convert(task->old_domain, task->new_domain, &converted, complaint);
	if (is_about_object(err))
		report_object(&task->pass, object, state, complaint->text);
	if (err == ERR_OK)
		err = hash_object(task, &converted, state, complaint);
	if (err != ERR_OK) {
		craton__sealed__free_unpacked(converted.sealed, NULL);
		return err;
	}

	if (task->pass.done == task->counts.total)
		fprintf(stderr, "writing the new state\n");
	*out = converted.sealed;
	return ERR_OK;
}

static enum err convert_pin(void *context, const struct slot_record *slot, Craton__Role role,
                            struct converted_pin *out, struct complaint *complaint)
{
	const struct replace_task *task = context;
	return slot_pins_convert(task->pins, task->new_domain, slot, role, out, complaint);
}

static enum err verify_stored(struct replace_task *task)
{
	struct refound *refound = &task->recovery.refound;
	const struct object_pass proved = task->pass;

	begin_pass(task, "reading back");
	enum err err = refound_open(refound);
	if (err == ERR_OK)
		err = directory_visit_sealed(refound->directory, hash_object, task,
		                             task->complaint);

	progress_end(&task->pass.progress);
	directory_close(refound->directory);
	refound->directory = NULL;
	if (err != ERR_OK)
		return err;

	if (proved.done != task->counts.total ||
	    memcmp(proved.hash, task->pass.hash, SHA256_SIZE) != 0)
		return complain(
			task->complaint, ERR_DAMAGED,
			"the new directory in %s does not hold the objects that were proved. Check "
			"this host's disk and memory, and repeat this command",
			refound->next);
	return ERR_OK;
}

enum err replace_convert_state(struct replace_task *task, uint64_t *era)
{
	struct conversion conversion = {
		.term = task->recovery.past.last_term,
		.seal_object = convert_object,
		.convert_pin = convert_pin,
		.context = task,
	};
	memcpy(conversion.domain, task->new_id, DOMAIN_ID_SIZE);

	struct refounding refounding;
	uint64_t term = recovery_plan(&task->recovery, &refounding);
	refounding.conversion = &conversion;
	*era = refounding.era;

	begin_pass(task, "converting");
	enum err err = refound_build(&task->recovery.refound, &refounding, term);
	progress_end(&task->pass.progress);

	if (task->pass.refused)
		return refuse_objects(task);
	return err == ERR_OK ? verify_stored(task) : err;
}
