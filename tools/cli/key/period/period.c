#include "tools/cli/key/period/period.h"
#include "common/base/text/quantity.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/key/describe.h"
#include "tools/cli/key/master_name.h"
#include <stdlib.h>
#include <string.h>

enum err period_parse(const char *text, uint64_t *period_s, struct complaint *complaint)
{
	*period_s = 0;
	if (strcmp(text, "never") == 0)
		return ERR_OK;

	uint64_t period_ms = 0;
	if (quantity_parse(QUANTITY_DURATION, text, &period_ms))
		*period_s = period_ms / QUANTITY_SECOND_MS;
	if (!*period_s || *period_s > KEY_PERIOD_S_MAX)
		return complain(
			complaint, ERR_CONFIG,
			"--rotate-after \"%.40s\": give a whole number and s, m, h, d or w, "
			"such as 365d, from 1s to %s; or give never",
			text, period_format(KEY_PERIOD_S_MAX).text);

	if (strchr(text, 'm'))
		fprintf(stderr, "craton: warning: --rotate-after %s means minutes, not months\n",
		        text);
	return ERR_OK;
}

/* ---- the attributes */

CK_RV period_read_schedule(const struct key_session *session, CK_OBJECT_HANDLE version,
                           struct key_schedule *out)
{
	static const CK_ATTRIBUTE_TYPE types[] = { CKA_CRATON_SCHEDULE };
	struct attribute_list attributes = { .count = 0 };
	CK_RV rv = key_session_read_each(session, version, KEY_TEMPLATE(types), &attributes);

	*out = key_schedule_get(&attributes);
	attribute_list_finish(&attributes);
	return rv;
}

CK_RV period_read(const struct key_session *session, CK_OBJECT_HANDLE version, uint64_t *period_s)
{
	uint8_t stored[KEY_PERIOD_SIZE] = { 0 };
	CK_ATTRIBUTE attribute = KEY_ATTRIBUTE(CKA_CRATON_ROTATE_AFTER, stored);
	CK_RV rv = key_slot_read(KEY_SLOT(session), version, &attribute, 1);

	struct cursor cursor = cursor_over(stored, sizeof stored);
	*period_s = cursor_u64(&cursor);
	return rv;
}

/* An equal period is not written again, because any change makes the latest backup outdated. */
CK_RV period_write(const struct key_session *session, CK_OBJECT_HANDLE version, uint64_t period_s)
{
	uint64_t stored_s;
	CK_RV rv = period_read(session, version, &stored_s);
	if (rv != CKR_OK || stored_s == period_s)
		return rv;

	uint8_t wanted[KEY_PERIOD_SIZE];
	key_period_encode(period_s, wanted);
	CK_ATTRIBUTE attribute = KEY_ATTRIBUTE(CKA_CRATON_ROTATE_AFTER, wanted);
	return session->p11->C_SetAttributeValue(session->handle, version, &attribute, 1);
}

static enum err write_current(const struct key_session *session, const char *name,
                              const struct key_version *current, uint64_t period_s,
                              struct complaint *complaint)
{
	if (current->is_fixed && period_s == KEY_PERIOD_REFUSED)
		return complain(complaint, ERR_REFUSED,
		                "\"%s\" is not modifiable (CKA_MODIFIABLE is false), so it cannot "
		                "be marked as never to be rotated",
		                name);
	if (current->is_fixed && period_s)
		return complain(
			complaint, ERR_REFUSED,
			"\"%s\" is not modifiable (CKA_MODIFIABLE is false), so it cannot get "
			"a period; `craton key rotate %s` makes a version that can",
			name, shell_word_quote(name).text);

	CK_RV rv = period_write(session, current->handle, period_s);
	return key_explain(rv, complaint, "the period of \"%s\" cannot be set", name);
}

/* A node may have read the earlier period for a version that it is switching on. A change of that
 * version makes it read again. The change may fail, since the version may have lost its race. */
static void write_pending(const struct key_session *session, const struct key_versions *versions,
                          uint64_t period_s)
{
	uint8_t value[KEY_PERIOD_SIZE];
	key_period_encode(period_s, value);
	CK_ATTRIBUTE attribute = KEY_ATTRIBUTE(CKA_CRATON_ROTATE_AFTER, value);

	for (size_t i = 0; i < versions->count; i++)
		if (versions->list[i].state == VERSION_PENDING)
			session->p11->C_SetAttributeValue(session->handle, versions->list[i].handle,
			                                  &attribute, 1);
}

/* Three listings in a row must have the same current version. It is written after the first, the
 * pending versions after the second, and the third shows that none of them has replaced it. */
enum err period_store(const struct key_session *session, const char *name, uint64_t period_s,
                      struct complaint *complaint)
{
	enum err err = ERR_OK;
	CK_OBJECT_HANDLE written = 0;
	unsigned listings = 0;

	while (err == ERR_OK && listings < 3) {
		struct key_versions versions;
		err = master_name_search(session, name, VERSIONS_OF_MASTER, &versions, complaint);
		if (err != ERR_OK) {
			free(versions.list);
			return err;
		}

		const struct key_version *current = version_find_labelled(&versions);
		if (!current) {
			err = master_name_explain_missing(session, name, complaint);
		} else if (current->handle != written) {
			err = write_current(session, name, current, period_s, complaint);
			written = current->handle;
			listings = 0;
		} else if (listings == 1) {
			write_pending(session, &versions, period_s);
		}

		listings++;
		free(versions.list);
	}
	return err;
}

/* ---- output */

struct period_text period_format(uint64_t period_s)
{
	struct period_text out;
	quantity_format(QUANTITY_DURATION, period_s * QUANTITY_SECOND_MS, out.text);
	return out;
}

struct period_text period_describe(const struct key_schedule *schedule)
{
	const char *state = "next at ";
	if (!schedule->due_ms)
		state = "due because its age is unknown";
	else if (schedule->is_due)
		state = "due since ";

	struct period_text out;
	snprintf(out.text, sizeof out.text, "every %.24s, %s%.24s",
	         period_format(schedule->period_s).text, state,
	         schedule->due_ms ? key_describe_time(schedule->due_ms).text : "");
	return out;
}

static json_t *convert_unless_zero(int64_t number)
{
	return number ? json_integer(number) : json_null();
}

void period_put_json(json_t *object, const struct key_schedule *schedule)
{
	json_put(object, "rotate_after_s", convert_unless_zero((int64_t)schedule->period_s));
	json_put_bool(object, "rotation_due", schedule->is_due);
	json_put(object, "rotation_due_ms", convert_unless_zero(schedule->due_ms));
}

/* `verb` is that of the `craton key` command which follows the text, if there is one. */
static const struct {
	const char *text, *verb;
} obstacles[] = {
	[DUE_NO_BACKUP].text = "its present version is in no backup; run `craton backup save`",
	[DUE_UNKNOWN_BACKUP].text =
		"it is unknown whether a backup has its present version; run `craton backup save`",
	[DUE_OTHER_RUN].text = "another command has begun a version, whose origin or escrow file "
			       "cannot be checked here; if that command is never repeated, run",
	[DUE_OTHER_RUN].verb = "rotate",
	[DUE_FOREIGN_KEY].text =
		"it is resident or another program's, and would stop encrypting for its "
		"applications; if they can use a new version, which is never resident, run",
	[DUE_FOREIGN_KEY].verb = "rotate",
	[DUE_EXTRACTABLE].text =
		"it is extractable, and a new version would not be; to accept that, run",
	[DUE_EXTRACTABLE].verb = "rotate",
	[DUE_SHARED_LABEL].text =
		"its versions would share one label, so that Java could not open the slot; run",
	[DUE_SHARED_LABEL].verb = "convert",
	[DUE_NEEDS_ESCROW].text = "it is in escrow, and the new version would not be; "
				  "give `craton key rotate --due` the option --escrow PUBLIC.pem",
	[DUE_OTHER_RECIPIENT].text =
		"it is in escrow for another recipient; repeat this command with "
		"its label, and with its own recipient as --escrow",
	[DUE_UNKNOWN_RECIPIENT].text = "it is in escrow, but does not tell for which recipient; "
				       "copy its present escrow file "
				       "into the folder. If you are sure of the recipient, repeat "
				       "this command once with its "
				       "label and --force instead",
	[DUE_EXHAUSTED].text =
		"it has the highest version that there can be; create a key with another label",
};

void period_explain_obstacle(enum due_verdict obstacle, const char *name, struct complaint *out)
{
	if (obstacles[obstacle].verb)
		complaint_set(out, "%s `craton key %s %s`", obstacles[obstacle].text,
		              obstacles[obstacle].verb, shell_word_quote(name).text);
	else
		complaint_set(out, "%s", obstacles[obstacle].text);
}

void period_warn_of_obstacle(const char *name, const struct key_versions *versions)
{
	const struct key_version *present = version_find_newest(versions);
	if (!present)
		return;

	fflush(stdout);
	enum due_verdict obstacle = due_find_obstacle(versions, present);
	if (obstacle != DUE_PROCEED) {
		struct complaint reason;
		period_explain_obstacle(obstacle, name, &reason);
		fprintf(stderr, "craton: warning: a timer will not rotate \"%s\": %s\n", name,
		        reason.text);
	}

	if (due_find_escrowed(versions))
		fprintf(stderr, "craton: \"%s\" is in escrow, so its timer needs --escrow\n", name);
}
