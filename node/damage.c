#include "node/damage.h"
#include "common/base/clock.h"
#include <stdio.h>

void damage_init(struct damage *damage)
{
	*damage = (struct damage){ .lock = PTHREAD_MUTEX_INITIALIZER };
}

void damage_finish(struct damage *damage)
{
	pthread_mutex_destroy(&damage->lock);
}

void damage_count_wrong_result(struct damage *damage)
{
	pthread_mutex_lock(&damage->lock);
	damage->token.wrong_results++;
	damage->token.wrong_result_ms = clock_ms();
	pthread_mutex_unlock(&damage->lock);
}

void damage_set_failing(struct damage *damage, const char *algorithms)
{
	struct complaint *failing = &damage->token.failing;

	pthread_mutex_lock(&damage->lock);
	snprintf(failing->text, sizeof failing->text, "%s", algorithms);
	pthread_mutex_unlock(&damage->lock);
}

struct token_damage damage_get_token(struct damage *damage)
{
	pthread_mutex_lock(&damage->lock);
	struct token_damage token = damage->token;
	pthread_mutex_unlock(&damage->lock);
	return token;
}

void damage_set_disk(struct damage *damage, const struct disk_damage *disk)
{
	pthread_mutex_lock(&damage->lock);
	damage->disk = *disk;
	pthread_mutex_unlock(&damage->lock);
}

struct disk_damage damage_get_disk(struct damage *damage)
{
	pthread_mutex_lock(&damage->lock);
	struct disk_damage disk = damage->disk;
	pthread_mutex_unlock(&damage->lock);
	return disk;
}
