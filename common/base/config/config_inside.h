/* What the files of the settings' reader share. */
#pragma once
#include "common/base/buf.h"
#include "common/base/config/config.h"

/* ---- common/base/config/config_line.c: the text, line by line */

enum line_kind { LINE_EMPTY, LINE_SECTION, LINE_KEY };
struct line {
	int number; /* from 1 */
	enum line_kind kind;
	char *name;        /* of the section or key */
	char *value;       /* all that stands behind the = */
	const char *wrong; /* NULL, or why it is none of these */
};
struct lines {
	struct buf text; /* a copy, in UTF-8 */
	char *at, *end;
	char newline; /* \n, or \r in a file that has none */
	int number;
};
/* NULL, or what is wrong with the text as a whole. To be closed in any case. */
const char *lines_open(struct lines *lines, const char *text, size_t size);
/* False at the end. What `line` points to lives until lines_close. */
bool lines_next(struct lines *lines, struct line *line);
void lines_close(struct lines *lines);

bool config_is_blank(char c);
/* Without the white space around it, also such as text from web pages has; in place. */
char *config_strip(char *text);
/* With a plain space for all white space in it; in place. */
char *config_flatten(char *text);
/* The first of `ends`, the ; of a comment, or the end of the text. */
char *config_find_end(char *text, const char *ends);

/* ---- common/base/config/config.c: what the lines mean. The first mistake ends the reading. */
struct parser {
	const char *file, *folder;
	const struct config_key *keys;
	const struct config_group *groups;
	uint8_t *out;
	struct config_warnings *warnings;
	struct complaint *complaint;
	enum err err;
	/* where we are */
	int line;
	char section[128];                /* as written, "member a" */
	const struct config_group *group; /* NULL in a plain section */
	uint8_t *item;
	bool *seen;         /* by key; a group's keys anew for each item */
	bool *section_seen; /* by its first key: a plain section may stand once */
};

/* Says so with file and line, and returns false. */
bool parser_mistake(struct parser *p, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
bool parser_without_memory(struct parser *p);

/* ---- common/base/config/config_section.c: sections, and what belongs to them */

/* Whether a key stands in the section we are in. */
bool parser_in_section(const struct parser *p, const struct config_key *key);
bool key_belongs_to(const struct config_key *key, const struct config_group *group);
size_t *parser_item_count(const struct parser *p, const struct config_group *group);
/* Presets of the group's new item, or outside a group those of all plain sections. */
bool parser_set_presets(struct parser *p, uint8_t *base);
/* The one before ends: what must be there was. */
bool parser_section_end(struct parser *p);
bool parser_section_begin(struct parser *p, const char *name);
