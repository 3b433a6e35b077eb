#include "tests/unit/cli/fake_offers.h"
#include "common/audit/record.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include "common/cryptoki/attribute/attributes.h"
#include "common/cryptoki/key/resident_key.h"
#include "common/wire/levels.h"
#include "node/message.h"
#include "tests/support/fake_node.h"
#include "tests/unit/cli/runner.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ID_BYTES 16

struct fake_offers fake_offers;

/* The order is not that of the names, by which the command must choose. */
static char names[][2] = { "c", "b", "a" };
static struct fake_node *nodes[COUNT(names)];

void fake_offers_reset(void)
{
	fake_offers = (struct fake_offers){ .count = 0 };
	fake_offers_set_starting('\0');
}

void fake_offers_set_starting(char member)
{
	for (size_t i = 0; i < COUNT(names); i++)
		fake_node_set_health(nodes[i],
		                     (struct fake_health){ .is_starting = *names[i] == member });
}

void fake_offers_set_too_old(char member)
{
	for (size_t i = 0; i < COUNT(names); i++)
		if (*names[i] == member)
			fake_node_set_health(
				nodes[i], (struct fake_health){ .level_known = LEVEL_FLOOR - 1 });
}

struct fake_offer *fake_offers_add(const char *members, const char *label, uint16_t key)
{
	struct fake_offer *offer = &fake_offers.list[fake_offers.count++];
	*offer = (struct fake_offer){ .members = members, .key = key, .refusal = "" };
	snprintf(offer->label, sizeof offer->label, "%s", label);
	return offer;
}

static void write_key(ProtobufCBinaryData *field, uint16_t key, size_t size)
{
	const uint8_t bytes[RESIDENT_IDENTITY_SIZE] = { (uint8_t)(key >> 8), (uint8_t)key };
	wire_set_bytes(field, bytes, size);
}

static uint16_t read_key(ProtobufCBinaryData field)
{
	return (uint16_t)(field.data[0] << 8 | field.data[1]);
}

static void note_change(const char *name, const ProtobufCBinaryData *keys, size_t count)
{
	size_t used = strlen(fake_offers.sent);
	snprintf(fake_offers.sent + used, sizeof fake_offers.sent - used, "%s:%d-%d ", name,
	         read_key(keys[0]), read_key(keys[count - 1]));
}

static void add_difference(Craton__OfferedKey *key)
{
	Craton__KeyDifference *difference = MESSAGE_APPEND(key, differences);
	difference->cause = CRATON__DIFFERENCE_CAUSE__DIFFERENCE_SECOND_TOKEN;
	difference->use = CKF_DERIVE;
	message_append_text(&difference->mechanisms, &difference->n_mechanisms, "CKM_ECDH1_DERIVE");
}

static void list_offers(const char *name, uint32_t compared_slot, Craton__OfferList *list)
{
	list->is_compared = compared_slot && *name != fake_offers.uncompared_member;
	if (list->is_compared && *name == fake_offers.member_with_data)
		MESSAGE_APPEND(list, left_behind)->count = 2;

	for (size_t i = 0; i < fake_offers.count; i++) {
		const struct fake_offer *offer = &fake_offers.list[i];
		if (!strstr(offer->members, name))
			continue;

		Craton__OfferedKey *key = MESSAGE_APPEND(list, keys);
		key->slot = 1;
		key->object_class = offer->is_secret ? CKO_SECRET_KEY : CKO_PRIVATE_KEY;
		key->key_type = offer->is_secret ? CKK_AES : CKK_RSA;
		key->refusal = strdup(offer->refusal);
		wire_set_bytes(&key->label, offer->label, strlen(offer->label));
		wire_set_bytes(&key->key_id, &offer->id, offer->id != 0);
		wire_set_bytes(&key->check_value, &offer->check_value, offer->check_value != 0);

		if (list->is_compared && offer->loses_derivation)
			add_difference(key);

		write_key(&key->reference, offer->key, ID_BYTES);
		if (fake_offers.is_attached[offer->key])
			write_key(&key->object, offer->key, ID_BYTES);
		if (fake_offers.is_attached[offer->key] || !offer->is_secret)
			write_key(&key->identity, offer->key, RESIDENT_IDENTITY_SIZE);
	}
}

/* Refuses the request and returns false if its act must wait. */
static bool require_approval(uint16_t act, Craton__Reply *reply)
{
	if (!fake_offers.needs_approval || fake_offers.is_approved[act])
		return true;

	reply->fault = CRATON__FAULT__FAULT_REFUSED;
	REPLY_BODY(reply, WAITING_ACT, waiting_act)->id = act;
	return false;
}

static void attach_keys(const char *name, const Craton__KeyAttach *request, Craton__Reply *reply)
{
	uint16_t act = read_key(request->references[0]);
	note_change(name, request->references, request->n_references);

	if (*name == fake_offers.failing_member) {
		reply->fault = CRATON__FAULT__FAULT_NOT_SERVING;
		return;
	}
	if (*name == fake_offers.member_without_request || !require_approval(act, reply))
		return;

	Craton__KeyAttachReply *body = REPLY_BODY(reply, KEY_ATTACH, key_attach);
	for (size_t i = 0; i < request->n_references; i++) {
		Craton__AttachResult *result = MESSAGE_APPEND(body, results);
		uint16_t key = read_key(request->references[i]);
		write_key(&result->reference, key, ID_BYTES);
		write_key(&result->object, key, ID_BYTES);
		write_key(&result->identity, key, RESIDENT_IDENTITY_SIZE);
		result->was_attached = fake_offers.is_attached[key];
		fake_offers.is_attached[key] = true;
	}
}

static void describe_key(const struct fake_offer *offer, Craton__InventoryEntry *entry)
{
	struct attribute_list attributes = { NULL, 0 };
	(void)attribute_list_set(&attributes, CKA_LABEL, offer->label, strlen(offer->label));
	(void)attribute_list_set(&attributes, CKA_ID, &offer->id, offer->id != 0);
	(void)attribute_list_set_ulong(&attributes, CKA_CLASS,
	                               offer->is_secret ? CKO_SECRET_KEY : CKO_PRIVATE_KEY);
	entry->attributes = attributes.items;
	entry->n_attributes = attributes.count;

	entry->slot = 1;
	entry->is_alone = true;
	entry->in_backup = CRATON__IN_BACKUP__IN_BACKUP_HAS;
	write_key(&entry->id, offer->key, ID_BYTES);
	write_key(&entry->resident_identity, offer->key, RESIDENT_IDENTITY_SIZE);

	entry->holders = message_create(&craton__key_holders__descriptor);
	for (const char *member = offer->members; *member; member++)
		message_append_text(&entry->holders->nodes, &entry->holders->n_nodes,
		                    (const char[]){ *member, '\0' });
}

static void list_slots(Craton__SlotListReply *list)
{
	Craton__SlotInfo *slot = MESSAGE_APPEND(list, list);
	slot->slot = 1;
	slot->label = strdup("ca");
}

/* Every search finds all attached keys. */
static void list_inventory(Craton__InventorySubject subject, Craton__InventoryPage *page)
{
	page->slots = message_create(&craton__slot_list_reply__descriptor);
	list_slots(page->slots);

	for (size_t i = 0; i < fake_offers.count; i++)
		if (subject == CRATON__INVENTORY_SUBJECT__INVENTORY_OBJECTS &&
		    fake_offers.is_attached[fake_offers.list[i].key])
			describe_key(&fake_offers.list[i], MESSAGE_APPEND(page, entries));
}

static void list_members(Craton__MemberListReply *list)
{
	for (size_t i = 0; i < COUNT(names); i++) {
		Craton__Member *member = MESSAGE_APPEND(list, members);
		member->name = strdup(names[i]);
		member->stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	}
}

static void describe_empty_trail(Craton__AuditExtents *extents)
{
	static const uint8_t hash[SHA256_SIZE];
	for (size_t i = 0; i < AUDIT_CHAIN_COUNT; i++) {
		Craton__AuditExtent *chain = MESSAGE_APPEND(extents, chains);
		chain->first = 1;
		wire_set_bytes(&chain->hash, hash, sizeof hash);
	}
}

static void fill_reply(const char *name, const Craton__Request *request, Craton__Reply *reply)
{
	Craton__Request__BodyCase kind = request->body_case;

	if (kind == CRATON__REQUEST__BODY_OFFER_LIST) {
		reply->may_be_stale = *name == fake_offers.stale_member;
		list_offers(name, request->offer_list->compared_slot,
		            REPLY_BODY(reply, OFFER_LIST, offer_list));
	} else if (kind == CRATON__REQUEST__BODY_KEY_ATTACH) {
		attach_keys(name, request->key_attach, reply);
	} else if (kind == CRATON__REQUEST__BODY_KEY_DETACH) {
		note_change("detach", request->key_detach->objects, request->key_detach->n_objects);
		require_approval(read_key(request->key_detach->objects[0]), reply);
	} else if (kind == CRATON__REQUEST__BODY_INVENTORY) {
		list_inventory(request->inventory->subject,
		               REPLY_BODY(reply, INVENTORY, inventory));
	} else if (kind == CRATON__REQUEST__BODY_MEMBER_LIST) {
		list_members(REPLY_BODY(reply, MEMBER_LIST, member_list));
	} else if (kind == CRATON__REQUEST__BODY_SLOT_LIST) {
		list_slots(REPLY_BODY(reply, SLOT_LIST, slot_list));
	} else if (kind == CRATON__REQUEST__BODY_AUDIT_EXTENTS) {
		describe_empty_trail(REPLY_BODY(reply, AUDIT_EXTENTS, audit_extents));
	}
}

static void free_reply(void *reply)
{
	craton__reply__free_unpacked(reply, NULL);
}

static void answer_request(void *name, struct fake_call *call, const Craton__Request *request,
                           Craton__Reply *reply)
{
	Craton__Reply *owned = message_create(&craton__reply__descriptor);
	fill_reply(name, request, owned);
	fake_connection_keep(call, owned, free_reply);
	*reply = *owned;

	char member = *(const char *)name;
	if (request->body_case == CRATON__REQUEST__BODY_KEY_ATTACH &&
	    (member == fake_offers.member_without_reply ||
	     member == fake_offers.member_without_request))
		fake_connection_cut(call);
}

void fake_offers_start(void)
{
	char text[512] = "[members]\nlearn = no\n";

	runner_enter_folder();
	for (size_t i = 0; i < COUNT(names); i++) {
		struct path socket = path_format("%s/%s", getenv("HOME"), names[i]);
		nodes[i] = fake_node_start(names[i], socket.text, answer_request, names[i]);

		/* Only c is listed under its own name, which a member that is too old needs. */
		struct path name = i ? path_format("local%zu", i) : path_format("%s", names[i]);
		size_t used = strlen(text);
		snprintf(text + used, sizeof text - used, "[member %.16s]\naddress = unix:%.64s\n",
		         name.text, socket.text);
	}

	runner_write("conf", text);
	setenv("CRATON_ADMIN_CONF", "conf", 1);
}

void fake_offers_stop(void)
{
	for (size_t i = 0; i < COUNT(names); i++)
		fake_node_stop(nodes[i]);
	runner_leave_folder();
}
