/* Who a certificate says somebody is. */
#pragma once
#include "common/wire/transport/tls.h"

/* false unless there is exactly one craton: URI among its subjectAltNames, and it is well-formed. */
bool identity_of_certificate(struct identity *identity, const X509 *certificate);
/* `expected` NULL: anybody; its name empty: anybody of that kind. */
bool identity_is(const struct identity *identity, const struct identity *expected);
/* A certificate's identity as users write it, "client:web". Parsing gives false for any other text. */
void identity_format_short(const struct identity *identity, char text[IDENTITY_TEXT_SIZE]);
bool identity_parse_short(struct identity *identity, const char *text);
