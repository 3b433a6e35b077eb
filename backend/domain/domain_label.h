/* The labels of a domain's objects in a token. A label has a prefix for the protection level, the
 * domain's number unless that is 1 (domain_list.h), and the name of the object. In this file the
 * number 0 stands for 1. */
#pragma once
#include "backend/domain/level.h"
#include "common/base/crypto/digest.h"

/* The highest number that a label can carry. */
#define DOMAIN_NUMBER_MAX 999999

/* The three secret keys that all tokens of a cluster share, called the domain keys. DOMAIN_CLOSED
 * wraps the keys that are sensitive and not extractable, DOMAIN_OPEN wraps all others, and
 * DOMAIN_MAC is the HMAC key. */
enum domain_key { DOMAIN_CLOSED, DOMAIN_OPEN, DOMAIN_MAC, DOMAIN_KEY_COUNT };

/* A label, returned by value. A template that points to it needs it in a variable. */
struct domain_label {
	char text[40];
};

/* Returns the label of the secret key `which`. */
struct domain_label domain_key_label(enum domain_level level, unsigned number,
                                     enum domain_key which);

/* Returns the label of both keys of the RSA pair. */
struct domain_label domain_pair_label(enum domain_level level, unsigned number);

/* Returns the label of the object that marks a domain as unfinished (successor.h). It has the
 * prefix of level user at every level, because the user creates that object. */
struct domain_label domain_unfinished_label(unsigned number);

/* Returns a text for messages that stands for all labels of a domain: "craton domain 2 …". */
struct domain_label domain_key_labels(enum domain_level level, unsigned number);

/* Returns the prefix of all labels at this protection level, such as "craton domain ". */
const char *domain_label_prefix(enum domain_level level);

/* The meaning of a label. */
struct parsed_domain_label {
	enum domain_level level;
	unsigned number;
	bool is_pair, is_unfinished;
};

/* Returns true, and fills `*out`, if `text` is exactly the label of an object of some domain. */
bool domain_label_parse(struct bytes text, struct parsed_domain_label *out);
