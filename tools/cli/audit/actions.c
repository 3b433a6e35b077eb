#include "tools/cli/audit/actions.h"
#include "common/base/array.h"
#include <string.h>

static const struct action_family {
	/* The word before the dot. The actions of the first row have none. */
	const char *first;

	/* The words behind the dot, with blanks between them. */
	const char *seconds;
} families[] = {
	{ "", "sign verify encrypt decrypt wrap wrapped unwrap unwrapped derive encapsulate "
	      "decapsulate copy read digest login" },
	{ "approval", "request vote unvote withdraw use" },
	{ "approver", "add remove renew" },
	{ "backup", "begin read save follow" },
	{ "certificate", "record revoke forget request renew contest use" },
	{ "cluster", "set choose purge upgrade verify restore recover" },
	{ "domain", "pins replace retire" },
	{ "key", "rotate export attach detach prove" },
	{ "kmip",
	  "request create create-key-pair register rekey locate check get get-attributes "
	  "get-attribute-list add-attribute modify-attribute delete-attribute activate revoke "
	  "destroy query discover-versions encrypt decrypt sign signature-verify import" },
	{ "leader", "transfer" },
	{ "member", "add admit promote set move remove replace secret" },
	{ "node", "command snapshot" },
	{ "object", "create generate import unwrap derive encapsulate decapsulate copy change "
	            "destroy undelete purge expire" },
	{ "pin", "init set reset" },
	{ "slot", "create init access set unlock logout remove undelete purge expire" },
	{ "spare", "admit set remove" },
	{ "tls", "request install trust" },
	{ "token", "admit" },
};

static bool has_word(const char *words, const char *wanted)
{
	while (*words) {
		size_t size = strcspn(words, " ");
		if (size == strlen(wanted) && strncmp(words, wanted, size) == 0)
			return true;

		words += size + strspn(words + size, " ");
	}
	return false;
}

bool audit_action_is_known(const char *name)
{
	size_t size = strcspn(name, ".");
	for (size_t i = 1; i < COUNT(families); i++) {
		const struct action_family *family = &families[i];
		if (size == strlen(family->first) && strncmp(name, family->first, size) == 0)
			return !name[size] || has_word(family->seconds, name + size + 1);
	}

	return has_word(families[0].seconds, name);
}
