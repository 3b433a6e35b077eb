/* Private declarations of the parser for settings files. The public interface is
 * common/base/config/config.h.
 *
 * A plain section, such as [node], appears at most once. A group is a kind of section that appears
 * once for each name, such as [member a], and each such section fills one item of an array. A
 * preset is the default value of a key. */
#pragma once
#include "common/base/buf.h"
#include "common/base/config/config.h"

/* ---- common/base/config/config_line.c: splitting the text into lines */

enum line_kind { LINE_EMPTY, LINE_SECTION, LINE_KEY };

/* One line of a settings file, split into its parts. A comment line counts as LINE_EMPTY. */
struct line {
	/* The line's number, counted from 1. */
	int number;

	enum line_kind kind;

	/* The name of the section or the key, without surrounding white space. */
	char *name;

	/* The rest of the line after the = sign, not yet trimmed. */
	char *value;

	/* A message that says why the line cannot be parsed, or NULL if the line is valid. */
	const char *wrong;
};

/* An iterator over the lines of a settings file. */
struct lines {
	/* A copy of the file's text, converted to UTF-8. */
	struct buf text;

	/* The part of `text` that has not been read yet. */
	char *at, *end;

	/* The character that ends a line: \n, or \r if the file contains no \n. */
	char newline;

	/* The number of the line that was read last. */
	int number;
};

/* Prepares to iterate over a copy of `text`. Returns NULL on success, or a message if the text as a
 * whole is unusable, for example because of its encoding. Call lines_close in both cases. */
const char *lines_open(struct lines *lines, const char *text, size_t size);

/* Parses the next line into `line`. Returns false at the end of the text. The strings in `line` are
 * valid until lines_close. */
bool lines_next(struct lines *lines, struct line *line);

void lines_close(struct lines *lines);

/* Returns true if `c` is ASCII white space, which includes line ends. */
bool config_is_blank(char c);

/* Removes leading and trailing white space in place, and returns the new start of the text. Unicode
 * spaces, which text copied from a web page often has, are removed too. */
char *config_strip(char *text);

/* Replaces each white space character in `text`, ASCII or Unicode, by an ordinary space. Works in
 * place, and returns `text`. */
char *config_flatten(char *text);

/* Returns a pointer to the first character of `text` that is in `ends` or begins a comment. A
 * comment begins with a semicolon after white space. If there is neither, the result points to the
 * final NUL. */
char *config_find_end(char *text, const char *ends);

/* ---- common/base/config/config.c: interpreting the lines */

/* The state of parsing one settings file. Parsing stops at the first error. */
struct parser {
	/* `file` is the file's name for messages. Relative paths in the file start from
	 * `folder`. */
	const char *file, *folder;

	const struct config_key *keys;
	const struct config_group *groups;

	/* The caller's struct that receives the settings. */
	uint8_t *out;

	struct config_warnings *warnings;
	struct complaint *complaint;

	/* The first error that was found, or ERR_OK. */
	enum err err;

	/* The number of the current line. */
	int line;

	/* The name of the current section as it is written in the file, such as "member a". */
	char section[128];

	/* The kind of the current section if it is repeatable, like [member a]. Otherwise NULL. */
	const struct config_group *group;

	/* The array item that the current repeatable section fills, or NULL in any other
	 * section. */
	uint8_t *item;

	/* One flag for each row of `keys`, set once the file has given that key. The flags of a
	 * repeatable section's keys are cleared each time such a section begins. */
	bool *seen;

	/* Marks the sections that have appeared, to refuse a duplicate of a section that is not
	 * repeatable. A section's flag has the index of its first row in `keys`. */
	bool *section_seen;
};

/* Records an ERR_CONFIG error, with a message that begins with the file and the line. An earlier
 * error is kept. Always returns false, so that the caller can return the result. */
bool parser_mistake(struct parser *p, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Records an ERR_NO_MEMORY error in the parser. Always returns false. */
bool parser_without_memory(struct parser *p);

/* ---- common/base/config/config_section.c: sections and their keys */

/* Returns true if `key` belongs to the section that the parser is reading. */
bool parser_in_section(const struct parser *p, const struct config_key *key);

/* Returns true if `key` belongs to the repeatable sections that `group` describes. If `group` is
 * NULL, returns true if `key` belongs to any section that is not repeatable. */
bool key_belongs_to(const struct config_key *key, const struct config_group *group);

/* Returns a pointer to the field of the caller's settings struct that counts the sections of the
 * repeatable kind `group`, such as [member a] and [member b]. */
size_t *parser_item_count(const struct parser *p, const struct config_group *group);

/* Stores default values in the struct at `base`. If the parser is in a repeatable section, such as
 * [member a], `base` is the new array item for that section. Otherwise `base` is the caller's whole
 * settings struct, and gets the defaults of all sections that are not repeatable. Returns false if
 * memory runs out. */
bool parser_set_presets(struct parser *p, uint8_t *base);

/* Ends the current section. If it is a repeatable section and lacks a required key, records an
 * error and returns false. */
bool parser_section_end(struct parser *p);

/* Ends the current section, and begins the section called `name`. Records an error and returns
 * false if, for example, the section is unknown or has appeared before. */
bool parser_section_begin(struct parser *p, const char *name);
