#include "ha/settings/names.h"
#include "common/base/routine.h"
#include "common/base/thread_name.h"
#include "ha/wake.h"
#include <stdlib.h>

#ifndef NAMES_FRESH_MS      /* tests have their own */
#define NAMES_FRESH_MS 5000 /* a result this young is not looked up again */
#endif

struct names {
	struct address address;
	bool may_start_threads;
	bool is_number;         /* an address, not a name */
	pthread_mutex_t lock;   /* guards all below */
	struct wake wake;       /* once open, it is signalled while no look-up runs */
	struct resolved known;  /* the last result */
	struct place preferred; /* size 0: none */
	enum err err;           /* of the last look-up */
	int64_t looked_up_ms;
	bool is_looking_up, is_interrupted;
	unsigned references; /* the owner's, and the thread's */
};

struct names *names_create(const struct address *address, bool may_start_threads)
{
	struct names *names = calloc(1, sizeof *names);
	if (!names)
		return NULL;

	names->address = *address;
	names->may_start_threads = may_start_threads;
	names->is_number = socket_resolve_number(address, &names->known) == ERR_OK;
	names->references = 1;
	pthread_mutex_init(&names->lock, NULL);
	return names;
}

/* Drops a reference and releases the lock. The last reference frees `names`. */
static void release_locked(struct names *names)
{
	bool is_last = --names->references == 0;
	pthread_mutex_unlock(&names->lock);
	if (!is_last)
		return;

	wake_close(&names->wake);
	pthread_mutex_destroy(&names->lock);
	free(names);
}

void names_destroy(struct names *names)
{
	if (!names)
		return;
	pthread_mutex_lock(&names->lock);
	release_locked(names);
}

void names_interrupt(struct names *names)
{
	pthread_mutex_lock(&names->lock);
	names->is_interrupted = true;
	wake_signal(&names->wake);
	pthread_mutex_unlock(&names->lock);
}

/* Returns with the lock held. */
static void look_up(struct names *names)
{
	struct resolved found;
	enum err err = socket_resolve(&names->address, &found);
	if (err == ERR_OK)
		names_keep_result(&names->address, &found);
	else if (names_find_inherited(&names->address, &found))
		err = ERR_OK;

	pthread_mutex_lock(&names->lock);
	names->err = err;
	if (err == ERR_OK)
		names->known = found;
	names->looked_up_ms = clock_ms();
	names->is_looking_up = false;
	wake_signal(&names->wake);
}

static void *look_up_in_thread(void *argument)
{
	thread_set_name("craton-lookup");
	struct names *names = argument;
	look_up(names);
	release_locked(names);
	return NULL;
}

static bool start_thread_locked(struct names *names)
{
	pthread_t thread;
	if (!names->may_start_threads)
		return false;
	if (!quiet_thread_start(&thread, look_up_in_thread, names))
		return false;

	pthread_detach(thread);
	names->references++;
	return true;
}

static void start_look_up_locked(struct names *names)
{
	names->is_looking_up = wake_open(&names->wake);
	names->err = names->is_looking_up ? ERR_OK : ERR_IO;
	if (!names->is_looking_up)
		return;

	wake_drain(&names->wake);
	if (start_thread_locked(names))
		return;

	/* Without a thread, the caller does the look-up itself. look_up takes the lock again. */
	pthread_mutex_unlock(&names->lock);
	look_up(names);
}

static bool is_due(const struct names *names)
{
	bool is_fresh = names->known.count && clock_ms() < names->looked_up_ms + NAMES_FRESH_MS;
	return !names->is_number && !names->is_looking_up && !names->is_interrupted && !is_fresh;
}

static enum err result_locked(struct names *names, struct resolved *out)
{
	*out = names->known;
	resolved_prefer(out, &names->preferred);

	if (names->is_interrupted)
		return ERR_CLOSED;
	/* The application may have closed the descriptor of `wake`. */
	if (names->is_looking_up && !wake_open(&names->wake))
		return ERR_IO;

	return names->known.count || names->is_looking_up ? ERR_OK : names->err;
}

enum err names_resolve(struct names *names, struct resolved *out)
{
	pthread_mutex_lock(&names->lock);
	if (is_due(names))
		start_look_up_locked(names);
	enum err err = result_locked(names, out);
	pthread_mutex_unlock(&names->lock);
	return err;
}

enum err names_result(struct names *names, struct resolved *out)
{
	pthread_mutex_lock(&names->lock);
	enum err err = result_locked(names, out);
	pthread_mutex_unlock(&names->lock);
	return err;
}

int names_fd(struct names *names)
{
	pthread_mutex_lock(&names->lock);
	int fd = wake_fd(&names->wake);
	pthread_mutex_unlock(&names->lock);
	return fd;
}

void names_prefer(struct names *names, const struct place *place)
{
	pthread_mutex_lock(&names->lock);
	names->preferred = *place;
	pthread_mutex_unlock(&names->lock);
}
