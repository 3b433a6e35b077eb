#include "common/status/onsets.h"
#include <string.h>

/* onsets->count if there is none. */
static size_t find_index(const struct onsets *onsets, const struct cluster_finding *finding)
{
	size_t i = 0;
	while (i < onsets->count && (onsets->list[i].id != finding->id ||
	                             strcmp(onsets->list[i].subject, finding->subject) != 0))
		i++;
	return i;
}

struct onsets_update {
	struct onsets *onsets;
	int64_t now_ms;
};

static void note_finding(void *context, const struct cluster_finding *finding)
{
	const struct onsets_update *update = context;
	struct onsets *onsets = update->onsets;
	size_t index = find_index(onsets, finding);
	if (index == ONSETS_MAX)
		return;
	if (index == onsets->count) {
		onsets->list[onsets->count++] = (struct onset){ .id = finding->id,
			                                        .since_ms = update->now_ms };
		memcpy(onsets->list[index].subject, finding->subject, strlen(finding->subject) + 1);
	}
	onsets->list[index].is_current = true;
}

void onsets_update(struct onsets *onsets, const struct cluster_view *view, int64_t now_ms)
{
	size_t kept = 0;
	for (size_t i = 0; i < onsets->count; i++)
		onsets->list[i].is_current = false;
	status_judge(view, note_finding, &(struct onsets_update){ onsets, now_ms });
	for (size_t i = 0; i < onsets->count; i++)
		if (onsets->list[i].is_current)
			onsets->list[kept++] = onsets->list[i];
	onsets->count = kept;
}

int64_t onsets_find(const struct onsets *onsets, const struct cluster_finding *finding,
                    int64_t now_ms)
{
	size_t index = find_index(onsets, finding);
	return index < onsets->count ? onsets->list[index].since_ms : now_ms;
}
