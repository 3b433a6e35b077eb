#include "store/sql/database.h"
#include "common/base/wait.h"
#include <pthread.h>
#include <stdlib.h>

struct reader {
	struct database database; /* first: what is borrowed */
	struct reader *next;      /* while idle */
};

struct readers {
	const char *path;
	struct page_guard *guard;
	size_t count, count_max;  /* open, idle or not */
	size_t in_use;            /* borrowed connections, and those of readers_open_own */
	bool is_suspended, is_unusable;
	pthread_mutex_t lock;
	pthread_cond_t came_back;
	struct reader *idle;
};

struct readers *readers_create(const char *path, struct page_guard *guard, size_t count_max)
{
	struct readers *readers = calloc(1, sizeof *readers);
	if (!readers)
		return NULL;
	readers->path = path;
	readers->guard = guard;
	readers->count_max = count_max;
	pthread_mutex_init(&readers->lock, NULL);
	pthread_cond_init(&readers->came_back, NULL);
	return readers;
}

static void close_idle(struct readers *readers)
{
	for (struct reader *next, *reader = readers->idle; reader; reader = next) {
		next = reader->next;
		database_close(&reader->database);
		free(reader);
		readers->count--;
	}
	readers->idle = NULL;
}

void readers_destroy(struct readers *readers)
{
	if (!readers)
		return;
	close_idle(readers);
	pthread_cond_destroy(&readers->came_back);
	pthread_mutex_destroy(&readers->lock);
	free(readers);
}

static void end_use_locked(struct readers *readers)
{
	readers->in_use--;
	if (readers->is_suspended)
		pthread_cond_broadcast(&readers->came_back);
	else
		pthread_cond_signal(&readers->came_back);
}

static void one_less(struct readers *readers)
{
	pthread_mutex_lock(&readers->lock);
	readers->count--;
	end_use_locked(readers);
	pthread_mutex_unlock(&readers->lock);
}

static enum err open_another(struct readers *readers, struct database **out)
{
	struct reader *reader = calloc(1, sizeof *reader);
	enum err err = reader ? database_open_guarded(&reader->database, readers->path, DATABASE_READ, readers->guard, NULL)
	                      : ERR_NO_MEMORY;
	if (err != ERR_OK) {
		free(reader);
		one_less(readers);
		return err;
	}
	*out = &reader->database;
	return ERR_OK;
}

enum err readers_borrow(struct readers *readers, struct database **out)
{
	pthread_mutex_lock(&readers->lock);
	while (readers->is_suspended || (!readers->idle && readers->count == readers->count_max))
		pthread_cond_wait(&readers->came_back, &readers->lock);
	if (readers->is_unusable) {
		pthread_mutex_unlock(&readers->lock);
		return database_note_damaged_read();
	}
	readers->in_use++;
	struct reader *reader = readers->idle;
	if (reader)
		readers->idle = reader->next;
	else
		readers->count++;
	pthread_mutex_unlock(&readers->lock);
	if (!reader)
		return open_another(readers, out);
	*out = &reader->database;
	return ERR_OK;
}

enum err readers_begin(struct readers *readers, struct database **out)
{
	*out = NULL;
	enum err err = readers_borrow(readers, out);
	return err == ERR_OK ? database_do(*out, BEGIN_READ) : err;
}

void readers_return(struct readers *readers, struct database *database)
{
	struct reader *reader = (struct reader *)database;
	if (!reader)
		return;
	/* A statement left in the middle would hold its view of the database. */
	for (size_t i = 0; i < STATEMENT_COUNT; i++)
		if (reader->database.statements[i])
			sqlite3_reset(reader->database.statements[i]);
	if (!sqlite3_get_autocommit(reader->database.db))
		/* The transaction has only read, so ending it does no I/O. */
		(void)database_do(&reader->database, COMMIT);
	pthread_mutex_lock(&readers->lock);
	reader->next = readers->idle;
	readers->idle = reader;
	end_use_locked(readers);
	pthread_mutex_unlock(&readers->lock);
}

static void end_own(struct readers *readers)
{
	pthread_mutex_lock(&readers->lock);
	end_use_locked(readers);
	pthread_mutex_unlock(&readers->lock);
}

enum err readers_open_own(struct readers *readers, struct database *database, struct complaint *complaint)
{
	pthread_mutex_lock(&readers->lock);
	bool is_usable = !readers->is_suspended && !readers->is_unusable;
	readers->in_use += is_usable;
	pthread_mutex_unlock(&readers->lock);
	if (!is_usable)
		return complain(complaint, ERR_DAMAGED, "%s is damaged", readers->path);

	enum err err = database_open_guarded(database, readers->path, DATABASE_READ, readers->guard, complaint);
	if (err != ERR_OK)
		end_own(readers);
	return err;
}

void readers_close_own(struct readers *readers, struct database *database)
{
	if (!database->db)
		return;
	database_close(database);
	end_own(readers);
}

bool readers_suspend(struct readers *readers, deadline_ms deadline)
{
	pthread_mutex_lock(&readers->lock);
	readers->is_suspended = true;
	while (readers->in_use && wait_until(&readers->came_back, &readers->lock, deadline))
		;

	bool is_drained = !readers->in_use;
	readers->is_suspended = is_drained;
	if (is_drained)
		close_idle(readers);
	pthread_cond_broadcast(&readers->came_back);
	pthread_mutex_unlock(&readers->lock);
	return is_drained;
}

void readers_resume(struct readers *readers, bool is_usable)
{
	pthread_mutex_lock(&readers->lock);
	readers->is_suspended = false;
	readers->is_unusable = !is_usable;
	pthread_cond_broadcast(&readers->came_back);
	pthread_mutex_unlock(&readers->lock);
}
