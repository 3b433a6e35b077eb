/* What of a line is the value, and what is white space, quotes and comment around it. */
#include "common/base/config/config_value.h"
#include "common/base/config/config_inside.h"
#include "common/base/escape.h"
#include "common/base/file.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* A label or a variable's value may have quotes and a # of its own: it is taken as it stands. */
static char *trim_text(char *value, const char **doubt)
{
	*config_find_end(value, "") = '\0';
	while (config_is_blank(*value))
		value++;
	size_t size = strlen(value);
	while (size && config_is_blank(value[size - 1]))
		value[--size] = '\0';
	if (size > 1 && (*value == '"' || *value == '\'') && value[size - 1] == *value)
		*doubt = "its quotes are part of the value; leave them out if it has none";
	else if (strstr(value, " # "))
		*doubt = "its # and what follows is part of the value; write a comment on a line "
			 "of its own";
	return value;
}

bool config_path_exists(const char *folder, const char *path)
{
	struct stat status;
	char *whole = file_path(folder, path);
	bool is = whole && stat(whole, &status) == 0;
	free(whole);
	return is;
}

/* Files may have quotes and a # in their names: is there one, or the folder that such a name leads
 * to? `mark`: the quote or # in question. */
static bool is_file_name(const char *folder, char *path, const char *mark)
{
	char *slash = strrchr(path, '/');
	if (config_path_exists(folder, path))
		return true;
	if (!slash || slash < mark)
		return false;
	*slash = '\0';
	bool is = config_path_exists(folder, path);
	*slash = '/';
	return is;
}

/* The path in a value: all of it, or of unix:/run/craton/socket what begins with the slash. */
static char *path_in(const struct config_key *key, char *value)
{
	return key->type == CONFIG_PATH ? value : strchr(value, '/');
}

/* "a value" # comment */
static char *closing_quote(char *value)
{
	char *end = *value == '"' || *value == '\'' ? strchr(value + 1, *value) : NULL;
	char *rest = end ? end + 1 : value;
	while (config_is_blank(*rest))
		rest++;
	return end && (!*rest || *rest == '#' || *rest == ';') ? end : NULL;
}

static char *comment_in(char *value)
{
	for (char *at = value; (at = strchr(at, '#')); at++)
		if (at == value || config_is_blank(at[-1]))
			return at;
	return NULL;
}

static char *trim_comment(const struct config_key *key, const char *folder, char *value,
                          const char **doubt)
{
	char *comment = comment_in(value), *path = comment ? path_in(key, value) : NULL;
	if (!comment || (path && path < comment && is_file_name(folder, path, comment)))
		return value;
	*comment = '\0';
	value = config_strip(value);
	if (key->type == CONFIG_PATH && *value && !config_path_exists(folder, value))
		*doubt = "its # begins a comment; write the path in quotes if it is part of it";
	return value;
}

static char *trim_word(const struct config_key *key, const char *folder, char *value,
                       const char **doubt)
{
	value = config_strip(value);
	char *end = closing_quote(value);
	if (end && (key->type != CONFIG_PATH || !is_file_name(folder, value, end))) {
		*end = '\0';
		return value + 1;
	}
	*config_find_end(value, "") = '\0';
	return trim_comment(key, folder, config_strip(value), doubt);
}

char *config_trim(const struct config_key *key, const char *folder, char *value, const char **doubt)
{
	*doubt = NULL;
	value = key->type == CONFIG_TEXT ? trim_text(value, doubt)
	                                 : trim_word(key, folder, value, doubt);
	if (key->type == CONFIG_WORD && !strchr(value, '/'))
		config_flatten(value); /* a list from a web page */
	if (!escape_is_utf8(value) &&
	    (key->type != CONFIG_PATH || !config_path_exists(folder, value)))
		*doubt = "is not in UTF-8; save the file as UTF-8";
	return value;
}
