/* Helpers that build PKCS#11 templates for the domain keys (the keys that all tokens of a cluster
 * share), and that search a token for objects. Only backend/ includes this file. */
#pragma once
#include "backend/domain/domain_label.h"
#include "backend/token/adapt.h"
#include "common/base/array.h"
#include <string.h>

/* The constants CK_TRUE and CK_FALSE, to which the boolean attributes of templates point. */
extern CK_BBOOL template_true, template_false;

/* FLAG, YES and NO are initialisers of a boolean CK_ATTRIBUTE. */
#define FLAG(type, value) { type, (value) ? &template_true : &template_false, sizeof(CK_BBOOL) }

#define YES(type) FLAG(type, true)
#define NO(type) FLAG(type, false)

/* An initialiser of a CKA_LABEL attribute that points to the string `text`. */
#define LABELLED(text) { CKA_LABEL, (char *)(uintptr_t)(text), strlen(text) }

/* The CKA_WRAP_TEMPLATE that every trusted key which stays in the token must have. It allows only
 * modifiable keys to be wrapped. That excludes the domain keys, because in the token only
 * applications' keys are modifiable. */
extern CK_ATTRIBUTE template_of_wrapped[1];

/* An initialiser of the CKA_WRAP_TEMPLATE attribute that keeps a key from wrapping domain keys. */
#define WRAPS_NO_DOMAIN_KEY { CKA_WRAP_TEMPLATE, template_of_wrapped, sizeof template_of_wrapped }

/* The greatest number of attributes in a struct domain_template. */
#define TEMPLATE_SIZE_MAX 24

/* A PKCS#11 template under construction. It only points to the attributes' values, which must
 * outlive it. */
struct domain_template {
	CK_ATTRIBUTE list[TEMPLATE_SIZE_MAX];
	CK_ULONG count;

	/* Storage for the value of CKA_LABEL. */
	struct domain_label label;
};

/* Appends `count` attributes to the template. An assertion fails if they do not fit. */
void template_append(struct domain_template *template_, const CK_ATTRIBUTE *list, size_t count);

/* Appends the attributes that are given as CK_ATTRIBUTE initialisers to the template. */
#define APPEND(template_, ...) \
	template_append(template_, (const CK_ATTRIBUTE[]){ __VA_ARGS__ }, \
	                COUNT(((const CK_ATTRIBUTE[]){ __VA_ARGS__ })))

/* Searches for token objects with this class and label. Sets *out to the first one, or to 0 if
 * there is none. Sets *count to 0, 1 or 2, where 2 means more than one. Returns the token's
 * code. */
CK_RV template_find_labelled(const struct module *module, CK_SESSION_HANDLE session,
                             CK_OBJECT_CLASS class, const char *label, CK_OBJECT_HANDLE *out,
                             CK_ULONG *count);

struct handle_list {
	/* The handles that were found. The caller frees the array with free(), also after an
	 * error. */
	CK_OBJECT_HANDLE *handles;

	size_t count;
};

/* Lists in `out` all objects that match the `count` attributes in `wanted`. Returns the token's
 * code, or CKR_HOST_MEMORY. */
CK_RV template_find_all(const struct module *module, CK_SESSION_HANDLE session,
                        CK_ATTRIBUTE *wanted, CK_ULONG count, struct handle_list *out);

/* Does the same as template_find_all, but stops when it has at least `enough` objects. */
CK_RV template_find_until(const struct module *module, CK_SESSION_HANDLE session,
                          CK_ATTRIBUTE *wanted, CK_ULONG count, size_t enough,
                          struct handle_list *out);
