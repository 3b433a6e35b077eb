/* An AES or HMAC key from a file. An AES key is a version of a master key (common/naming/naming.h).
 */
#include "tools/cli/key/import/import.h"
#include "tools/keys/version_store.h"
#include "common/pki/reader/pem_block.h"
#include <ctype.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

/* Each decoder takes the file's ASCII characters, and returns NULL if they have another form. */
static struct secret *decode_hex(const struct secret *text)
{
	struct secret *digits = secret_create(NULL, text->size + 1);
	size_t count = 0;
	for (size_t i = 0; digits && i < text->size; i++) {
		if (tolower(text->data[i]) == 'x' && count % 2 && text->data[i - 1] == '0')
			digits->data[--count] = '\0';
		else if (!strchr(" \t\r\n:,", text->data[i]))
			digits->data[count++] = text->data[i];
	}
	if (count && OPENSSL_hexstr2buf_ex(digits->data, count, &digits->size,
	                                   (const char *)digits->data, '\0'))
		return digits;
	secret_destroy(digits);
	return NULL;
}

/* It changes the two signs of base64url in the text. */
static struct secret *decode_base64(struct secret *text)
{
	for (size_t i = 0; i < text->size; i++)
		text->data[i] = text->data[i] == '-'   ? '+'
		                : text->data[i] == '_' ? '/'
		                                       : text->data[i];
	return pem_text_decode((struct bytes){ text->data, text->size });
}

/* An HMAC key has any size. Many a password is valid Base64, and its line end is seldom meant. */
static bool is_doubtful(const struct key_kind *kind, const char *format, const struct secret *text,
                        const struct secret *value)
{
	bool is_line = value->data[value->size - 1] == '\n';
	for (size_t i = 0; i < value->size; i++)
		is_line &= isprint(value->data[i]) || value->data[i] == '\r' ||
		           value->data[i] == '\n';
	return strcmp(format, "raw") == 0
	               ? is_line
	               : strcmp(format, "base64") == 0 && value->size != kind->size &&
	                         !memchr(text->data, '=', text->size);
}

enum err import_parse_secret(const char *source, struct bytes content, const struct key_kind *kind,
                             const char **format, struct secret **out, struct complaint *complaint)
{
	const char *given = *format;
	struct secret *text = pem_text_narrow(content), *value = NULL;
	if (text && strcmp(*format = given ? given : "hex", "hex") == 0)
		value = decode_hex(text);
	if (text && !value && strcmp(*format = given ? given : "base64", "base64") == 0)
		value = decode_base64(text);
	if (text && !value && strcmp(*format = given ? given : "raw", "raw") == 0 &&
	    (value = secret_create(content.data, content.size)) && kind->type == CKK_AES)
		while (value->size > kind->size && (value->data[value->size - 1] == '\n' ||
		                                    value->data[value->size - 1] == '\r'))
			value->size--;
	size_t size = value ? value->size : 0;
	enum err err = ERR_OK;
	if (!size || size > IMPORT_SECRET_SIZE_MAX || (kind->type == CKK_AES && size != kind->size))
		err = complain(complaint, ERR_CONFIG,
		               "%s: has %zu bytes, read as %s, which is no %s key; correct --type, "
		               "or give --format raw, hex or base64",
		               source, size, *format ? *format : "raw", kind->name);
	else if (!given && is_doubtful(kind, *format, text, value))
		err = complain(complaint, ERR_CONFIG,
		               "%s: can be read in several ways; give --format hex, base64 or raw, "
		               "which takes a line end as part of the key",
		               source);
	secret_destroy(text);
	*out = value;
	return err;
}

/* As for a key from `craton key create`: the wrap template keeps a key that decrypts from revealing
 * others. */
static CK_RV describe_secret(struct import *import, const struct key_kind *kind,
                             struct key_mechanisms *mechanisms)
{
	bool is_aes = kind->type == CKK_AES;
	CK_DATE today = version_format_today();
	CK_ATTRIBUTE wrappable[] = { KEY_ATTRIBUTE_BOOL(CKA_EXTRACTABLE, false) };
	CK_ATTRIBUTE template[] = {
		KEY_ATTRIBUTE_NUMBER(CKA_CLASS, CKO_SECRET_KEY),
		KEY_ATTRIBUTE(CKA_KEY_TYPE, kind->type),
		KEY_ATTRIBUTE(CKA_START_DATE, today),
		KEY_ATTRIBUTE_BOOL(CKA_ENCRYPT, is_aes),
		KEY_ATTRIBUTE_BOOL(CKA_DECRYPT, is_aes),
		KEY_ATTRIBUTE_BOOL(CKA_SIGN, !is_aes),
		KEY_ATTRIBUTE_BOOL(CKA_VERIFY, !is_aes),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP, false),
		KEY_ATTRIBUTE_BOOL(CKA_UNWRAP, false),
		KEY_ATTRIBUTE_BOOL(CKA_DERIVE, false),
		KEY_ATTRIBUTE(CKA_WRAP_TEMPLATE, wrappable),
		KEY_ATTRIBUTE_BOOL(CKA_COPYABLE, import->is_extractable),
		KEY_ATTRIBUTE_BOOL(CKA_WRAP_WITH_TRUSTED, is_aes && !import->is_extractable),
		{ CKA_ALLOWED_MECHANISMS, mechanisms->list,
		  mechanisms->count * sizeof *mechanisms->list },
	};
	import->secrets.list[import->secrets.count++] = (CK_ATTRIBUTE){
		CKA_VALUE, import->secrets.memory->data, import->secrets.memory->size
	};
	return attributes_from_template(KEY_TEMPLATE(template), &import->key);
}

enum err import_read_secret(struct import *import, const struct options *options,
                            struct complaint *complaint)
{
	struct key_kind kind;
	struct key_mechanisms mechanisms;
	struct secret *content = NULL;
	const char *format = options->format;
	if (key_kind_find(options->type, &kind, NULL) != ERR_OK || key_kind_is_pair(&kind))
		return complain(complaint, ERR_CONFIG,
		                "--type %s: give aes-128, -192 or -256, or hmac-sha256, -384 or "
		                "-512; a private key needs no --type",
		                options->type);
	if (key_kind_parse_mechanisms(&kind, options->mechanisms, &mechanisms, complaint) !=
	            ERR_OK ||
	    key_file_load(import->source, &content, complaint) != ERR_OK)
		return ERR_CONFIG;
	enum err err = import_parse_secret(import->source,
	                                   (struct bytes){ content->data, content->size }, &kind,
	                                   &format, &import->secrets.memory, complaint);
	secret_destroy(content);
	if (err != ERR_OK || !import->secrets.memory)
		return ERR_CONFIG;
	import_say(import->notes, "the key has %zu bytes, read as %s%s",
	           import->secrets.memory->size, format,
	           import->secrets.memory->size < kind.size
	                   ? "; some tokens, such as SoftHSM, refuse to use an HMAC key that is "
	                     "shorter than its hash"
	                   : "");
	return key_explain(describe_secret(import, &kind, &mechanisms), complaint,
	                   "%s: the key cannot be described", import->source);
}

static void take_label(struct import *import, const void *text, size_t size)
{
	snprintf(import->version_label.text, sizeof import->version_label.text, "%.*s", (int)size,
	         (const char *)text);
	import->name.label = (struct bytes){ import->version_label.text,
		                             strlen(import->version_label.text) };
}

/* The key may be in the slot as a version that has been renamed since. */
static CK_RV take_label_of_version(struct import *import, const struct key_session *session,
                                   const struct key_version *version, bool *is_taken)
{
	struct attribute_list object = { 0 };
	CK_RV rv = neighbours_read_object(session, version->handle, &object);
	*is_taken = rv == CKR_OK && neighbours_compare(&object, &import->mark) == LIKENESS_SAME;
	if (*is_taken)
		take_label(import, attribute_list_bytes(&object, CKA_LABEL).data,
		           attribute_list_bytes(&object, CKA_LABEL).size);
	attribute_list_finish(&object);
	return rv;
}

enum err import_place_version(struct import *import, const struct key_session *session,
                              const struct key_id *id, struct complaint *complaint)
{
	struct key_versions versions;
	bool is_aes = attribute_list_ulong(&import->key, CKA_KEY_TYPE, 0) == CKK_AES;
	uint32_t number = is_aes ? version_id_number(id) : 0;
	bool is_present = false;
	take_label(import, import->name.label.data, import->name.label.size);
	CK_RV rv = version_search(KEY_SLOT(session), import->version_label.text, VERSIONS_OF_MASTER,
	                          &versions);
	for (size_t i = 0; rv == CKR_OK && !is_present && i < versions.count; i++)
		rv = take_label_of_version(import, session, &versions.list[i], &is_present);
	free(versions.list);
	if (rv == CKR_OK && versions.count && !is_present && !number)
		return complain(
			complaint, ERR_REFUSED,
			"%s: another key or certificate has the label \"%s\"; give another --label",
			import->source, import->version_label.text);
	if (rv == CKR_OK && number)
		rv = attribute_list_rv(attribute_list_set_bool(&import->key, CKA_ENCRYPT, false));
	/* a renamed version is found only with this flag */
	if (rv == CKR_OK && versions.count && !is_present) {
		struct version_label label = version_label_format(import->version_label.text,
		                                                  number, id);
		take_label(import, label.text, strlen(label.text));
		rv = attribute_list_rv(
			attribute_list_set_bool(&import->key, CKA_WRAP_WITH_TRUSTED, true));
	}
	return key_explain(rv, complaint, "the slot cannot be searched");
}
