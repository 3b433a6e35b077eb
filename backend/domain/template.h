/* Templates for the domain's keys, and the search for them by label. Inside backend/domain/
 * only. */
#pragma once
#include "backend/token/adapt.h"
#include "common/base/array.h"
#include <string.h>

extern CK_BBOOL template_true, template_false;

#define FLAG(type, value) { type, (value) ? &template_true : &template_false, sizeof(CK_BBOOL) }
#define YES(type) FLAG(type, true)
#define NO(type) FLAG(type, false)
#define LABELLED(text) { CKA_LABEL, (char *)(uintptr_t)(text), strlen(text) }

/* Every trusted key that stays in the token needs this wrap template. Applications' keys are
 * modifiable in the token, and domain keys are not. */
extern CK_ATTRIBUTE template_of_wrapped[1];
#define WRAPS_NO_DOMAIN_KEY { CKA_WRAP_TEMPLATE, template_of_wrapped, sizeof template_of_wrapped }

#define TEMPLATE_SIZE_MAX 24 /* attributes */
/* It points to the values, which must outlive it. */
struct domain_template {
	CK_ATTRIBUTE list[TEMPLATE_SIZE_MAX];
	CK_ULONG count;
};
void template_append(struct domain_template *template_, const CK_ATTRIBUTE *list, size_t count);
#define APPEND(template_, ...) \
	template_append(template_, (const CK_ATTRIBUTE[]){ __VA_ARGS__ }, \
	                COUNT(((const CK_ATTRIBUTE[]){ __VA_ARGS__ })))

/* The first token object of this class and label, or 0. `count`: how many there are; 2 means more
 * than one. */
CK_RV template_find_labelled(const struct module *module, CK_SESSION_HANDLE session,
                             CK_OBJECT_CLASS class, const char *label, CK_OBJECT_HANDLE *out,
                             CK_ULONG *count);

struct handle_list {
	CK_OBJECT_HANDLE *handles; /* for free(), also after an error */
	size_t count;
};
/* All objects that have these attributes. */
CK_RV template_find_all(const struct module *module, CK_SESSION_HANDLE session,
                        CK_ATTRIBUTE *wanted, CK_ULONG count, struct handle_list *out);
