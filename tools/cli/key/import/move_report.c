/* The report of `craton key import --all` and of --dry-run, as text or JSON. */
#include "common/base/array.h"
#include "common/base/escape.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/key/describe.h"
#include "tools/cli/key/import/from_token.h"
#include "tools/cli/print.h"
#include <stdlib.h>
#include <string.h>

/* The most objects of one outcome that the text lists, except in a dry run. */
#define LISTED_MAX 20

/* With more keys of one class than this, one offer covers the class. */
#define SINGLE_OFFERS_MAX 8

/* The longest label and id, in bytes, that fit together into the URI of an offer. */
#define OFFERED_NAME_SIZE_MAX 280

static const struct {
	const char *word, *phrase;
} outcomes[MOVE_OUTCOME_COUNT] = {
	[MOVE_PENDING] = { "pending", "not reached" },
	[MOVE_CREATED] = { "created", "created" },
	[MOVE_PRESENT] = { "present", "present already" },
	[MOVE_STAYS] = { "stays", "must stay" },
	[MOVE_CONFLICT] = { "conflict", "in conflict" },
	[MOVE_UNSUPPORTED] = { "unsupported", "unsupported" },
	[MOVE_FAILED] = { "failed", "failed" },
	[MOVE_SKIPPED] = { "skipped", "skipped" },
};

static const struct remark_text {
	enum move_remark remark;
	const char *word, *text;
} remark_texts[] = {
	{ REMARK_UNPROVED, "unproved",
	  "not proved, because the key permits no test; try it with the application" },
	{ REMARK_BY_VALUE, "by-value",
	  "not sensitive and not wrappable, so its value has passed through this host's memory and "
	  "a node's" },
	{ REMARK_NODE_MEMORY, "node-memory",
	  "its value has passed through a node's memory, because that node's token "
	  "cannot handle such a key alone" },
	{ REMARK_MAYBE_NODE_MEMORY, "maybe-node-memory",
	  "its value may have passed through a node's memory; this is unknown "
	  "because the call failed" },
	{ REMARK_SOFTWARE_TOKEN, "software-token",
	  "sensitive and from hardware, but sent to a software token, which has it in its host's "
	  "memory" },
	{ REMARK_DIFFERS, "differs", "in the slot before, and left there with a different " },
	{ REMARK_SHARES_NAME, "shares-name",
	  "another object in the slot has the same label or id, and a program may take either" },
	{ REMARK_DUPLICATE, "duplicate",
	  "stored twice by two imports at once, and not destroyable" },
	{ REMARK_LOST_TRUST, "lost-trust",
	  "CKA_TRUSTED is false in the slot, where only the SO can set it" },
	{ REMARK_LOST_DATES, "lost-dates",
	  "the token fails to show the start or end date, so that is empty in the slot" },
	{ REMARK_LOST_ORIGIN, "lost-origin",
	  "CKA_LOCAL and CKA_ALWAYS_SENSITIVE are false in the slot, as for any imported key" },
	{ REMARK_VERSION, "imported-version",
	  "a master key's version counts as imported; `craton key rotate` adds one that the slot "
	  "has generated" },
	{ REMARK_RESIDENT, "resident", "in the slot as a resident key, which no backup has" },
	{ REMARK_NOT_PRIVATE, "not-private", "usable without the PIN, as in the token" },
	{ REMARK_EXTRACTABLE, "extractable",
	  "still extractable in the slot; --not-extractable closes keys as they arrive" },
	{ REMARK_WAS_DESTROYED, "was-destroyed",
	  "an object with this label and id had been destroyed in the slot, and is back because of "
	  "--yes" },
};

struct move_report {
	const struct move *move;
	size_t counts[MOVE_OUTCOME_COUNT];

	/* The private and secret keys that have arrived, and those of them that are proved. */
	size_t keys, proved_keys;

	json_t *notes, *commands;
};

struct object_name move_report_format_name(const struct move_object *object)
{
	struct bytes label = attribute_list_bytes(&object->attributes, CKA_LABEL);
	struct bytes id = attribute_list_bytes(&object->attributes, CKA_ID);
	struct object_name name;
	char text[160] = "";

	bool fits = !label.size || escape_prefix(text, sizeof text, label.data, label.size);
	snprintf(name.text, sizeof name.text, "\"%s%s\"%s%s", text, fits ? "" : "...",
	         id.size ? ", id " : "", hex_format(id.data, id.size).text);
	return name;
}

static const char *name_outcome(const struct move *move, enum move_outcome outcome)
{
	return move->is_dry_run && outcome == MOVE_CREATED ? "movable" : outcomes[outcome].word;
}

size_t move_report_count_missing(const struct move *move)
{
	size_t count = 0;

	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *object = &move->objects.list[i];
		count += object->outcome != MOVE_UNSELECTED && object->outcome != MOVE_SKIPPED &&
		         !move_object_has_arrived(object);
	}
	return count;
}

/* ---- Notes */

/* A key's value may have passed through a host even if the key has not arrived. */
static bool has_remark(const struct move_object *object, enum move_remark remark)
{
	return (object->remarks & remark) &&
	       (move_object_has_arrived(object) || (remark & REMARKS_OF_EXPOSURE));
}

/* Each exposed key is named. Of the objects with another remark, only the first is. */
static void add_remark(const struct move *move, const struct remark_text *remark, json_t *notes)
{
	const struct move_object *first = NULL;
	size_t count = 0;
	char others[48] = "";

	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *object = &move->objects.list[i];
		if (!has_remark(object, remark->remark))
			continue;
		if (remark->remark & REMARKS_OF_EXPOSURE) {
			import_say(notes, "%s %s: %s", move_object_name_class(object),
			           move_report_format_name(object).text, remark->text);
			continue;
		}

		if (!first)
			first = object;
		count++;
	}
	if (!first)
		return;

	if (count > 1)
		snprintf(others, sizeof others, ", and %zu more", count - 1);
	import_say(notes, "%s %s%s: %s%s", move_object_name_class(first),
	           move_report_format_name(first).text, others, remark->text,
	           remark->remark == REMARK_DIFFERS ? portable_name_attribute(first->difference)
	                                            : "");
}

void move_report_add_remarks(const struct move *move, unsigned remarks, json_t *notes)
{
	for (size_t i = 0; i < COUNT(remark_texts); i++)
		if (remarks & remark_texts[i].remark)
			add_remark(move, &remark_texts[i], notes);
}

static void add_advice(const struct move_report *report)
{
	const struct move *move = report->move;
	const size_t *counts = report->counts;

	if (counts[MOVE_UNSELECTED] && !move->key)
		import_say(report->notes,
		           "objects left out because they describe the token itself, or have a "
		           "label that Craton reserves for its nodes: %zu",
		           counts[MOVE_UNSELECTED]);
	if (counts[MOVE_STAYS] && move->source->craton)
		import_say(report->notes,
		           "a key that is not extractable, such as a master key, leaves a slot "
		           "only with `cratond extract` (see migrating.md)");
	if (counts[MOVE_CONFLICT] && !move->key)
		import_say(report->notes,
		           "if a data object in conflict has changed since an earlier move, "
		           "destroy its old copy in the slot and repeat the command. A key in "
		           "conflict may be another key than the slot's, so use another slot, or "
		           "--force to have both");
	if (move->is_dry_run)
		return;

	if (counts[MOVE_PENDING] || counts[MOVE_FAILED])
		import_say(report->notes,
		           "the same command continues the move, and adds nothing twice");
	if (counts[MOVE_CREATED])
		import_say(report->notes, "run `craton backup save` before you give up the old "
		                          "token, which is unchanged");
}

/* ---- Commands for resident keys */

/* The URI omits the token, whose label may differ on each node. Its values are percent-encoded. */
static void add_offer(const struct move_report *report, const struct attribute_list *key,
                      CK_OBJECT_CLASS class)
{
	const struct key_session *slot = report->move->target;
	struct bytes label = attribute_list_bytes(key, CKA_LABEL);
	struct bytes id = attribute_list_bytes(key, CKA_ID);

	if (id.size > OFFERED_NAME_SIZE_MAX)
		id.size = 0;
	if (label.size + id.size > OFFERED_NAME_SIZE_MAX)
		label.size = 0;

	char *uri = uri_format(NULL, label.data, label.size, id.data, id.size, class);
	if (uri)
		import_say(report->commands, "cratond offer '%s' --slot %s --serial %s", uri,
		           shell_word_quote(slot->slot_label).text,
		           shell_word_quote(slot->serial).text);
	free(uri);
}

/*
 * Returns true if one offer may cover the class. It would cover the moved keys too, which
 * `key attach --all` skips only if they are private and have a name. If the source is a slot, it
 * would also cover unrelated keys in that cluster's tokens.
 */
static bool may_offer_class(const struct move *move, CK_OBJECT_CLASS class)
{
	size_t count = 0;

	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *key = &move->objects.list[i];
		if (move_object_get_class(key) != class || key->outcome == MOVE_UNSELECTED)
			continue;

		bool has_name = attribute_list_bytes(&key->attributes, CKA_LABEL).size ||
		                attribute_list_bytes(&key->attributes, CKA_ID).size;
		if (key->outcome == MOVE_STAYS)
			count++;
		else if (key->outcome == MOVE_CONFLICT || key->outcome == MOVE_PENDING ||
		         !has_name || (key->remarks & REMARK_NOT_PRIVATE))
			return false;
	}
	return count > SINGLE_OFFERS_MAX && !move->source->craton;
}

static void add_offers(const struct move_report *report, CK_OBJECT_CLASS class)
{
	const struct move *move = report->move;
	if (may_offer_class(move, class)) {
		add_offer(report, &(struct attribute_list){ 0 }, class);
		return;
	}

	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *key = &move->objects.list[i];
		if (key->outcome == MOVE_STAYS && move_object_get_class(key) == class &&
		    (key->is_resident || !move->source->craton))
			add_offer(report, &key->attributes, class);
	}
}

static void add_commands(const struct move_report *report)
{
	add_offers(report, CKO_PRIVATE_KEY);
	add_offers(report, CKO_SECRET_KEY);
	if (json_array_size(report->commands))
		import_say(report->commands, "craton key attach --all --slot %lu",
		           report->move->target->slot);
}

/* ---- Text */

static void print_objects(const struct move *move, enum move_outcome outcome, size_t count)
{
	size_t listed = 0, listed_max = move->is_dry_run ? count : LISTED_MAX;

	for (size_t i = 0; i < move->objects.count && listed < listed_max; i++) {
		const struct move_object *object = &move->objects.list[i];
		if (object->outcome != outcome)
			continue;

		printf("%-11s  %-11s  %s", name_outcome(move, outcome),
		       move_object_name_class(object), move_report_format_name(object).text);
		if (object->reason)
			printf(": %s", object->reason);
		printf("\n");
		listed++;
	}

	if (listed < count)
		printf("%-11s  %zu more, which --dry-run and --json list\n",
		       name_outcome(move, outcome), count - listed);
}

static void print_summary(const struct move_report *report)
{
	const struct move *move = report->move;

	printf("%sobjects of \"%s\" for slot %lu \"%s\": %zu %s",
	       move->is_dry_run ? "dry run; " : "", move->source->slot_label, move->target->slot,
	       move->target->slot_label, report->counts[MOVE_CREATED],
	       move->is_dry_run ? "can move" : "created");
	for (enum move_outcome outcome = MOVE_PENDING; outcome < MOVE_OUTCOME_COUNT; outcome++)
		if (report->counts[outcome] && outcome != MOVE_CREATED)
			printf(", %zu %s", report->counts[outcome], outcomes[outcome].phrase);
	printf("\n");

	if (report->keys)
		printf("keys proved: %zu of %zu\n", report->proved_keys, report->keys);
}

static void print_text(const struct move_report *report)
{
	enum move_outcome first = report->move->is_dry_run ? MOVE_CREATED : MOVE_STAYS;
	for (enum move_outcome outcome = first; outcome < MOVE_OUTCOME_COUNT; outcome++)
		print_objects(report->move, outcome, report->counts[outcome]);

	print_summary(report);
	import_print_sentences(stdout, "note: ", report->notes);

	if (json_array_size(report->commands) && report->move->source->craton)
		printf("The other slot's resident keys can serve this slot too.\n"
		       "Offer them as root on each node that holds them, and attach them as an "
		       "administrator:\n");
	else if (json_array_size(report->commands))
		printf("A key that must stay can serve as a resident key (see resident.md). After "
		       "the move,\n"
		       "offer it as root on each node that has its token, and attach it as an "
		       "administrator:\n");
	import_print_sentences(stdout, "    ", report->commands);
}

/* ---- JSON */

json_t *move_report_list_remarks(const struct move_object *object)
{
	json_t *remarks = json_array();

	for (size_t i = 0; i < COUNT(remark_texts); i++)
		if (has_remark(object, remark_texts[i].remark))
			json_append(remarks, json_from_text(remark_texts[i].word));
	return remarks;
}

static json_t *convert_object(const struct move *move, const struct move_object *object)
{
	struct bytes label = attribute_list_bytes(&object->attributes, CKA_LABEL);
	struct bytes id = attribute_list_bytes(&object->attributes, CKA_ID);
	json_t *result = json_object();

	json_put_text(result, "object", move_object_name_class(object));
	json_put(result, "label", label.size ? key_describe_label_json(label) : json_from_text(""));
	json_put(result, "id", json_from_bytes(id.data, id.size));
	json_put_text(result, "outcome", name_outcome(move, object->outcome));
	if (object->reason)
		json_put_text(result, "reason", object->reason);

	json_put(result, "remarks", move_report_list_remarks(object));
	return result;
}

static void print_json(const struct move_report *report, bool has_stopped)
{
	const struct move *move = report->move;
	json_t *result = json_object();

	json_put_unsigned(result, "slot", move->target->slot);
	json_put_text(result, "token", move->source->slot_label);
	json_put_bool(result, "dry_run", move->is_dry_run);
	json_put_bool(result, "complete", !has_stopped && !move_report_count_missing(move));
	json_put_unsigned(result, "keys_proved", report->proved_keys);

	json_t *counts = json_put(result, "counts", json_object());
	for (enum move_outcome outcome = MOVE_PENDING; outcome < MOVE_OUTCOME_COUNT; outcome++)
		json_put_unsigned(counts, name_outcome(move, outcome), report->counts[outcome]);

	json_t *objects = json_put(result, "objects", json_array());
	for (size_t i = 0; i < move->objects.count; i++)
		if (move->objects.list[i].outcome != MOVE_UNSELECTED)
			json_append(objects, convert_object(move, &move->objects.list[i]));

	json_put(result, "notes", json_incref(report->notes));
	json_put(result, "commands", json_incref(report->commands));
	json_print(result);
}

void move_report_print(const struct move *move, bool has_stopped, bool wants_json)
{
	struct move_report report = { .move = move,
		                      .notes = json_array(),
		                      .commands = json_array() };

	for (size_t i = 0; i < move->objects.count; i++) {
		const struct move_object *object = &move->objects.list[i];
		report.counts[object->outcome]++;
		if (move_object_has_arrived(object) && portable_is_wrapped(&object->attributes)) {
			report.keys++;
			report.proved_keys += !(object->remarks & REMARK_UNPROVED);
		}
	}

	move_report_add_remarks(move, ~0U, report.notes);
	add_advice(&report);
	if (!report.counts[MOVE_PENDING] || move->key || move->refusal != CKR_OK)
		add_commands(&report);

	if (wants_json)
		print_json(&report, has_stopped);
	else
		print_text(&report);
	fflush(stdout);

	json_decref(report.notes);
	json_decref(report.commands);
}
