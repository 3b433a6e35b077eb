/* The file `clients` of a state folder. */
#include "node/client_table.h"
#include "common/status/expiry.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

static bool check_sighting(void *context, const Craton__Sighting *used,
                           const Craton__CertificateInfo *record)
{
	(void)context;
	return !record && used->key.len == SHA256_SIZE && !used->connections;
}

static void judge_sightings(struct client_table *table)
{
	Craton__CertificateListReply records = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	Craton__Upkeep *seen = sightings_export(client_table_get_sightings(table));
	assert(seen && seen->n_sightings <= SIGHTINGS_MAX);

	bool is_judged = expiry_visit_used(&(struct expiry_facts){ &records, NULL, seen, 1000 },
	                                   check_sighting, NULL);
	assert(is_judged);
	craton__upkeep__free_unpacked(seen, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	/* parsing is no change, so nothing is written */
	struct client_table *table = client_table_create("/nonexistent");
	Craton__ClientListReply *list = malloc(sizeof *list);
	assert(table && list);
	craton__client_list_reply__init(list);
	client_table_parse(table, (struct bytes){ data, size });
	bool is_listed = client_table_list(table, list);
	assert(is_listed && list->n_clients <= CLIENT_TABLE_MAX);
	for (size_t i = 0; i < list->n_clients; i++)
		assert(strlen(list->clients[i]->name) <= IDENTITY_NAME_MAX &&
		       !list->clients[i]->connections);
	craton__client_list_reply__free_unpacked(list, NULL);
	judge_sightings(table);
	client_table_destroy(table);
	return 0;
}
