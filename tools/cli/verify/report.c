/* The text and the JSON of a run. */
#include "common/base/text/format.h"
#include "common/cryptoki/cryptoki.h"
#include "tools/cli/verify/verify_private.h"
#include <inttypes.h>

/* The JSON is kept in memory until the end. The text lists all objects. */
#define JSON_OBJECTS_MAX 1000

static const struct failure_words {
	const char *code, *text, *remedy;
} failure_words[OBJECT_VERDICT_COUNT] = {
	[OBJECT_FAILS_ON_SOME] = { "fails_on_some", "opens only on some members",
	                           "The key is not lost. On each member that fails, test the token "
	                           "with `cratond -c FILE domain check`, and repair or replace it. "
	                           "Until then, keep the members that open the key." },
	[OBJECT_FAILS_ON_ALL] = { "fails_on_all", "opens on no member that was checked",
	                          "Restart no node, because one may still have the key loaded. If "
	                          "a reason names the token, repair the token and repeat this "
	                          "command. If the seal is damaged, first move your data to a new "
	                          "key, or export this one. Keep all backups. See \"A key does not "
	                          "open\" in verify.md." },
	[OBJECT_IS_UNSUPPORTED] = { "unsupported", "is of a type that no member's token opens",
	                            "Add a node with the kind of token that made the key: `craton "
	                            "member add NAME --address HOST`." },
	[OBJECT_HAS_NO_HOLDER] = { "no_holder", "is resident, and no member holds it",
	                           "Bring back a token that has the key; `craton key offered` "
	                           "shows what the members find. If the key is gone for good, run "
	                           "`craton key detach`." },
	[OBJECT_DIFFERS] = { "differs", "differs between the members",
	                     "Keep all backups, and repeat this command, because a member may be "
	                     "repairing itself. If the difference stays, stop the member that "
	                     "disagrees with the majority, and run `craton member replace NAME`." },
};

void verify_show_progress(struct verify_run *run)
{
	const Craton__Status *facts = run->view->facts;
	uint64_t total = facts ? facts->objects : 0;
	if (facts && facts->grace)
		total += facts->grace->objects;
	if (total < run->objects)
		total = run->objects;

	char text[80];
	snprintf(text, sizeof text, "checked %" PRIu64 " of %" PRIu64 " objects", run->objects,
	         total);
	if (run->progress.is_terminal)
		progress_show(&run->progress, "%s", text);
	else if (progress_take_line(&run->lines, text))
		fprintf(stderr, "%s\n", text);
}

/* ---- an object */

static const char *name_class(uint64_t object_class)
{
	switch (object_class) {
	case CKO_SECRET_KEY:
		return "secret key";
	case CKO_PRIVATE_KEY:
		return "private key";
	case CKO_PUBLIC_KEY:
		return "public key";
	case CKO_CERTIFICATE:
		return "certificate";
	case CKO_DATA:
		return "data object";
	default:
		return "object";
	}
}

static const char *name_result(const Craton__VerifiedObject *object)
{
	static const char *const names[] = {
		[CRATON__VERIFY_RESULT__VERIFY_FAILED] = "failed",
		[CRATON__VERIFY_RESULT__VERIFY_OPENED] = "opened",
		[CRATON__VERIFY_RESULT__VERIFY_NO_SEAL] = "read",
		[CRATON__VERIFY_RESULT__VERIFY_UNSUPPORTED] = "unsupported",
		[CRATON__VERIFY_RESULT__VERIFY_HELD] = "held",
		[CRATON__VERIFY_RESULT__VERIFY_NOT_HELD] = "not held",
	};
	return object ? names[object->result] : "missing";
}

static struct status_words copy_label(const Craton__VerifiedObject *object)
{
	struct status_words label = { "" };
	if (object->label.len)
		snprintf(label.text, sizeof label.text, "%.*s", (int)object->label.len,
		         (const char *)object->label.data);
	return label;
}

static void print_object(const struct object_results *results, enum object_verdict verdict)
{
	const Craton__VerifiedObject *object = results->list[object_results_find_oldest(results)];
	printf("slot %u: %s%s \"%s\"", object->slot, object->is_destroyed ? "destroyed " : "",
	       name_class(object->object_class), copy_label(object).text);
	if (object->key_id.len)
		printf(" (id %s)", hex_format(object->key_id.data, object->key_id.len).text);
	else if (!object->label.len)
		printf(" (object %s)", hex_format(object->id.data, object->id.len).text);
	printf(" %s\n", failure_words[verdict].text);

	for (size_t i = 0; i < results->count; i++) {
		const Craton__VerifiedObject *result = results->list[i];
		printf("  %s: %s", results->names[i], name_result(result));
		if (result && *result->reason)
			printf(": %s", result->reason);
		if (result && verdict == OBJECT_DIFFERS)
			printf(" (version %" PRIu64 ", hash %016" PRIx64 ")", result->version,
			       result->fingerprint);
		printf("\n");
	}
}

static void add_object(const struct object_results *results, enum object_verdict verdict)
{
	const Craton__VerifiedObject *object = results->list[object_results_find_oldest(results)];
	json_t *item = json_append(json_result_list("failures"), json_object());
	json_put_unsigned(item, "slot", object->slot);
	json_put(item, "object", json_from_bytes(object->id.data, object->id.len));
	json_put_text(item, "class", name_class(object->object_class));
	json_put_text(item, "label", copy_label(object).text);
	json_put(item, "id", json_from_bytes(object->key_id.data, object->key_id.len));
	json_put_bool(item, "destroyed", object->is_destroyed);
	json_put_text(item, "problem", failure_words[verdict].code);
	json_put_text(item, "remedy", failure_words[verdict].remedy);

	json_t *members = json_put(item, "members", json_array());
	for (size_t i = 0; i < results->count; i++) {
		json_t *member = json_append(members, json_object());
		json_put_text(member, "name", results->names[i]);
		json_put_text(member, "result", name_result(results->list[i]));
		json_put_text(member, "reason", results->list[i] ? results->list[i]->reason : "");
	}
}

void verify_report_object(struct verify_run *run, const struct object_results *results,
                          enum object_verdict verdict)
{
	progress_end(&run->progress);
	print_object(results, verdict);
	fflush(stdout);

	run->failures++;
	if (json_result_is_wanted() && run->failures <= JSON_OBJECTS_MAX)
		add_object(results, verdict);
}

/* ---- the members */

static const char *name_state(const struct verify_member *member)
{
	if (!member->has_checked_state)
		return "unchecked";
	return *member->damage.text ? "damaged" : "sound";
}

/* The text is empty if the member was checked completely. */
static struct complaint explain_gap(const struct verify_member *member)
{
	struct complaint gap = { "" };
	if (member->err != ERR_OK)
		return member->complaint;
	if (member->is_stale && !*member->damage.text)
		complaint_set(
			&gap,
			"%s: it has no contact with a majority, so it may lack keys; see `craton "
			"status`",
			member->name);
	return gap;
}

static void print_member(const struct verify_member *member)
{
	printf("%s: state %s; ", member->name, name_state(member));
	if (member->is_witness)
		printf("a witness opens no keys");
	else
		printf("%" PRIu64 " opened, %" PRIu64 " failed", member->opened, member->failed);
	if (member->unsupported)
		printf(", %" PRIu64 " of types that its token does not support",
		       member->unsupported);
	printf("\n");

	if (*member->damage.text)
		printf("%s: %s\n", member->name, member->damage.text);
	if (*explain_gap(member).text)
		printf("%s\n", explain_gap(member).text);
}

static void add_member(const struct verify_member *member)
{
	json_t *item = json_append(json_result_list("members"), json_object());
	json_put_text(item, "name", member->name);
	json_put_bool(item, "witness", member->is_witness);
	json_put_text(item, "state", name_state(member));
	json_put_text(item, "damage", member->damage.text);
	json_put_text(item, "incomplete", explain_gap(member).text);
	json_put_unsigned(item, "opened", member->opened);
	json_put_unsigned(item, "failed", member->failed);
	json_put_unsigned(item, "unsupported", member->unsupported);
}

/* With these findings, a key may not work although its seal opens. */
static void report_finding(void *context, const struct cluster_finding *finding)
{
	struct verify_run *run = context;
	if (finding->id != FINDING_COMPUTES_WRONGLY && finding->id != FINDING_DIRECTORY_DIFFERS &&
	    finding->id != FINDING_SECOND_TOKEN_OUT)
		return;

	run->findings++;
	printf("%s: %s; %s\n", finding->subject, finding->text, finding->remedy);
	status_add_finding_json(json_result_list("findings"), finding);
}

/* ---- the whole run */

static void report_counts(const struct verify_run *run)
{
	static const struct {
		const char *field, *text;
	} words[OBJECT_FAILS_ON_SOME] = {
		[OBJECT_OPENS] = { "opened", "opened from their seals" },
		[OBJECT_IS_PUBLIC] = { "public", "public, without a seal" },
		[OBJECT_IS_HELD] = { "resident",
		                     "resident, with a sound record and a holder, but not used" },
		[OBJECT_IS_UNTRIED] = { "untried", "not tried" },
	};

	printf("\nObjects: %" PRIu64 "\n", run->objects);
	json_put_unsigned(json_result(), "objects", run->objects);
	json_put_unsigned(json_result(), "failed", run->failures);

	for (size_t i = 0; i < OBJECT_FAILS_ON_SOME; i++) {
		json_put_unsigned(json_result(), words[i].field, run->verdicts[i]);
		if (run->verdicts[i])
			printf("  %s: %" PRIu64 "\n", words[i].text, run->verdicts[i]);
	}
	for (size_t i = OBJECT_FAILS_ON_SOME; i < OBJECT_VERDICT_COUNT; i++)
		if (run->verdicts[i])
			printf("  %s: %" PRIu64 "\n    -> %s\n", failure_words[i].text,
			       run->verdicts[i], failure_words[i].remedy);
}

static enum verify_outcome judge_run(const struct verify_run *run)
{
	bool has_failed = run->failures || run->findings;
	bool is_complete = true;
	for (size_t i = 0; i < run->count; i++) {
		const struct verify_member *member = &run->members[i];
		has_failed |= *member->damage.text != '\0';
		is_complete &= member->err == ERR_OK && !member->is_stale;
	}

	if (has_failed)
		return VERIFY_FAILED;
	return is_complete ? VERIFY_PASSED : VERIFY_INCOMPLETE;
}

enum verify_outcome verify_report_run(struct verify_run *run)
{
	static const struct {
		const char *name, *text;
	} words[] = {
		[VERIFY_PASSED] = { "passed", "Passed." },
		[VERIFY_INCOMPLETE] = { "incomplete", "Incomplete: no damage was found, but not "
		                                      "every member could be checked." },
		[VERIFY_FAILED] = { "failed", "Failed. Repeat this command after the repair." },
	};

	json_result_list("failures");
	json_result_list("findings");
	for (size_t i = 0; i < run->count; i++) {
		print_member(&run->members[i]);
		add_member(&run->members[i]);
	}
	status_judge(run->view, report_finding, run);
	report_counts(run);

	enum verify_outcome outcome = judge_run(run);
	printf("\n%s\n", words[outcome].text);
	fflush(stdout);
	json_put_text(json_result(), "result", words[outcome].name);
	return outcome;
}
