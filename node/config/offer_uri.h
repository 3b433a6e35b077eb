/* The PKCS#11 URI (RFC 7512) by which a section [offer NAME] selects keys. */
#pragma once
#include "common/base/err.h"

/* The maximum length in bytes of such a URI. */
#define OFFER_URI_SIZE_MAX 900

/* The format of a whole section, with its name, its URI and its slot's serial. A URI that has
 * passed offer_uri_check needs no quotes. */
#define OFFER_SECTION_FORMAT "\n[offer %s]\nuri = %s\nslot = %s\n"

/* Returns ERR_CONFIG if `text` is malformed, has a PIN, cannot match a key, or has a query
 * or a repeated attribute. The complaint never repeats the text, which may contain a PIN. */
enum err offer_uri_check(const char *text, struct complaint *complaint);
