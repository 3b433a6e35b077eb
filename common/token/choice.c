#include "common/token/choice.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LIST_ATTEMPTS_MAX 8

#define NAMES_SIZE 320

struct token_tally {
	char present[NAMES_SIZE], matching[NAMES_SIZE];
	size_t match_count;

	/* True if the wanted token may be one that is unplugged or does not answer. */
	bool is_incomplete;
};

size_t token_text_size(const CK_UTF8CHAR *text, size_t size)
{
	while (size && text[size - 1] == ' ')
		size--;
	return size;
}

CK_RV token_list_slots(const CK_FUNCTION_LIST *p11, CK_SLOT_ID **slots, CK_ULONG *count)
{
	CK_RV rv;
	unsigned attempts = 0;
	*slots = NULL;

	/* A token may be plugged in between the two calls. */
	do {
		*count = 0;
		rv = p11->C_GetSlotList(CK_TRUE, NULL, count);
		if (rv != CKR_OK || !*count)
			return rv;

		free(*slots);
		*slots = calloc(*count, sizeof **slots);
		if (!*slots)
			return CKR_HOST_MEMORY;
		rv = p11->C_GetSlotList(CK_TRUE, *slots, count);
	} while (rv == CKR_BUFFER_TOO_SMALL && ++attempts < LIST_ATTEMPTS_MAX);
	return rv;
}

CK_RV token_find_slot_at(const CK_FUNCTION_LIST *p11, size_t index, CK_SLOT_ID *out)
{
	CK_SLOT_ID *slots;
	CK_ULONG count;
	CK_RV rv = token_list_slots(p11, &slots, &count);
	if (rv == CKR_OK && index >= count)
		rv = CKR_SLOT_ID_INVALID;
	if (rv == CKR_OK)
		*out = slots[index];

	free(slots);
	return rv;
}

CK_RV token_read_entry(const CK_FUNCTION_LIST *p11, CK_SLOT_ID slot, struct token_entry *out)
{
	const CK_TOKEN_INFO *info = &out->info;
	*out = (struct token_entry){ .slot = slot };
	CK_RV rv = p11->C_GetTokenInfo(slot, &out->info);
	if (rv != CKR_OK)
		return rv;

	memcpy(out->label, info->label, token_text_size(info->label, sizeof info->label));
	memcpy(out->model, info->model, token_text_size(info->model, sizeof info->model));
	memcpy(out->serial, info->serialNumber,
	       token_text_size(info->serialNumber, sizeof info->serialNumber));
	return CKR_OK;
}

static void append_name(char names[NAMES_SIZE], const struct token_entry *token)
{
	size_t used = strlen(names);
	snprintf(names + used, NAMES_SIZE - used, "%s\"%s\" (serial %s)", used ? ", " : "",
	         token->label, token->serial);
}

/* The token is not asked a second time, since a failure then would look like another label. */
static unsigned compare_token(const struct token_choice *choice, const struct token_entry *token)
{
	struct uri rest = *choice->uri;
	rest.present &= ~URI_OF_TOKEN;

	unsigned of_token = uri_compare(choice->uri, &(struct uri_target){ .token = &token->info });
	unsigned of_rest = uri_compare_slot(&rest, choice->p11, choice->module_path, token->slot);
	return of_token | (of_rest & rest.present);
}

static void examine_slot(struct token_choice *choice, CK_SLOT_ID slot, struct token_tally *tally)
{
	struct token_entry token;
	if (token_read_entry(choice->p11, slot, &token) != CKR_OK) {
		tally->is_incomplete = true;
		return;
	}
	if (!(token.info.flags & CKF_TOKEN_INITIALIZED))
		return;

	append_name(tally->present, &token);
	unsigned mismatched = compare_token(choice, &token);
	if (mismatched & choice->selectors)
		return;

	append_name(tally->matching, &token);
	tally->match_count++;
	choice->token = token;
	choice->mismatched = mismatched;
}

static enum err judge_tally(const struct token_choice *choice, const struct token_tally *tally,
                            struct complaint *complaint)
{
	if (tally->match_count == 1)
		return ERR_OK;
	if (tally->match_count > 1)
		return complain(
			complaint, ERR_CONFIG,
			"more than one token of %s matches %s; %s must name exactly one token, "
			"by its label or for example with pkcs11:serial=NUMBER; there is %s",
			choice->module_path, choice->name, choice->setting, tally->matching);

	enum err err = tally->is_incomplete ? ERR_CLOSED : ERR_NOT_FOUND;
	if (!*tally->present)
		return complain(complaint, err,
		                "no token of %s matches %s; it has no initialised token: connect "
		                "the device, or check the module's own configuration for this user",
		                choice->module_path, choice->name);
	return complain(complaint, err,
	                "no token of %s matches %s; connect the token, or correct %s; there is %s",
	                choice->module_path, choice->name, choice->setting, tally->present);
}

enum err token_choose(struct token_choice *choice, struct complaint *complaint)
{
	CK_SLOT_ID *slots;
	CK_ULONG count;
	CK_RV rv = token_list_slots(choice->p11, &slots, &count);

	struct token_tally tally = { .is_incomplete = count == 0 };
	for (CK_ULONG i = 0; rv == CKR_OK && i < count; i++)
		examine_slot(choice, slots[i], &tally);
	free(slots);

	choice->rv = rv;
	if (rv != CKR_OK)
		return complain(complaint, ERR_TOKEN,
		                "the tokens of %s cannot be listed (PKCS#11 code 0x%lx); see its "
		                "maker's log and manual",
		                choice->module_path, rv);
	return judge_tally(choice, &tally, complaint);
}
