#include "common/base/log/reminder.h"
#include "common/base/clock.h"
#include <stdatomic.h>

#define SAME_MS 600000
#define CHANGED_MS 10000
#define SELDOM_MS 1000

/* FNV-1a */
static uint64_t hash_text(const char *text)
{
	uint64_t hash = 0xcbf29ce484222325;
	for (; *text; text++)
		hash = (hash ^ (unsigned char)*text) * 0x100000001b3;
	return hash;
}

bool reminder_is_due(struct reminder *reminder, const char *reason)
{
	uint64_t hash = hash_text(reason);
	int64_t now_ms = clock_ms(), pause_ms = hash == reminder->reason ? SAME_MS : CHANGED_MS;
	if (reminder->logged_ms && now_ms - reminder->logged_ms < pause_ms)
		return false;
	*reminder = (struct reminder){ hash, now_ms };
	return true;
}

void reminder_reset(struct reminder *reminder)
{
	*reminder = (struct reminder){ 0 };
}

bool seldom_may_tell(struct seldom *seldom, unsigned *untold)
{
	int64_t now = clock_ms(), before = atomic_load(&seldom->told_ms);
	if ((before && now - before < SELDOM_MS) ||
	    !atomic_compare_exchange_strong(&seldom->told_ms, &before, now)) {
		atomic_fetch_add(&seldom->untold, 1);
		return false;
	}
	*untold = atomic_exchange(&seldom->untold, 0);
	return true;
}
