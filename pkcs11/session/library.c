#include "pkcs11/session/library.h"
#include "pkcs11/session/request.h"
#include "pkcs11/session/session.h"
#include "common/base/secret.h"
#include "ha/membership.h"
#include "common/wire/transport/call.h"
#include <stdlib.h>

struct library *library_create(const struct loaded_client *client,
                               const struct operation_functions *functions, bool may_start_threads)
{
	struct library *library = calloc(1, sizeof *library);
	if (!library) {
		tls_destroy(client->tls);
		return NULL;
	}

	login_init(&library->login);
	offer_init(&library->offer);
	seed_init(&library->seed);
	pthread_mutex_init(&library->sessions_lock, NULL);
	pthread_mutex_init(&library->slot_lock, NULL);
	library->operation_functions = functions;
	library->shared_operations = functions->create_shared();

	library->config = *client->config;
	library->tls = client->tls;
	library->slot = (CK_SLOT_ID)library->config.slot;

	if (library->shared_operations)
		library->objects = objects_create();
	if (library->objects)
		library->group = group_create_configured(&library->config, library->tls,
		                                         may_start_threads);
	if (!library->group) {
		library_destroy(library);
		return NULL;
	}
	return library;
}

void library_destroy(struct library *library)
{
	if (!library)
		return;

	sessions_close_all(library);
	pthread_mutex_destroy(&library->sessions_lock);
	pthread_mutex_destroy(&library->slot_lock);

	group_destroy(library->group);
	objects_destroy(library->objects);
	tls_destroy(library->tls);
	library->operation_functions->destroy_shared(library->shared_operations);

	seed_finish(&library->seed);
	offer_finish(&library->offer);
	login_finish(&library->login);
	free(library);
}
