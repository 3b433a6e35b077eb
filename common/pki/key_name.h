/* Parses the argument that names a key on a command line, and turns it into PKCS#11 search
 * templates. The argument is a label, an id in hex digits, or a PKCS#11 URI (RFC 7512). */
#pragma once
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/cryptoki/uri/uri.h"
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The largest label or CKA_ID that a key's name may contain, in bytes. */
#define KEY_NAME_SIZE_MAX URI_VALUE_SIZE_MAX

#define KEY_FILTERS_MAX 3
#define KEY_CLASS_ANY URI_CLASS_ANY

/* One way to search for a key. An object matches if it has all the values that are set here. */
struct key_filter {
	struct uri_value label;

	/* The CKA_ID that the object must have. */
	struct uri_value id;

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

	/* The whole URI. It is zeroed if the name is a label or an id. */
	struct uri uri;
};

/* Parses a label, an id in hex digits or a PKCS#11 URI into `out`. Once the caller has found the
 * token, it must compare out->uri with it, and call uri_check_skipped.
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
