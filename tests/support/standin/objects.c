#include "tests/support/standin/objects.h"
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define CHAINS 1024

struct entry {
	struct entry *next;
	struct object object;
	void *attachment;
};
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct entry *chains[CHAINS];

static struct entry **find_locked(CK_OBJECT_HANDLE handle)
{
	struct entry **at = &chains[handle % CHAINS];
	while (*at && (*at)->object.handle != handle)
		at = &(*at)->next;
	return at;
}

static void remove_locked(struct entry **at)
{
	struct entry *entry = *at;
	*at = entry->next;
	free(entry->attachment);
	free(entry);
}

void object_note(const struct object *object)
{
	pthread_mutex_lock(&lock);
	struct entry **at = find_locked(object->handle);
	if (!*at && !(*at = calloc(1, sizeof **at)))
		abort();
	(*at)->object = *object;
	pthread_mutex_unlock(&lock);
}

bool object_find(CK_OBJECT_HANDLE handle, struct object *out)
{
	pthread_mutex_lock(&lock);
	const struct entry *entry = *find_locked(handle);
	if (entry)
		*out = entry->object;
	pthread_mutex_unlock(&lock);
	return entry != NULL;
}

void object_attach(CK_OBJECT_HANDLE handle, const void *data, size_t size)
{
	pthread_mutex_lock(&lock);
	struct entry *entry = *find_locked(handle);
	if (!entry || !(entry->attachment = malloc(size)))
		abort();
	memcpy(entry->attachment, data, size);
	pthread_mutex_unlock(&lock);
}

bool object_read_attachment(CK_OBJECT_HANDLE handle, void *out, size_t size)
{
	pthread_mutex_lock(&lock);
	const struct entry *entry = *find_locked(handle);
	bool is_there = entry && entry->attachment;
	if (is_there)
		memcpy(out, entry->attachment, size);
	pthread_mutex_unlock(&lock);
	return is_there;
}

void object_close(CK_OBJECT_HANDLE handle)
{
	pthread_mutex_lock(&lock);
	struct entry *entry = *find_locked(handle);
	if (entry)
		entry->object.is_readable = false;
	pthread_mutex_unlock(&lock);
}

void object_forget(CK_OBJECT_HANDLE handle)
{
	pthread_mutex_lock(&lock);
	struct entry **at = find_locked(handle);
	if (*at)
		remove_locked(at);
	pthread_mutex_unlock(&lock);
}

void objects_forget(CK_SESSION_HANDLE session)
{
	pthread_mutex_lock(&lock);
	for (size_t i = 0; i < CHAINS; i++)
		for (struct entry **at = &chains[i]; *at;)
			if (!session || (*at)->object.session == session)
				remove_locked(at);
			else
				at = &(*at)->next;
	pthread_mutex_unlock(&lock);
}

bool object_is_seen(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE handle)
{
	struct object object;
	bool is_seen = !switch_on(OWN_OBJECTS) || !object_find(handle, &object) ||
	               !object.session || object.session == session;
	if (!is_seen)
		switch_refuse(OWN_OBJECTS, handle, CKR_OBJECT_HANDLE_INVALID);
	return is_seen;
}
