/* KMIP messages as text, for tests.
 *
 *     OBJECT_TYPE=2 TEMPLATE_ATTRIBUTE{[Name]{NAME_VALUE=db NAME_TYPE=1} [x-size/1]:2=5}
 *       UNIQUE_IDENTIFIER=#1
 *
 * A field has its name from protocol.h. [NAME] or [NAME/INDEX] is an attribute. `:N` gives a type
 * other than the standard's. A text or a byte string stands as it is, with _ for a blank and %XX
 * for any byte. #N is the identifier of the fake slot's Nth object. A date is in seconds from now,
 * if it begins with a sign; one within a minute of now is printed as +0. In a request, a
 * tag such as 0x540001 can stand for a name. Its usual type is text. */
#pragma once
#include "tools/kmip/service/message/ttlv.h"

void notation_encode(const char *text, struct buf *out);
/* Appends the children of a structure as text. */
void notation_print(struct ttlv parent, struct buf *out);
