#include "backend/domain/domain_list.h"
#include "backend/key/physical.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "common/cryptoki/mechanism/copying.h"
#include "common/cryptoki/key/key_period.h"
#include "common/cryptoki/key/kmip_head.h"
#include "common/cryptoki/attribute/portable.h"
#include "common/status/render.h"
#include "tools/commands/extract/extract_private.h"
#include <stdio.h>

/* ---- Before the question */

static void print_backup(const struct extraction *task)
{
	const Craton__BackupHead *head = backup_reader_head(task->slot.reader);
	const char *file = task->options->restore.backup;
	int64_t now_ms = clock_wall_ms();

	printf("backup: %s, of %s", file,
	       date_format(head->taken_ms, "%Y-%m-%d %H:%M UTC", "").text);
	if (head->taken_ms > 0 && head->taken_ms <= now_ms)
		printf(", %s old", status_format_age(now_ms - head->taken_ms).text);
	printf("; it lacks all later changes\n");

	json_put_text(json_result(), "file", file);
	json_put_signed(json_result(), "taken_ms", head->taken_ms);
}

void extract_print_plan(const struct extraction *task)
{
	const struct backup_slot *slot = &task->slot;

	print_backup(task);
	if (task->domain)
		printf("slot:   %s (id %u), with %zu object%s\n", slot->label, slot->id,
		       slot->object_count, slot->object_count == 1 ? "" : "s");
	else
		printf("slot:   %s (id %u), which an earlier run has placed\n", slot->label,
		       slot->id);
	printf("token:  %s, serial %s\n\n", task->token_label.text, task->token_serial.text);

	printf("The token's PIN would open every slot, so the command ends by removing the token's "
	       "domain keys.\n"
	       "This must not be the domain's last token: without another one, all backups and the "
	       "keys of all other slots are lost.\n");
	if (task->domain && domain_count_others(task->domain)) {
		printf("The token holds %u domains, and loses all of them. The backups of each "
		       "domain then need another token.\n",
		       domain_count_others(task->domain) + 1);
		backup_warn_of_later_domain(task->domain);
	}
	removal_print_review(&task->review, "Other tokens at the time of the backup");
	printf("Make sure that another token still has the domain keys. A spare that was used for "
	       "an extraction does not.\n\n");
	fflush(stdout);

	json_put_text(json_result(), "slot", slot->label);
	json_put_unsigned(json_result(), "slot_id", slot->id);
	json_put_text(json_result(), "label", task->token_label.text);
	json_put_text(json_result(), "serial", task->token_serial.text);
	json_put_bool(json_result(), "dry_run", task->options->is_dry_run);
	json_result_list("not_placed");
	json_result_list("warnings");
	json_result_list("dropped");
}

/* ---- Single objects */

static const char *name_class(const Craton__Object *object)
{
	switch (object_class(object)) {
	case CKO_DATA:
		return "data object";
	case CKO_CERTIFICATE:
		return "certificate";
	case CKO_PUBLIC_KEY:
		return "public key";
	case CKO_PRIVATE_KEY:
		return "private key";
	case CKO_SECRET_KEY:
		return "secret key";
	default:
		return "domain parameters";
	}
}

static struct path name_attribute(CK_ATTRIBUTE_TYPE type)
{
	if (type == CKA_CRATON_KMIP)
		return path_format("CKA_CRATON_KMIP");
	if (type == CKA_CRATON_KMIP_ID)
		return path_format("CKA_CRATON_KMIP_ID");
	if (type == CKA_CRATON_ROTATE_AFTER)
		return path_format("CKA_CRATON_ROTATE_AFTER");
	if (type == CKA_CRATON_GAINED_DERIVE)
		return path_format("CKA_CRATON_GAINED_DERIVE");
	if (type == CKA_VALUE_LEN)
		return path_format("CKA_VALUE_LEN");
	if (type >= CKA_VENDOR_DEFINED)
		return path_format("attribute 0x%lx", type);
	return path_format("%s", portable_name_attribute(type));
}

/* Adds the object to a list of the JSON result. With a `title`, it also prints a line. */
static json_t *list_object(const char *list, const char *title, const Craton__Object *object,
                           const char *reason)
{
	struct bytes label = attribute_bytes(object_get(object, CKA_LABEL));
	struct bytes id = attribute_bytes(object_get(object, CKA_ID));
	char text[1024];
	escape_prefix(text, sizeof text, label.data, label.size);

	if (title)
		printf("%s: %s \"%s\"%s%s: %s\n", title, name_class(object), text,
		       id.size ? ", id " : "", hex_format(id.data, id.size).text, reason);

	json_t *row = json_append(json_result_list(list), json_object());
	json_put_text(row, "class", name_class(object));
	json_put_text(row, "label", text);
	json_put(row, "id", json_from_bytes(id.data, id.size));
	json_put_text(row, "reason", reason);
	return row;
}

static void count_dropped(struct extraction *task, CK_ATTRIBUTE_TYPE type)
{
	size_t at = 0;
	while (at < task->dropped_count && task->dropped[at].type != type)
		at++;
	if (at == DROPPED_MAX)
		return;

	if (at == task->dropped_count)
		task->dropped[task->dropped_count++].type = type;
	task->dropped[at].objects++;
}

static void report_dropped(struct extraction *task, const Craton__Object *object,
                           const struct dropped_attribute *dropped)
{
	struct path name = name_attribute(dropped->type);
	struct path reason = path_format("the token does not keep its %s", name.text);
	const char *title = NULL;

	if (dropped->is_restriction)
		title = "restriction lost";
	else
		count_dropped(task, dropped->type);

	json_t *row = list_object("dropped", title, object, reason.text);
	json_put_text(row, "attribute", name.text);
	json_put_bool(row, "is_restriction", dropped->is_restriction);
}

void extract_report_object(struct extraction *task, const Craton__Object *object,
                           const struct placement_result *result)
{
	struct attribute_list attributes = object_list(object);

	task->placed += result->outcome == PLACEMENT_DONE;
	task->found += result->outcome == PLACEMENT_FOUND;
	task->failed += result->outcome == PLACEMENT_FAILED;
	task->resident += result->outcome == PLACEMENT_RESIDENT;
	if (result->outcome == PLACEMENT_FAILED || result->outcome == PLACEMENT_RESIDENT) {
		list_object("not_placed", "not placed", object, result->reason.text);
		return;
	}

	task->keys += portable_is_wrapped(&attributes);
	task->proved += result->is_proved;
	for (size_t i = 0; i < result->dropped.count; i++)
		report_dropped(task, object, &result->dropped.list[i]);

	if (result->has_namesake)
		list_object("warnings", "warning", object,
		            "the token also has a different object with this label and id");
	if (result->is_untried && task->options->is_dry_run && result->outcome == PLACEMENT_DONE)
		list_object("warnings", "warning", object,
		            "it cannot be tried, because the token refuses it as a session object");
	if (result->is_padded)
		list_object("warnings", "warning", object,
		            "the token appends zeros to it, which changes no HMAC");
	if (result->was_in_memory && seal_kind_for(object) == SEAL_CLOSED)
		list_object(
			"warnings", "warning", object,
			"its value has passed through this host's memory, as it does on the nodes");
}

/* ---- The end */

void extract_print_totals(const struct extraction *task)
{
	for (size_t i = 0; i < task->dropped_count; i++)
		printf("note: the token does not keep %s of %zu of the objects\n",
		       name_attribute(task->dropped[i].type).text, task->dropped[i].objects);

	printf("%s: %zu of %zu objects", task->options->is_dry_run ? "can be placed" : "placed",
	       task->placed + task->found, task->slot.object_count);
	if (task->found)
		printf(", of which the token had %zu already", task->found);
	printf("\nproved: %zu of %zu private and secret keys%s\n", task->proved, task->keys,
	       task->proved < task->keys ? "; the others cannot be tested" : "");
	if (task->other_keys)
		printf("other:  %zu private and secret keys of the token, which this slot of the "
		       "backup lacks\n",
		       task->other_keys);

	json_put_unsigned(json_result(), "objects", task->slot.object_count);
	json_put_unsigned(json_result(), "placed", task->placed + task->found);
	json_put_unsigned(json_result(), "already_there", task->found);
	json_put_unsigned(json_result(), "proved", task->proved);
	json_put_unsigned(json_result(), "other_keys", task->other_keys);
}

void extract_print_ending(const struct extraction *task)
{
	const Craton__SpareToken *spare = extract_find_spare(task);
	json_put_bool(json_result(), "domain_keys_removed", task->is_domain_removed);

	json_put_bool(json_result(), "unregistered", task->is_unregistered);

	if (task->is_domain_removed)
		printf("The domain keys are removed, and token %s opens no backup any more. The "
		       "application can now use it with the module %s.\n",
		       task->token_label.text, task->config->module);

	if (task->is_domain_removed && task->is_unregistered)
		printf("The cluster no longer lists it as a spare.\n");
	else if (task->is_domain_removed)
		printf("If the cluster still lists it as a spare, run: craton spare remove %s\n",
		       shell_word_quote(spare ? spare->name : task->config->name).text);
	else if (task->is_confirmed)
		fprintf(stderr,
		        "cratond: WARNING: token %s still has domain keys, so ITS PIN OPENS EVERY "
		        "SLOT. Do not give it to the application yet.\n",
		        task->token_label.text);
}
