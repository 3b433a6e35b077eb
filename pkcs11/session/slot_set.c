#include "pkcs11/session/slot_set.h"
#include <stdlib.h>

_Static_assert((CLIENT_SLOTS_MAX & (CLIENT_SLOTS_MAX - 1)) == 0,
               "index_mask must not reach beyond the list");

/* Takes over the TLS contexts in `clients`. Returns false if memory runs out. */
static bool create_slots(struct slot_set *slots, const struct loaded_client *clients,
                         const struct operation_functions *functions, bool may_start_threads)
{
	bool is_complete = true;
	for (size_t i = 0; i < slots->count; i++) {
		struct library *library = library_create(&clients[i], functions, may_start_threads);
		if (!library) {
			is_complete = false;
			continue;
		}

		library->slots = slots;
		library->index = i;
		if (slots->count > 1)
			library->listed_id = clients[i].slot_id;
		if (i > 0)
			library->client_name = clients[0].config->clients[i - 1].name;
		slots->list[i] = library;
	}
	return is_complete;
}

enum err slot_set_create(const struct operation_functions *functions, bool may_start_threads,
                         struct slot_set **out, struct complaint *complaint)
{
	struct slot_set *slots = calloc(1, sizeof *slots);
	if (!slots)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	struct loaded_client clients[CLIENT_SLOTS_MAX];
	enum err err = inheritance_load(clients, &slots->count, complaint);
	if (err == ERR_OK && !create_slots(slots, clients, functions, may_start_threads))
		err = complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (err != ERR_OK) {
		slot_set_destroy(slots);
		return err;
	}

	while (slots->index_mask + 1 < slots->count)
		slots->index_mask = slots->index_mask << 1 | 1;
	*out = slots;
	return ERR_OK;
}

void slot_set_stop(struct slot_set *slots)
{
	for (size_t i = 0; i < slots->count; i++)
		group_stop(slots->list[i]->group);
}

void slot_set_destroy(struct slot_set *slots)
{
	for (size_t i = 0; i < slots->count; i++)
		library_destroy(slots->list[i]);
	free(slots);
}

struct library *slot_set_find(const struct slot_set *slots, CK_SLOT_ID id)
{
	if (slots->count == 1)
		return slots->list[0];

	for (size_t i = 0; i < slots->count; i++)
		if (slots->list[i]->listed_id == id)
			return slots->list[i];
	return NULL;
}

CK_SLOT_ID slot_set_get_id(const struct library *library)
{
	if (library->listed_id)
		return library->listed_id;
	return atomic_load(&library->slot);
}
