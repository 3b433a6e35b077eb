/* craton key rotate --due: performs the steps of plan.h for each key with a period. */
#include "common/base/array.h"
#include "tools/cli/key/create.h"
#include "tools/cli/key/master_name.h"
#include "tools/cli/key/period/period.h"
#include "tools/cli/key/require.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

struct due_command {
	struct key_create_task task;

	/* The reason why --escrow cannot be used. It is empty without that option. */
	struct complaint escrow_fault;

	/* The members that cannot use keys of the kind `checked_example`, with their reasons. */
	struct complaint unready_members;
	const char *checked_example;

	size_t rotated_count, waiting_count, failed_count;
};

enum due_outcome {
	OUTCOME_OPEN,
	OUTCOME_NOT_DUE,
	OUTCOME_ROTATED,
	OUTCOME_WAITING,
	OUTCOME_FAILED
};

/* The progress of one key. */
struct due_key {
	const char *name;

	/* The versions that the key had when the slot was listed, or NULL. */
	const struct key_handles *known;

	/* The version that wraps, as of the last listing. Its handle is 0 if there is none. */
	struct key_version present;
	struct key_schedule schedule;

	/* The only version that this run may replace, or 0 while none was due. */
	CK_OBJECT_HANDLE replaced;

	/* True if this run has switched a version on or off. */
	bool has_switched;

	enum due_outcome outcome;
	struct complaint reason;
};

/* ---- one key */

static enum err read_present(const struct key_session *session, const struct key_versions *versions,
                             struct due_key *key)
{
	const struct key_version *present = version_find_newest(versions);
	key->present = (struct key_version){ .handle = 0 };
	key->schedule = (struct key_schedule){ .period_s = 0 };
	if (!present)
		return ERR_OK;

	key->present = *present;
	return key_explain(period_read_schedule(session, present->handle, &key->schedule),
	                   &key->reason, "its period cannot be read");
}

static bool has_handle(const struct key_handles *handles, CK_OBJECT_HANDLE handle)
{
	for (size_t i = 0; i < handles->count; i++)
		if (handles->list[i] == handle)
			return true;
	return false;
}

/* A full search reads the labels of all earlier versions in the slot. It is needed only if the
 * plain label has an unknown version, because another run may then have renamed unknown ones. */
static enum err list_versions(const struct key_create_task *task, struct due_key *key,
                              struct key_versions *out)
{
	if (key->known) {
		CK_RV rv = version_search_among(KEY_SLOT(&task->session), key->name,
		                                VERSIONS_OF_MASTER, key->known, out);
		bool is_complete = rv == CKR_OK;
		bool has_own = !task->own;
		for (size_t i = 0; is_complete && i < out->count; i++) {
			const struct key_version *version = &out->list[i];
			if (version->handle == task->own)
				has_own = true;
			else if (!version->is_renamed)
				is_complete = has_handle(key->known, version->handle);
		}

		/* The escrow file of a missing own version is removed, so its absence must be
		 * certain. */
		if (is_complete && has_own)
			return ERR_OK;
		free(out->list);
	}
	return master_name_search(&task->session, key->name, VERSIONS_OF_MASTER, out, &key->reason);
}

/* The result is kept for the next key, because a silent member costs a timeout. */
static enum err check_members(struct due_command *command, struct complaint *complaint)
{
	const char *required = command->task.options->require;
	const char *example = command->task.order.kind.example;
	if (required && strcmp(required, "majority") == 0)
		return ERR_OK;
	if (command->checked_example && strcmp(command->checked_example, example) == 0)
		return ERR_OK;

	enum err err = require_find_unready(key_create_choose_identity(&command->task), example,
	                                    &command->unready_members, complaint);
	command->checked_example = err == ERR_OK ? example : NULL;
	return err;
}

static enum err perform_step(struct due_command *command, const struct key_versions *versions,
                             struct version_step step, struct due_key *key)
{
	if (step.action == VERSION_MAKE || step.action == VERSION_SWITCH_ON) {
		enum err err = check_members(command, &key->reason);
		if (err != ERR_OK)
			return err;

		if (*command->unready_members.text) {
			key->outcome = OUTCOME_WAITING;
			complaint_set(
				&key->reason,
				"not every member could use a new version. %s--require majority "
				"rotates without them",
				command->unready_members.text);
			return ERR_OK;
		}
	}

	key->has_switched |= step.action == VERSION_SWITCH_ON || step.action == VERSION_SWITCH_OFF;
	return key_create_perform(&command->task, versions, step, &key->reason);
}

static void conclude_key(const struct due_command *command, const struct key_versions *versions,
                         enum due_verdict verdict, struct due_key *key)
{
	if (verdict == DUE_SETTLED && key->has_switched && key->present.handle) {
		key->outcome = OUTCOME_ROTATED;
		key_create_record_number(&command->task, versions, &key->present);
	} else if (verdict == DUE_SETTLED) {
		key->outcome = OUTCOME_NOT_DUE;
	} else if (verdict == DUE_NEEDS_ESCROW && *command->escrow_fault.text) {
		key->outcome = OUTCOME_FAILED;
		key->reason = command->escrow_fault;
	} else {
		key->outcome = verdict <= DUE_OTHER_RUN ? OUTCOME_WAITING : OUTCOME_FAILED;
		period_explain_obstacle(verdict, key->name, &key->reason);
	}
}

/* Finds the obstacle to an escrow of the key's next version, and sets the task's choice. --force
 * confirms a recipient that is unknown, but does not change one. */
static enum err plan_escrow(struct due_command *command, const struct key_versions *versions,
                            enum due_verdict *obstacle, struct due_key *key)
{
	struct key_create_task *task = &command->task;
	const struct key_version *escrowed = due_find_escrowed(versions);
	task->run.escrow = ESCROW_UNSAID;
	*obstacle = DUE_NEEDS_ESCROW;
	if (!escrowed || !task->options->escrow || *command->escrow_fault.text)
		return ERR_OK;

	enum escrow_match match;
	CK_RV rv = escrow_compare_recipient(&task->escrow, &task->session, key->name, escrowed,
	                                    &match);
	if (match == ESCROW_OTHER_RECIPIENT)
		*obstacle = DUE_OTHER_RECIPIENT;
	else if (match == ESCROW_UNKNOWN_RECIPIENT && !task->options->force)
		*obstacle = DUE_UNKNOWN_RECIPIENT;
	else
		*obstacle = DUE_PROCEED;

	task->run.escrow = ESCROW_WANTED;
	return key_explain(rv, &key->reason, "the recipient of its escrow cannot be read");
}

static enum err advance_key(struct due_command *command, struct key_versions *versions,
                            CK_ULONG backup_state, struct due_key *key)
{
	struct key_create_task *task = &command->task;
	if (!versions->count || version_count_rivals(versions, true) > 1)
		return master_name_explain_missing(&task->session, key->name, &key->reason);

	if (!key->schedule.period_s && !key->replaced) {
		key->outcome = OUTCOME_NOT_DUE;
		return ERR_OK;
	}
	if (key->schedule.is_due && !key->replaced)
		key->replaced = key->present.handle;

	struct due_facts facts = {
		.is_due = key->schedule.is_due && key->present.handle == key->replaced,
		.backup_state = backup_state,
	};
	enum err err = plan_escrow(command, versions, &facts.escrow_obstacle, key);
	if (err != ERR_OK)
		return err;

	key_create_annotate(task, versions);

	/* The run's own version needs no proof, since its escrow file was written first. */
	for (size_t i = 0; i < versions->count; i++)
		versions->list[i].is_trusted |= versions->list[i].is_own;

	struct version_step step;
	enum due_verdict verdict = due_next(versions, &facts, &step);
	if (verdict == DUE_PROCEED)
		return perform_step(command, versions, step, key);

	conclude_key(command, versions, verdict, key);
	return ERR_OK;
}

/* Reads the facts that are not in the listing. The schedule comes last: a version that still has
 * one was not replaced while the others were read. */
static enum err read_facts(struct key_create_task *task, struct key_versions *versions,
                           CK_ULONG *backup_state, struct due_key *key)
{
	const struct key_version *present = version_find_newest(versions);
	enum err err = key_create_inherit(task, versions, &key->reason);
	if (err == ERR_OK && present) {
		CK_RV rv = key_slot_get_backup_state(KEY_SLOT(&task->session), present->handle,
		                                     backup_state);
		err = key_explain(rv, &key->reason, "the state of its backup cannot be read");
	}
	return err == ERR_OK ? read_present(&task->session, versions, key) : err;
}

static enum err rotate_if_due(struct due_command *command, struct due_key *key)
{
	struct key_create_task *task = &command->task;
	task->order = (struct key_order){ .label = key->name };
	task->own = 0;

	enum err err = ERR_OK;
	bool lacked_schedule = false;
	while (err == ERR_OK && key->outcome == OUTCOME_OPEN) {
		struct key_versions versions;
		CK_ULONG backup_state = CK_CRATON_BACKUP_UNKNOWN;
		err = list_versions(task, key, &versions);
		if (err == ERR_OK)
			err = read_facts(task, &versions, &backup_state, key);

		/* A version that another run has just replaced has no schedule. So a missing one
		 * counts only after a second listing. */
		if (err == ERR_OK && (key->schedule.period_s || lacked_schedule))
			err = advance_key(command, &versions, backup_state, key);

		lacked_schedule = !key->schedule.period_s;
		free(versions.list);
	}
	return err;
}

/* ---- the report */

static void print_outcome(const struct due_key *key)
{
	if (key->outcome == OUTCOME_FAILED)
		fprintf(stderr, "craton: \"%s\" cannot be rotated: %s\n", key->name,
		        key->reason.text);
	else if (key->outcome == OUTCOME_WAITING)
		printf("\"%s\" is due, but waits: %s\n", key->name, key->reason.text);
	else if (key->outcome == OUTCOME_ROTATED)
		printf("\"%s\" has the new version %" PRIu32 ", id %s\n", key->name,
		       key->present.number, key_id_format(&key->present.id).text);
	else if (key->schedule.period_s)
		printf("\"%s\" needs no new version: %s\n", key->name,
		       period_describe(&key->schedule).text);
	else if (key->present.handle)
		printf("\"%s\" has no period; `craton key set LABEL --rotate-after PERIOD` gives "
		       "it one\n",
		       key->name);
	else
		printf("\"%s\" is retired or unfinished, so it is never due\n", key->name);
}

static void put_outcome(const struct due_key *key, const struct escrow_file *file)
{
	static const char *const words[] = {
		[OUTCOME_NOT_DUE] = "not-due",
		[OUTCOME_ROTATED] = "rotated",
		[OUTCOME_WAITING] = "waiting",
		[OUTCOME_FAILED] = "failed",
	};
	bool has_reason = key->outcome == OUTCOME_WAITING || key->outcome == OUTCOME_FAILED;

	json_t *entry = json_object();
	json_put_text(entry, "label", key->name);
	json_put_text(entry, "result", words[key->outcome]);
	json_put(entry, "reason", has_reason ? json_from_text(key->reason.text) : json_null());
	json_put_unsigned(entry, "version", key->present.number);
	json_put_text(entry, "id", key_id_format(&key->present.id).text);
	json_put(entry, "escrow", file ? json_from_text(file->path) : json_null());
	json_put(entry, "escrow_spare", escrow_format_spare(file));
	period_put_json(entry, &key->schedule);
	json_append(json_result_list("keys"), entry);
}

static void report_key(const struct key_create_task *task, const struct due_key *key)
{
	struct escrow_file file;
	bool has_file = key->outcome == OUTCOME_ROTATED && task->run.escrow == ESCROW_WANTED &&
	                escrow_find_file(&task->escrow, key->name, &key->present.id, &file);

	put_outcome(key, has_file ? &file : NULL);
	print_outcome(key);
	if (has_file)
		printf("Keep its escrow file outside the cluster: %s\n", file.path);
	else if (key->outcome == OUTCOME_ROTATED && task->options->escrow &&
	         !key->present.is_escrowed)
		printf("It gets no escrow file, because it was not in escrow.\n");
	if (has_file && file.has_spare)
		printf("Keep the spare too: %s\n", file.spare_path);
	fflush(stdout);

	if (key->outcome == OUTCOME_NOT_DUE && key->schedule.period_s && key->present.is_escrowed &&
	    !task->options->escrow)
		fprintf(stderr,
		        "craton: warning: \"%s\" is in escrow, so its rotation will need "
		        "--escrow\n",
		        key->name);
}

/* Only the lack of a current view is an error, since it would hold up every further key too. */
static enum err process_key(struct due_command *command, const char *name,
                            const struct key_handles *known, struct complaint *complaint)
{
	enum err err = key_session_require_current(&command->task.session, complaint);
	if (err != ERR_OK)
		return err;

	struct due_key key = { .name = name, .known = known };
	if (rotate_if_due(command, &key) != ERR_OK)
		key.outcome = OUTCOME_FAILED;

	report_key(&command->task, &key);
	command->rotated_count += key.outcome == OUTCOME_ROTATED;
	command->waiting_count += key.outcome == OUTCOME_WAITING;
	command->failed_count += key.outcome == OUTCOME_FAILED;
	return ERR_OK;
}

/* ---- all keys of the slot */

/* The slot's renamed versions, and those with a running period. */
struct due_names {
	struct due_name {
		char *text;
		CK_OBJECT_HANDLE version;
		bool has_period;
	} *list;
	size_t count;

	/* The number of keys with a period whose label is too long, or no text. */
	size_t nameless_count;
};

static int compare_names(const void *first, const void *second)
{
	const struct due_name *left = first;
	const struct due_name *right = second;
	return strcmp(left->text, right->text);
}

static CK_RV add_name(const struct key_slot *slot, CK_OBJECT_HANDLE version, bool has_period,
                      struct due_names *names)
{
	struct version_label name;
	CK_RV rv = version_read_name(slot, version, &name);
	if (rv != CKR_OK)
		return rv == CKR_OBJECT_HANDLE_INVALID ? CKR_OK : rv;

	if (!*name.text && has_period) {
		fprintf(stderr,
		        "craton: a key with a period cannot be rotated: its label is too long or "
		        "no text; `craton key list` shows it\n");
		names->nameless_count++;
		return CKR_OK;
	}

	struct due_name entry = { strdup(name.text), version, has_period };
	if (entry.text && ARRAY_APPEND(names->list, names->count, entry))
		return CKR_OK;
	free(entry.text);
	return CKR_HOST_MEMORY;
}

/* The list is sorted by name. It is empty if no key has a period. */
static CK_RV list_names(const struct key_slot *slot, struct due_names *names)
{
	CK_ATTRIBUTE template[] = { KEY_ATTRIBUTE_BOOL(CKA_CRATON_HAS_PERIOD, true) };
	struct key_handles found;
	CK_RV rv = key_slot_find(slot, KEY_TEMPLATE(template), &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++)
		rv = add_name(slot, found.list[i], true, names);
	free(found.list);
	if (rv != CKR_OK || !names->count)
		return rv;

	rv = version_find_renamed(slot, &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++)
		rv = add_name(slot, found.list[i], false, names);
	free(found.list);

	qsort(names->list, names->count, sizeof *names->list, compare_names);
	return rv;
}

static enum err process_names(struct due_command *command, const struct due_names *names,
                              struct complaint *complaint)
{
	struct key_handles known = { .list = calloc(names->count + 1, sizeof *known.list) };
	if (!known.list)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < names->count;) {
		const char *name = names->list[i].text;
		bool has_period = false;
		known.count = 0;
		for (; i < names->count && strcmp(names->list[i].text, name) == 0; i++) {
			known.list[known.count++] = names->list[i].version;
			has_period |= names->list[i].has_period;
		}

		if (has_period)
			err = process_key(command, name, &known, complaint);
	}

	free(known.list);
	return err;
}

static enum err process_slot(struct due_command *command, struct complaint *complaint)
{
	const struct key_session *session = &command->task.session;
	struct due_names names = { .list = NULL };
	enum err err = key_session_require_current(session, complaint);
	if (err == ERR_OK)
		err = key_explain(list_names(KEY_SLOT(session), &names), complaint,
		                  "the keys with a period cannot be listed");
	command->failed_count += names.nameless_count;
	if (err == ERR_OK && !names.count && !names.nameless_count)
		printf("No active key in slot %lu \"%s\" has a period; "
		       "`craton key set LABEL --rotate-after PERIOD` gives one.\n",
		       session->slot, session->slot_label);
	if (err == ERR_OK)
		err = process_names(command, &names, complaint);

	for (size_t i = 0; i < names.count; i++)
		free(names.list[i].text);
	free(names.list);
	return err;
}

/* ---- the command */

static enum err check_options(const struct options *options, struct complaint *complaint)
{
	bool ends_escrow = options->escrow && strcmp(options->escrow, "none") == 0;
	if (options->mechanisms || options->rotate_after || ends_escrow)
		return complain(
			complaint, ERR_USAGE,
			"--due keeps each key's mechanisms, period and escrow; to change them, "
			"rotate that key without --due");

	if (options->force && !options->operand)
		return complain(complaint, ERR_USAGE,
		                "--force confirms the recipient of one key; give its label");

	if (options->folder && !options->escrow)
		return complain(
			complaint, ERR_USAGE,
			"--folder is the place of the escrow files; add --escrow PUBLIC.pem");

	const char *required = options->require;
	if (required && strcmp(required, "all") != 0 && strcmp(required, "majority") != 0)
		return complain(complaint, ERR_USAGE, "--require %s: give all or majority",
		                required);
	return ERR_OK;
}

/* A timer that could never rotate fails at its first run, and not only when a key is due. */
static enum err check_session(const struct key_session *session, struct complaint *complaint)
{

	enum rights rights = key_session_fetch_rights(session);
	if (rights == RIGHTS_SIGN || rights == RIGHTS_USE)
		return complain(
			complaint, ERR_REFUSED,
			"this client has only the rights `%s` in slot %lu; rotate with a client "
			"that has `all`",
			rights_name(rights), session->slot);
	return ERR_OK;
}

/* `name` is NULL for all keys. An unusable escrow does not stop the keys that have none. */
static enum err process_keys(struct due_command *command, const char *name,
                             struct complaint *complaint)
{
	const struct options *options = command->task.options;
	if (options->escrow && escrow_open(options->escrow, options->folder, &command->task.escrow,
	                                   complaint) != ERR_OK)
		command->escrow_fault = *complaint;

	json_put_unsigned(json_result(), "slot", command->task.session.slot);
	json_t *entries = json_result_list("keys");
	enum err err = name ? process_key(command, name, NULL, complaint)
	                    : process_slot(command, complaint);
	if (command->rotated_count)
		printf("Back up the cluster next, and then move files to the new version with "
		       "`craton key rewrap LABEL FILE...`.\n");
	fflush(stdout);

	if (err == ERR_OK && command->failed_count)
		err = complain(complaint, ERR_REFUSED, "keys that could not be rotated: %zu",
		               command->failed_count);
	else if (err == ERR_OK && *command->escrow_fault.text)
		err = complain(complaint, ERR_CONFIG, "%s", command->escrow_fault.text);
	else if (err == ERR_OK && command->waiting_count)
		err = complain(complaint, ERR_REFUSED, "keys that are due, but wait: %zu",
		               command->waiting_count);

	if (err != ERR_OK && json_array_size(entries))
		json_result_print();
	return err;
}

static enum err rotate_due(const struct options *options, struct complaint *complaint)
{
	enum err err = check_options(options, complaint);
	if (err != ERR_OK)
		return err;

	struct due_command command = { .task = { .options = options, .run.is_rotation = true } };
	struct key_session *session = &command.task.session;
	struct uri_value name;
	if (options->operand)
		err = master_name_open(options, options->operand, true, session, &name, complaint);
	else
		err = key_session_open(options, NULL, session, complaint);

	if (err == ERR_OK)
		err = check_session(session, complaint);
	if (err == ERR_OK)
		err = process_keys(&command, options->operand ? name.data : NULL, complaint);

	key_session_close(session);
	return err;
}

COMMAND(key_rotate_run)(const struct options *options, struct complaint *complaint)
{
	if (options->due)
		return rotate_due(options, complaint);
	if (!options->operand)
		return complain(
			complaint, ERR_USAGE,
			"key rotate needs LABEL, or --due for all keys whose period has ended");
	if (options->strict)
		return complain(complaint, ERR_USAGE, "--strict needs --due");
	return key_create_rotate(options, complaint);
}
