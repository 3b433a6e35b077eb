#include "common/status/findings.h"
#include "common/base/crypto/digest.h"
#include <stdlib.h>
#include <string.h>

#define NODE_PREFIX "node:"

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int compare_expiries(const void *first, const void *second)
{
	const Craton__CertificateInfo *a = *(Craton__CertificateInfo *const *)first,
				      *b = *(Craton__CertificateInfo *const *)second;
	return a->expires_ms != b->expires_ms ? compare_numbers(a->expires_ms, b->expires_ms)
	                                      : strcmp(a->identity, b->identity);
}

static bool is_usable(const Craton__CertificateInfo *entry)
{
	return entry->key.len && entry->recorded_ms && !entry->revoked_ms;
}

/* By identity; the certificate that counts comes last. */
static int compare_records(const void *first, const void *second)
{
	const Craton__CertificateInfo *a = *(Craton__CertificateInfo *const *)first,
				      *b = *(Craton__CertificateInfo *const *)second;
	int order = strcmp(a->identity, b->identity);
	if (!order)
		order = is_usable(a) - is_usable(b);
	if (!order)
		order = compare_numbers(a->recorded_ms, b->recorded_ms);
	return order ? order : compare_numbers(a->expires_ms, b->expires_ms);
}

bool expiry_is_overdue(int64_t left_s, int64_t lifetime_s)
{
	return left_s > 0 && left_s < lifetime_s / 4;
}

bool expiry_is_entry_overdue(const Craton__CertificateInfo *entry, int64_t wall_ms)
{
	return expiry_is_overdue(entry->expires_ms / 1000 - wall_ms / 1000,
	                         entry->expires_ms / 1000 - entry->recorded_ms / 1000);
}

/* Until the holder has fetched it, its present certificate counts. */
static void ignore_successor(const Craton__CertificateListReply *list,
                             const Craton__Renewal *renewal)
{
	for (size_t i = 0;
	     renewal->stage != CRATON__RENEWAL_STAGE__RENEWAL_IN_USE && i < list->n_entries; i++)
		if (list->entries[i]->key.len == SHA256_SIZE &&
		    memcmp(list->entries[i]->key.data, renewal->successor->key.data, SHA256_SIZE) ==
		            0)
			list->entries[i]->recorded_ms = 0;
}

void expiry_keep_due(Craton__CertificateListReply *list, int64_t wall_ms)
{
	size_t kept = 0;
	if (!list->n_entries)
		return;
	for (size_t i = 0; i < list->n_renewals; i++)
		ignore_successor(list, list->renewals[i]);
	qsort(list->entries, list->n_entries, sizeof(Craton__CertificateInfo *), compare_records);
	for (size_t i = 0; i < list->n_entries; i++) {
		Craton__CertificateInfo *entry = list->entries[i];
		bool is_last = i + 1 == list->n_entries ||
		               strcmp(entry->identity, list->entries[i + 1]->identity) != 0;
		bool is_due = entry->expires_ms < wall_ms + STATUS_NOTICE_S * 1000 ||
		              expiry_is_entry_overdue(entry, wall_ms);
		if (is_last && is_usable(entry) && is_due &&
		    strncmp(entry->identity, NODE_PREFIX, strlen(NODE_PREFIX)) != 0)
			list->entries[kept++] = entry;
		else
			craton__certificate_info__free_unpacked(entry, NULL);
	}
	list->n_entries = kept;
	qsort(list->entries, kept, sizeof(Craton__CertificateInfo *), compare_expiries);
}
