#include "node/admin/certificate/upkeep.h"
#include "common/base/array.h"
#include "common/base/host_mark.h"
#include "common/pki/authority_note.h"
#include "common/status/expiry.h"
#include "common/status/findings.h"
#include "node/client_table.h"
#include "store/approvals.h"
#include "store/cluster/certificates.h"
#include "store/cluster/renewals.h"
#include <stdlib.h>
#include <string.h>

/* The cluster's records of certificates and renewals, and the certificates that this node has seen
 * on connections. */
struct upkeep_sources {
	Craton__CertificateListReply records;
	Craton__Upkeep *seen;
};

/* Fills `out`, and returns false on failure. The caller must call release_sources in either
 * case. */
static bool read_sources(struct node *node, struct upkeep_sources *out)
{
	craton__certificate_list_reply__init(&out->records);
	out->seen = sightings_export(client_table_get_sightings(node->clients));
	return out->seen && certificates_read(node->directory, &out->records) == ERR_OK &&
	       renewals_read(node->directory, NULL, &out->records) == ERR_OK;
}

static void release_sources(struct upkeep_sources *sources)
{
	certificates_release(&sources->records);
	craton__upkeep__free_unpacked(sources->seen, NULL);
}

static bool visit_used(const struct upkeep_sources *sources, const Craton__Approvals *approvals,
                       expiry_visitor *visit, void *context)
{
	struct expiry_facts facts = { &sources->records, approvals, sources->seen,
		                      clock_wall_ms() };
	return expiry_visit_used(&facts, visit, context);
}

/* ---- For the status */

static bool append_copy(Craton__CertificateInfo ***list, size_t *count,
                        const Craton__CertificateInfo *certificate)
{
	Craton__CertificateInfo *copy = wire_copy(&certificate->base);
	if (copy && ARRAY_APPEND(*list, *count, copy))
		return true;

	craton__certificate_info__free_unpacked(copy, NULL);
	return false;
}

/* Adds a certificate to the status if it needs renewal. One that expires within STATUS_EXPIRY_S
 * goes to due_certificates, and a less urgent one to later_certificates. */
static bool add_if_due(void *context, const Craton__Sighting *used,
                       const Craton__CertificateInfo *record)
{
	Craton__Status *status = context;
	Craton__CertificateInfo info = CRATON__CERTIFICATE_INFO__INIT;
	info.identity = used->identity;
	info.key = record ? record->key : used->key;
	info.recorded_ms = used->begins_ms;
	info.expires_ms = used->expires_ms;
	info.host = used->address;

	int64_t wall_ms = clock_wall_ms();
	if (info.expires_ms < wall_ms + STATUS_EXPIRY_S * 1000)
		return append_copy(&status->due_certificates, &status->n_due_certificates, &info);
	if (info.expires_ms < wall_ms + STATUS_NOTICE_S * 1000 ||
	    expiry_is_entry_overdue(&info, wall_ms))
		return append_copy(&status->later_certificates, &status->n_later_certificates,
		                   &info);
	return true;
}

static int compare_expiries(const void *first, const void *second)
{
	const Craton__CertificateInfo *a = *(Craton__CertificateInfo *const *)first;
	const Craton__CertificateInfo *b = *(Craton__CertificateInfo *const *)second;
	return (a->expires_ms > b->expires_ms) - (a->expires_ms < b->expires_ms);
}

/* Sorts the earliest expiry to the front. */
static void sort_by_expiry(Craton__CertificateInfo **list, size_t count)
{
	if (count)
		qsort(list, count, sizeof(Craton__CertificateInfo *), compare_expiries);
}

bool upkeep_add_due_certificates(struct node *node, Craton__Status *status)
{
	struct upkeep_sources sources;
	bool is_done = read_sources(node, &sources) &&
	               visit_used(&sources, status->approvals, add_if_due, status);
	sort_by_expiry(status->due_certificates, status->n_due_certificates);
	sort_by_expiry(status->later_certificates, status->n_later_certificates);

	for (size_t i = 0; is_done && i < sources.records.n_renewals; i++) {
		const Craton__Renewal *renewal = sources.records.renewals[i];
		if (renewal->is_contested)
			is_done = append_copy(&status->contested_certificates,
			                      &status->n_contested_certificates, renewal->holder);
	}
	release_sources(&sources);
	return is_done;
}

/* ---- For `craton checkup` */

static bool add_used(void *upkeep, const Craton__Sighting *used,
                     const Craton__CertificateInfo *record)
{
	(void)record;
	return sightings_append_copy(upkeep, used);
}

static bool add_timers(struct node *node, Craton__Upkeep *out)
{
	struct upkeep_sources sources;
	Craton__Approvals *approvals = NULL;
	bool is_done = read_sources(node, &sources) &&
	               approvals_read(node->directory, clock_wall_ms(), &approvals) == ERR_OK &&
	               visit_used(&sources, approvals, add_used, out);
	if (is_done) {
		out->authority_timer_ms = sources.seen->authority_timer_ms;
		out->key_host = sources.seen->key_host;
	}

	craton__approvals__free_unpacked(approvals, NULL);
	release_sources(&sources);
	return is_done;
}

static bool add_host(const struct node *node, Craton__Upkeep *out)
{
	struct path key;
	out->host = host_mark_machine();
	out->has_note = authority_note_read(node->config->file, &key);
	out->noted_key = strdup(key.text);
	out->note_file = strdup(authority_note_locate(node->config->file).text);
	return out->noted_key && out->note_file;
}

bool upkeep_describe(struct node *node, Craton__ClientListReply *reply)
{
	reply->upkeep = message_create(&craton__upkeep__descriptor);
	return reply->upkeep && add_timers(node, reply->upkeep) && add_host(node, reply->upkeep);
}
