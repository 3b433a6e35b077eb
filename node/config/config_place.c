/* In which line a setting stands: for complaints about what it names, long after the file was parsed. */
#include "node/config/config.h"
#include <stdarg.h>
#include <stdio.h>

struct config_place node_config_locate(const struct node_config *config, const char *format, ...)
{
	struct config_place place;
	char setting[160], section[96], key[64];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(setting, sizeof setting, format, arguments);
	va_end(arguments);
	int line = sscanf(setting, "[%95[^]]] %63s", section, key) == 2 ? config_find(config->file, section, key, NULL, 0) : 0;
	if (line)
		snprintf(place.text, sizeof place.text, "%s:%d: %s", config->file, line, setting);
	else
		snprintf(place.text, sizeof place.text, "%s: %s", config->file, setting);
	return place;
}
