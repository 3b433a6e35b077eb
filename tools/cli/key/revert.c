/* craton key revert: gives one version of a master key the key's label and its uses back, for a
 * program that knows only the label (tools/cli/key/period/by_label.h). No version is destroyed.
 *
 * The chosen version is marked and switched on first, so that no rotation can follow, and some
 * version always encrypts. Then the others are renamed. The versions are listed again after each
 * step, so a repeated command completes an interrupted one. */
#include "common/base/text/quantity.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/key/master_name.h"
#include "tools/cli/key/period/by_label.h"
#include "tools/cli/key/period/period.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

struct key_revert {
	const struct options *options;
	struct key_session session;
	struct uri_value name;

	/* The value of --version. */
	uint64_t number;

	/* The result of the last search, and the chosen version in it. */
	struct key_versions versions;
	const struct key_version *chosen;

	bool was_retired, is_marked, has_changed;

	/* True if this run has changed a label or a use. */
	bool has_moved;

	/* The version that this run has taken the label from while it encrypted. Its handle is 0 if
	 * there is none. */
	struct key_version displaced;

	struct complaint *complaint;
};

/* ---- The choice */

static bool is_candidate(const struct key_revert *task, const struct key_version *version)
{
	const char *id = task->options->id;
	if (version->state != VERSION_ON && version->state != VERSION_OFF)
		return false;
	if (id && strcasecmp(id, key_id_format(&version->id).text) != 0)
		return false;
	return !task->options->version || version->number == task->number;
}

static enum err choose_version(struct key_revert *task)
{
	const char *name = task->name.data;
	size_t count = 0;

	free(task->versions.list);
	task->versions = (struct key_versions){ .list = NULL };
	enum err err = master_name_search(&task->session, name, VERSIONS_OF_MASTER, &task->versions,
	                                  task->complaint);
	if (err != ERR_OK)
		return err;
	if (!task->versions.count)
		return master_name_explain_missing(&task->session, name, task->complaint);

	for (size_t i = 0; i < task->versions.count; i++) {
		if (is_candidate(task, &task->versions.list[i])) {
			task->chosen = &task->versions.list[i];
			count++;
		}
	}
	if (count > 1)
		return complain(task->complaint, ERR_CONFIG,
		                "%zu versions of \"%s\" fit; choose one with --id, from `craton "
		                "key show %s`",
		                count, name, shell_word_quote(name).text);
	if (!count)
		return complain(
			task->complaint, ERR_NOT_FOUND,
			"\"%s\" has no such version; `craton key show %s` lists its versions. If "
			"that one was destroyed, an administrator may still undelete it",
			name, shell_word_quote(name).text);
	return ERR_OK;
}

static bool is_back(const struct key_version *version)
{
	return version->state == VERSION_ON && !version->is_renamed;
}

/* This comes before any change, because two versions with the plain label are worse than one. */
static enum err refuse_fixed_versions(const struct key_revert *task)
{
	for (size_t i = 0; i < task->versions.count; i++) {
		const struct key_version *version = &task->versions.list[i];
		bool must_change = version == task->chosen ? !is_back(version)
		                                           : !version->is_renamed;
		if (must_change && version->is_fixed)
			return complain(
				task->complaint, ERR_REFUSED,
				"version %" PRIu32
				" of \"%s\" (id %s) is not modifiable (CKA_MODIFIABLE is false), "
				"so it keeps its label and its uses; nothing was changed",
				version->number, task->name.data, key_id_format(&version->id).text);
	}
	return ERR_OK;
}

/* ---- The steps */

/* The mark also ends the period: the version may be due, and a timer would replace it. */
static enum err mark_version(struct key_revert *task)
{
	const struct key_session *session = &task->session;
	if (task->chosen->is_fixed)
		return ERR_OK;

	CK_RV rv = by_label_read_mark(session, task->chosen->handle, &task->is_marked);
	if (rv == CKR_OK && !task->is_marked) {
		rv = period_write(session, task->chosen->handle, KEY_PERIOD_REFUSED);
		task->is_marked = rv == CKR_OK;
		task->has_changed = task->is_marked;
	}
	return key_explain(rv, task->complaint, "version %" PRIu32 " of \"%s\" cannot be changed",
	                   task->chosen->number, task->name.data);
}

/* Returns another version that has the plain label, or NULL. */
static const struct key_version *find_namesake(const struct key_revert *task)
{
	for (size_t i = 0; i < task->versions.count; i++) {
		const struct key_version *version = &task->versions.list[i];
		if (version != task->chosen && !version->is_renamed)
			return version;
	}
	return NULL;
}

static CK_RV rename_namesake(struct key_revert *task, const struct key_version *namesake)
{
	if (namesake->state == VERSION_ON)
		task->displaced = *namesake;

	task->versions.renames = true;
	return version_switch_off(KEY_SLOT(&task->session), task->name.data, &task->versions,
	                          namesake);
}

/* Makes one change, or sets *is_complete. */
static enum err perform_step(struct key_revert *task, bool *is_complete)
{
	const struct key_version *changed = task->chosen;
	bool renames = is_back(changed);
	if (renames)
		changed = find_namesake(task);

	*is_complete = !changed;
	if (*is_complete)
		return ERR_OK;

	CK_RV rv = renames ? rename_namesake(task, changed)
	                   : version_bring_back(KEY_SLOT(&task->session), task->name.data, changed);
	task->has_changed = task->has_moved = true;
	return key_explain(rv, task->complaint,
	                   "changing version %" PRIu32
	                   " of \"%s\" has failed, so run this command again",
	                   changed->number, task->name.data);
}

/* ---- The result */

static void print_warnings(const struct key_revert *task)
{
	fflush(stdout);

	if (!task->is_marked)
		fprintf(stderr, "craton: warning: this version is not modifiable, so it is not "
		                "marked as never to be rotated\n");

	if (version_find_newest(&task->versions) != task->chosen)
		fprintf(stderr,
		        "craton: warning: this version was imported or made by another program, so "
		        "`craton key wrap` and the MariaDB plugin do not encrypt with it\n");
}

static void report_result(const struct key_revert *task)
{
	const struct key_version *chosen = task->chosen;
	const char *name = task->name.data;

	printf("The label \"%s\" %s to version %" PRIu32 " alone, id %s, which encrypts.\n", name,
	       task->has_moved ? "now leads" : "already leads", chosen->number,
	       key_id_format(&chosen->id).text);
	if (task->was_retired && task->has_moved)
		printf("That version was retired, and is now in use again.\n");
	if (task->versions.count > 1)
		printf("The other versions are labelled \"%s (version N)\", and still unwrap their "
		       "files.\n",
		       name);
	if (task->displaced.handle)
		printf("If a program has encrypted with version %" PRIu32
		       ", it cannot decrypt that data by the label now. `craton key revert %s "
		       "--version %" PRIu32 "` gives that version the label again.\n",
		       task->displaced.number, shell_word_quote(name).text, task->displaced.number);
	if (task->is_marked)
		printf("The key is marked as never to be rotated, and has no period.\n");
	if (task->has_moved)
		printf("Restart the key's programs, and run `craton backup save FILE`.\n");
	else if (task->has_changed)
		printf("Run `craton backup save FILE`.\n");
	print_warnings(task);

	json_put_unsigned(json_result(), "slot", task->session.slot);
	json_put_text(json_result(), "label", name);
	json_put_unsigned(json_result(), "version", chosen->number);
	json_put_text(json_result(), "id", key_id_format(&chosen->id).text);
	json_put_bool(json_result(), "rotation_refused", task->is_marked);
	json_put_bool(json_result(), "changed", task->has_changed);
}

/* ---- The command */

static enum err revert_key(struct key_revert *task)
{
	enum err err = choose_version(task);
	if (err != ERR_OK)
		return err;

	task->was_retired = task->chosen->is_retired;
	err = refuse_fixed_versions(task);
	if (err == ERR_OK)
		err = mark_version(task);

	bool is_complete = false;
	while (err == ERR_OK && !is_complete) {
		err = perform_step(task, &is_complete);
		if (err == ERR_OK && !is_complete)
			err = choose_version(task);
	}

	if (err == ERR_OK)
		report_result(task);
	return err;
}

COMMAND(key_revert_run)(const struct options *options, struct complaint *complaint)
{
	struct key_revert task = { .options = options, .complaint = complaint };
	if (!options->version && !options->id)
		return complain(complaint, ERR_USAGE,
		                "name the version that gets the label with --version N; `craton "
		                "key show %s` lists the versions",
		                shell_word_quote(options->operand).text);
	if (options->version && !quantity_parse(QUANTITY_COUNT, options->version, &task.number))
		return complain(complaint, ERR_USAGE, "--version takes a number, not \"%.40s\"",
		                options->version);

	enum err err = master_name_open(options, options->operand, true, &task.session, &task.name,
	                                complaint);
	if (err == ERR_OK)
		err = revert_key(&task);

	free(task.versions.list);
	key_session_close(&task.session);
	return err;
}
