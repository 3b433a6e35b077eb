#include "backend/domain/own_objects.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "backend/token/records.h"
#include <stdlib.h>

#define OWN_LABEL_COUNT (DOMAIN_LEVEL_COUNT * (DOMAIN_KEY_COUNT + 1) + TOKEN_RECORD_COUNT + 1)

static void list_labels(const char *out[OWN_LABEL_COUNT])
{
	for (enum domain_key key = 0; key < DOMAIN_KEY_COUNT; key++)
		for (enum domain_level level = 0; level < DOMAIN_LEVEL_COUNT; level++)
			*out++ = domain_key_label(level, key);

	for (enum domain_level level = 0; level < DOMAIN_LEVEL_COUNT; level++)
		*out++ = domain_pair_label(level);
	for (size_t i = 0; i < TOKEN_RECORD_COUNT; i++)
		*out++ = token_record_labels[i];
	*out = CEREMONY_TRIAL_LABEL;
}

typedef CK_RV object_action(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE object);

/* Goes on after a failure. Returns the first one, with its label in `*failed`. */
static CK_RV apply_to_all(const struct module *module, CK_SESSION_HANDLE session,
                          object_action *action, const char **failed)
{
	const char *labels[OWN_LABEL_COUNT];
	CK_RV first_rv = CKR_OK;
	list_labels(labels);

	for (size_t i = 0; i < COUNT(labels); i++) {
		CK_ATTRIBUTE label = LABELLED(labels[i]);
		struct handle_list found;
		CK_RV rv = template_find_all(module, session, &label, 1, &found);
		for (size_t j = 0; rv == CKR_OK && j < found.count; j++)
			rv = action(module->p11, session, found.handles[j]);
		free(found.handles);

		if (first_rv == CKR_OK) {
			first_rv = rv;
			*failed = labels[i];
		}
	}
	return first_rv;
}

static CK_RV check_destroyable(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                               CK_OBJECT_HANDLE object)
{
	CK_BBOOL is_destroyable = CK_TRUE;
	CK_ATTRIBUTE flag = { CKA_DESTROYABLE, &is_destroyable, sizeof is_destroyable };

	CK_RV rv = p11->C_GetAttributeValue(session, object, &flag, 1);
	if (rv == CKR_OK && !is_destroyable)
		return CKR_ACTION_PROHIBITED;
	return answer_ignore_refusal(rv);
}

enum err own_objects_check_removal(const struct module *module, CK_SESSION_HANDLE session,
                                   struct complaint *complaint)
{
	const char *label = NULL;
	CK_RV rv = apply_to_all(module, session, check_destroyable, &label);
	if (rv == CKR_OK)
		return ERR_OK;
	if (rv != CKR_ACTION_PROHIBITED)
		return module_complain(module, complaint, "its objects can't be listed", rv);

	return complain(complaint, ERR_REFUSED,
	                "the token does not let its user destroy \"%s\" (CKA_DESTROYABLE); have "
	                "its SO allow that with the maker's tool, or enrol another token",
	                label);
}

static CK_RV destroy_object(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE object)
{
	return p11->C_DestroyObject(session, object);
}

static CK_RV reject_object(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                           CK_OBJECT_HANDLE object)
{
	(void)p11;
	(void)session;
	(void)object;
	return CKR_FUNCTION_FAILED;
}

enum err own_objects_remove(const struct module *module, CK_SESSION_HANDLE session,
                            struct complaint *complaint)
{
	const char *label = NULL;
	CK_RV rv = apply_to_all(module, session, destroy_object, &label);
	if (rv == CKR_OK)
		rv = apply_to_all(module, session, reject_object, &label);
	if (rv == CKR_OK)
		return ERR_OK;

	return complain(complaint, ERR_TOKEN,
	                "the token has not destroyed \"%s\" (%s); repeat the command, or first "
	                "remove that object with the maker's tool",
	                label, answer_name(rv).text);
}
