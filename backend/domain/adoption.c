/* Domain keys that the operator made with the tool of the token's maker: Craton only looks at them. */
#include "backend/domain/ceremony.h"
#include "backend/domain/domain.h"
#include "backend/domain/domain_check.h"

/* The keys are told by their labels, so those of another level would hide them, or be hidden. */
static enum err expect_no_others(const struct ceremony *ceremony, struct complaint *complaint)
{
	static const enum domain_level others[] = { DOMAIN_TRUSTED, DOMAIN_USER };
	struct domain_keys keys;
	enum err err = ERR_NOT_FOUND;
	for (size_t i = 0; err == ERR_NOT_FOUND && i < sizeof others / sizeof *others; i++)
		err = domain_keys_find_at(&ceremony->module, ceremony->session, others[i], &keys, complaint);
	if (err == ERR_NOT_FOUND)
		return ERR_OK;
	return err != ERR_OK ? err : complain(complaint, ERR_BUSY, "the token is in a domain already, at level %s; to adopt keys in its place, remove its objects labelled \"%s\" first",
	                                      domain_level_name(keys.level), domain_key_labels(keys.level));
}

static enum err adopt_in(struct ceremony *ceremony, struct complaint *lack, struct complaint *complaint)
{
	struct domain_keys keys;
	struct complaint why = { "" };
	enum err err = ceremony_be_user(ceremony, complaint);
	if (err == ERR_OK)
		err = expect_no_others(ceremony, complaint);
	if (err == ERR_OK)
		err = domain_keys_find_at(&ceremony->module, ceremony->session, DOMAIN_ADOPTED, &keys, complaint);
	if (err != ERR_OK)
		return err;
	err = domain_keys_judge(&ceremony->module, ceremony->session, &keys, true, lack, &why);
	return err != ERR_CONFIG ? (err == ERR_OK ? ERR_OK : complain(complaint, err, "%s", why.text))
	                         : complain(complaint, err, "%s. Create the key again as described under \"Adopting keys\" in security.md", why.text);
}

enum err domain_adopt(const struct token_config *config, struct complaint *lack, struct complaint *complaint)
{
	struct ceremony ceremony;
	enum err err = ceremony_begin(config, NULL, &ceremony, complaint);
	if (err != ERR_OK)
		return err;
	err = adopt_in(&ceremony, lack, complaint);
	ceremony_end(&ceremony);
	return err;
}
