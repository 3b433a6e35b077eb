/* Builds PKCS#11 templates, and searches a token for the objects that match one (template.h). */
#include "backend/domain/template.h"
#include <assert.h>

CK_BBOOL template_true = CK_TRUE, template_false = CK_FALSE;
CK_ATTRIBUTE template_of_wrapped[1] = { YES(CKA_MODIFIABLE) };

void template_append(struct domain_template *template_, const CK_ATTRIBUTE *list, size_t count)
{
	assert(template_->count + count <= TEMPLATE_SIZE_MAX);
	memcpy(template_->list + template_->count, list, count * sizeof *list);
	template_->count += count;
}

CK_RV template_find_all(const struct module *module, CK_SESSION_HANDLE session,
                        CK_ATTRIBUTE *wanted, CK_ULONG count, struct handle_list *out)
{
	return template_find_until(module, session, wanted, count, SIZE_MAX, out);
}

CK_RV template_find_until(const struct module *module, CK_SESSION_HANDLE session,
                          CK_ATTRIBUTE *wanted, CK_ULONG count, size_t enough,
                          struct handle_list *out)
{
	*out = (struct handle_list){ .count = 0 };
	CK_RV rv = module->p11->C_FindObjectsInit(session, wanted, count);
	if (rv != CKR_OK)
		return rv;

	CK_ULONG found = 1;
	while (rv == CKR_OK && found > 0 && out->count < enough) {
		CK_OBJECT_HANDLE batch[64];
		rv = module->p11->C_FindObjects(session, batch, COUNT(batch), &found);
		for (CK_ULONG i = 0; rv == CKR_OK && i < found && i < COUNT(batch); i++)
			if (!ARRAY_APPEND(out->handles, out->count, batch[i]))
				rv = CKR_HOST_MEMORY;
	}

	CK_RV rv_final = module->p11->C_FindObjectsFinal(session);
	return rv != CKR_OK ? rv : rv_final;
}

CK_RV template_find_labelled(const struct module *module, CK_SESSION_HANDLE session,
                             CK_OBJECT_CLASS class, const char *label, CK_OBJECT_HANDLE *out,
                             CK_ULONG *count)
{
	CK_OBJECT_HANDLE found[2] = { 0 };
	CK_ATTRIBUTE template_[] = { { CKA_CLASS, &class, sizeof class },
		                     YES(CKA_TOKEN),
		                     LABELLED(label) };
	*out = *count = 0;

	CK_RV rv = module->p11->C_FindObjectsInit(session, template_, COUNT(template_));
	if (rv != CKR_OK)
		return rv;

	rv = module->p11->C_FindObjects(session, found, COUNT(found), count);
	CK_RV rv_final = module->p11->C_FindObjectsFinal(session);
	*out = found[0];
	return rv != CKR_OK ? rv : rv_final;
}
