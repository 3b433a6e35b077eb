/* craton key convert: makes a master key one that renames its versions (common/naming/naming.h),
 * and leaves its label to the newest. */
#include "common/base/text/shell_word.h"
#include "tools/cli/key/master_name.h"
#include "tools/cli/key/period/by_label.h"
#include <inttypes.h>
#include <stdlib.h>

static enum err report_result(const char *name, const struct key_versions *versions,
                              struct complaint *complaint)
{
	size_t count = 0;
	for (size_t i = 0; i < versions->count; i++)
		count += !versions->list[i].is_renamed;
	if (count > 1)
		return complain(complaint, ERR_REFUSED,
		                "%zu keys still have the label \"%s\", because one is pending or "
		                "not modifiable; `craton key rotate %s` completes "
		                "a pending one, and `craton key show` lists them",
		                count, name, shell_word_quote(name).text);
	json_put_text(json_result(), "label", name);
	json_put_unsigned(json_result(), "version", version_find_current(versions)->number);
	printf("The label \"%s\" now leads to one key, and earlier versions are labelled \"%s "
	       "(version N)\".\n",
	       name, name);
	return ERR_OK;
}

/* An undeleted version can be marked as never to be rotated although a later one exists. */
static enum err check_mark(const struct key_session *session, const char *name,
                           const struct key_versions *versions, struct complaint *complaint)
{
	const struct key_version *marked = NULL;
	enum err err = by_label_find_mark(session, versions, &marked, complaint);
	if (err != ERR_OK || !marked || marked == version_find_current(versions))
		return err;

	struct shell_word word = shell_word_quote(name);
	return complain(
		complaint, ERR_REFUSED,
		"version %" PRIu32
		" of \"%s\" is marked as never to be rotated, and would lose the label. To make it "
		"the only version with this label, run `craton key revert %s --version %" PRIu32
		"`. To convert anyway, first run `craton key set %s --rotation allow`",
		marked->number, name, word.text, marked->number, word.text);
}

/* One change, or the result. */
static enum err convert_step(const struct key_session *session, const char *name,
                             const struct key_versions *versions, bool *has_ended,
                             struct complaint *complaint)
{
	const struct key_version *bearer = version_find_current(versions),
				 *superseded = version_find_superseded(versions);
	if (!versions->count || version_count_rivals(versions, true) > 1)
		return master_name_explain_missing(session, name, complaint);
	if (bearer != version_find_labelled(versions))
		return complain(complaint, ERR_REFUSED,
		                "the label \"%s\" leads to an imported key or another program's, "
		                "as after `craton key revert`, and a conversion would take it "
		                "away; nothing was changed",
		                name);
	if (!bearer || !bearer->number || bearer->is_fixed)
		return complain(complaint, ERR_REFUSED,
		                "the newest version of \"%s\" is another program's, or cannot be "
		                "changed; run `craton key rotate %s` first",
		                name, shell_word_quote(name).text);

	enum err err = check_mark(session, name, versions, complaint);
	if (err != ERR_OK)
		return err;

	*has_ended = bearer->marks_renaming && !superseded;
	if (*has_ended)
		return report_result(name, versions, complaint);
	const struct key_version *changed = bearer->marks_renaming ? superseded : bearer;
	CK_RV rv = bearer->marks_renaming
	                   ? version_switch_off(KEY_SLOT(session), name, versions, changed)
	                   : version_mark_renaming(KEY_SLOT(session), changed);
	return key_explain(
		rv, complaint,
		"version %" PRIu32
		" of \"%s\" cannot be changed, and the same command completes the conversion",
		changed->number, name);
}

COMMAND(key_convert_run)(const struct options *options, struct complaint *complaint)
{
	struct key_session session;
	struct uri_value name;
	enum err err = master_name_open(options, options->operand, true, &session, &name,
	                                complaint);
	for (bool has_ended = false; err == ERR_OK && !has_ended;) {
		struct key_versions versions;
		err = master_name_search(&session, name.data, VERSIONS_OF_MASTER, &versions,
		                         complaint);
		if (err == ERR_OK)
			err = convert_step(&session, name.data, &versions, &has_ended, complaint);
		free(versions.list);
	}
	key_session_close(&session);
	return err;
}
