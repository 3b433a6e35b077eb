/* PKCS#11 URIs (RFC 7512): the one parser, the comparison with a token, and the writer.
 *
 * No attribute is skipped in silence. A caller selects by some attributes, and passes the rest to
 * uri_check_skipped. If that fails, the command is refused, unless it cannot take the wrong key or
 * must stay possible, such as an unwrap. It then warns. No complaint repeats a value, which might
 * be a PIN.
 *
 * p11-kit's parser does not serve, because it reads "object=root ca" as "rootca", and does not
 * report a repeated attribute or an unknown one in the query. */
#pragma once
#include "common/base/err.h"
#include "common/base/path.h"
#include "common/cryptoki/cryptoki.h"

/* The maximum size in bytes of a decoded value. */
#define URI_VALUE_SIZE_MAX 1024

#define URI_SCHEME "pkcs11:"
#define URI_CLASS_ANY CK_UNAVAILABLE_INFORMATION

enum uri_attribute {
	URI_TOKEN,
	URI_SERIAL,
	URI_MANUFACTURER,
	URI_MODEL,
	URI_SLOT_ID,
	URI_SLOT_DESCRIPTION,
	URI_SLOT_MANUFACTURER,
	URI_LIBRARY_DESCRIPTION,
	URI_LIBRARY_MANUFACTURER,
	URI_LIBRARY_VERSION,
	URI_OBJECT,
	URI_ID,
	URI_TYPE,
	URI_MODULE_NAME,
	URI_MODULE_PATH,
	URI_INIT_ARGUMENTS,
	URI_ENTRY_POINT,
	URI_PIN_SOURCE,
	URI_ATTRIBUTE_COUNT,
};

/* A set of attributes is an `unsigned` with these bits. */
#define URI_BIT(attribute) (1u << (attribute))
#define URI_RANGE(first, last) (2 * URI_BIT(last) - URI_BIT(first))
#define URI_OF_TOKEN URI_RANGE(URI_TOKEN, URI_MODEL)
#define URI_OF_SLOT URI_RANGE(URI_SLOT_ID, URI_SLOT_MANUFACTURER)
#define URI_OF_LIBRARY URI_RANGE(URI_LIBRARY_DESCRIPTION, URI_LIBRARY_VERSION)
#define URI_OF_MODULE URI_RANGE(URI_MODULE_NAME, URI_MODULE_PATH)
#define URI_OF_OBJECT URI_RANGE(URI_OBJECT, URI_TYPE)

/* Craton's own attributes, x-init-arguments and x-entry-point, say how to load a module. */
#define URI_OF_LOADING URI_RANGE(URI_INIT_ARGUMENTS, URI_ENTRY_POINT)

/* The attributes that describe no token, so uri_compare never returns them. */
#define URI_UNCOMPARED (URI_OF_OBJECT | URI_OF_LOADING | URI_BIT(URI_PIN_SOURCE))

/* The attributes by which a key's URI, and a token's URI, choose among tokens. */
#define URI_KEY_SELECTORS (URI_BIT(URI_TOKEN) | URI_BIT(URI_SERIAL) | URI_BIT(URI_SLOT_ID))
#define URI_TOKEN_SELECTORS (URI_OF_TOKEN | URI_OF_SLOT)

/* Both syntaxes give the same result for a valid RFC 7512 URI. They differ in what else they
 * accept. */
enum uri_syntax {
	/* For a key on a command line or in an authority's folder. Blanks count, names have any
	 * case, and each attribute may be in the path or in the query. */
	URI_SYNTAX_KEY,

	/* For a token or an offer, as in cratond.conf. As in p11-kit, blanks are removed, the last
	 * of two values counts, an empty part ends the path, and the query selects nothing. */
	URI_SYNTAX_SETTING,
};

struct uri_value {
	bool is_set;
	size_t size;

	/* The decoded bytes, followed by a NUL that `size` does not count. */
	char data[URI_VALUE_SIZE_MAX + 1];
};

/* A parsed URI. It owns no memory, and may be copied. A zeroed one matches every token. */
struct uri {
	/* With URI_SYNTAX_KEY, the value of pin-source is a path, without "file:". */
	struct uri_value values[URI_ATTRIBUTE_COUNT];

	/* The sets of the attributes that have a value, and that were given more than once. */
	unsigned present, repeated;

	/* True if uri_parse has failed because of a pin-value. */
	bool has_pin_value;

	CK_SLOT_ID slot_id;
	CK_VERSION library_version;

	/* The class that `type` names, or URI_CLASS_ANY. */
	CK_OBJECT_CLASS class;

	/* The attributes that the syntax accepts without effect, for a message: "serial (after the
	 * path), token (repeated)". */
	char dropped[200];
};

/* Returns true if `text` begins with "pkcs11:", in any case. */
bool uri_has_scheme(const char *text);

/* Returns ERR_CONFIG if `text` is invalid or has a pin-value. The complaint begins with "the
 * URI". */
enum err uri_parse(const char *text, enum uri_syntax syntax, struct uri *out,
                   struct complaint *complaint);

/* Returns `text` for a message. It ends before the value of a pin-value, even a misplaced one. */
struct path uri_redact(const char *text);

/* Returns the URI of an object, or of a token. A NULL `token`, an empty `label` or `id`, and
 * URI_CLASS_ANY are left out. The caller frees the string. Returns NULL if memory runs out. */
char *uri_format(const char *token, const void *label, size_t label_size, const void *id,
                 size_t id_size, CK_OBJECT_CLASS class);

/* A token, with its slot and its module. A NULL member is not compared. */
struct uri_target {
	const char *module_path;
	const CK_INFO *library;
	const CK_SLOT_ID *slot_id;
	const CK_SLOT_INFO *slot;
	const CK_TOKEN_INFO *token;
};

/* Returns the set of the URI's attributes that do not match `target`. */
unsigned uri_compare(const struct uri *uri, const struct uri_target *target);

/* Like uri_compare, for a slot of an initialised module. It asks the module only for information
 * that the URI mentions. An attribute whose information cannot be read does not match. */
unsigned uri_compare_slot(const struct uri *uri, const CK_FUNCTION_LIST *p11,
                          const char *module_path, CK_SLOT_ID slot_id);

/* Returns true if `value` is not set, or has exactly these bytes. */
bool uri_value_matches(const struct uri_value *value, const void *data, size_t size);

/* Returns true if the URI lacks `attribute`, or has it with the value `text`. */
bool uri_matches_text(const struct uri *uri, enum uri_attribute attribute, const char *text);

/* Returns ERR_CONFIG if the URI has an attribute of the set `mismatched`, one of the set `unused`,
 * which the caller has no use for, or one that the syntax dropped. The complaint lists them: "the
 * URI has attributes that do not apply: model (does not match), object (not used here)". */
enum err uri_check_skipped(const struct uri *uri, unsigned mismatched, unsigned unused,
                           struct complaint *complaint);
