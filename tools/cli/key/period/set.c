/* craton key set: gives a master key a period, or removes it. */
#include "tools/cli/key/master_name.h"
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
	struct key_schedule schedule = { .period_s = 0 };
	CK_RV rv = present ? period_read_schedule(session, present->handle, &schedule) : CKR_OK;
	if (rv != CKR_OK)
		return key_explain(rv, complaint, "the period is set, but cannot be read back");

	if (!period_s) {
		printf("\"%s\" has no period.\n", name);
	} else if (present && schedule.period_s) {
		print_schedule(session, name, present, &schedule);
		period_warn_of_obstacle(name, versions);
	} else {
		printf("\"%s\" has the period %s. A retired key never becomes due.\n", name,
		       period_format(period_s).text);
	}

	schedule.period_s = period_s;
	json_put_unsigned(json_result(), "slot", session->slot);
	json_put_text(json_result(), "label", name);
	period_put_json(json_result(), &schedule);
	return ERR_OK;
}

COMMAND(key_set_run)(const struct options *options, struct complaint *complaint)
{
	if (!options->rotate_after)
		return complain(complaint, ERR_USAGE,
		                "nothing to set; give --rotate-after with a period or never");

	uint64_t period_s;
	enum err err = period_parse(options->rotate_after, &period_s, complaint);
	if (err != ERR_OK)
		return err;

	struct key_session session;
	struct uri_value name;
	err = master_name_open(options, options->operand, true, &session, &name, complaint);
	if (err == ERR_OK)
		err = period_store(&session, name.data, period_s, complaint);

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
