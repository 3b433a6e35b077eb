#include "common/status/expiry.h"
#include "common/base/crypto/digest.h"
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define NODE_PREFIX "node:"
#define HOUR_MS INT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)

/* A library notices new files within this time. */
#define RELOAD_MS 2000

/* A command that renews its own certificate goes on with the old one for at most this time. */
#define COMMAND_MS 60000

/* A weekly job shows within this time that it still uses an old certificate. */
#define OVERLAP_MS_MAX (8 * DAY_MS)

/* The bounds of the time without use after which a certificate is idle. They cover an hourly timer
 * and a monthly job. */
#define IDLE_MS_MIN (2 * HOUR_MS)
#define IDLE_MS_MAX (35 * DAY_MS)

/* One sighting or record, and after merge_candidates all that is known of one certificate. */
struct candidate {
	/* `first_ms` is 0 if the node has never seen it. `last_ms` leaves out the hosts on which it
	 * was replaced. */
	Craton__Sighting seen;

	const Craton__CertificateInfo *record;

	/* The time at which another certificate took its place on any host, or 0. */
	int64_t replaced_ms;

	/* The flags of enum key_trait. */
	unsigned traits;
};

enum key_trait {
	KEY_IS_REVOKED = 1 << 0,
	KEY_IS_RECORDED = 1 << 1,
	KEY_IS_APPROVER = 1 << 2,

	/* Automatic renewal has made the key, so it replaces only the key that asked for it. */
	KEY_IS_SUCCESSOR = 1 << 3,

	/* The key is a successor whose certificate the holder has not fetched yet. */
	KEY_IS_WAITING = 1 << 4,
};

struct candidate_range {
	struct candidate *begin, *end;
};

bool expiry_is_overdue(int64_t left_s, int64_t lifetime_s)
{
	return left_s > 0 && left_s < lifetime_s / 4;
}

bool expiry_is_entry_overdue(const Craton__CertificateInfo *entry, int64_t wall_ms)
{
	return expiry_is_overdue(entry->expires_ms / 1000 - wall_ms / 1000,
	                         entry->expires_ms / 1000 - entry->recorded_ms / 1000);
}

/* ---- orders */

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

static int compare_keys(const Craton__Sighting *a, const Craton__Sighting *b)
{
	int order = strcmp(a->identity, b->identity);
	return order ? order : memcmp(a->key.data, b->key.data, SHA256_SIZE);
}

int expiry_compare_certificates(const Craton__Sighting *a, const Craton__Sighting *b)
{
	int order = compare_keys(a, b);
	return order ? order : compare_numbers(a->expires_ms, b->expires_ms);
}

/* If a sighting names no installation, its address stands for its host. */
static int compare_hosts(const Craton__Sighting *a, const Craton__Sighting *b)
{
	int order = strcmp(a->identity, b->identity);
	if (order)
		return order;
	if (a->installation || b->installation)
		return compare_numbers((int64_t)a->installation, (int64_t)b->installation);
	return strcmp(a->address, b->address);
}

/* On each host, the certificate that was used last comes first. */
static int order_by_host(const void *first, const void *second)
{
	const struct candidate *a = first, *b = second;
	int order = compare_hosts(&a->seen, &b->seen);
	if (!order)
		order = compare_numbers(b->seen.last_ms, a->seen.last_ms);
	return order ? order : compare_numbers(b->seen.first_ms, a->seen.first_ms);
}

static int order_by_certificate(const void *first, const void *second)
{
	const struct candidate *a = first, *b = second;
	return expiry_compare_certificates(&a->seen, &b->seen);
}

/* ---- one candidate for each certificate */

/* Two certificates can seem to share a host for good: behind one address, on a clone, or in a
 * server that cannot load its new files. So the longer both were used side by side, the longer the
 * older one must have been silent. */
static bool is_replaced_on_host(const Craton__Sighting *old, const Craton__Sighting *latest,
                                int64_t wall_ms)
{
	if (expiry_compare_certificates(old, latest) == 0)
		return false;
	if (old->installation && !old->connections && strcmp(old->address, latest->address) == 0)
		return true;

	int64_t overlap_ms = old->last_ms - latest->first_ms - RELOAD_MS;
	return wall_ms - old->last_ms >= MIN(overlap_ms, OVERLAP_MS_MAX);
}

static void add_sightings(struct candidate_range *all, const struct expiry_facts *facts)
{
	for (size_t i = 0; i < facts->seen->n_sightings; i++)
		*all->end++ = (struct candidate){ .seen = *facts->seen->sightings[i] };
	qsort(all->begin, facts->seen->n_sightings, sizeof *all->begin, order_by_host);

	const struct candidate *latest = all->begin;
	for (struct candidate *one = all->begin; one < all->end; one++) {
		if (compare_hosts(&one->seen, &latest->seen) != 0)
			latest = one;
		if (!is_replaced_on_host(&one->seen, &latest->seen, facts->wall_ms))
			continue;

		one->replaced_ms = latest->seen.first_ms;
		one->seen.last_ms = 0;
		one->seen.connections = 0;
	}
}

/* The record that revokes a whole identity has no key, and gets one of zeros. */
static Craton__Sighting describe_record(const Craton__CertificateInfo *record)
{
	static uint8_t no_key[SHA256_SIZE];
	Craton__Sighting seen = CRATON__SIGHTING__INIT;
	seen.identity = record->identity;
	seen.begins_ms = record->recorded_ms;
	seen.expires_ms = MAX(record->expires_ms, 0);

	seen.key = (ProtobufCBinaryData){ SHA256_SIZE, no_key };
	if (record->forms.len >= SHA256_SIZE)
		seen.key.data = record->forms.data;
	else if (record->key.len == SHA256_SIZE)
		seen.key.data = record->key.data;
	return seen;
}

static void add_records(struct candidate_range *all, const Craton__CertificateListReply *records)
{
	for (size_t i = 0; i < records->n_entries; i++) {
		const Craton__CertificateInfo *record = records->entries[i];
		*all->end++ = (struct candidate){ .seen = describe_record(record),
			                          .record = record };
	}
}

static void merge_candidate(struct candidate *into, const struct candidate *from)
{
	Craton__Sighting *seen = &into->seen;
	if (from->record) {
		into->record = from->record;
		seen->begins_ms = from->seen.begins_ms;
		return;
	}

	if (!seen->first_ms || from->seen.first_ms < seen->first_ms)
		seen->first_ms = from->seen.first_ms;
	if (from->seen.last_ms > seen->last_ms) {
		seen->last_ms = from->seen.last_ms;
		seen->address = from->seen.address;
	}
	seen->timer_ms = MAX(seen->timer_ms, from->seen.timer_ms);
	seen->connections += from->seen.connections;
	into->replaced_ms = MAX(into->replaced_ms, from->replaced_ms);
}

static void merge_candidates(struct candidate_range *all)
{
	qsort(all->begin, (size_t)(all->end - all->begin), sizeof *all->begin,
	      order_by_certificate);

	struct candidate *end = all->begin;
	for (const struct candidate *one = all->begin; one < all->end; one++) {
		if (end > all->begin && order_by_certificate(end - 1, one) == 0)
			merge_candidate(end - 1, one);
		else
			*end++ = *one;
	}
	all->end = end;
}

/* ---- facts about keys. A key can have several certificates. */

static struct candidate_range find_key(struct candidate_range all,
                                       const Craton__CertificateInfo *key)
{
	Craton__Sighting wanted = describe_record(key);
	struct candidate_range found = all;
	while (found.begin < found.end) {
		struct candidate *middle = found.begin + (found.end - found.begin) / 2;
		if (compare_keys(&middle->seen, &wanted) < 0)
			found.begin = middle + 1;
		else
			found.end = middle;
	}

	while (found.end < all.end && compare_keys(&found.end->seen, &wanted) == 0)
		found.end++;
	return found;
}

static void mark_key(struct candidate_range key, unsigned traits)
{
	for (struct candidate *one = key.begin; one < key.end; one++)
		one->traits |= traits;
}

/* An approver's renewal keeps the key, so only its latest certificate is the successor. */
static void mark_renewal(struct candidate_range all, const Craton__Renewal *renewal)
{
	struct candidate_range holder = find_key(all, renewal->holder);
	struct candidate_range successors = find_key(all, renewal->successor);
	bool keeps_key = holder.begin == successors.begin && holder.end == successors.end;
	if (successors.begin == successors.end)
		return;

	struct candidate *successor = successors.end - 1;
	mark_key(successors, KEY_IS_SUCCESSOR);
	if (renewal->stage != CRATON__RENEWAL_STAGE__RENEWAL_IN_USE) {
		if (!keeps_key)
			successor->traits |= KEY_IS_WAITING;
		return;
	}

	int64_t replaced_ms = MAX(successor->seen.first_ms, successor->seen.begins_ms);
	for (struct candidate *one = holder.begin; one < holder.end; one++)
		if (one != successor)
			one->replaced_ms = MAX(one->replaced_ms, replaced_ms);
}

static void mark_keys(struct candidate_range all, const struct expiry_facts *facts)
{
	for (size_t i = 0; i < facts->records->n_entries; i++) {
		const Craton__CertificateInfo *record = facts->records->entries[i];
		mark_key(find_key(all, record),
		         record->revoked_ms ? KEY_IS_REVOKED : KEY_IS_RECORDED);
	}
	for (size_t i = 0; i < facts->records->n_renewals; i++)
		mark_renewal(all, facts->records->renewals[i]);
	for (size_t i = 0; facts->approvals && i < facts->approvals->n_approvers; i++)
		mark_key(find_key(all, facts->approvals->approvers[i]->certificate),
		         KEY_IS_APPROVER);
}

/* ---- the certificates of one name */

struct name_summary {
	bool is_revoked;

	/* The usable certificate that was recorded last, or NULL. */
	const struct candidate *newest;

	/* The last time at which the name got a certificate without automatic renewal. */
	int64_t issued_ms;
};

static bool is_recorded_later(const struct candidate *one, const struct candidate *other)
{
	if (!one->record || !other)
		return one->record != NULL;
	if (one->seen.begins_ms != other->seen.begins_ms)
		return one->seen.begins_ms > other->seen.begins_ms;
	return one->seen.expires_ms > other->seen.expires_ms;
}

static struct name_summary summarise_name(struct candidate_range name)
{
	struct name_summary summary = { .newest = NULL };
	for (const struct candidate *one = name.begin; one < name.end; one++) {
		if (one->record && !one->record->key.len)
			summary.is_revoked = true;
		if (one->traits & (KEY_IS_REVOKED | KEY_IS_WAITING))
			continue;

		if (is_recorded_later(one, summary.newest))
			summary.newest = one;
		if (!(one->traits & KEY_IS_SUCCESSOR))
			summary.issued_ms = MAX(summary.issued_ms, one->seen.begins_ms);
	}
	return summary;
}

/* A host may take its new files only to other nodes. So a certificate that was issued by hand, and
 * that this node has never seen, counts as the replacement of all that were not used since. */
static bool may_be_replaced_unseen(const struct candidate *one, const struct candidate *newest)
{
	if (!newest || newest->seen.first_ms || newest->traits & KEY_IS_SUCCESSOR)
		return false;

	const ProtobufCBinaryData *author = &newest->record->author;
	int64_t replaced_ms = newest->record->recorded_ms;
	if (author->len == SHA256_SIZE &&
	    memcmp(author->data, one->seen.key.data, SHA256_SIZE) == 0)
		replaced_ms += COMMAND_MS;
	return one->seen.last_ms < replaced_ms;
}

/* A container gets a new name with each start, so it is never seen to change its files. An idle
 * certificate is therefore given up if a later one may have taken its place. A twelfth of the
 * lifetime lies between the days on which a renewal is due and overdue. */
static bool is_given_up(const struct candidate *one, const struct name_summary *name,
                        int64_t wall_ms)
{
	const Craton__Sighting *seen = &one->seen;
	if (seen->expires_ms < wall_ms - IDLE_MS_MAX)
		return true;

	int64_t idle_ms = MAX((seen->expires_ms - seen->begins_ms) / 12, IDLE_MS_MIN);
	idle_ms = MIN(idle_ms, IDLE_MS_MAX);
	bool is_idle = !seen->connections &&
	               seen->last_ms < MIN(wall_ms, seen->expires_ms) - idle_ms;
	return is_idle && (one->replaced_ms || name->issued_ms > seen->begins_ms + idle_ms);
}

static bool is_in_use(const struct candidate *one, const struct name_summary *name, int64_t wall_ms)
{
	if (strncmp(one->seen.identity, NODE_PREFIX, strlen(NODE_PREFIX)) == 0)
		return false;
	if (one->traits & KEY_IS_REVOKED || (name->is_revoked && !(one->traits & KEY_IS_RECORDED)))
		return false;

	bool is_expected = one == name->newest || (one->record && one->traits & KEY_IS_APPROVER);
	if (is_expected && !one->replaced_ms)
		return true;

	return one->seen.last_ms > one->replaced_ms && !may_be_replaced_unseen(one, name->newest) &&
	       !is_given_up(one, name, wall_ms);
}

static bool visit_names(struct candidate_range all, int64_t wall_ms, expiry_visitor *visit,
                        void *context)
{
	struct candidate_range name = { all.begin, all.begin };
	for (; name.begin < all.end; name.begin = name.end) {
		while (name.end < all.end &&
		       strcmp(name.end->seen.identity, name.begin->seen.identity) == 0)
			name.end++;

		struct name_summary summary = summarise_name(name);
		for (const struct candidate *one = name.begin; one < name.end; one++)
			if (is_in_use(one, &summary, wall_ms) &&
			    !visit(context, &one->seen, one->record))
				return false;
	}
	return true;
}

bool expiry_visit_used(const struct expiry_facts *facts, expiry_visitor *visit, void *context)
{
	size_t count = facts->seen->n_sightings + facts->records->n_entries;
	struct candidate *candidates = calloc(count + 1, sizeof *candidates);
	if (!candidates)
		return false;

	struct candidate_range all = { candidates, candidates };
	add_sightings(&all, facts);
	add_records(&all, facts->records);
	merge_candidates(&all);
	mark_keys(all, facts);

	bool is_done = visit_names(all, facts->wall_ms, visit, context);
	free(candidates);
	return is_done;
}
