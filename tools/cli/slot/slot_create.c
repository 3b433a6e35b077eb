/* craton slot create. A command that is repeated finds its slot again. Labels need not be unique,
 * so a script that runs it twice to its end gets two, unless it gives --if-missing. */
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
#define OFFERED_OBJECTS 10000
#define OFFERED_MIB 64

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

/* ---- limits */

/* Anything but yes, no or Enter is asked again. */
static bool ask_yes_or_no(const char *question)
{
	char answer[8];
	while (prompt_line(question, answer, sizeof answer, NULL) == ERR_OK) {
		if (strncasecmp(answer, "yes", strlen(answer)) == 0)
			return true;
		if (strncasecmp(answer, "no", strlen(answer)) == 0)
			break;
	}
	return false;
}

/* A job in the background, or one whose output a script reads, is not asked. */
static void offer_limits(Craton__SlotSet *limits)
{
	char question[96];
	if (tcgetpgrp(STDIN_FILENO) != getpgrp() || !isatty(STDOUT_FILENO))
		return;
	if (!limits->sets_requires_login &&
	    ask_yes_or_no("Require a login to create, change or destroy objects? [yes]:"))
		limits->sets_requires_login = limits->requires_login = true;
	snprintf(question, sizeof question,
	         "Set a quota of %d objects and %d MiB? [yes]:", OFFERED_OBJECTS, OFFERED_MIB);
	if (limits->sets_objects_max || limits->sets_bytes_max || !ask_yes_or_no(question))
		return;
	limits->sets_objects_max = limits->sets_bytes_max = true;
	limits->objects_max = OFFERED_OBJECTS;
	limits->bytes_max = (uint64_t)OFFERED_MIB << 20;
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
static bool admits_all(const Craton__SlotInfo *slot, const struct who *who)
{
	for (size_t i = 0; i < who->count; i++) {
		enum rights wanted = access_entry_get_rights(who->names[i]);
		if (wanted == RIGHTS_NONE
		            ? !slot_lists(slot, who->names[i])
		            : slot_get_rights(slot, who->names[i]) != wanted || !slot->n_allowed)
			return false;
	}
	return true;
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

static enum err complete_slot(struct admin *admin, const struct new_slot *slot, uint32_t id,
                              const char *serial, struct complaint *complaint)
{
	Craton__SlotSet body = slot->limits;
	struct complaint cause;
	body.slot = id;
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

static enum err confirm_existing(struct admin *admin, const Craton__SlotInfo *existing,
                                 const struct new_slot *slot, struct complaint *complaint)
{
	struct complaint why = { "its access list is different" };
	enum err err = admits_all(existing, &slot->who)
	                       ? slot_pin_verify(admin, existing, CRATON__ROLE__ROLE_USER,
	                                         slot->pin, &why)
	                       : ERR_REFUSED;
	if (err == ERR_OK)
		err = slot_pin_verify(admin, existing, CRATON__ROLE__ROLE_SO, slot->so_pin, &why);
	if (err != ERR_OK)
		return complain(complaint, err,
		                "slot %" PRIu32 " has the label %s already, and was left as it is "
		                "(%s). Choose another label, or change that "
		                "slot with `craton slot pin` or `craton slot access`",
		                existing->slot, slot->label, why.text);
	return complete_slot(admin, slot, existing->slot, existing->serial, complaint);
}

/* ERR_NOT_FOUND: no slot has the label. */
static enum err find_existing(struct admin *admin, const struct new_slot *slot,
                              struct complaint *complaint)
{
	Craton__Reply *list = NULL;
	enum err err = slots_fetch(admin, &list, complaint);
	if (err != ERR_OK)
		return err;
	const Craton__SlotInfo *existing = find_newest(list->slot_list, slot->label);
	err = existing ? confirm_existing(admin, existing, slot, complaint)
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
	fprintf(stderr, "craton: this slot existed already, and was left as it is\n");
	if (slot_limits_differ(existing, &slot->limits))
		fprintf(stderr, "craton: warning: its limits differ from the options; `craton slot "
		                "set` changes them\n");
	if (!admits_all(existing, &slot->who) || (slot->who.count && !existing->n_allowed))
		fprintf(stderr, "craton: warning: its access list differs from --allow; `craton "
		                "slot access` changes it\n");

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

/* A warning is not worth the wait for a majority. */
static void warn_of_twin(struct admin *admin, const char *label)
{
	Craton__Reply *list = NULL;
	admin->needs_current = false;
	const Craton__SlotInfo *twin = slots_fetch(admin, &list, NULL) == ERR_OK
	                                       ? find_newest(list->slot_list, label)
	                                       : NULL;
	admin->needs_current = true;
	if (twin)
		fprintf(stderr,
		        "craton: warning: slot %" PRIu32
		        " has the label %s too; an application that sees both must name its slot "
		        "by id\n",
		        twin->slot, label);
	reply_free(list);
}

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
		err = find_existing(admin, slot, complaint);
	else if (err == ERR_OK)
		err = complete_slot(admin, slot, reply->slot_create->slot,
		                    reply->slot_create->serial, complaint);
	reply_free(reply);
	return err;
}

/* A slot that an earlier command has completed may be in use, so it gets no offer of limits. */
static enum err create_or_find(struct admin *admin, struct new_slot *slot, bool is_interactive,
                               struct complaint *complaint)
{
	struct pending_creation pending;
	enum err err = ERR_NOT_FOUND;
	open_pending(admin->config.file, slot->label, &pending);
	if (pending.is_resumed)
		offer_limits(&slot->limits);
	if (is_interactive || pending.is_resumed)
		err = find_existing(admin, slot, complaint);
	else
		warn_of_twin(admin, slot->label);
	if (err == ERR_OK)
		fprintf(stderr, "craton: this slot existed already, with these PINs\n");
	bool is_sent = pending.is_resumed || err == ERR_NOT_FOUND;
	if (err == ERR_NOT_FOUND && !pending.is_resumed)
		offer_limits(&slot->limits);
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
		offer_limits(&slot->limits);
		err = create_missing(admin, slot, complaint);
	} else if (err == ERR_OK) {
		err = create_or_find(admin, slot,
		                     !so_pin->origin || !pin->origin || isatty(STDOUT_FILENO),
		                     complaint);
	}
	secret_destroy(pin);
	secret_destroy(so_pin);
	return err;
}

static enum err keep_or_create(struct admin *admin, const struct options *options,
                               struct new_slot *slot, struct complaint *complaint)
{
	Craton__Reply *list = NULL;
	const Craton__SlotInfo *existing = NULL;
	enum err err = ERR_OK;
	if (options->if_missing)
		err = find_only(admin, slot->label, &list, &existing, complaint);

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
