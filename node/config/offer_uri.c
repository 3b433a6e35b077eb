#include "node/config/offer_uri.h"
#include "common/cryptoki/cryptoki.h"
#include <p11-kit/uri.h>
#include <stdbool.h>
#include <string.h>

/* p11-kit drops white space, so "object=root ca" would offer the key "rootca". */
static bool has_unencoded_character(const char *text)
{
	for (const unsigned char *at = (const unsigned char *)text; *at; at++)
		if (*at <= ' ' || *at == '"' || *at == 0x7f)
			return true;
	return false;
}

/* p11-kit keeps only the last value of an attribute. */
static bool has_repeated_attribute(const char *text)
{
	for (const char *at = strchr(text, ':'); at; at = strchr(at + 1, ';')) {
		size_t size = strcspn(at + 1, "=;");
		for (const char *next = strchr(at + 1, ';'); next; next = strchr(next + 1, ';'))
			if (size && strncmp(at + 1, next + 1, size + 1) == 0)
				return true;
	}
	return false;
}

static bool may_match_key(P11KitUri *uri)
{
	const CK_ATTRIBUTE *attribute = p11_kit_uri_get_attribute(uri, CKA_CLASS);
	if (!attribute)
		return true;

	CK_OBJECT_CLASS class = *(const CK_OBJECT_CLASS *)attribute->pValue;
	return class == CKO_PRIVATE_KEY || class == CKO_SECRET_KEY;
}

/* Returns NULL if the URI is in order. */
static const char *find_mistake(const char *text, P11KitUri *uri)
{
	if (has_unencoded_character(text))
		return "it has a blank, a quote or a control character (a blank is written %20)";

	int result = p11_kit_uri_parse(text, P11_KIT_URI_FOR_ANY, uri);
	if (result != P11_KIT_URI_OK)
		return p11_kit_uri_message(result);

	if (p11_kit_uri_get_pin_value(uri) || p11_kit_uri_get_pin_source(uri))
		return "it must not contain a PIN, because the node has the token's PIN already";
	if (p11_kit_uri_any_unrecognized(uri))
		return "it has an unknown attribute";
	if (strchr(text, '?'))
		return "the part after its question mark selects no key";
	if (has_repeated_attribute(text))
		return "it has an attribute twice";
	if (!may_match_key(uri))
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

	P11KitUri *uri = p11_kit_uri_new();
	if (!uri)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");

	const char *mistake = find_mistake(text, uri);
	p11_kit_uri_free(uri);
	if (!mistake)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "the URI cannot be offered: %s; write for example pkcs11:object=root-ca",
	                mistake);
}
