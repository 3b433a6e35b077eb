#include "node/outdated_libraries.h"
#include "common/wire/levels.h"
#include "common/wire/transport/identity.h"
#include "node/message.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIBRARY_PROGRAM "libcraton-pkcs11"

struct outdated_library {
	struct outdated_library *next;
	char client[IDENTITY_TEXT_SIZE], version[32], program[65];
};

/* This lock guards every list. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static bool is_outdated_library(const Craton__Hello *hello)
{
	return strncmp(hello->program, LIBRARY_PROGRAM, strlen(LIBRARY_PROGRAM)) == 0 &&
	       strverscmp(hello->version, RELEASE_FLOOR) < 0;
}

struct outdated_library *outdated_libraries_connect(struct outdated_libraries *list,
                                                    const char *client, const Craton__Hello *hello)
{
	if (!is_outdated_library(hello))
		return nullptr;

	struct outdated_library *library = malloc(sizeof *library);
	if (!library)
		return nullptr;

	snprintf(library->client, sizeof library->client, "%s", client);
	snprintf(library->version, sizeof library->version, "%s", hello->version);
	snprintf(library->program, sizeof library->program, "%s", hello->program);

	pthread_mutex_lock(&lock);
	library->next = list->first;
	list->first = library;
	pthread_mutex_unlock(&lock);
	return library;
}

void outdated_libraries_disconnect(struct outdated_libraries *list,
                                   struct outdated_library *library)
{
	if (!library)
		return;

	pthread_mutex_lock(&lock);
	struct outdated_library **link = &list->first;
	while (*link != library)
		link = &(*link)->next;
	*link = library->next;
	pthread_mutex_unlock(&lock);
	free(library);
}

static bool is_described(const Craton__Status *status, const struct outdated_library *library)
{
	for (size_t i = 0; i < status->n_outdated_libraries; i++) {
		const Craton__ClientInfo *info = status->outdated_libraries[i];
		if (strcmp(info->name, library->client) == 0 &&
		    strcmp(info->version, library->version) == 0 &&
		    strcmp(info->program, library->program) == 0)
			return true;
	}
	return false;
}

static bool describe_library(const struct outdated_library *library, Craton__Status *out)
{
	if (out->n_outdated_libraries == OUTDATED_LIBRARIES_MAX || is_described(out, library))
		return true;

	Craton__ClientInfo *info = MESSAGE_APPEND(out, outdated_libraries);
	if (!info)
		return false;

	info->name = strdup(library->client);
	info->version = strdup(library->version);
	info->program = strdup(library->program);
	return info->name && info->version && info->program;
}

bool outdated_libraries_describe(const struct outdated_libraries *list, Craton__Status *out)
{
	bool has_memory = true;
	pthread_mutex_lock(&lock);
	for (const struct outdated_library *library = list->first; library && has_memory;
	     library = library->next)
		has_memory = describe_library(library, out);
	pthread_mutex_unlock(&lock);
	return has_memory;
}
