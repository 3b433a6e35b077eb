#include "pkcs11/operation/operations.h"
#include <stdlib.h>

static void end_operations(struct operations *operations)
{
	for (size_t i = 0; i < OPERATION_KINDS; i++)
		operation_end(&operations->crypt[i]);
	for (size_t i = 0; i < MESSAGE_KINDS; i++)
		message_destroy(operations->messages[i]);
	digest_end(&operations->digest, CKR_OK);
	search_destroy(operations->search);
}

static void wipe_pins(struct operations *operations)
{
	for (size_t i = 0; i < OPERATION_KINDS; i++)
		operation_wipe_pin(&operations->crypt[i]);
	for (size_t i = 0; i < MESSAGE_KINDS; i++)
		if (operations->messages[i])
			message_wipe_pin(operations->messages[i]);
}

static struct shared_operations *create_shared(void)
{
	struct shared_operations *shared = calloc(1, sizeof *shared);
	if (!shared)
		return NULL;

	states_init(&shared->states);
	fitness_init(&shared->fitness);
	return shared;
}

static void destroy_shared(struct shared_operations *shared)
{
	if (!shared)
		return;

	states_finish(&shared->states);
	fitness_finish(&shared->fitness);
	free(shared);
}

const struct operation_functions operation_functions = {
	.size = sizeof(struct operations),
	.end = end_operations,
	.wipe_pins = wipe_pins,
	.create_shared = create_shared,
	.destroy_shared = destroy_shared,
};

/* ---- context-specific logins */

bool operations_need_login(const struct session *session)
{
	const struct operations *operations = session->operations;
	bool is_needed = false;

	for (size_t i = 0; i < OPERATION_KINDS; i++)
		if (operations->crypt[i].is_active && operations->crypt[i].needs_pin)
			is_needed = true;
	for (size_t i = 0; i < MESSAGE_KINDS; i++)
		if (operations->messages[i] && message_needs_pin(operations->messages[i]))
			is_needed = true;

	return is_needed;
}

CK_RV operations_store_pin(struct session *session, const void *pin, size_t size)
{
	struct operations *operations = session->operations;
	CK_RV rv = CKR_OK;

	for (size_t i = 0; rv == CKR_OK && i < OPERATION_KINDS; i++)
		rv = operation_store_pin(&operations->crypt[i], pin, size);
	for (size_t i = 0; rv == CKR_OK && i < MESSAGE_KINDS; i++)
		if (operations->messages[i])
			rv = message_store_pin(operations->messages[i], pin, size);

	return rv;
}
