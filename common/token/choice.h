/* Lists the tokens of an initialised module, and chooses one by a URI (PKCS#11 3.1, 5.5).
 *
 * A token is chosen only if no other one matches, because a PIN that goes to the wrong token counts
 * towards its lock. Tokens with equal labels are therefore refused, with their serial numbers. */
#pragma once
#include "common/cryptoki/uri/uri.h"

struct token_entry {
	CK_SLOT_ID slot;
	CK_TOKEN_INFO info;

	/* These fields of `info` as C strings, without their padding. */
	char label[33], serial[17], model[17];
};

/* Returns the length, without trailing blanks, of a PKCS#11 text field of `size` bytes, such as a
 * token's label. Such fields are padded with blanks and have no terminating zero. */
size_t token_text_size(const CK_UTF8CHAR *text, size_t size);

/* Lists all slots that have a token. The caller frees *slots, also after an error. */
CK_RV token_list_slots(const CK_FUNCTION_LIST *p11, CK_SLOT_ID **slots, CK_ULONG *count);

/* Finds a slot by its place in the list. This is only for Craton's library, which lists the slot of
 * craton.conf first. Returns CKR_SLOT_ID_INVALID if the list is too short. */
CK_RV token_find_slot_at(const CK_FUNCTION_LIST *p11, size_t index, CK_SLOT_ID *out);

CK_RV token_read_entry(const CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, struct token_entry *out);

struct token_choice {
	const CK_FUNCTION_LIST *p11;
	const char *module_path;
	const struct uri *uri;

	/* The set of the URI's attributes that must match. */
	unsigned selectors;

	/* For messages: the label or URI as it was given, and its place, such as "--from-token". */
	const char *name, *setting;

	/* The results: the token, and the further attributes that do not match it, which the caller
	 * passes to uri_check_skipped. */
	struct token_entry token;
	unsigned mismatched;

	/* The module's code, after ERR_TOKEN. */
	CK_RV rv;
};

/* Finds the one initialised token that matches. Returns ERR_CONFIG if several match, and
 * ERR_NOT_FOUND if none does. Returns ERR_CLOSED instead if no slot has a token, or a token does
 * not answer. Returns ERR_TOKEN if the slots cannot be listed. */
enum err token_choose(struct token_choice *choice, struct complaint *complaint);
