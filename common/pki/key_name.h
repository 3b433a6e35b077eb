/* Parses the argument that names a key on a command line, and turns it into PKCS#11 search
 * templates. The argument is a label, an id in hex digits, or a PKCS#11 URI (RFC 7512). */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The largest label or CKA_ID that a key's name may contain, in bytes. */
#define KEY_NAME_SIZE_MAX 1024

#define KEY_FILTERS_MAX 3
#define KEY_CLASS_ANY CK_UNAVAILABLE_INFORMATION

/* One optional value in a key's name, such as the label or the CKA_ID. */
struct name_part {
	bool is_set;
	size_t size;

	/* The value's bytes, followed by a NUL that `size` does not count. */
	char data[KEY_NAME_SIZE_MAX + 1];
};

/* One way to search for a key. An object matches if it has all the values that are set here. */
struct key_filter {
	struct name_part label;

	/* The CKA_ID that the object must have. */
	struct name_part id;

	/* Craton's id of the object, which CKA_UNIQUE_ID shows as text. Zero matches any object. */
	struct id object;
};

/* A key's name from a command line, after parsing: a label, an id in hex digits or a PKCS#11 URI.
 * Only a URI sets `class` and the fields after it. */
struct key_name {
	/* The name as it was given. The string is not copied, and belongs to the caller. */
	const char *text;

	/* The search filters, one for each way in which the name can be read. The name refers to
	 * every object that matches at least one filter. A URI gives one filter. A word such as
	 * "cafe" is read both as a label and as a CKA_ID in hex digits, and with 32 digits also as
	 * an object's id. */
	struct key_filter filters[KEY_FILTERS_MAX];

	size_t filter_count;

	/* The object class from the URI's attribute `type`, or KEY_CLASS_ANY if there is none. */
	CK_OBJECT_CLASS class;

	/* The label and the serial number that the token must have, from the PKCS#11 URI's
	 * attributes `token` and `serial`. */
	struct name_part token, serial;

	bool has_slot_id;
	CK_SLOT_ID slot_id;

	/* The path from the URI's attribute pin-source, without a "file:" prefix. */
	struct name_part pin_file;

	/* The URI's attribute module-path. It is used only for a certificate authority's key in a
	 * token (common/pki/outside_key.h). */
	struct name_part module;
};

/* Parses a label, an id in hex digits or a PKCS#11 URI into `out`. URI attributes that describe the
 * library, or the token's manufacturer and model, are ignored.
 *
 * Returns ERR_CONFIG if the name is empty or too long, or if a URI is invalid, names no key or has
 * a pin-value. The error message never repeats a URI, which might contain a PIN. */
enum err key_name_parse(const char *text, struct key_name *out, struct complaint *complaint);

/* Returns true if the name is a URI that selects a slot, by slot-id, token or serial. */
bool key_name_has_slot(const struct key_name *name);

/* Returns true if the slot with this id, token label and serial number matches the name. A name
 * that selects no slot matches every slot. Pass `label` and `serial` without their padding
 * spaces. */
bool key_name_fits_slot(const struct key_name *name, CK_SLOT_ID slot_id, const char *label,
                        const char *serial);

/* A template for C_FindObjectsInit. Its attributes point into this struct and into the key_name, so
 * do not copy the struct, and keep the name while the template is in use. */
struct key_template {
	/* The attributes to search for. At least one item stays free, so the caller can add one. */
	CK_ATTRIBUTE attributes[5];

	CK_ULONG count;
	CK_OBJECT_CLASS class;
	char unique_id[ID_TEXT_SIZE];
};

/* Builds the search template for name->filters[filter_index] and the name's object class. */
void key_name_fill_template(const struct key_name *name, size_t filter_index,
                            struct key_template *out);

/* Returns the PKCS#11 URI of a key in the token with the label `token`. An empty `label` or `id` is
 * left out. The caller frees the string. Returns NULL if memory runs out. */
char *key_name_format_uri(const char *token, const void *label, size_t label_size, const void *id,
                          size_t id_size, CK_OBJECT_CLASS class);
