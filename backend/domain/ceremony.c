/* The steps that all ceremonies share (ceremony.h): opening the token, changing between the SO and
 * the user, and finding the domain keys. The shortest ceremonies consist of these steps alone. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain.h"
#include "backend/domain/domain_pair.h"
#include "backend/domain/domain_search.h"
#include "backend/domain/template.h"
#include "common/base/array.h"
#include "common/base/pin/so_pin_record.h"
#include <stdlib.h>

enum err ceremony_begin(const struct token_config *config, const struct secret *so_pin,
                        struct ceremony *out, struct complaint *complaint)
{
	struct token_config own = *config;

	/* has_worked says that the token has worked with these settings before. A missing feature
	 * is then reported as a transient failure (ERR_TOKEN). Clear the flag, because setting up
	 * domain keys must report such a token as unsuitable (ERR_CONFIG). */
	own.has_worked = false;

	*out = (struct ceremony){ .level = so_pin ? DOMAIN_TRUSTED : DOMAIN_USER,
		                  .number = 1,
		                  .preferred_domain = config->preferred_domain,
		                  .user = CK_UNAVAILABLE_INFORMATION,
		                  .so_pin = so_pin,
		                  .pin = config->pin,
		                  .state_folder = config->state_folder,
		                  .settings_file = config->settings_file };

	enum err err = module_open(&own, &out->module, complaint);
	if (err == ERR_OK)
		err = module_session(&out->module, &out->session, complaint);
	if (err != ERR_OK)
		ceremony_end(out);
	return err;
}

/* Logs in as `user`, which is CKU_SO or CKU_USER, and first ends the other role's login. */
static enum err become(struct ceremony *ceremony, CK_USER_TYPE user, const struct secret *pin,
                       struct complaint *complaint)
{
	if (ceremony->user == user)
		return ERR_OK;

	CK_RV rv = ceremony->module.p11->C_Logout(ceremony->session);
	if (rv != CKR_OK && rv != CKR_USER_NOT_LOGGED_IN)
		return module_complain(&ceremony->module, complaint, "logout", rv);

	enum err err = module_login(&ceremony->module, ceremony->session, user, pin, complaint);
	ceremony->user = err == ERR_OK ? user : CK_UNAVAILABLE_INFORMATION;
	ceremony->is_pin_refused = err == ERR_CONFIG || err == ERR_BUSY;
	return err;
}

static enum err become_so_with_record(struct ceremony *ceremony, struct complaint *complaint)
{
	const CK_TOKEN_INFO *token = &ceremony->module.info;
	const struct bytes names[] = { { token->label, sizeof token->label },
		                       { token->serialNumber, sizeof token->serialNumber } };
	struct path record = so_pin_record_locate(ceremony->state_folder, ceremony->settings_file,
	                                          names, COUNT(names));
	enum err err = so_pin_record_check(record.text, ceremony->so_pin, complaint);
	if (err != ERR_OK) {
		ceremony->is_pin_refused = true;
		return err;
	}

	err = become(ceremony, CKU_SO, ceremony->so_pin, complaint);
	if (err == ERR_OK)
		so_pin_record_update(record.text, ceremony->so_pin, PIN_OUTCOME_ACCEPTED);
	else if (err == ERR_TOKEN)
		so_pin_record_update(record.text, ceremony->so_pin, PIN_OUTCOME_UNJUDGED);
	else if (err == ERR_CONFIG && !module_find_pin_obstacle(token, CKU_SO))
		so_pin_record_update(record.text, ceremony->so_pin, PIN_OUTCOME_REFUSED);
	return err;
}

enum err ceremony_be_so(struct ceremony *ceremony, struct complaint *complaint)
{
	bool has_record = ceremony->state_folder || ceremony->settings_file;
	if (has_record && ceremony->so_pin && ceremony->user != CKU_SO)
		return become_so_with_record(ceremony, complaint);
	return become(ceremony, CKU_SO, ceremony->so_pin, complaint);
}

enum err ceremony_be_user(struct ceremony *ceremony, struct complaint *complaint)
{
	enum err err = become(ceremony, CKU_USER, ceremony->pin, complaint);
	if (err != ERR_OK || ceremony->module.traits.key_wrap)
		return err;

	return traits_find(&ceremony->module, ceremony->session, ceremony->module.wrap_mechanism,
	                   &ceremony->module.traits, complaint);
}

enum err ceremony_begin_as_user(const struct token_config *config, const struct secret *so_pin,
                                struct ceremony *out, struct complaint *complaint)
{
	enum err err = ceremony_begin(config, so_pin, out, complaint);
	return err == ERR_OK ? ceremony_be_user(out, complaint) : err;
}

enum err ceremony_be_maker(struct ceremony *ceremony, struct complaint *complaint)
{
	return ceremony->level == DOMAIN_TRUSTED ? ceremony_be_so(ceremony, complaint)
	                                         : ceremony_be_user(ceremony, complaint);
}

void ceremony_end(struct ceremony *ceremony)
{
	if (ceremony->session) {
		ceremony->module.p11->C_Logout(ceremony->session);
		ceremony->module.p11->C_CloseSession(ceremony->session);
	}

	module_close(&ceremony->module);
	*ceremony = (struct ceremony){ 0 };
}

void ceremony_destroy(const struct ceremony *ceremony, CK_OBJECT_HANDLE object)
{
	if (object)
		ceremony->module.p11->C_DestroyObject(ceremony->session, object);
}

CK_RV ceremony_destroy_labelled(const struct ceremony *ceremony, const char *label)
{
	struct handle_list found;
	CK_RV rv = template_find_all(&ceremony->module, ceremony->session,
	                             &(CK_ATTRIBUTE)LABELLED(label), 1, &found);
	for (size_t i = 0; rv == CKR_OK && i < found.count; i++)
		rv = ceremony->module.p11->C_DestroyObject(ceremony->session, found.handles[i]);

	free(found.handles);
	return rv;
}

enum err ceremony_list_domains(const struct ceremony *ceremony, struct domain_list *out,
                               struct complaint *complaint)
{
	const struct domain_search search = { &ceremony->module, ceremony->session, NULL };
	return domain_search_all(&search, out, complaint);
}

enum err ceremony_find_keys(const struct ceremony *ceremony, struct domain_keys *out,
                            struct complaint *complaint)
{
	const struct domain_search search = { &ceremony->module, ceremony->session, NULL };
	struct domain_list list;
	*out = (struct domain_keys){ .level = ceremony->level };

	enum err err = domain_search_for(&search, ceremony->preferred_domain, &list, complaint);
	if (err != ERR_OK)
		return err;
	return domain_search_choose(&search, &list, ceremony->preferred_domain, out, complaint);
}

enum err ceremony_find_entry(const struct ceremony *ceremony, const struct domain_entry *entry,
                             struct domain_keys *out, struct complaint *complaint)
{
	return domain_keys_find_at(&ceremony->module, ceremony->session, entry->level,
	                           entry->number, out, complaint);
}

/* Returns ERR_BUSY if the token still holds an RSA pair of an earlier domain. The node would
 * mistake that pair for the new domain's, and seal keys with it that no other member can unwrap. */
static enum err expect_no_pair(struct ceremony *ceremony, struct complaint *complaint)
{
	enum domain_level level;
	bool is_there;
	CK_RV rv = domain_pair_look(&ceremony->module, ceremony->session, &level, &is_there);
	if (rv != CKR_OK)
		return module_complain(&ceremony->module, complaint, "its objects can't be listed",
		                       rv);

	return !is_there ? ERR_OK
	                 : complain(complaint, ERR_BUSY,
	                            "the token still holds the RSA pair of an earlier domain; "
	                            "remove its objects labelled \"%s\" first",
	                            domain_key_labels(level, 1).text);
}

enum err ceremony_expect_no_domain(struct ceremony *ceremony, struct complaint *complaint)
{
	struct domain_keys keys;
	struct complaint none;

	/* Remove any test objects that a killed ceremony_try_storage has left behind. */
	ceremony_destroy_labelled(ceremony, CEREMONY_TRIAL_LABEL);

	enum err err = ceremony_find_keys(ceremony, &keys, &none);
	if (err == ERR_NOT_FOUND)
		return expect_no_pair(ceremony, complaint);
	if (err != ERR_OK)
		return complain(complaint, err, "%s", none.text);
	return complain(complaint, ERR_BUSY,
	                "the token is in a domain already; to move it to another one, remove its "
	                "objects labelled \"%s\" first (it "
	                "can then no longer open the keys of the old domain). If the cluster's "
	                "domain keys were replaced, enrol it with --new-domain instead",
	                domain_key_labels(keys.level, keys.number).text);
}

/* ---- Commands that only examine the token */

enum err domain_try_token(const struct token_config *config, struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin(config, NULL, &ceremony, complaint);
	if (err == ERR_OK)
		ceremony_end(&ceremony);
	return err;
}

enum err domain_verify_pins(const struct token_config *config, const struct secret *so_pin,
                            struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin_as_user(config, so_pin, &ceremony, complaint);
	if (err == ERR_OK && so_pin)
		err = ceremony_be_so(&ceremony, complaint);
	ceremony_end(&ceremony);
	return err;
}

enum err domain_look(const struct token_config *config, enum domain_level *out,
                     struct complaint *complaint)
{
	struct ceremony ceremony;
	struct domain_keys keys;
	enum err err = ceremony_begin_as_user(config, NULL, &ceremony, complaint);
	if (err == ERR_OK)
		err = ceremony_find_keys(&ceremony, &keys, complaint);
	if (err == ERR_OK)
		*out = keys.level;
	ceremony_end(&ceremony);
	return err;
}
