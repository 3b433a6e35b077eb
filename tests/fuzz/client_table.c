/* The file `clients` of a state folder. */
#include "node/client_table.h"
#include "tests/fuzz/fuzz.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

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
	client_table_destroy(table);
	return 0;
}
