/* The file of `cratond domain replace --pins`. It has the syntax of a settings file, and holds no
 * PIN itself:
 *
 *     [slot payments]
 *     user_pin_file = payments.pin
 *     new_so_pin_file = payments.so-pin
 *
 * A section names a slot by its id or its label. A name in quotes is always a label. [slot *] is
 * for all slots without a section. */
#pragma once
#include "common/base/secret.h"

enum pin_index { PIN_OF_SO, PIN_OF_USER, PINS_OF_SLOT };

/* One line that names a PIN file. */
struct pins_entry {
	/* The path, or NULL if the section has no line for this PIN. */
	char *path;
	int line;

	/* True if the PIN replaces the present one. */
	bool is_new;

	/* The PIN. A present PIN keeps an editor's additions, which releases up to 0.2.0 made part
	 * of it. */
	struct secret *pin;
};

struct pins_section {
	enum { SECTION_BY_ID, SECTION_BY_LABEL, SECTION_FOR_OTHERS } kind;
	char *name;
	int line;
	struct pins_entry entries[PINS_OF_SLOT];
};

struct pins_file {
	/* The caller sets the path, and zeroes the rest. */
	const char *path;

	struct pins_section *sections;
	size_t count;
};

/* Parses `text` as the contents of the file, and reads no PIN. Returns ERR_CONFIG for a mistake. */
enum err pins_file_parse(struct pins_file *file, const char *text, size_t size,
                         struct complaint *complaint);

/* Reads and parses the file, which may be a pipe, and reads the PIN files that it names. */
enum err pins_file_load(struct pins_file *file, struct complaint *complaint);

/* Puts the file's name and `line` before the message in `complaint`, unless `err` is ERR_OK.
 * Returns `err`. */
enum err pins_file_locate(const struct pins_file *file, int line, enum err err,
                          struct complaint *complaint);

/* Wipes the PINs. Call this also after an error. */
void pins_file_finish(struct pins_file *file);
