#include "tools/cli/key/transfer/export_record.h"
#include <stdio.h>

static const struct {
	const char *word, *warning;
} states[] = {
	[RECORD_UNNEEDED] = { "unneeded", NULL },
	[RECORD_COMMITTED] = { "committed", NULL },
	[RECORD_PENDING] = { "pending", "the export is not in the audit trail yet, because no "
	                                "majority has stored its record; a member keeps it on disk "
	                                "until the majority is back" },
	[RECORD_MISSING] = { "missing", "the audit trail may lack this export, because no member "
	                                "has stored its record; that needs a member with disk "
	                                "space. Note the key and its recipient yourself" },
};

/* An owner must be able to take a key out of a failing cluster. */
static bool is_outage(CK_RV rv)
{
	return rv == CKR_CRATON_NOT_RECORDED || rv == CKR_FUNCTION_FAILED ||
	       rv == CKR_DEVICE_ERROR || rv == CKR_DEVICE_REMOVED;
}

CK_RV export_record_write(const struct key_session *slot, CK_OBJECT_HANDLE key,
                          const char *recipient, enum record_state *state)
{
	CK_RV rv = slot->craton->record_export(slot->handle, key, recipient);

	enum record_state reached = RECORD_COMMITTED;
	if (rv == CKR_CRATON_RECORD_PENDING)
		reached = RECORD_PENDING;
	else if (is_outage(rv))
		reached = RECORD_MISSING;
	else if (rv != CKR_OK)
		return rv;

	if (reached <= *state)
		return CKR_OK;

	*state = reached;
	if (states[reached].warning)
		fprintf(stderr, "craton: warning: %s\n", states[reached].warning);
	return CKR_OK;
}

const char *export_record_name_state(enum record_state state)
{
	return states[state].word;
}
