#include "tools/cli/member/former_holder.h"
#include "common/base/text/shell_word.h"
#include "common/messages/bytes.h"
#include "common/status/resident.h"
#include <string.h>

static struct key_tally count_held_keys(const Craton__ResidentStatus *resident, const char *name)
{
	struct key_tally tally = { .keys = 0 };
	for (size_t i = 0; i < resident->n_groups; i++)
		for (size_t k = 0; k < resident->groups[i]->n_nodes; k++)
			if (strcmp(resident->groups[i]->nodes[k], name) == 0)
				key_tally_add(&tally, resident->groups[i]);
	return tally;
}

static void print_second_token(const char *name, const Craton__ResidentSetup *setup)
{
	fprintf(stderr, "    cratond join --name %s", shell_word_quote(name).text);
	if (setup && *setup->module)
		fprintf(stderr, " --resident-module %s", shell_word_quote(setup->module).text);
	else
		fprintf(stderr, " --resident-module FILE");

	if (setup && *setup->token_label)
		fprintf(stderr, " --resident-token %s\n",
		        shell_word_quote(setup->token_label).text);
	else
		fprintf(stderr, " --resident-token LABEL\n");
}

/* The serial makes sure that the new host offers its keys to the same slot as the old one. */
static void print_offer(const char *name, const Craton__OfferState *offer,
                        const Craton__SlotListReply *slots)
{
	const char *label = "LABEL";
	for (size_t i = 0; slots && i < slots->n_list; i++)
		if (strcmp(slots->list[i]->serial, offer->slot_serial) == 0)
			label = slots->list[i]->label;

	fprintf(stderr,
	        "    cratond -c /etc/craton/%s/cratond.conf offer %s --slot %s --serial %s\n",
	        shell_word_quote(name).text, shell_word_quote(offer->uri).text,
	        shell_word_quote(label).text, shell_word_quote(offer->slot_serial).text);
}

static void print_offers(struct admin *admin, const char *name, const Craton__ResidentSetup *setup)
{
	if (!setup) {
		Craton__OfferState unknown = CRATON__OFFER_STATE__INIT;
		unknown.slot_serial = wire_text("SERIAL");
		unknown.uri = wire_text("pkcs11:object=KEY");
		print_offer(name, &unknown, NULL);
		fprintf(stderr,
		        "The cluster has no record of the old offers; `craton key list` shows "
		        "each key's holders.\n");
		return;
	}

	Craton__Reply *reply = NULL;
	/* `reply` stays NULL. */
	(void)admin_read(admin, REQUEST_FOR(slot_list, NULL), &reply, &(struct complaint){ "" });
	for (size_t i = 0; i < setup->n_offers; i++)
		print_offer(name, setup->offers[i], reply ? reply->slot_list : NULL);
	reply_free(reply);

	if (setup->offers_omitted)
		fprintf(stderr, "The cluster has no record of %u further offers.\n",
		        setup->offers_omitted);
}

static void print_holdings(struct admin *admin, const Craton__ResidentStatus *resident,
                           const Craton__MemberHoldings *holdings)
{
	const char *name = holdings->node;
	struct key_tally held = count_held_keys(resident, name);
	struct tally_text keys = key_tally_format(&held);

	fprintf(stderr,
	        "craton: warning: the old %s %s %s%s. The new host takes over no resident "
	        "key by itself.\n",
	        name, held.keys ? "held" : "offered", held.keys ? keys.text : "keys",
	        status_describe_second_token(holdings).text);
	fprintf(stderr,
	        "Put the keys into its token, and after the replacement run there as root:\n");
	if (holdings->has_second_token)
		print_second_token(name, holdings->setup);
	print_offers(admin, name, holdings->setup);
	if (holdings->has_second_token)
		fprintf(stderr,
		        "Add --resident-environment for each variable that the module needs; "
		        "the cluster does not know those.\n");
}

/* If the status cannot be read, member_removal_check says so. `cratond standalone --replace` makes
 * the offers itself. */
void former_holder_print(struct admin *admin, const char *name)
{
	Craton__Reply *reply = NULL;
	struct complaint why = { "" };
	if (admin_read_retrying(admin, REQUEST_FOR(status, NULL), &reply, &why) != ERR_OK)
		return;

	const Craton__ResidentStatus *resident = reply->status->resident;
	bool is_standalone = status_has_setting(reply->status, "layout", "standalone");
	for (size_t i = 0; resident && !is_standalone && i < resident->n_members; i++)
		if (strcmp(resident->members[i]->node, name) == 0)
			print_holdings(admin, resident, resident->members[i]);
	reply_free(reply);
}
