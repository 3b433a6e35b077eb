#include "node/config/offer_uri.h"
#include "common/cryptoki/uri/uri.h"
#include <stdbool.h>
#include <string.h>

/* Returns true if `text` has a blank, a quote or a control character. The parser for URIs in
 * settings drops blanks, so "object=root ca" would offer the key "rootca". */
static bool has_unencoded_character(const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; *at; at++)
		if (*at <= ' ' || *at == '"' || *at == 0x7f)
			return true;
	return false;
}

/* Returns the reason that `text` is not a valid URI for an [offer] section, or NULL if it is valid.
 * The returned string may point into `why`. */
static const char *find_mistake(const char *text, struct complaint *why)
{
	struct uri uri;
	if (has_unencoded_character(text))
		return "it has a blank, a quote or a control character (a blank is written %20)";

	enum err err = uri_parse(text, URI_SYNTAX_SETTING, &uri, why);
	if (uri.has_pin_value || uri.values[URI_PIN_SOURCE].is_set)
		return "it must not contain a PIN, because the node has the token's PIN already";
	if (err != ERR_OK)
		return why->text;

	if (strchr(text, '?'))
		return "the part after its question mark selects no key";

	/* No attribute may occur twice, except the object's type. The parser accepts several names
	 * for that attribute, and a URI that the cluster has already stored may use two of them. */
	if (uri.repeated & ~URI_BIT(URI_TYPE))
		return "it has an attribute twice";
	if (uri.class != URI_CLASS_ANY && uri.class != CKO_PRIVATE_KEY &&
	    uri.class != CKO_SECRET_KEY)
		return "its type is neither private nor secret-key (public keys and certificates "
		       "come with their private key)";
	return NULL;
}

enum err offer_uri_check(const char *text, struct complaint *complaint)
{
	if (strlen(text) > OFFER_URI_SIZE_MAX)
		return complain(complaint, ERR_CONFIG,
		                "the URI is longer than %d bytes; name the key by object or id",
		                OFFER_URI_SIZE_MAX);

	struct complaint why;
	const char *mistake = find_mistake(text, &why);
	if (!mistake)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "the URI cannot be offered: %s; write for example pkcs11:object=root-ca",
	                mistake);
}
