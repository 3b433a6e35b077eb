/* craton slot create. A command that is repeated finds its slot again. Only --force gives a second
 * slot the same label. */
#include "common/base/crypto/digest.h"
#include "common/base/terminal/prompt.h"
#include "common/base/text/format.h"
#include "tools/cli/slot/slots.h"
#include "common/cryptoki/cryptoki.h"
#include "common/wire/shared_id.h"
#include <ctype.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define LABEL_SIZE_MAX 32 /* CK_TOKEN_INFO's label */

static enum err check_label(const char *label, struct complaint *complaint)
{
	if (strlen(label) > LABEL_SIZE_MAX)
		return complain(complaint, ERR_CONFIG, "the label is longer than %d bytes: %s",
		                LABEL_SIZE_MAX, label);
	for (const char *at = label; *at; at++)
		if (iscntrl((unsigned char)*at))
			return complain(complaint, ERR_CONFIG,
			                "the label has a control character in it");
	return ERR_OK;
}

static enum err send_creation(struct admin *admin, const struct new_slot *slot,
                              struct id request_id, Craton__Reply **out,
                              struct complaint *complaint)
{
	Craton__SlotCreate body = CRATON__SLOT_CREATE__INIT;
	Craton__Request *request = REQUEST_FOR(slot_create, &body);
	body.label = (char *)(uintptr_t)slot->label;
	body.so_pin = (ProtobufCBinaryData){ slot->so_pin->size, slot->so_pin->data };
	if (slot->pin)
		body.user_pin = (ProtobufCBinaryData){ slot->pin->size, slot->pin->data };
	body.allowed = (char **)(uintptr_t)slot->who.names;
	body.n_allowed = slot->who.count;
	body.is_open = slot->who.is_open;
	if (slot_sets_limits(&slot->limits))
		body.limits = (Craton__SlotSet *)(uintptr_t)&slot->limits;
	request->request_id = (ProtobufCBinaryData){ ID_SIZE, request_id.bytes };
	return admin_mutate(admin, request, out, complaint);
}

enum err slot_create(struct admin *admin, const struct new_slot *slot, Craton__Reply **out,
                     struct complaint *complaint)
{
	enum err err = check_label(slot->label, complaint);
	return err == ERR_OK ? send_creation(admin, slot, id_random(), out, complaint) : err;
}

/* ---- the request id, which lies beside craton.conf until the command has shown the result */

struct pending_creation {
	char path[PATH_MAX];
	int fd; /* -1: the folder is read-only, or another command with this label is running */
	struct id request_id;
	bool is_resumed; /* an earlier command has left the id */
};

static void open_pending(const char *conf, const char *label, struct pending_creation *out)
{
	uint8_t hash[SHA256_SIZE];
	struct id id;
	sha256(&(struct bytes){ label, strlen(label) }, 1, hash);
	*out = (struct pending_creation){ .fd = -1, .request_id = id_random() };
	if (snprintf(out->path, sizeof out->path, "%s.slot-%s", conf, hex_format(hash, 8).text) <
	    PATH_MAX)
		out->fd = open(out->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC,
		               0600);
	if (out->fd < 0)
		return;
	if (flock(out->fd, LOCK_EX | LOCK_NB) != 0) {
		close(out->fd);
		out->fd = -1;
		return;
	}
	out->is_resumed = pread(out->fd, id.bytes, ID_SIZE, 0) == ID_SIZE;
	if (out->is_resumed)
		out->request_id = id;
	else if (pwrite(out->fd, out->request_id.bytes, ID_SIZE, 0) != ID_SIZE)
		unlink(out->path);
}

static void close_pending(struct pending_creation *pending, bool is_decided)
{
	if (pending->fd < 0)
		return;
	if (is_decided)
		unlink(pending->path);
	close(pending->fd);
}

/* ---- a slot that exists */

static const Craton__SlotInfo *find_newest(const Craton__SlotListReply *list, const char *label)
{
	const Craton__SlotInfo *found = NULL;
	for (size_t i = 0; i < list->n_list; i++)
		if (strcmp(list->list[i]->label, label) == 0 &&
		    (!found || list->list[i]->slot > found->slot))
			found = list->list[i];
	return found;
}

/* `craton client add` may have added clients since. */
static bool has_access_of(const Craton__SlotInfo *slot, const struct who *who)
{
	for (size_t i = 0; i < who->count; i++) {
		const char *entry = who->names[i];
		enum rights wanted = access_entry_get_rights(entry);
		if (strcmp(entry, ACCESS_LIST_NONE) == 0)
			continue;

		if (wanted == RIGHTS_NONE ? !slot_lists(slot, entry)
		                          : slot_get_rights(slot, entry) != wanted)
			return false;
	}
	return who->is_open == (slot->n_allowed == 0);
}

/* Returns the way in which `existing` is not what the options ask for, or NULL. */
static const char *find_difference(const Craton__SlotInfo *existing, const struct new_slot *slot)
{
	if (!has_access_of(existing, &slot->who))
		return "its access list is different";
	if (slot_limits_differ(existing, &slot->limits))
		return "its limits are different";
	return nullptr;
}

static enum err refuse_existing(const Craton__SlotInfo *existing, enum err err, const char *why,
                                struct complaint *complaint)
{
	return complain(complaint, err,
	                "slot %" PRIu32 " has the label %s already, and was left as it is (%s). "
	                "Choose another label, or change that slot with `craton slot pin`, `craton "
	                "slot access` or `craton slot set`",
	                existing->slot, existing->label, why);
}

static enum err report_slot(struct admin *admin, const char *label, uint32_t id, const char *serial,
                            struct complaint *complaint)
{
	printf("slot %" PRIu32 " serial %s\n", id, serial);
	fflush(stdout);
	slot_put_result(admin, id);
	json_put_text(json_result(), "label", label);
	json_put_text(json_result(), "serial", serial);
	return json_result_print() ? ERR_OK
	                           : complain(complaint, ERR_IO,
	                                      "run the command again; it makes no second slot");
}

/* The creation cannot carry the choice about software keys. The other limits are sent again, so
 * that the audit trail tells them from defaults while the version gate is closed. */
static enum err complete_slot(struct admin *admin, const struct new_slot *slot, uint32_t id,
                              const char *serial, struct complaint *complaint)
{
	Craton__SlotSet body = slot->limits;
	struct complaint cause;
	body.slot = id;
	if (body.spares_session_objects)
		body.sets_requires_login = body.spares_session_objects = false;

	enum err err = slot_sets_limits(&body)
	                       ? admin_mutate_retrying(admin, REQUEST_FOR(slot_set, &body), NULL,
	                                               &cause)
	                       : ERR_OK;
	if (err != ERR_OK)
		return complain(
			complaint, err,
			"slot %" PRIu32
			" exists, but its limits may not be set: %s; `craton slot set` sets them",
			id, cause.text);

	if (!body.sets_refuses_software_keys && slot_fetch_software_refusal(admin, id))
		fprintf(stderr, "craton: %s\n", slot_explain_software_refusal(id).text);
	return report_slot(admin, slot->label, id, serial, complaint);
}

/* Only a slot that an interrupted command has left is completed. Any other may be in use. */
static enum err confirm_existing(struct admin *admin, const Craton__SlotInfo *existing,
                                 const struct new_slot *slot, bool is_resumed,
                                 struct complaint *complaint)
{
	const char *difference = find_difference(existing, slot);
	if (difference && !(is_resumed && has_access_of(existing, &slot->who)))
		return refuse_existing(existing, ERR_REFUSED, difference, complaint);

	struct complaint why = { "" };
	enum err err = slot_pin_verify(admin, existing, CRATON__ROLE__ROLE_USER, slot->pin, &why);
	if (err == ERR_OK)
		err = slot_pin_verify(admin, existing, CRATON__ROLE__ROLE_SO, slot->so_pin, &why);
	if (err != ERR_OK)
		return refuse_existing(existing, err, why.text, complaint);

	if (is_resumed)
		return complete_slot(admin, slot, existing->slot, existing->serial, complaint);
	return report_slot(admin, slot->label, existing->slot, existing->serial, complaint);
}

/* ERR_NOT_FOUND: no slot has the label. */
static enum err find_existing(struct admin *admin, const struct new_slot *slot, bool is_resumed,
                              struct complaint *complaint)
{
	Craton__Reply *list = NULL;
	enum err err = slots_fetch(admin, &list, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__SlotInfo *existing = find_newest(list->slot_list, slot->label);
	err = existing ? confirm_existing(admin, existing, slot, is_resumed, complaint)
	               : complain(complaint, ERR_NOT_FOUND,
	                          "the slot %s was removed or renamed during this command; run it "
	                          "again",
	                          slot->label);
	reply_free(list);
	return err;
}

/* ---- --if-missing */

static enum err keep_slot(struct admin *admin, const Craton__SlotInfo *existing,
                          const struct new_slot *slot, struct complaint *complaint)
{
	const char *difference = find_difference(existing, slot);
	if (difference)
		return refuse_existing(existing, ERR_REFUSED, difference, complaint);

	fprintf(stderr, "craton: this slot existed already, and was left as it is\n");
	json_put_bool(json_result(), "changed", false);
	return report_slot(admin, slot->label, existing->slot, existing->serial, complaint);
}

/* Sets *out to the slot with the label, or to NULL. The caller frees *list. */
static enum err find_only(struct admin *admin, const char *label, Craton__Reply **list,
                          const Craton__SlotInfo **out, struct complaint *complaint)
{
	enum err err = slots_fetch(admin, list, complaint);
	if (err != ERR_OK)
		return err;

	*out = find_newest((*list)->slot_list, label);
	for (size_t i = 0; i < (*list)->slot_list->n_list; i++) {
		const Craton__SlotInfo *other = (*list)->slot_list->list[i];
		if (other != *out && strcmp(other->label, label) == 0)
			return complain(complaint, ERR_REFUSED,
			                "several slots have the label %s; `craton slot list` shows "
			                "them, and `craton slot remove` takes an id",
			                label);
	}
	return ERR_OK;
}

/* A concurrent command may have created the slot, with PINs of its own. */
static enum err complete_if_own(struct admin *admin, const Craton__SlotInfo *created,
                                const struct new_slot *slot, struct complaint *complaint)
{
	enum err err = slot_pin_verify(admin, created, CRATON__ROLE__ROLE_SO, slot->so_pin,
	                               complaint);
	if (err == ERR_OK)
		err = slot_pin_verify(admin, created, CRATON__ROLE__ROLE_USER, slot->pin,
		                      complaint);
	if (err == ERR_REFUSED)
		return keep_slot(admin, created, slot, complaint);
	if (err != ERR_OK)
		return err;

	return complete_slot(admin, slot, created->slot, created->serial, complaint);
}

/* Concurrent commands derive the same request id from the label, so the cluster creates one slot.
 * It remembers an id for at least an hour. If the slot of that id was removed or renamed, the next
 * derived id is tried. Any client could use up these ids, so the last one is random. */
static enum err create_missing(struct admin *admin, const struct new_slot *slot,
                               struct complaint *complaint)
{
	enum err err = ERR_OK;
	bool is_decided = false;
	for (uint8_t number = 0; number <= SHARED_IDS_MAX && !is_decided; number++) {
		struct id id = number < SHARED_IDS_MAX ? shared_id_derive(slot->label, number)
		                                       : id_random();
		Craton__Reply *reply = NULL, *list = NULL;
		const Craton__SlotInfo *created = NULL;

		err = send_creation(admin, slot, id, &reply, complaint);
		if (err == ERR_OK)
			err = find_only(admin, slot->label, &list, &created, complaint);
		if (err == ERR_OK && created)
			err = complete_if_own(admin, created, slot, complaint);
		else if (err == ERR_OK)
			err = complain(complaint, ERR_NOT_FOUND,
			               "the slot %s was removed or renamed during this command; "
			               "run it again",
			               slot->label);

		is_decided = created || retry_is_transient(err);
		if (!reply && admin->codes.rv != CKR_SLOT_ID_INVALID && number < SHARED_IDS_MAX)
			number = SHARED_IDS_MAX - 1;
		reply_free(list);
		reply_free(reply);
	}
	return err;
}

/* ---- the command */

/* A resumed request may have been applied with the earlier command's PINs, and its slot may have
 * been removed since. */
static enum err create_once(struct admin *admin, const struct new_slot *slot,
                            const struct pending_creation *pending, struct complaint *complaint)
{
	Craton__Reply *reply = NULL;
	enum err err = send_creation(admin, slot, pending->request_id, &reply, complaint);
	if (pending->is_resumed && admin->codes.rv == CKR_SLOT_ID_INVALID)
		err = send_creation(admin, slot, id_random(), &reply, complaint);
	if (err == ERR_OK && pending->is_resumed)
		err = find_existing(admin, slot, true, complaint);
	else if (err == ERR_OK)
		err = complete_slot(admin, slot, reply->slot_create->slot,
		                    reply->slot_create->serial, complaint);
	reply_free(reply);
	return err;
}

static enum err create_or_find(struct admin *admin, const struct new_slot *slot, bool allows_twin,
                               struct complaint *complaint)
{
	struct pending_creation pending;
	enum err err = ERR_NOT_FOUND;
	open_pending(admin->config.file, slot->label, &pending);
	if (!allows_twin)
		err = find_existing(admin, slot, pending.is_resumed, complaint);
	if (err == ERR_OK)
		fprintf(stderr, "craton: this slot existed already, with these PINs\n");
	bool is_sent = pending.is_resumed || err == ERR_NOT_FOUND;
	if (err == ERR_NOT_FOUND)
		err = create_once(admin, slot, &pending, complaint);
	close_pending(&pending, !is_sent || (!retry_is_transient(err) && !ferror(stdout)));
	return err;
}

static enum err read_pins_and_create(struct admin *admin, const struct options *options,
                                     struct new_slot *slot, struct complaint *complaint)
{
	struct secret *so_pin = NULL, *pin = NULL;
	enum err err = slot_pin_read_new(options->so_pin_file, "CRATON_SO_PIN",
	                                 "PIN of the security officer", &so_pin, complaint);
	if (err == ERR_OK)
		err = slot_pin_read_new(options->pin_file, "CRATON_PIN", "PIN of the user", &pin,
		                        complaint);
	slot->so_pin = so_pin;
	slot->pin = pin;
	if (err == ERR_OK && options->if_missing) {
		json_put_bool(json_result(), "changed", true);
		err = create_missing(admin, slot, complaint);
	} else if (err == ERR_OK) {
		err = create_or_find(admin, slot, options->force, complaint);
	}
	secret_destroy(pin);
	secret_destroy(so_pin);
	return err;
}

/* A script that is run again must not put an empty slot in the place of one that was removed by
 * mistake. */
static enum err refuse_if_undeletable(struct admin *, const struct options *options,
                                      const struct removed_slots *slots,
                                      struct complaint *complaint)
{
	for (size_t i = slots->count; i > 0; i--) {
		const Craton__Destroyed *removed = slots->list[i - 1];
		if (strcmp(removed->label, options->label) == 0)
			return complain(
				complaint, ERR_REFUSED,
				"slot %" PRIu32 " had the label %s, and `craton slot undelete "
				"%" PRIu32 " --number %" PRIu64 "` can still bring it back "
				"with its keys. For a new, empty slot, add --force",
				removed->slot, removed->label, removed->slot, removed->number);
	}
	return ERR_OK;
}

static enum err keep_or_create(struct admin *admin, const struct options *options,
                               struct new_slot *slot, struct complaint *complaint)
{
	Craton__Reply *list = NULL;
	const Craton__SlotInfo *existing = NULL;
	enum err err = ERR_OK;
	if (options->if_missing)
		err = find_only(admin, slot->label, &list, &existing, complaint);
	if (err == ERR_OK && options->if_missing && !existing && !options->force)
		err = removed_slots_run(admin, &(struct options){ .label = slot->label },
		                        refuse_if_undeletable, complaint);

	if (err == ERR_OK && existing)
		err = keep_slot(admin, existing, slot, complaint);
	else if (err == ERR_OK)
		err = read_pins_and_create(admin, options, slot, complaint);
	reply_free(list);
	return err;
}

static enum err prompt_label(char *label, size_t size, struct complaint *complaint)
{
	if (isatty(STDIN_FILENO) &&
	    prompt_line("Label of the slot:", label, size, NULL) == ERR_OK && *label)
		return ERR_OK;
	return complain(complaint, ERR_CONFIG,
	                "slot create: --label TEXT is missing; give the token label that "
	                "applications will see");
}

ADMIN_COMMAND(slot_create_run)(struct admin *admin, const struct options *options,
                               struct complaint *complaint)
{
	char typed[4 * LABEL_SIZE_MAX] = "";
	struct new_slot slot = { .label = options->label ? options->label : typed,
		                 .limits = CRATON__SLOT_SET__INIT };
	enum err err = who_parse(options->allow, &slot.who, complaint);
	if (err == ERR_OK)
		err = slot_parse_limits(options, &slot.limits, complaint);
	if (err == ERR_OK && !options->label)
		err = prompt_label(typed, sizeof typed, complaint);
	if (err == ERR_OK)
		err = check_label(slot.label, complaint);
	if (err == ERR_OK)
		err = keep_or_create(admin, options, &slot, complaint);
	free(slot.who.copy);
	return err;
}
