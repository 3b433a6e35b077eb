#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include "common/base/text/quantity.h"
#include "common/status/render.h"
#include "common/status/standalone.h"
#include "common/status/status_private.h"
#include <inttypes.h>
#include <string.h>

#define HOUR_MS (INT64_C(3600) * 1000)
#define DAY_MS (24 * HOUR_MS)
#define LAG_MS_MAX (2 * DAY_MS) /* for a change in no backup: nightly backups stay below it */
#define FOLLOW_LAG_MS_MAX (HOUR_MS / 6) /* the same with `craton backup follow` */
/* after its last audit record; it has one at least each day */
#define FOLLOW_EXPECTED_MS (3 * DAY_MS)

struct status_words status_format_number(uint64_t number)
{
	struct status_words out;
	snprintf(out.text, sizeof out.text, "%" PRIu64, number);
	return out;
}

struct status_words status_format_age(int64_t ms)
{
	struct status_words out;
	if (ms < 2 * HOUR_MS)
		snprintf(out.text, sizeof out.text, "%" PRId64 " min", ms / 60000);
	else if (ms < 2 * DAY_MS)
		snprintf(out.text, sizeof out.text, "%" PRId64 " h", ms / HOUR_MS);
	else
		snprintf(out.text, sizeof out.text, "%" PRId64 " days", ms / DAY_MS);
	return out;
}

struct date_text status_format_date(int64_t wall_ms)
{
	return date_format(wall_ms, "%Y-%m-%d", "-");
}

struct date_text status_format_time(int64_t wall_ms)
{
	return date_format(wall_ms, "%Y-%m-%d %H:%M UTC", "-");
}

static const char *format_period(uint64_t period_ms, char out[QUANTITY_TEXT_SIZE])
{
	return period_ms ? quantity_format(QUANTITY_DURATION, period_ms, out) : "off";
}

struct status_sentence status_describe_grace(const Craton__Status *facts)
{
	const Craton__GraceStatus *grace = facts->grace;
	struct status_sentence out = { "" };
	char period[QUANTITY_TEXT_SIZE], next[64] = "";
	if (!grace || !(grace->period_ms || grace->objects || grace->slots))
		return out;
	if (grace->next_period_at_ms)
		snprintf(next, sizeof next, " until %.24s, then %s",
		         status_format_time(grace->next_period_at_ms).text,
		         format_period(grace->next_period_ms, period));
	snprintf(out.text, sizeof out.text,
	         "keep-destroyed is %s%s; %" PRIu64 " object%s and %" PRIu64
	         " slot%s can be undeleted",
	         format_period(grace->period_ms, period), next, grace->objects,
	         grace->objects == 1 ? "" : "s", grace->slots, grace->slots == 1 ? "" : "s");
	return out;
}

bool status_are_approvals_well_formed(const Craton__Approvals *approvals)
{
	bool are = approvals != NULL;
	for (size_t i = 0; are && i < approvals->n_approvers; i++)
		are = approvals->approvers[i]->certificate &&
		      approvals->approvers[i]->certificate->key.len == SHA256_SIZE;
	for (size_t i = 0; are && i < approvals->n_acts; i++)
		are = approvals->acts[i]->asker != NULL;
	return are;
}

struct status_words status_join_texts(char *const *texts, size_t count, const char *separator)
{
	struct status_words out = { "" };
	for (size_t i = 0, size = 0; i < count && size < sizeof out.text; i++)
		size += (size_t)snprintf(out.text + size, sizeof out.text - size, "%s%s",
		                         i ? separator : "", texts[i]);
	return out;
}

int64_t status_measure_backup_age_ms(const struct cluster_view *view)
{
	int64_t taken_ms = view->facts->backup_ms > 0 ? view->facts->backup_ms : 0;
	return view->wall_ms > taken_ms ? view->wall_ms - taken_ms : 0;
}

/* Without an object there is nothing to lose. */
bool status_is_backup_due(const struct cluster_view *view)
{
	return view->facts->objects && !standalone_needs_no_backup(view) &&
	       (!view->facts->backup_ms ||
	        status_measure_backup_age_ms(view) > STATUS_BACKUP_AGE_S * 1000);
}

int64_t status_measure_backup_lag_ms(const Craton__Status *facts, int64_t wall_ms)
{
	return facts->unsaved_since_ms > 0 && facts->unsaved_since_ms < wall_ms
	               ? wall_ms - facts->unsaved_since_ms
	               : 0;
}

/* Without a follower, a missing or old backup is reported as such. */
bool status_is_backup_behind(const struct cluster_view *view)
{
	int64_t lag_ms = status_measure_backup_lag_ms(view->facts, view->wall_ms);
	if (standalone_needs_no_backup(view))
		return false;
	if (view->facts->follower_ms > view->wall_ms - FOLLOW_EXPECTED_MS)
		return lag_ms > FOLLOW_LAG_MS_MAX;
	return lag_ms > LAG_MS_MAX && !status_is_backup_due(view);
}

bool status_is_nearly_full(const Craton__Status *facts)
{
	return *facts->least_space &&
	       facts->directory_bytes >=
	               facts->directory_bytes_max - facts->directory_bytes_max / 5;
}

static bool uses_token(const struct view_member *member, const Craton__SpareToken *spare)
{
	const Craton__Status *status = member->answer.status;
	const char *label = status ? status->token_label : member->vitals.texts[VITAL_TOKEN_LABEL];
	const char *serial = status ? status->token_serial
	                            : member->vitals.texts[VITAL_TOKEN_SERIAL];
	return strcmp(label, spare->label) == 0 && strcmp(serial, spare->serial) == 0;
}

const struct view_member *status_find_spare_user(const struct cluster_view *view,
                                                 const Craton__SpareToken *spare)
{
	for (size_t i = 0; i < view->count && *spare->serial; i++)
		if (uses_token(&view->members[i], spare))
			return &view->members[i];
	return NULL;
}

bool status_find_call_finding(const Craton__CallNote *note, enum finding_id *out)
{
	static const struct {
		Craton__CallNoteKind kind;
		enum finding_id id;
	} findings[] = {
		{ CRATON__CALL_NOTE_KIND__CALLS_DISPUTED, FINDING_CALLS_DISPUTED },
		{ CRATON__CALL_NOTE_KIND__CALLS_UNSERVED, FINDING_CALLS_UNSERVED },
		{ CRATON__CALL_NOTE_KIND__CALLS_UNDECIDED, FINDING_CALLS_UNDECIDED },
		{ CRATON__CALL_NOTE_KIND__CALLS_SOLE, FINDING_CALLS_ON_ONE_MEMBER },
	};
	for (size_t i = 0; i < COUNT(findings); i++) {
		*out = findings[i].id;
		if (findings[i].kind == note->kind)
			return true;
	}
	return false;
}
