/* The craton.conf(5) that goes with a certificate. */
#include "common/base/escape.h"
#include "common/base/file.h"
#include "tools/cli/certificate/issue.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* The members of the new file. Their texts are borrowed. */
struct member_addresses {
	struct client_member list[MEMBERS_MAX];
	size_t count;
};

const char *issue_name_settings(enum identity_kind kind)
{
	static const char *const names[] = {
		[IDENTITY_CLIENT] = "craton.conf",
		[IDENTITY_ADMIN] = "admin.conf",
		[IDENTITY_BACKUP] = "backup.conf",
		[IDENTITY_AUDITOR] = "auditor.conf",
	};
	return names[kind];
}

/* Members */

static const struct client_member *find_member(const struct client_config *config, const char *name)
{
	for (size_t i = 0; i < config->member_count; i++)
		if (strcmp(config->members[i].name, name) == 0)
			return &config->members[i];
	return NULL;
}

/* Only an address that stays one value in the file. */
static bool add_member(struct member_addresses *members, const struct client_member *member)
{
	static const char letters[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:[]%";
	if (!member || member->address.is_unix ||
	    member->address_text[strspn(member->address_text, letters)] ||
	    members->count == MEMBERS_MAX)
		return false;
	members->list[members->count++] = *member;
	return true;
}

/* A node that advertises no address is known by the one in the administrator's settings. */
static void add_listed_member(struct member_addresses *members, const Craton__Member *listed,
                              const struct client_config *settings)
{
	struct client_member member;
	if (listed->stage != CRATON__MEMBER_STAGE__MEMBER_ADMITTED || listed->is_witness)
		return;
	if (!add_member(members, client_member_from_list(listed, &member)
	                                 ? &member
	                                 : find_member(settings, listed->name)))
		fprintf(stderr,
		        "craton: member %s is left out: it has no address for clients; set "
		        "[listen] tls and advertise in its cratond.conf\n",
		        listed->name);
}

static void collect_members(const struct issuance *issuance, struct member_addresses *members)
{
	const Craton__MemberListReply *list = issuance->members ? issuance->members->member_list
	                                                        : NULL;
	members->count = 0;
	for (size_t i = 0; list && i < list->n_members; i++)
		add_listed_member(members, list->members[i], issuance->config);
	for (size_t i = 0; !list && i < issuance->config->member_count; i++)
		add_member(members, &issuance->config->members[i]);
}

/* The file that is there */

void issue_read_previous(struct issuance *issuance)
{
	const struct issue_output *output = &issuance->output;
	const char *name = issue_name_settings(issuance->identity.kind);
	char wanted[OUTPUT_NAME_SIZE];
	if (!name || output->form != OUTPUT_FOLDER)
		return;
	snprintf(wanted, sizeof wanted, "%s.pem", output->stem);
	struct config_warnings warnings = { .count = 0 };
	struct complaint cause;
	struct client_config *previous = &issuance->previous;
	if (client_config_read(output_locate(output, name, "").text, previous, &warnings, &cause) ==
	            ERR_OK &&
	    previous->certificate_file && strcmp(basename(previous->certificate_file), wanted) == 0)
		return;
	client_config_release(previous);
	*previous = (struct client_config){ .file = NULL };
}

static bool is_previous_right(const struct client_config *previous,
                              const struct member_addresses *members, const Craton__SlotInfo *slot)
{
	if (!previous->file)
		return false;
	for (size_t i = 0; i < members->count; i++) {
		const struct client_member *member = find_member(previous, members->list[i].name);
		if (!member || strcmp(member->address_text, members->list[i].address_text) != 0)
			return false;
	}
	return !slot || (previous->slot_label ? strcmp(previous->slot_label, slot->label) == 0
	                                      : previous->slot == slot->slot);
}

/* The new file */

/* The slot goes by its id: a label can change, and need not be unique. */
static void compose_settings(struct buf *text, const char *stem,
                             const struct member_addresses *members, const Craton__SlotInfo *slot)
{
	buf_add_format(text, "# See craton.conf(5). Paths are relative to this file.\n");
	for (size_t i = 0; i < members->count; i++)
		buf_add_format(text, "\n[member %s]\naddress = %s\n", members->list[i].name,
		               members->list[i].address_text);
	buf_add_format(text,
	               "\n[tls]\nauthority = authority.pem\ncertificate = %s.pem\nkey = %s.key\n",
	               stem, stem);
	if (!slot)
		return;
	char label[160];
	escape_controls(label, sizeof label, slot->label);
	buf_add_format(text, "\n[slot]\n# %s\nid = %" PRIu32 "\n", label, slot->slot);
}

enum err issue_add_settings(struct issuance *issuance, const Craton__SlotInfo *slot,
                            struct complaint *complaint)
{
	const char *name = issue_name_settings(issuance->identity.kind);
	struct buf *text = &issuance->settings_text;
	struct member_addresses members;
	if (!name)
		return ERR_OK;
	collect_members(issuance, &members);
	issuance->keeps_previous = is_previous_right(&issuance->previous, &members, slot);
	if (issuance->keeps_previous || (!members.count && !issuance->members))
		return ERR_OK;
	if (!members.count)
		return complain(complaint, ERR_CONFIG,
		                "no member has an address for clients; set [listen] tls and "
		                "advertise in each cratond.conf, and restart the nodes");
	compose_settings(text, issuance->output.stem, &members, slot);
	output_add(&issuance->output, name, "", OUTPUT_ROLE_SETTINGS,
	           (struct bytes){ text->data, text->size });
	return text->failed ? complain(complaint, ERR_NO_MEMORY, "out of memory") : ERR_OK;
}
