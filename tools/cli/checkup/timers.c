/* The checks of the renewal timers. A timer reports to every member that it reaches, so the latest
 * report of any member counts. */
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include "common/status/expiry.h"
#include "tools/cli/checkup/checkup_private.h"
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define ADMIN_PREFIX "admin:"

/* The timers run hourly, but a machine may be off for a weekend. */
#define SILENCE_MS_MIN (3 * HOUR_MS)
#define SILENCE_MS_MAX (3 * DAY_MS)

#define ADVICE_AUTHORITY_TIMER \
	"on the authority's machine, run as root `systemctl enable --now " \
	"craton-certificate-renew@USER.timer && " \
	"systemctl start craton-certificate-renew@USER`"
#define ADVICE_STANDALONE_TIMER \
	"run as root `systemctl enable --now craton-certificate-renew@root.timer && systemctl " \
	"start craton-certificate-renew@root`"
#define ADVICE_CLIENT_TIMER \
	"on its host, run as root `systemctl enable --now craton-client-renew.timer && " \
	"systemctl start craton-client-renew` (craton-client-renew@USER for a user's own files)"

/* A short-lived certificate needs a run between the days on which it is due and overdue. */
static bool is_recent(const struct checkup *checkup, int64_t run_ms, int64_t lifetime_s)
{
	int64_t silence_ms = SILENCE_MS_MAX;
	if (lifetime_s > 0 && lifetime_s / 12 < SILENCE_MS_MAX / 1000)
		silence_ms = MAX(lifetime_s / 12 * 1000, SILENCE_MS_MIN);
	return run_ms >= checkup->view->wall_ms - silence_ms;
}

/* A run that a wrong clock has dated in the future would hide a dead timer until that day. */
static bool is_later_run(const struct checkup *checkup, int64_t run_ms, int64_t known_ms)
{
	return run_ms > known_ms && run_ms < checkup->view->wall_ms + HOUR_MS;
}

static struct status_sentence describe_run(const struct checkup *checkup, int64_t run_ms)
{
	struct status_sentence out = { "has reported no successful run" };
	if (run_ms)
		snprintf(out.text, sizeof out.text, "last ran successfully %.32s ago",
		         checkup_format_age(checkup, run_ms).text);
	return out;
}

/* ---- the authority's timer */

const Craton__Upkeep *checkup_find_authority_timer(const struct checkup *checkup)
{
	const Craton__Upkeep *latest = NULL;
	for (size_t i = 0; i < checkup->view->count; i++) {
		const Craton__Upkeep *upkeep = checkup->facts->upkeep[i];
		if (upkeep && is_later_run(checkup, upkeep->authority_timer_ms,
		                           latest ? latest->authority_timer_ms : 0))
			latest = upkeep;
	}
	return latest;
}

void checkup_check_authority_timer(struct checkup *checkup)
{
	const Craton__Upkeep *latest = checkup_find_authority_timer(checkup);
	int64_t run_ms = latest ? latest->authority_timer_ms : 0;
	struct status_sentence run = describe_run(checkup, run_ms);
	const char *remedy = checkup->view->is_standalone ? ADVICE_STANDALONE_TIMER
	                                                  : ADVICE_AUTHORITY_TIMER;

	if (is_recent(checkup, run_ms, checkup->view->informed->vitals.numbers[VITAL_LIFETIME_S]))
		CHECKUP_PASS(checkup, "the authority's timer %s", run.text);
	else if (checkup_require_upkeep(checkup))
		checkup_add_line(checkup, CHECKUP_ERROR, remedy, "the authority's timer %s",
		                 run.text);
}

/* ---- the timers of clients, auditors, backup jobs and approvers */

/* The certificates that need a timer, once for each member that reports them. */
struct timed_list {
	const Craton__Sighting **items;
	size_t count;
};

/* Other administrators than approvers get their certificates by hand, or from the authority's
 * timer. */
static bool needs_timer(const Craton__Approvals *approvals, const Craton__Sighting *used)
{
	if (used->key.len != SHA256_SIZE)
		return false;
	if (strncmp(used->identity, ADMIN_PREFIX, strlen(ADMIN_PREFIX)) != 0)
		return true;

	size_t count = status_are_approvals_well_formed(approvals) ? approvals->n_approvers : 0;
	for (size_t i = 0; i < count; i++)
		if (memcmp(approvals->approvers[i]->certificate->key.data, used->key.data,
		           SHA256_SIZE) == 0)
			return true;
	return false;
}

static int compare_items(const void *first, const void *second)
{
	return expiry_compare_certificates(*(const Craton__Sighting *const *)first,
	                                   *(const Craton__Sighting *const *)second);
}

static bool collect_certificates(const struct checkup *checkup, struct timed_list *list)
{
	for (size_t i = 0; i < checkup->view->count; i++) {
		const Craton__Upkeep *upkeep = checkup->facts->upkeep[i];
		for (size_t j = 0; upkeep && j < upkeep->n_sightings; j++)
			if (needs_timer(checkup->view->facts->approvals, upkeep->sightings[j]) &&
			    !ARRAY_APPEND(list->items, list->count, upkeep->sightings[j]))
				return false;
	}

	if (list->count)
		qsort(list->items, list->count, sizeof(Craton__Sighting *), compare_items);
	return true;
}

/* Merges all reports of the certificate at *next, and moves *next past them. */
static Craton__Sighting merge_reports(const struct checkup *checkup, const struct timed_list *list,
                                      size_t *next)
{
	Craton__Sighting merged = *list->items[*next];
	merged.timer_ms = 0;
	while (*next < list->count &&
	       expiry_compare_certificates(&merged, list->items[*next]) == 0) {
		const Craton__Sighting *report = list->items[(*next)++];
		if (is_later_run(checkup, report->timer_ms, merged.timer_ms))
			merged.timer_ms = report->timer_ms;
		if (*report->address)
			merged.address = report->address;
	}
	return merged;
}

static void check_timer(struct checkup *checkup, const Craton__Sighting *used,
                        enum checkup_level level)
{
	if (is_recent(checkup, used->timer_ms, used->expires_ms / 1000 - used->begins_ms / 1000))
		return;

	checkup_add_line(checkup, level, ADVICE_CLIENT_TIMER,
	                 "the timer of %s (key %.16s, %s%s) %s", used->identity,
	                 hex_format(used->key.data, SHA256_SIZE).text,
	                 *used->address ? "used from " : "not seen in use", used->address,
	                 describe_run(checkup, used->timer_ms).text);
}

void checkup_check_client_timers(struct checkup *checkup)
{
	struct timed_list list = { .items = NULL };
	enum checkup_level level = checkup_require_upkeep(checkup) ? CHECKUP_ERROR
	                                                           : CHECKUP_UNKNOWN;
	if (!collect_certificates(checkup, &list)) {
		checkup_add_line(checkup, CHECKUP_UNKNOWN, "repeat `craton checkup`",
		                 "out of memory");
		list.count = 0;
	}

	int64_t oldest_ms = INT64_MAX;
	for (size_t next = 0; next < list.count;) {
		Craton__Sighting used = merge_reports(checkup, &list, &next);
		check_timer(checkup, &used, level);
		oldest_ms = MIN(oldest_ms, used.timer_ms);
	}

	if (list.count)
		CHECKUP_PASS(checkup, "each certificate has a timer, which last ran at most %s ago",
		             checkup_format_age(checkup, oldest_ms).text);
	else
		CHECKUP_PASS(checkup, "the nodes know no certificate that needs a timer");
	free(list.items);
}
