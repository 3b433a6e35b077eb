/* The replies of another KMIP server, from the negotiation to the copies in a slot in memory. The
 * input is a series of replies, of which each request gets the next. */
#include "tests/fuzz/fuzz.h"
#include "tests/unit/kmip/fake_slot.h"
#include "tools/kmip/import/copy.h"
#include "tools/kmip/import/inventory.h"
#include <stdlib.h>

static enum err give_next_reply(void *context, struct bytes request, struct buf *reply,
                                struct complaint *complaint)
{
	struct cursor *input = context;
	struct ttlv message;
	if (!ttlv_parse(request, &message))
		abort();
	if (input->size < TTLV_HEAD_SIZE)
		return complain(complaint, ERR_TIMEOUT, "the input has ended");

	size_t size = TTLV_HEAD_SIZE + ttlv_read_head(input->data).value.size;
	if (size > input->size)
		size = input->size;
	buf_add(reply, cursor_bytes(input, size), size);

	return ERR_OK;
}

static bool allow_no_pause(void *context, int ms)
{
	(void)context;

	return ms == 0;
}

static void copy_all(struct kmip_copier *copier, json_t *ids)
{
	for (void *each = json_object_iter(ids); each; each = json_object_iter_next(ids, each)) {
		struct kmip_copy copy = { .id = json_object_iter_key(each), .notes = json_array() };
		if (json_is_true(json_object_iter_value(each)))
			kmip_copy_object(copier, &copy);

		json_decref(copy.notes);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct service *service = NULL;
	fake_slot_reset();
	if (service_create(&fake_settings, &service, NULL) != ERR_OK)
		abort();

	struct cursor input = cursor_over(data, size);
	struct kmip_remote source = { .exchange = give_next_reply, .context = &input };
	struct kmip_inventory inventory = { .ids = json_object() };
	struct kmip_copier copier = {
		.source = &source,
		.session = service_session_create(service,
		                                  (struct service_peer){ allow_no_pause, NULL }),
		.is_dry_run = size % 2,
		.planned_names = json_object(),
	};

	if (remote_negotiate(&source) == ERR_OK &&
	    kmip_inventory_take(&inventory, &source) == ERR_OK)
		copy_all(&copier, inventory.ids);

	json_decref(copier.planned_names);
	json_decref(inventory.ids);
	remote_finish(&source);
	service_session_destroy(copier.session);
	service_destroy(service);

	return 0;
}
