/* craton key set: gives a master key a period or removes it, and refuses or allows its rotation. */
#include "tools/cli/key/master_name.h"
#include "tools/cli/key/period/by_label.h"
#include "tools/cli/key/period/period.h"
#include <stdlib.h>

static void print_schedule(const struct key_session *session, const char *name,
                           const struct key_version *present, const struct key_schedule *schedule)
{
	printf("Rotation of \"%s\": %s. `craton key rotate --due` or its timer does it.\n", name,
	       period_describe(schedule).text);

	CK_ULONG state;
	key_slot_get_backup_state(KEY_SLOT(session), present->handle, &state);
	if (state != CK_CRATON_BACKUP_HAS)
		printf("The period is in no backup yet; `craton backup save` saves it.\n");
}

static enum err report_period(const struct key_session *session, const char *name,
                              const struct key_versions *versions, uint64_t period_s,
                              struct complaint *complaint)
{
	const struct key_version *present = version_find_newest(versions);
	const struct key_version *marked = NULL;
	struct key_schedule schedule = { .period_s = 0 };
	CK_RV rv = present ? period_read_schedule(session, present->handle, &schedule) : CKR_OK;
	if (rv != CKR_OK)
		return key_explain(rv, complaint, "the period is set, but cannot be read back");

	enum err err = by_label_find_mark(session, versions, &marked, complaint);
	if (err != ERR_OK)
		return err;

	/* With --rotation allow alone, the key keeps the period that it has. */
	if (!period_s)
		period_s = schedule.period_s;

	if (marked) {
		printf("\"%s\" is never to be rotated, and has no period.\n", name);
	} else if (!period_s) {
		printf("\"%s\" has no period. It can be rotated by hand.\n", name);
	} else if (present && schedule.period_s) {
		print_schedule(session, name, present, &schedule);
		fflush(stdout);
		by_label_print_risk(stderr);
		period_warn_of_obstacle(name, versions);
	} else {
		printf("\"%s\" has the period %s. A retired key never becomes due.\n", name,
		       period_format(period_s).text);
	}

	schedule.period_s = period_s;
	json_put_unsigned(json_result(), "slot", session->slot);
	json_put_text(json_result(), "label", name);
	period_put_json(json_result(), &schedule);
	json_put_bool(json_result(), "rotation_refused", marked != NULL);
	return ERR_OK;
}

/* Removes the mark "never to be rotated" if --rotation allows that. Sets *stays otherwise. */
static enum err lift_mark(const struct options *options, const struct key_session *session,
                          const char *name, uint64_t period_s, bool *stays,
                          struct complaint *complaint)
{
	struct key_versions versions;
	const struct key_version *marked = NULL;
	enum err err = master_name_search(session, name, VERSIONS_OF_MASTER, &versions, complaint);
	if (err == ERR_OK && !options->rotation && period_s)
		err = by_label_check_rotation(session, name, &versions, complaint);
	if (err == ERR_OK && !version_find_current(&versions))
		err = master_name_explain_missing(session, name, complaint);
	if (err == ERR_OK)
		err = by_label_find_mark(session, &versions, &marked, complaint);

	while (err == ERR_OK && marked && options->rotation) {
		err = key_explain(period_write(session, marked->handle, 0), complaint,
		                  "the mark of \"%s\" cannot be removed", name);
		if (err == ERR_OK)
			err = by_label_find_mark(session, &versions, &marked, complaint);
	}

	*stays = marked != NULL;
	free(versions.list);
	return err;
}

/* The mark takes the place of the period, so --rotate-after never must not overwrite it. */
static enum err change_key(const struct options *options, const struct key_session *session,
                           const char *name, uint64_t period_s, bool refuses_rotation,
                           struct complaint *complaint)
{
	if (refuses_rotation)
		return period_store(session, name, KEY_PERIOD_REFUSED, complaint);

	bool is_marked = false;
	enum err err = lift_mark(options, session, name, period_s, &is_marked, complaint);
	if (err != ERR_OK || is_marked || !options->rotate_after)
		return err;
	return period_store(session, name, period_s, complaint);
}

static enum err read_options(const struct options *options, uint64_t *period_s,
                             bool *refuses_rotation, struct complaint *complaint)
{
	if (!options->rotate_after && !options->rotation)
		return complain(complaint, ERR_USAGE,
		                "nothing to set; give --rotate-after with a period or never, or "
		                "--rotation with allow or refuse");

	enum err err = ERR_OK;
	if (options->rotate_after)
		err = period_parse(options->rotate_after, period_s, complaint);
	if (err != ERR_OK)
		return err;
	return by_label_parse_option(options->rotation, *period_s, refuses_rotation, complaint);
}

COMMAND(key_set_run)(const struct options *options, struct complaint *complaint)
{
	uint64_t period_s = 0;
	bool refuses_rotation = false;
	enum err err = read_options(options, &period_s, &refuses_rotation, complaint);
	if (err != ERR_OK)
		return err;

	struct key_session session;
	struct uri_value name;
	err = master_name_open(options, options->operand, true, &session, &name, complaint);
	if (err == ERR_OK)
		err = change_key(options, &session, name.data, period_s, refuses_rotation,
		                 complaint);

	struct key_versions versions = { .list = NULL };
	if (err == ERR_OK)
		err = master_name_search(&session, name.data, VERSIONS_OF_MASTER, &versions,
		                         complaint);
	if (err == ERR_OK)
		err = report_period(&session, name.data, &versions, period_s, complaint);

	free(versions.list);
	key_session_close(&session);
	return err;
}
