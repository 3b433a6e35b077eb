/* craton client add | remove. */
#include "common/base/terminal/prompt.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/certificate/client.h"
#include "tools/cli/certificate/issue.h"
#include "tools/cli/credentials/records.h"
#include "tools/cli/credentials/shared_keys.h"
#include "common/wire/transport/identity.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define GRANTS_MAX 64
#define SLOTS_TEXT_SIZE 4096

/* The slots of a client that is being added. Its pointers are into the cluster's list. */
struct slot_choice {
	const Craton__SlotInfo *granted[GRANTS_MAX];
	size_t count;
	/* the one that craton.conf names; NULL: the cluster has none */
	const Craton__SlotInfo *configured;
	/* RIGHTS_NONE: a listed client keeps its rights, and a new one gets all */
	enum rights rights;
	/* true for each slot in `granted` whose change was sent, and not refused */
	bool may_be_changed[GRANTS_MAX];
};

/* `name` may have CLIENT_PREFIX. `text` gets "client:NAME". */
static enum err parse_client(const char *name, struct identity *identity,
                             char text[IDENTITY_TEXT_SIZE], struct complaint *complaint)
{
	bool has_prefix = strncmp(name, CLIENT_PREFIX, strlen(CLIENT_PREFIX)) == 0;
	if (snprintf(text, IDENTITY_TEXT_SIZE, "%s%s", has_prefix ? "" : CLIENT_PREFIX, name) <
	            IDENTITY_TEXT_SIZE &&
	    identity_parse_short(identity, text))
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "\"%s\" is no client's name; give 1 to %d letters, digits, dots, dashes "
	                "and underscores",
	                name, IDENTITY_NAME_MAX);
}

/* The slot as an operand: its label if that names it, else its id. */
static struct shell_word quote_slot(const Craton__SlotListReply *slots,
                                    const Craton__SlotInfo *slot)
{
	char id[16];
	snprintf(id, sizeof id, "%" PRIu32, slot->slot);
	return shell_word_quote(*slot->label != '-' && slot_named(slots, slot->label, NULL) == slot
	                                ? slot->label
	                                : id);
}

/* ---- add */

/* A label may have a comma, so the whole text is tried first. */
static enum err parse_slots(const char *text, const Craton__SlotListReply *slots,
                            struct slot_choice *choice, struct complaint *complaint)
{
	char copy[SLOTS_TEXT_SIZE];
	char *rest = copy;
	const char *separator = slot_named(slots, text, NULL) ? "" : ",";
	if (snprintf(copy, sizeof copy, "%s", text) >= (int)sizeof copy)
		return complain(complaint, ERR_CONFIG, "--slot: the list is too long");
	for (const char *name; (name = strsep(&rest, separator));) {
		if (choice->count == GRANTS_MAX)
			return complain(complaint, ERR_CONFIG, "--slot: more than %d slots",
			                GRANTS_MAX);
		if (!(choice->granted[choice->count++] = slot_named(slots, name, complaint)))
			return ERR_NOT_FOUND;
	}
	choice->configured = choice->granted[0];
	return ERR_OK;
}

/* The index of a renewed client's slot: that of its present settings, or the first that lists it.
 * n_list: it has none. */
static size_t find_own_slot(const struct client_config *previous,
                            const Craton__SlotListReply *slots, const char *identity)
{
	for (size_t i = 0; previous->file && i < slots->n_list; i++)
		if (previous->slot_label ? strcmp(previous->slot_label, slots->list[i]->label) == 0
		                         : previous->slot == slots->list[i]->slot)
			return i;
	for (size_t i = 0; i < slots->n_list; i++)
		if (slot_lists(slots->list[i], identity))
			return i;
	return slots->n_list;
}

static const Craton__SlotInfo *find_default_slot(const Craton__SlotListReply *slots)
{
	for (size_t i = 0; i < slots->n_list; i++)
		if (!slots->list[i]->n_allowed)
			return slots->list[i];
	return slots->list[0];
}

static bool prompt_slots(const Craton__SlotListReply *slots, const Craton__SlotInfo *preset,
                         char answer[SLOTS_TEXT_SIZE])
{
	char id[16];
	if (!isatty(STDIN_FILENO) || (slots->n_list == 1 && !preset->n_allowed))
		return false;
	for (size_t i = 0; i < slots->n_list; i++)
		fprintf(stderr, "  %" PRIu32 "  %s\n", slots->list[i]->slot, slots->list[i]->label);

	/* Among several slots, an empty answer must not grant that of another application. */
	snprintf(id, sizeof id, "%" PRIu32, preset->slot);
	if (slots->n_list > 1 && preset->n_allowed)
		*id = '\0';
	return issue_ask("Slot", id, answer, SLOTS_TEXT_SIZE);
}

/* Only a slot that the administrator has named is granted. */
static enum err choose_slots(const struct issuance *issuance, const Craton__SlotListReply *slots,
                             const char *identity, struct slot_choice *choice,
                             struct complaint *complaint)
{
	char answer[SLOTS_TEXT_SIZE];
	if (issuance->options->slot)
		return parse_slots(issuance->options->slot, slots, choice, complaint);
	if (!slots->n_list)
		return ERR_OK;
	size_t own = find_own_slot(&issuance->previous, slots, identity);
	choice->configured = own < slots->n_list ? slots->list[own] : find_default_slot(slots);
	if (own < slots->n_list)
		return ERR_OK;
	return prompt_slots(slots, choice->configured, answer)
	               ? parse_slots(answer, slots, choice, complaint)
	               : ERR_OK;
}

/* Runs before anything is written or changed, because rights that do not hold must not pass for a
 * protection. */
static enum err check_rights(const struct slot_choice *choice, const Craton__SlotListReply *slots,
                             const char *identity, struct complaint *complaint)
{
	if (choice->rights != RIGHTS_NONE && !choice->count)
		return complain(complaint, ERR_CONFIG,
		                "--rights holds for the slots of --slot, which is missing");
	if (choice->rights == RIGHTS_NONE || choice->rights == RIGHTS_ALL)
		return ERR_OK;
	for (size_t i = 0; i < choice->count; i++)
		if (!choice->granted[i]->n_allowed)
			return complain(complaint, ERR_REFUSED,
			                "slot %s is open to every client, with all rights. First "
			                "name all its clients, which shuts out the others: "
			                "`craton slot access %s --allow "
			                "%s=%s[,OTHERS]`. Then repeat this command",
			                choice->granted[i]->label,
			                quote_slot(slots, choice->granted[i]).text, identity,
			                rights_name(choice->rights));
	return ERR_OK;
}

static bool has_rights(const Craton__SlotInfo *slot, const char *identity, enum rights rights)
{
	enum rights present = slot_get_rights(slot, identity);
	return present != RIGHTS_NONE && (rights == RIGHTS_NONE || rights == present);
}

/* The name goes alone if that gives the same rights, so that --rights all also works before the
 * version gate opens. */
static enum err grant_slot(struct admin *admin, const Craton__SlotInfo *slot, const char *identity,
                           enum rights rights, struct complaint *complaint)
{
	char entry[IDENTITY_TEXT_SIZE + sizeof "=sign"];
	enum rights present = slot_get_rights(slot, identity);
	if (has_rights(slot, identity, rights))
		return ERR_OK;
	if (rights == RIGHTS_NONE || (rights == RIGHTS_ALL && present == RIGHTS_NONE))
		return slot_edit_access(admin, slot, identity, false, complaint);

	if (rights < present)
		fprintf(stderr, "craton: warning: in slot %s, %s %s, on all its hosts\n",
		        slot->label, identity, rights_describe_change(present, rights).text);
	snprintf(entry, sizeof entry, "%s=%s", identity, rights_name(rights));
	return slot_edit_access(admin, slot, entry, false, complaint);
}

/* Keeps the last failure in `result` and `complaint`, and prints the one before it. A wait for
 * approvals becomes ERR_NOT_YET. */
static void add_result(const struct admin *admin, enum err err, const struct complaint *cause,
                       enum err *result, struct complaint *complaint)
{
	if (err != ERR_OK && *result != ERR_OK)
		command_failed(complaint);
	if (err != ERR_OK)
		*result = complain(complaint,
		                   err == ERR_REFUSED && admin->codes.waiting_act ? ERR_NOT_YET
		                                                                  : err,
		                   "%s", cause->text);
}

/* After a step that waits for approvals, the later steps that can need them are requested too: one
 * round of votes is then enough. The record comes last, because a certificate whose files are never
 * written must not look like the client's newest. */
static enum err change_cluster(struct issuance *issuance, struct slot_choice *choice,
                               const char *identity, struct complaint *complaint)
{
	struct admin *admin = &issuance->admin;
	struct complaint cause;
	enum err result = ERR_OK;
	for (size_t i = 0; i < choice->count && (result == ERR_OK || result == ERR_NOT_YET); i++) {
		enum err err = grant_slot(admin, choice->granted[i], identity, choice->rights,
		                          &cause);
		choice->may_be_changed[i] = err != ERR_REFUSED;
		add_result(admin, err, &cause, &result, complaint);
	}
	if (issuance->is_kept)
		return result;

	if (result == ERR_OK || (result == ERR_NOT_YET && issue_is_name_revoked(issuance)))
		add_result(admin, issue_record(issuance, &cause), &cause, &result, complaint);
	return result;
}

/* Gives the client the rights that it has in `before`, the slot's state when the command began. */
static enum err restore_rights(struct admin *admin, const Craton__SlotInfo *before,
                               const char *identity, struct complaint *complaint)
{
	enum rights rights = slot_get_rights(before, identity);
	if (rights == RIGHTS_NONE)
		return slot_edit_access(admin, before, identity, true, complaint);

	struct path entry = path_format("%s=%s", identity, rights_name(rights));
	return slot_edit_access(admin, before, entry.text, false, complaint);
}

/* Takes back the access that a failed command has granted. Lowered rights stay low. A command that
 * waits for approvals is not finished, and keeps what was approved. */
static void undo_grants(struct admin *admin, const struct slot_choice *choice, const char *identity,
                        enum err failure)
{
	for (size_t i = 0; failure != ERR_NOT_YET && i < choice->count; i++) {
		if (!choice->may_be_changed[i])
			continue;

		const Craton__SlotInfo *slot = choice->granted[i];
		enum rights before = slot_get_rights(slot, identity);
		bool is_raise = before == RIGHTS_NONE || choice->rights > before;
		if (!is_raise)
			continue;

		struct complaint cause;
		if (restore_rights(admin, slot, identity, &cause) != ERR_OK)
			fprintf(stderr,
			        "craton: %s may have gained access to slot %s, which could not be "
			        "taken back (%s); repeat the command, or see `craton slot list`\n",
			        identity, slot->label, cause.text);
	}
}

static void print_slots(const struct slot_choice *choice, const Craton__SlotListReply *slots,
                        const char *identity)
{
	const Craton__SlotInfo *configured = choice->configured;
	if (!configured) {
		printf("\nThe cluster has no slot yet. craton.conf will use the first one that "
		       "`craton slot create` makes.\n");
		return;
	}
	printf("\ncraton.conf names slot %" PRIu32 ", %s.\n", configured->slot, configured->label);
	if (!choice->count && configured->n_allowed && !slot_lists(configured, identity))
		printf("%s may not use it. To allow that, run: craton slot access %s --add %s\n",
		       identity, quote_slot(slots, configured).text, identity);
	for (size_t i = 0; i < choice->count; i++) {
		const Craton__SlotInfo *slot = choice->granted[i];
		enum rights rights = choice->rights != RIGHTS_NONE
		                             ? choice->rights
		                             : slot_get_rights(slot, identity);
		if (rights == RIGHTS_NONE)
			rights = RIGHTS_ALL; /* It is new on the list. */

		bool could_have_less = rights == RIGHTS_ALL && choice->rights == RIGHTS_NONE &&
		                       slot->n_allowed;
		printf("In slot %s it has the rights `%s`%s.\n", slot->label, rights_name(rights),
		       could_have_less ? ", so it can destroy keys; --rights gives less" : "");
		if (slot != configured)
			printf("For slot %s, give the application a copy of craton.conf with id = "
			       "%" PRIu32 " under [slot].\n",
			       slot->label, slot->slot);
		if (!slot->n_allowed)
			printf("Slot %s is open to every client, and stays so. To shut out "
			       "the rest, name all clients that use it:\n"
			       "    craton slot access %s --allow %s\n",
			       slot->label, quote_slot(slots, slot).text, identity);
	}
}

/* The client has its certificate, so only its rights may be missing. */
static enum err keep_client(struct issuance *issuance, struct slot_choice *choice,
                            const char *identity, struct complaint *complaint)
{
	enum err err = change_cluster(issuance, choice, identity, complaint);
	if (err != ERR_OK) {
		undo_grants(&issuance->admin, choice, identity, err);
		return err;
	}

	bool has_changed = false;
	for (size_t i = 0; i < choice->count; i++) {
		if (has_rights(choice->granted[i], identity, choice->rights))
			continue;
		printf("Its access to slot %s is changed.\n", choice->granted[i]->label);
		has_changed = true;
	}
	json_put_text(json_result(), "name", issuance->identity.name);
	json_put_bool(json_result(), "changed", has_changed);
	return ERR_OK;
}

static enum err add_client(struct issuance *issuance, const Craton__SlotListReply *slots,
                           const char *identity, struct complaint *complaint)
{
	const char *rights = issuance->options->rights;
	struct slot_choice choice = { .rights = rights ? rights_parse(rights) : RIGHTS_NONE };
	if (rights && choice.rights == RIGHTS_NONE)
		return complain(complaint, ERR_CONFIG, "--rights \"%s\": write all, use or sign",
		                rights);
	enum err err = choose_slots(issuance, slots, identity, &choice, complaint);
	if (err == ERR_OK)
		err = check_rights(&choice, slots, identity, complaint);
	if (err == ERR_OK)
		err = issue_find_existing(issuance, complaint);
	if (err == ERR_OK && issuance->is_kept)
		return keep_client(issuance, &choice, identity, complaint);

	if (err == ERR_OK)
		err = issue_obtain_certificate(issuance, complaint);
	if (err == ERR_OK)
		err = issue_compose(issuance, choice.configured, complaint);
	if (err == ERR_OK)
		err = change_cluster(issuance, &choice, identity, complaint);
	if (err == ERR_OK)
		err = issue_write(issuance, complaint);
	if (err != ERR_OK) {
		undo_grants(&issuance->admin, &choice, identity, err);
		return err;
	}

	json_put_text(json_result(), "name", issuance->identity.name);
	json_put_bool(json_result(), "changed", true);
	issue_print_advice(issuance);
	json_put_bool(json_result(), "recorded", true);
	json_put(json_result(), "slot",
	         choice.configured ? json_integer(choice.configured->slot) : json_null());
	if (issuance->output.form != OUTPUT_CERTIFICATE)
		print_slots(&choice, slots, identity);
	return ERR_OK;
}

COMMAND(client_add_run)(const struct options *options, struct complaint *complaint)
{
	struct identity identity;
	struct issuance issuance;
	Craton__Reply *slots = NULL;
	char answer[2 * IDENTITY_TEXT_SIZE] = "", text[IDENTITY_TEXT_SIZE];
	if (!options->operand && !issue_ask("Name of the client", "", answer, sizeof answer))
		return complain(complaint, ERR_USAGE, "client add: NAME is missing");
	if (parse_client(options->operand ? options->operand : answer, &identity, text,
	                 complaint) != ERR_OK)
		return ERR_CONFIG;
	enum err err = issue_begin(&issuance, options, &identity, complaint);
	if (err == ERR_OK)
		err = issue_connect(&issuance, CURRENT_VIEW, complaint);
	if (err == ERR_OK)
		err = slots_fetch(&issuance.admin, &slots, complaint);
	if (err == ERR_OK)
		err = add_client(&issuance, slots->slot_list, text, complaint);
	reply_free(slots);
	issue_finish(&issuance);
	return err;
}

/* ---- remove */

/* A mistyped name must not look like a client that was shut out. */
static enum err check_known(const struct client_facts *facts, const char *name,
                            struct complaint *complaint)
{
	struct client_row *rows = NULL;
	size_t count = 0;
	bool is_merged = client_rows_merge(facts, &rows, &count), is_known = false;
	for (size_t i = 0; i < count; i++)
		is_known |= strcmp(rows[i].name, name) == 0;
	free(rows);
	if (is_known)
		return ERR_OK;
	if (!is_merged)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	return complain(complaint, ERR_NOT_FOUND,
	                "no client %s is known; `craton client list` shows all, and --force "
	                "revokes the name in any case",
	                name);
}

static enum err confirm_removal(const struct options *options, const char *name,
                                struct complaint *complaint)
{
	char question[192];
	snprintf(question, sizeof question,
	         "All certificates of client %s will be revoked, and its connections closed. "
	         "Remove it? (yes/no)",
	         name);
	return options->yes || !isatty(STDIN_FILENO) ? ERR_OK : prompt_yes(question, complaint);
}

/* The lists are read after the revocation, since another administrator may have changed them during
 * the question. */
static enum err remove_from_slots(struct admin *admin, const char *identity,
                                  struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = slots_fetch(admin, &reply, complaint);
	for (size_t i = 0; err == ERR_OK && i < reply->slot_list->n_list; i++) {
		const Craton__SlotInfo *slot = reply->slot_list->list[i];
		if (slot_lists(slot, identity) &&
		    (err = slot_edit_access(admin, slot, identity, true, complaint)) == ERR_OK)
			printf("Slot %s no longer lists it%s.\n", slot->label,
			       slot->n_allowed == 1 ? ", and admits no client now" : "");
	}
	reply_free(reply);
	return err;
}

ADMIN_COMMAND(client_remove_run)(struct admin *admin, const struct options *options,
                                 struct complaint *complaint)
{
	struct client_facts facts;
	struct identity identity;
	char text[IDENTITY_TEXT_SIZE];
	if (parse_client(options->operand, &identity, text, complaint) != ERR_OK)
		return ERR_CONFIG;
	Craton__CertificateInfo target = CRATON__CERTIFICATE_INFO__INIT;
	target.identity = text;
	enum err err = client_facts_fetch(admin, &facts, complaint);
	if (err == ERR_OK && !options->force)
		err = check_known(&facts, identity.name, complaint);
	if (err == ERR_OK) {
		shared_keys_warn(facts.records->certificate_list, &target);
		err = confirm_removal(options, identity.name, complaint);
	}
	if (err == ERR_OK)
		err = records_revoke(admin, &target, complaint);
	if (err == ERR_OK) {
		printf("The certificates of %s are revoked.\n", text);
		json_put_text(json_result(), "name", identity.name);
		json_put_text(json_result(), "identity", text);
		err = remove_from_slots(admin, text, complaint);
	}
	client_facts_release(&facts);
	return err;
}
