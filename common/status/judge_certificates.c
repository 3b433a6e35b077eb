/* The conditions of the findings about the certificates of clients, administrators, auditors and
 * backup jobs. */
#include "common/base/array.h"
#include "common/base/crypto/digest.h"
#include "common/status/expiry.h"
#include "common/status/render.h"
#include "common/status/status_private.h"
#include <stdlib.h>
#include <string.h>

/* Certificates that have the same finding, since hundreds may have been issued on one day. */
struct due_run {
	enum finding_id id;
	const char *period;

	/* The certificate that expires first, or NULL. */
	const Craton__CertificateInfo *first;

	/* All certificates, once for each member that reports them. They serve only for counting,
	 * so a lack of memory hides no finding. */
	const Craton__CertificateInfo **reports;
	size_t count;
};

enum { RUN_EXPIRED, RUN_EXPIRING, RUN_AGEING, RUN_OVERDUE, RUN_COUNT };

static int compare_reports(const void *first, const void *second)
{
	const Craton__CertificateInfo *a = *(const Craton__CertificateInfo *const *)first;
	const Craton__CertificateInfo *b = *(const Craton__CertificateInfo *const *)second;
	if (a->expires_ms != b->expires_ms)
		return a->expires_ms < b->expires_ms ? -1 : 1;

	int order = strcmp(a->identity, b->identity);
	return order ? order : memcmp(a->key.data, b->key.data, SHA256_SIZE);
}

static void add_to_run(struct due_run *run, const Craton__CertificateInfo *certificate)
{
	int order = run->first ? compare_reports(&certificate, &run->first) : -1;
	if (order < 0 || (order == 0 && *certificate->host))
		run->first = certificate;
	(void)ARRAY_APPEND(run->reports, run->count, certificate);
}

static void add_to_runs(struct due_run *runs, const Craton__CertificateInfo *certificate,
                        int64_t wall_ms)
{
	if (certificate->key.len != SHA256_SIZE)
		return;

	if (certificate->expires_ms <= wall_ms)
		add_to_run(&runs[RUN_EXPIRED], certificate);
	else if (certificate->expires_ms < wall_ms + STATUS_EXPIRY_S * 1000)
		add_to_run(&runs[RUN_EXPIRING], certificate);
	else if (certificate->expires_ms < wall_ms + STATUS_NOTICE_S * 1000)
		add_to_run(&runs[RUN_AGEING], certificate);

	if (expiry_is_entry_overdue(certificate, wall_ms))
		add_to_run(&runs[RUN_OVERDUE], certificate);
}

/* A host may reach only one member, so the reports of all count. A member that is cut off may have
 * missed a renewal or a revocation. */
static void collect_reports(const struct cluster_view *view, struct due_run *runs)
{
	for (const struct view_member *member = view->members; member < view->members + view->count;
	     member++) {
		const Craton__Status *status = member->answer.status;
		if (!status || !view_belongs(member) || (member->is_isolated && view->has_majority))
			continue;

		for (size_t i = 0; i < status->n_due_certificates; i++)
			add_to_runs(runs, status->due_certificates[i], view->wall_ms);
		for (size_t i = 0; i < status->n_later_certificates; i++)
			add_to_runs(runs, status->later_certificates[i], view->wall_ms);
	}
}

static size_t count_others(struct due_run *run)
{
	size_t others = 0;
	if (run->count)
		qsort(run->reports, run->count, sizeof(Craton__CertificateInfo *), compare_reports);
	for (size_t i = 1; i < run->count; i++)
		others += compare_reports(&run->reports[i - 1], &run->reports[i]) != 0;
	return others;
}

static void report_run(const struct judging *judging, struct due_run *run)
{
	const Craton__CertificateInfo *first = run->first;
	char more[96] = "", details[320];
	size_t others = count_others(run);
	if (others)
		snprintf(more, sizeof more, ", and %zu more%s (`craton certificate list`)", others,
		         run->period);

	snprintf(details, sizeof details, " (key %.64s%s%.64s)%s",
	         hex_format(first->key.data, SHA256_SIZE).text,
	         *first->host ? ", last used from " : "", first->host, more);
	judge_report(judging, run->id, "",
	             DETAILS(first->identity, status_format_date(first->expires_ms).text, details));
}

static void judge_contested_keys(const struct judging *judging, const Craton__Status *facts)
{
	for (size_t i = 0; i < facts->n_contested_certificates; i++) {
		const Craton__CertificateInfo *holder = facts->contested_certificates[i];
		if (holder->key.len == SHA256_SIZE)
			judge_report(judging, FINDING_RENEWAL_CONTESTED, "",
			             DETAILS(holder->identity,
			                     hex_format(holder->key.data, SHA256_SIZE).text));
	}
}

void judge_holders_certificates(const struct judging *judging)
{
	struct due_run runs[RUN_COUNT] = {
		[RUN_EXPIRED] = { .id = FINDING_CLIENTS_EXPIRED, .period = " since" },
		[RUN_EXPIRING] = { .id = FINDING_CLIENTS_EXPIRING, .period = " within 14 days" },
		[RUN_AGEING] = { .id = FINDING_CLIENTS_AGEING, .period = " within 90 days" },
		[RUN_OVERDUE] = { .id = FINDING_CLIENTS_OVERDUE, .period = "" },
	};
	collect_reports(judging->view, runs);

	for (struct due_run *run = runs; run < runs + RUN_COUNT; run++) {
		if (run->first)
			report_run(judging, run);
		free(run->reports);
	}
	judge_contested_keys(judging, judging->view->facts);
}
