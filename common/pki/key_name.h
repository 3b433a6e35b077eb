/* The name of a key on a command line: a label, an id in hex digits, or a PKCS#11 URI (RFC
 * 7512). */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KEY_NAME_SIZE_MAX 1024 /* bytes of a label or CKA_ID in a name */
#define KEY_FILTERS_MAX 3
#define KEY_CLASS_ANY CK_UNAVAILABLE_INFORMATION

struct name_part {
	bool is_set;
	size_t size;
	char data[KEY_NAME_SIZE_MAX + 1]; /* NUL follows the last byte */
};

/* An object matches if it has every part that is set. */
struct key_filter {
	struct name_part label;
	struct name_part id; /* CKA_ID */
	struct id object;    /* the object's id, whose text is CKA_UNIQUE_ID; zero: any */
};

struct key_name {
	const char *text; /* as it was given; the caller's */
	/* An object has the name if it matches one of these. A URI has one. A word such as "cafe"
	 * is read as a label, as a CKA_ID, and with 32 digits as an object's id. */
	struct key_filter filters[KEY_FILTERS_MAX];
	size_t filter_count;
	/* Only a URI sets the rest. */
	CK_OBJECT_CLASS class;          /* type; or KEY_CLASS_ANY */
	struct name_part token, serial; /* the slot's label and serial number */
	bool has_slot_id;
	CK_SLOT_ID slot_id;
	struct name_part pin_file; /* pin-source, without "file:" */
	struct name_part module;   /* module-path, which only the authority's key uses */
};

/* ERR_CONFIG for an empty or overlong name, an invalid URI, one that names no key, and one with
 * pin-value. The complaint never repeats a URI. Attributes that describe the library or the token's
 * maker and model are ignored. */
enum err key_name_parse(const char *text, struct key_name *out, struct complaint *complaint);
bool key_name_has_slot(const struct key_name *name);
/* True also if the name says nothing about the slot. `label` and `serial` are without padding. */
bool key_name_fits_slot(const struct key_name *name, CK_SLOT_ID slot_id, const char *label,
                        const char *serial);

/* A template for C_FindObjectsInit. It points into itself and into the name. */
struct key_template {
	CK_ATTRIBUTE attributes[5]; /* one is left for the caller */
	CK_ULONG count;
	CK_OBJECT_CLASS class;
	char unique_id[ID_TEXT_SIZE];
};
void key_name_fill_template(const struct key_name *name, size_t filter_index,
                            struct key_template *out);

/* The URI of a key, for free(); NULL without memory. An empty label or id is left out. */
char *key_name_format_uri(const char *token, const void *label, size_t label_size, const void *id,
                          size_t id_size, CK_OBJECT_CLASS class);
