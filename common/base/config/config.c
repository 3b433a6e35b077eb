#include "common/base/config/config_inside.h"
#include "common/base/config/config_pipe.h"
#include "common/base/buf.h"
#include "common/base/config/config_value.h"
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_SIZE_MAX (1u << 20) /* bytes */

static size_t key_count(const struct config_key *keys)
{
	size_t count = 0;
	while (keys[count].section)
		count++;
	return count;
}

static void say(const struct parser *p, struct complaint *complaint, const char *format,
                va_list args)
{
	char text[sizeof complaint->text];
	vsnprintf(text, sizeof text, format, args);
	complaint_set(complaint, "%s:%d: %s", p->file, p->line, text);
}

bool parser_mistake(struct parser *p, const char *format, ...)
{
	va_list args;
	if (p->err != ERR_OK)
		return false;
	va_start(args, format);
	say(p, p->complaint, format, args);
	va_end(args);
	p->err = ERR_CONFIG;
	return false;
}

__attribute__((format(printf, 2, 3))) static void warn(struct parser *p, const char *format, ...)
{
	va_list args;
	if (p->warnings->count == CONFIG_WARNINGS_MAX)
		return;
	va_start(args, format);
	say(p, &p->warnings->list[p->warnings->count++], format, args);
	va_end(args);
}

bool parser_without_memory(struct parser *p)
{
	p->err = complain(p->complaint, ERR_NO_MEMORY, "%s: no memory", p->file);
	return false;
}

/* Keys */

static bool key_unknown(struct parser *p, const char *name)
{
	const char *near = NULL;
	size_t best = 3;
	for (const struct config_key *key = p->keys; key->section; key++)
		if (parser_in_section(p, key))
			near = config_nearer(name, key->key, near, &best);
	if (near)
		return parser_mistake(p, "[%s] %.60s: there is no such key; did you mean %s?",
		                      p->section, name, near);
	return parser_mistake(p, "[%s] %.60s: there is no such key", p->section, name);
}

static const struct config_key *key_find(const struct parser *p, const char *name)
{
	for (const struct config_key *key = p->keys; key->section; key++)
		if (parser_in_section(p, key) && strcmp(key->key, name) == 0)
			return key;
	return NULL;
}

/* Times are milliseconds where no unit is written, as they always were, and few mean that. */
static bool judge_unit(struct parser *p, const struct config_key *key, const char *value,
                       const char *wrong)
{
	int64_t number;
	char better[64];
	if (!config_lacks_unit(key, value, &number))
		return false;
	bool fits = number <= key->max / 1000 && number * 1000 >= key->min;
	snprintf(better, sizeof better, "%s = %llds", key->key, (long long)number);
	const char *write = fits ? better : key->hint;
	if (wrong)
		parser_mistake(p,
		               "[%s] %s = %s: without a unit that is %s milliseconds, %s; write %s",
		               p->section, key->key, value, value, wrong, write);
	else
		warn(p,
		     "[%s] %s = %s: without a unit that is %s milliseconds, too short to work; "
		     "write %s, or %s = %sms if you mean it",
		     p->section, key->key, value, value, write, key->key, value);
	return true;
}

static bool set_key(struct parser *p, const struct config_key *key, char *written)
{
	const char *doubt;
	char *value = config_trim(key, p->folder, written, &doubt);
	const char *wrong = config_value_set(key, value, p->folder, p->item ? p->item : p->out);
	if (wrong == config_value_no_memory)
		return parser_without_memory(p);
	if (doubt) /* without the value, which may be a secret: a variable's, or a PIN in a URI */
		warn(p, "[%s] %s: %s", p->section, key->key, doubt);
	if (judge_unit(p, key, value, wrong) || !wrong)
		return p->err == ERR_OK;
	return parser_mistake(p, "[%s] %s = \"%.100s\": %s%s%s", p->section, key->key, value, wrong,
	                      key->hint ? "; write " : "", key->hint ? key->hint : "");
}

static bool key_line(struct parser *p, const struct line *line)
{
	if (!p->section[0])
		return parser_mistake(p,
		                      "%.60s: comes before any [section]; move it into its section",
		                      line->name);
	const struct config_key *key = key_find(p, line->name);
	if (!key)
		return key_unknown(p, line->name);
	if (p->seen[key - p->keys])
		return parser_mistake(p, "[%s] %s: is set twice; remove one of the lines",
		                      p->section, key->key);
	p->seen[key - p->keys] = true;
	return set_key(p, key, line->value);
}

static bool section_line(struct parser *p, const struct line *line)
{
	if (strlen(line->name) >= sizeof p->section)
		return parser_mistake(p, "\"[%.60s...\": the section's name is too long",
		                      line->name);
	return parser_section_begin(p, line->name);
}

/* The whole */

static bool is_waived(const struct parser *p, const struct config_key *key)
{
	return key->waiver_offset && *(const bool *)((const char *)p->out + key->waiver_offset);
}

static bool nothing_is_missing(struct parser *p)
{
	if (!parser_section_end(p))
		return false;
	for (const struct config_key *key = p->keys; key->section; key++) {
		if (!key_belongs_to(key, NULL) || !key->required || p->seen[key - p->keys] ||
		    is_waived(p, key))
			continue;
		p->err = complain(p->complaint, ERR_CONFIG, "%s: [%s] %s: missing; write %s = %s",
		                  p->file, key->section, key->key, key->key,
		                  key->hint ? key->hint : "...");
		return false;
	}
	for (const struct config_group *group = p->groups; group && group->kind; group++) {
		if (*parser_item_count(p, group) >= group->count_min)
			continue;
		p->err = complain(p->complaint, ERR_CONFIG,
		                  "%s: needs at least %zu section%s [%s NAME]", p->file,
		                  group->count_min, group->count_min == 1 ? "" : "s", group->kind);
		return false;
	}
	return true;
}

static void parse_lines(struct parser *p, struct lines *lines)
{
	struct line line;
	while (p->err == ERR_OK && lines_next(lines, &line)) {
		p->line = line.number;
		if (line.wrong)
			parser_mistake(p, "%s", line.wrong);
		else if (line.kind == LINE_SECTION)
			section_line(p, &line);
		else if (line.kind == LINE_KEY)
			key_line(p, &line);
	}
}

static void parse_all(struct parser *p, const char *text, size_t size)
{
	struct lines lines;
	if (!parser_set_presets(p, p->out))
		return;
	const char *wrong = lines_open(&lines, text, size);
	if (wrong == config_value_no_memory)
		parser_without_memory(p);
	else if (wrong)
		p->err = complain(p->complaint, ERR_CONFIG, "%s: %s", p->file, wrong);
	parse_lines(p, &lines);
	lines_close(&lines);
	if (p->err == ERR_OK)
		nothing_is_missing(p);
}

/* The folder that relative paths start from: where the file stands. */
static char *folder_of(const char *path)
{
	/* A pipe without a name stands in no folder, so the working directory counts. */
	bool is_descriptor = strncmp(path, "/dev/", 5) == 0 || strncmp(path, "/proc/", 6) == 0;
	if (is_descriptor && config_is_pipe(path))
		return strdup("");

	const char *slash = strrchr(path, '/');
	return slash ? strndup(path, slash == path ? 1 : (size_t)(slash - path)) : strdup("");
}

enum err config_parse(const char *name, const char *text, size_t size,
                      const struct config_key *keys, const struct config_group *groups, void *out,
                      struct config_warnings *warnings, struct complaint *complaint)
{
	size_t count = key_count(keys);
	char *folder = folder_of(name);
	struct parser parser = {
		.file = name,
		.folder = folder,
		.keys = keys,
		.groups = groups,
		.out = out,
		.warnings = warnings,
		.complaint = complaint,
		.seen = calloc(count + 1, sizeof(bool)),
		.section_seen = calloc(count + 1, sizeof(bool)),
	};
	if (size > FILE_SIZE_MAX)
		parser.err = complain(complaint, ERR_CONFIG, "%s: is larger than %u bytes", name,
		                      FILE_SIZE_MAX);
	else if (!folder || !parser.seen || !parser.section_seen)
		parser_without_memory(&parser);
	else
		parse_all(&parser, text, size);
	free(folder);
	free(parser.seen);
	free(parser.section_seen);
	if (parser.err != ERR_OK)
		config_release(keys, groups, out);
	return parser.err;
}

enum err config_load(const char *path, const struct config_key *keys,
                     const struct config_group *groups, void *out, struct config_warnings *warnings,
                     struct complaint *complaint)
{
	struct buf text;
	buf_init(&text, FILE_SIZE_MAX);
	enum err err = config_read_text(path, &text);
	if (err == ERR_OK)
		err = config_parse(path, text.data ? (const char *)text.data : "", text.size, keys,
		                   groups, out, warnings, complaint);
	else if (err == ERR_CLOSED)
		err = complain(complaint, ERR_CONFIG,
		               "%s: no settings were written to this pipe; run the command that "
		               "writes them alone, to see why",
		               path);
	else if (err == ERR_TOO_BIG)
		err = complain(complaint, ERR_CONFIG, "%s: is larger than %u bytes", path,
		               FILE_SIZE_MAX);
	else
		err = complain(complaint, ERR_CONFIG, "%s: cannot be read: %s", path,
		               strerror(errno));
	buf_finish(&text);
	return err;
}

static int find_line(struct lines *lines, const char *section, const char *key, char *value,
                     size_t size)
{
	const struct config_key word = { .type = CONFIG_WORD };
	struct line line;
	const char *doubt;
	bool is_there = false;
	while (lines_next(lines, &line)) {
		if (line.kind == LINE_SECTION)
			is_there = strcmp(line.name, section) == 0;
		if (is_there && !key)
			return line.number;
		if (line.kind != LINE_KEY || !is_there || strcmp(line.name, key) != 0)
			continue;
		if (value)
			snprintf(value, size, "%s", config_trim(&word, "", line.value, &doubt));
		return line.number;
	}
	return 0;
}

/* With a NULL `key`, the result is the line of the section's heading. */
int config_find(const char *path, const char *section, const char *key, char *value, size_t size)
{
	struct buf text;
	struct lines lines;
	int line = 0;
	buf_init(&text, FILE_SIZE_MAX);
	if (config_read_text(path, &text) == ERR_OK && text.size) {
		if (!lines_open(&lines, (const char *)text.data, text.size))
			line = find_line(&lines, section, key, value, size);
		lines_close(&lines);
	}
	buf_finish(&text);
	return line;
}
