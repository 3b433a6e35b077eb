#include "backend/domain/own_objects.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/domain_search.h"
#include "backend/domain/template.h"
#include "backend/token/answer.h"
#include "backend/token/records.h"
#include <stdlib.h>

typedef CK_RV object_action(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                            CK_OBJECT_HANDLE object);

static CK_RV apply_to_labelled(const struct domain_search *search, const char *label,
                               object_action *action)
{
	struct handle_list found;
	CK_RV rv = template_find_all(search->module, search->session,
	                             &(CK_ATTRIBUTE)LABELLED(label), 1, &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++)
		rv = action(search->module->p11, search->session, found.handles[i]);

	free(found.handles);
	return rv;
}

typedef enum err label_visitor(const struct domain_search *search, const char *label,
                               struct complaint *complaint);

/* Calls `visit` for the label of each object of one domain, in an order that makes an interrupted
 * removal safe. A wrapping key comes first: without it the domain is incomplete, and is no longer
 * used. The HMAC key and the object that marks a domain as unfinished come last. A later run needs
 * them to recognise the leftover objects, because the domain's id is computed with the HMAC key. */
static enum err visit_domain(const struct domain_search *search, enum domain_level level,
                             unsigned number, label_visitor *visit, struct complaint *complaint)
{
	const struct domain_label labels[] = {
		domain_key_label(level, number, DOMAIN_CLOSED),
		domain_key_label(level, number, DOMAIN_OPEN),
		domain_pair_label(level, number),
		domain_key_label(level, number, DOMAIN_MAC),
		domain_unfinished_label(number),
	};

	enum err err = ERR_OK;
	for (size_t i = 0; err == ERR_OK && i < COUNT(labels); i++)
		err = visit(search, labels[i].text, complaint);
	return err;
}

/* Visits the labels of the domain `number` at every protection level. It goes on after a failure at
 * one level, so that a removal still destroys the keys of the others. */
static enum err visit_levels(const struct domain_search *search, unsigned number,
                             label_visitor *visit, struct complaint *complaint)
{
	enum err last_failure = ERR_OK;
	for (enum domain_level level = 0; level < DOMAIN_LEVEL_COUNT; level++) {
		enum err err = visit_domain(search, level, number, visit, complaint);
		if (err != ERR_OK)
			last_failure = err;
	}
	return last_failure;
}

/* Calls `visit` for the label of every object that Craton may have stored in the token. */
static enum err visit_all(const struct domain_search *search, label_visitor *visit,
                          struct complaint *complaint)
{
	struct domain_list list;
	enum err err = domain_search_labels(search, &list, complaint);
	for (size_t i = 0; err == ERR_OK && i < list.count; i++)
		err = visit_levels(search, list.entries[i].number, visit, complaint);

	/* A token that was cleared by hand may have kept the private key of domain 1's RSA pair.
	 * domain_search_labels reads no labels of private keys, so it misses that key. Therefore
	 * visit domain 1 even if it is not in the list. */
	if (err == ERR_OK && !domain_list_find_number(&list, 1))
		err = visit_levels(search, 1, visit, complaint);

	for (size_t i = 0; err == ERR_OK && i < TOKEN_RECORD_COUNT; i++)
		err = visit(search, token_record_labels[i], complaint);

	if (err == ERR_OK)
		err = visit(search, CEREMONY_TRIAL_LABEL, complaint);
	return err;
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

static enum err check_label(const struct domain_search *search, const char *label,
                            struct complaint *complaint)
{
	CK_RV rv = apply_to_labelled(search, label, check_destroyable);
	if (rv == CKR_OK)
		return ERR_OK;
	if (rv != CKR_ACTION_PROHIBITED)
		return module_complain(search->module, complaint, "its objects can't be listed",
		                       rv);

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

/* Fails for every object. A search with this action therefore verifies that no object is left. */
static CK_RV reject_object(CK_FUNCTION_LIST *p11, CK_SESSION_HANDLE session,
                           CK_OBJECT_HANDLE object)
{
	(void)p11;
	(void)session;
	(void)object;
	return CKR_FUNCTION_FAILED;
}

static enum err remove_label(const struct domain_search *search, const char *label,
                             struct complaint *complaint)
{
	CK_RV rv = apply_to_labelled(search, label, destroy_object);
	if (rv == CKR_OK)
		rv = apply_to_labelled(search, label, reject_object);
	if (rv == CKR_OK)
		return ERR_OK;

	return complain(complaint, ERR_TOKEN,
	                "the token has not destroyed \"%s\" (%s); repeat the command, or first "
	                "remove that object with the maker's tool",
	                label, answer_name(rv).text);
}

enum err own_objects_check_removal(const struct module *module, CK_SESSION_HANDLE session,
                                   struct complaint *complaint)
{
	return visit_all(&(struct domain_search){ module, session, NULL }, check_label, complaint);
}

enum err own_objects_remove(const struct module *module, CK_SESSION_HANDLE session,
                            struct complaint *complaint)
{
	return visit_all(&(struct domain_search){ module, session, NULL }, remove_label, complaint);
}

enum err own_objects_remove_domain(const struct module *module, CK_SESSION_HANDLE session,
                                   enum domain_level level, unsigned number,
                                   struct complaint *complaint)
{
	const struct domain_search search = { module, session, NULL };
	return visit_domain(&search, level, number, remove_label, complaint);
}
