#include "base/array.h"
#include "store/parts.h"
#include <stdlib.h>

enum err news_gone(struct news *news, const struct id *id)
{
	return ARRAY_APPEND(news->gone, news->gone_count, *id) ? ERR_OK : ERR_NO_MEMORY;
}

enum err news_reset(struct news *news, uint32_t slot)
{
	return ARRAY_APPEND(news->reset, news->reset_count, slot) ? ERR_OK : ERR_NO_MEMORY;
}

void news_tell(struct news *news, const struct directory_watch *watch)
{
	for (size_t i = 0; watch->slot_reset && i < news->reset_count; i++)
		watch->slot_reset(watch->context, news->reset[i]);
	for (size_t i = 0; watch->object_gone && i < news->gone_count; i++)
		watch->object_gone(watch->context, &news->gone[i]);
	if (watch->setting_changed && news->has_setting)
		watch->setting_changed(watch->context);
	news->has_setting = false;
	news->gone_count = 0;
	news->reset_count = 0;
}

void news_finish(struct news *news)
{
	free(news->gone);
	free(news->reset);
	*news = (struct news){ 0 };
}
