#include "node/sightings.h"
#include "common/wire/transport/peer_certificate.h"
#include "tests/check.h"

static struct sighting *connect_host(struct sightings *table, int64_t certificate, uint64_t host)
{
	struct peer_certificate peer = { .summary = { .identity = "client:web",
		                                      .expires_ms = certificate } };
	return sightings_connect(table, &peer, host, "[2001:db8::1]:5");
}

/* Frees the table, and returns the contents that it would have after a restart. */
static Craton__Upkeep *restart_table(struct sightings *table)
{
	struct sightings *restarted = sightings_create(NULL);
	Craton__Upkeep *saved = sightings_export(table);
	sightings_import(restarted, saved);
	craton__upkeep__free_unpacked(saved, NULL);
	sightings_destroy(table);

	saved = sightings_export(restarted);
	sightings_destroy(restarted);
	CU_ASSERT_PTR_NOT_NULL_FATAL(saved);
	return saved;
}

static void one_certificate_cannot_push_out_another(void)
{
	struct sightings *table = sightings_create(NULL);
	sightings_disconnect(table, connect_host(table, 1, 1));
	for (uint64_t host = 0; host < SIGHTINGS_MAX; host++)
		CU_ASSERT_PTR_NOT_NULL_FATAL(connect_host(table, 2, host));

	Craton__Upkeep *saved = restart_table(table);
	CU_ASSERT_EQUAL_FATAL(saved->n_sightings, 1 + SIGHTINGS_OF_CERTIFICATE_MAX);
	CHECK_EQUAL(saved->sightings[0]->expires_ms, 1);
	CU_ASSERT_STRING_EQUAL(saved->sightings[0]->address, "[2001:db8::1]");
	CHECK_EQUAL(saved->sightings[1]->connections, 0);
	craton__upkeep__free_unpacked(saved, NULL);
}

static void full_table_keeps_connected_hosts(void)
{
	struct sightings *table = sightings_create(NULL);
	connect_host(table, 1, 1);
	Craton__Upkeep *saved = sightings_export(table);
	for (int64_t i = 0; i < SIGHTINGS_MAX; i++) {
		saved->sightings[0]->expires_ms = 10 + i;
		sightings_import(table, saved);
	}
	craton__upkeep__free_unpacked(saved, NULL);

	connect_host(table, 2, 1);
	saved = restart_table(table);
	CU_ASSERT_EQUAL_FATAL(saved->n_sightings, SIGHTINGS_MAX);
	CHECK_EQUAL(saved->sightings[0]->expires_ms, 1);
	CHECK_EQUAL(saved->sightings[1]->expires_ms, 2);
	craton__upkeep__free_unpacked(saved, NULL);
}

static void run_of_a_clients_timer_counts_only_for_its_own_host(void)
{
	struct sightings *table = sightings_create(NULL);
	Craton__TimerRun run = { .is_of_authority = true };
	sightings_note_timer(table, connect_host(table, 1, 1), &run, false);
	connect_host(table, 2, 1);
	connect_host(table, 3, 2);

	Craton__Upkeep *saved = restart_table(table);
	CHECK_EQUAL(saved->authority_timer_ms, 0);
	CU_ASSERT_NOT_EQUAL(saved->sightings[1]->timer_ms, 0);
	CHECK_EQUAL(saved->sightings[2]->timer_ms, 0);
	craton__upkeep__free_unpacked(saved, NULL);
}

TESTS("node: sightings", SAY(one_certificate_cannot_push_out_another),
      SAY(full_table_keeps_connected_hosts),
      SAY(run_of_a_clients_timer_counts_only_for_its_own_host))
