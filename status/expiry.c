#include "status/findings.h"
#include <stdlib.h>
#include <string.h>

#define NODE_PREFIX "node:"

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int compare_expiries(const void *first, const void *second)
{
	const Craton__CertificateInfo *a = *(Craton__CertificateInfo *const *)first, *b = *(Craton__CertificateInfo *const *)second;
	return a->expires_ms != b->expires_ms ? compare_numbers(a->expires_ms, b->expires_ms) : strcmp(a->identity, b->identity);
}

static bool is_usable(const Craton__CertificateInfo *entry)
{
	return entry->key.len && entry->recorded_ms && !entry->revoked_ms;
}

/* By identity; the certificate that counts comes last. */
static int compare_records(const void *first, const void *second)
{
	const Craton__CertificateInfo *a = *(Craton__CertificateInfo *const *)first, *b = *(Craton__CertificateInfo *const *)second;
	int order = strcmp(a->identity, b->identity);
	if (!order)
		order = is_usable(a) - is_usable(b);
	if (!order)
		order = compare_numbers(a->recorded_ms, b->recorded_ms);
	return order ? order : compare_numbers(a->expires_ms, b->expires_ms);
}

void expiry_keep_due(Craton__CertificateListReply *list, int64_t wall_ms)
{
	size_t kept = 0;
	if (!list->n_entries)
		return;
	qsort(list->entries, list->n_entries, sizeof(Craton__CertificateInfo *), compare_records);
	for (size_t i = 0; i < list->n_entries; i++) {
		Craton__CertificateInfo *entry = list->entries[i];
		bool is_last = i + 1 == list->n_entries || strcmp(entry->identity, list->entries[i + 1]->identity) != 0;
		bool is_due = entry->expires_ms < wall_ms + STATUS_EXPIRY_S * 1000 && strncmp(entry->identity, NODE_PREFIX, strlen(NODE_PREFIX)) != 0;
		if (is_last && is_usable(entry) && is_due)
			list->entries[kept++] = entry;
		else
			craton__certificate_info__free_unpacked(entry, NULL);
	}
	list->n_entries = kept;
	qsort(list->entries, kept, sizeof(Craton__CertificateInfo *), compare_expiries);
}
