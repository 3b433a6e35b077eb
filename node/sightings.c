#include "node/sightings.h"
#include "common/base/array.h"
#include "common/status/expiry.h"
#include "common/wire/transport/peer_certificate.h"
#include "node/message.h"
#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#define ADDRESS_SIZE 64

/* The start of the year 10000, which no certificate reaches. */
#define TIME_MS_MAX INT64_C(253402300800000)

struct sighting {
	/* The strings and the key of this message point into the three arrays below.
	 * `facts.last_ms` is not used: the atomic `last_ms` below replaces it. */
	Craton__Sighting facts;
	char identity[IDENTITY_TEXT_SIZE], address[ADDRESS_SIZE];
	uint8_t key[SHA256_SIZE];

	_Atomic int64_t last_ms;
};

struct sightings {
	struct routine *saver;
	atomic_bool is_changed;

	/* The lock guards all further fields. */
	pthread_mutex_t lock;
	int64_t authority_timer_ms;
	uint64_t key_host;
	size_t count;
	struct sighting entries[SIGHTINGS_MAX];
};

struct sightings *sightings_create(struct routine *saver)
{
	struct sightings *table = calloc(1, sizeof *table);
	if (!table)
		return NULL;

	table->saver = saver;
	pthread_mutex_init(&table->lock, NULL);
	return table;
}

void sightings_destroy(struct sightings *table)
{
	if (table)
		pthread_mutex_destroy(&table->lock);
	free(table);
}

/* ---- Finding an entry */

static void fill_entry(struct sighting *entry, const Craton__Sighting *facts)
{
	snprintf(entry->identity, sizeof entry->identity, "%s", facts->identity);
	snprintf(entry->address, sizeof entry->address, "%s", facts->address);
	memcpy(entry->key, facts->key.data, sizeof entry->key);
	entry->last_ms = facts->last_ms;

	entry->facts = *facts;
	entry->facts.base =
		(ProtobufCMessage)PROTOBUF_C_MESSAGE_INIT(&craton__sighting__descriptor);
	entry->facts.identity = entry->identity;
	entry->facts.address = entry->address;
	entry->facts.key.data = entry->key;
	entry->facts.connections = 0;
}

/* Returns the entry that is better to replace: one without connections, or else the one that was
 * unused for longer. `chosen` may be NULL. */
static struct sighting *choose_victim(struct sighting *chosen, struct sighting *other)
{
	if (!chosen)
		return other;
	if (!chosen->facts.connections != !other->facts.connections)
		return chosen->facts.connections ? other : chosen;
	return other->last_ms < chosen->last_ms ? other : chosen;
}

/* Returns the entry for this certificate and host. If there is none, returns an entry without
 * connections to overwrite, and sets *is_new. If no entry may be overwritten, returns another
 * host's entry for the same certificate, which the two hosts then share. Returns NULL if there is
 * no such entry either. */
static struct sighting *find_place_locked(struct sightings *table, const Craton__Sighting *facts,
                                          bool *is_new)
{
	struct sighting *victim = NULL, *own_victim = NULL;
	size_t own_count = 0;
	*is_new = false;
	for (struct sighting *entry = table->entries; entry < table->entries + table->count;
	     entry++) {
		victim = choose_victim(victim, entry);
		if (expiry_compare_certificates(&entry->facts, facts) != 0)
			continue;
		if (entry->facts.installation == facts->installation &&
		    strcmp(entry->address, facts->address) == 0)
			return entry;

		own_victim = choose_victim(own_victim, entry);
		own_count++;
	}

	if (own_count >= SIGHTINGS_OF_CERTIFICATE_MAX)
		victim = own_victim;
	else if (table->count < SIGHTINGS_MAX)
		victim = &table->entries[table->count++];

	*is_new = victim && !victim->facts.connections;
	return *is_new ? victim : own_victim;
}

/* Returns the time of the last run of the client's certificate renewal timer, for the new entry
 * `facts`, or 0. It is the latest time in any entry that has the same client name, and either the
 * same host or the same certificate. Entries of the same host count because one timer renews all
 * certificate files of an installation. */
static int64_t find_timer_ms_locked(const struct sightings *table, const Craton__Sighting *facts)
{
	int64_t timer_ms = 0;
	for (size_t i = 0; i < table->count; i++) {
		const struct sighting *entry = &table->entries[i];
		if (strcmp(entry->identity, facts->identity) != 0)
			continue;

		bool is_same_host = entry->facts.installation == facts->installation &&
		                    strcmp(entry->address, facts->address) == 0;
		if (is_same_host || expiry_compare_certificates(&entry->facts, facts) == 0)
			timer_ms = MAX(timer_ms, entry->facts.timer_ms);
	}
	return timer_ms;
}

/* ---- Connections and timers */

static void note_change(struct sightings *table, bool is_urgent)
{
	table->is_changed = true;
	if (is_urgent && table->saver)
		routine_wake(table->saver);
}

static struct sighting *add_connection(struct sightings *table, Craton__Sighting *facts)
{
	bool is_new;
	pthread_mutex_lock(&table->lock);
	struct sighting *entry = find_place_locked(table, facts, &is_new);
	if (entry && is_new) {
		facts->timer_ms = find_timer_ms_locked(table, facts);
		fill_entry(entry, facts);
	}
	if (entry) {
		entry->facts.connections++;
		entry->last_ms = facts->last_ms;
	}
	pthread_mutex_unlock(&table->lock);

	note_change(table, is_new);
	return entry;
}

static int64_t read_begin_ms(const X509 *certificate)
{
	struct tm begin;
	if (!certificate || !ASN1_TIME_to_tm(X509_get0_notBefore(certificate), &begin))
		return 0;
	return (int64_t)timegm(&begin) * 1000;
}

struct sighting *sightings_connect(struct sightings *table, const struct peer_certificate *peer,
                                   uint64_t installation, const char *origin)
{
	if (!table)
		return NULL;

	char address[ADDRESS_SIZE];
	const char *port = strrchr(origin, ':');
	snprintf(address, sizeof address, "%.*s", port ? (int)(port - origin) : 0, origin);

	struct certificate_summary summary = peer->summary;
	Craton__Sighting facts = CRATON__SIGHTING__INIT;
	facts.identity = summary.identity;
	facts.key = (ProtobufCBinaryData){ SHA256_SIZE, summary.forms.hashes[0] };
	facts.begins_ms = read_begin_ms(peer->certificate);
	facts.expires_ms = summary.expires_ms;
	facts.address = address;
	facts.installation = installation;
	facts.first_ms = facts.last_ms = clock_wall_ms();
	return add_connection(table, &facts);
}

void sightings_disconnect(struct sightings *table, struct sighting *sighting)
{
	if (!sighting)
		return;

	pthread_mutex_lock(&table->lock);
	sighting->facts.connections--;
	pthread_mutex_unlock(&table->lock);
	note_change(table, false);
}

/* Records the present time as that of the certificate's last use. The field is written only if its
 * value changes. Many threads share one entry, and a write by each request would make them compete
 * for its cache line. */
void sighting_note_request(struct sighting *sighting)
{
	if (!sighting)
		return;

	int64_t now_ms = clock_wall_ms();
	if (sighting->last_ms != now_ms)
		sighting->last_ms = now_ms;
}

void sightings_note_timer(struct sightings *table, struct sighting *sighting,
                          const Craton__TimerRun *run, bool is_admin)
{
	if (!table)
		return;

	int64_t now_ms = clock_wall_ms();
	bool is_of_authority = run->is_of_authority && is_admin;

	pthread_mutex_lock(&table->lock);
	bool is_first = sighting && !sighting->facts.timer_ms;
	if (sighting)
		sighting->facts.timer_ms = now_ms;
	if (is_of_authority) {
		table->authority_timer_ms = now_ms;
		table->key_host = run->key_host;
	}
	pthread_mutex_unlock(&table->lock);

	note_change(table, is_first || is_of_authority);
}

bool sightings_take_change(struct sightings *table)
{
	return table && atomic_exchange(&table->is_changed, false);
}

/* ---- Messages */

static bool export_entry(Craton__Upkeep *out, const struct sighting *entry)
{
	Craton__Sighting facts = entry->facts;
	facts.last_ms = entry->last_ms;
	return sightings_append_copy(out, &facts);
}

bool sightings_append_copy(Craton__Upkeep *out, const Craton__Sighting *facts)
{
	Craton__Sighting *copy = MESSAGE_APPEND(out, sightings);
	if (!copy)
		return false;

	*copy = *facts;
	copy->identity = strdup(facts->identity);
	copy->address = strdup(facts->address);
	copy->key = (ProtobufCBinaryData){ 0, NULL };
	return copy->identity && copy->address &&
	       wire_set_bytes(&copy->key, facts->key.data, facts->key.len);
}

Craton__Upkeep *sightings_export(struct sightings *table)
{
	Craton__Upkeep *out = message_create(&craton__upkeep__descriptor);
	if (!out || !table)
		return out;

	bool has_memory = true;
	pthread_mutex_lock(&table->lock);
	out->authority_timer_ms = table->authority_timer_ms;
	out->key_host = table->key_host;
	for (size_t i = 0; has_memory && i < table->count; i++)
		has_memory = export_entry(out, &table->entries[i]);
	pthread_mutex_unlock(&table->lock);
	if (has_memory)
		return out;

	craton__upkeep__free_unpacked(out, NULL);
	return NULL;
}

static bool is_well_formed(const Craton__Sighting *facts)
{
	const int64_t times[] = { facts->begins_ms, facts->expires_ms, facts->first_ms,
		                  facts->last_ms, facts->timer_ms };
	for (size_t i = 0; i < COUNT(times); i++)
		if (times[i] < -TIME_MS_MAX || times[i] > TIME_MS_MAX)
			return false;
	return *facts->identity && facts->key.len == SHA256_SIZE;
}

void sightings_import(struct sightings *table, const Craton__Upkeep *saved)
{
	if (!table || !saved)
		return;

	pthread_mutex_lock(&table->lock);
	table->authority_timer_ms = saved->authority_timer_ms;
	table->key_host = saved->key_host;
	for (size_t i = 0; i < saved->n_sightings && table->count < SIGHTINGS_MAX; i++)
		if (is_well_formed(saved->sightings[i]))
			fill_entry(&table->entries[table->count++], saved->sightings[i]);
	pthread_mutex_unlock(&table->lock);
}
