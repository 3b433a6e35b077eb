/* Findings about the slot and its user PIN. */
#include "common/base/secret_text.h"
#include "tools/cli/advice.h"
#include "common/base/text/shell_word.h"
#include "tools/cli/doctor/doctor.h"
#include "common/wire/access_list.h"
#include "common/cryptoki/cryptoki.h"
#include <inttypes.h>
#include <string.h>

#define UNLOCK \
	"Correct the PIN in the application. Then wait (10 s to 1 h), or have an administrator " \
	"run `craton slot unlock %" PRIu32 "`."
#define SET_PIN "An administrator sets a new one with the SO PIN: `craton slot pin SLOT --reset`."

/* 0: it has told nothing about slots. */
static int rank_exam(const struct member_exam *exam)
{
	if (!exam_is_member(exam) || !exam->slots)
		return 0;
	bool is_well = exam->reach.problem.level != FINDING_ERROR;
	if (!is_well && !exam->slot) /* it may not have caught up */
		return 0;
	return 1 + 4 * is_well + 2 * (exam->health->in_contact != 0) + (exam->slot != NULL);
}

static struct member_exam *choose_exam(struct doctor *doctor)
{
	struct member_exam *best = NULL;
	for (size_t i = 0; i < doctor->exam_count; i++)
		if (rank_exam(&doctor->exams[i]) > (best ? rank_exam(best) : 0))
			best = &doctor->exams[i];
	return best;
}

static void list_slots(const Craton__SlotListReply *list, char *text, size_t size)
{
	size_t used = 0;
	snprintf(text, size, "none");
	for (size_t i = 0; i < list->n_list && used < size; i++)
		used += (size_t)snprintf(text + used, size - used, "%s%" PRIu32 " \"%s\"",
		                         i ? ", " : "", list->list[i]->slot, list->list[i]->label);
	if (used >= size)
		snprintf(text + size - sizeof "...", sizeof "...", "...");
}

/* As access lists name this client. */
static struct shell_word name_client(const struct member_exam *exam)
{
	return shell_word_quote(exam->health->client);
}

/* Nodes do not tell a client whether a slot exists that it may not use. */
static void describe_missing_slot(const struct doctor *doctor, const struct member_exam *exam,
                                  struct doctor_finding *finding)
{
	const struct client_config *config = &doctor->config;
	char visible[400], id[24];
	snprintf(id, sizeof id, "%" PRId64, config->slot);
	list_slots(exam->slots->slot_list, visible, sizeof visible);
	struct shell_word slot = shell_word_quote(config->slot_label ? config->slot_label : id),
			  client = name_client(exam);
	if (exam->slots_matching > 1) {
		finding_set(finding, FINDING_ERROR,
		            "several slots have the label \"%s\"; visible slots: %s",
		            config->slot_label, visible);
		finding_advise(finding,
		               "Write `id = NUMBER` instead of the label under [slot] in %s.",
		               config->file);
		return;
	}
	finding_set(finding, FINDING_ERROR,
	            "no slot has the %s %s, or %s may not use it; visible slots: %s",
	            config->slot_label ? "label" : "id",
	            config->slot_label ? config->slot_label : id, client.text, visible);
	finding_advise(finding,
	               "Correct [slot] in %s. Or an administrator checks `craton slot list` and "
	               "runs `craton slot create --label %s` or "
	               "`craton slot access %s --add %s`. A removed slot comes back with `craton "
	               "slot undelete %s`.",
	               config->file, config->slot_label ? slot.text : "LABEL", slot.text,
	               client.text, slot.text);
}

static void describe_login(const struct member_exam *exam, uint64_t rv, const struct secret *pin,
                           struct doctor_finding *finding)
{
	if (rv == CKR_OK) {
		finding_set(finding, FINDING_OK, "accepted by member %s", exam->member.name);
	} else if (rv == CKR_PIN_LOCKED) {
		finding_set(finding, FINDING_ERROR,
		            "locked after too many wrong PINs (CKR_PIN_LOCKED)");
		if (exam->members && exam->members->members) /* the version gate is open */
			finding_advise(finding, UNLOCK, exam->slot->slot_info->slot);
		else
			finding_advise(finding, SET_PIN);
	} else if (rv == CKR_USER_PIN_NOT_INITIALIZED) {
		finding_set(finding, FINDING_ERROR,
		            "the slot has no user PIN (CKR_USER_PIN_NOT_INITIALIZED)");
		finding_advise(finding, SET_PIN);
	} else if (rv == CKR_PIN_INCORRECT) {
		finding_set(finding, FINDING_ERROR,
		            "wrong (CKR_PIN_INCORRECT)%s; it was tried once, and 10 wrong PINs "
		            "lock this client out",
		            secret_name_origin(pin).text);
		finding_advise(finding, "Use the user PIN given to `craton slot create`, not the "
		                        "PIN of a node's token. Is it lost? " SET_PIN);
	} else {
		finding_set(finding, FINDING_ERROR, "the login ended with PKCS#11 code 0x%" PRIx64,
		            rv);
		finding_advise(finding, "See the log of %s on its host.", exam->member.name);
	}
}

static void advise_on_stray_bytes(const struct secret *pin, struct doctor_finding *finding)
{
	const char *addition = secret_text_find_addition(pin);
	if (addition)
		finding_advise(finding,
		               "It has %s, which counted as part of the PIN. Save the PIN alone, "
		               "as one line of UTF-8.",
		               addition);
	else if (strchr(" \"'", pin->data[0]) || strchr("\t ", pin->data[pin->size - 1]))
		finding_advise(finding, "A quote or blank at its start or end counted as part of "
		                        "the PIN. Remove it.");
}

/* No second member is tried after a failure: the first may have counted the PIN. */
static void try_pin(struct member_exam *exam, const struct secret *pin,
                    struct doctor_finding *finding)
{
	uint64_t rv;
	if (exam_login(exam, pin, &rv)) {
		describe_login(exam, rv, pin, finding);
		if (rv == CKR_PIN_INCORRECT)
			advise_on_stray_bytes(pin, finding);
		return;
	}
	finding_set(finding, FINDING_ERROR, "could not be checked: %s", exam->reach.problem.text);
	finding_advise(finding, "%s", exam->reach.problem.remedy);
}

static void describe_pending_pin(const Craton__SlotInfo *slot, struct doctor_finding *finding)
{
	finding_set(finding, FINDING_ERROR,
	            "the slot has had no user PIN since the domain keys were replaced "
	            "(CKR_USER_PIN_NOT_INITIALIZED); its keys are intact");
	if (slot->token_flags & CKF_SO_PIN_TO_BE_CHANGED)
		finding_advise(finding,
		               "First root on a node sets the SO PIN with `craton slot "
		               "reset-so-pin %" PRIu32 "`. " SET_PIN,
		               slot->slot);
	else
		finding_advise(finding, SET_PIN);
}

static void check_pin(struct member_exam *exam, const struct secret *pin,
                      struct doctor_finding *finding)
{
	uint64_t flags = exam->slot->slot_info->token_flags;
	if (flags & CKF_USER_PIN_TO_BE_CHANGED) {
		describe_pending_pin(exam->slot->slot_info, finding);
	} else if (!(flags & CKF_USER_PIN_INITIALIZED)) {
		describe_login(exam, CKR_USER_PIN_NOT_INITIALIZED, NULL, finding);
	} else if (flags & CKF_USER_PIN_LOCKED) {
		describe_login(exam, CKR_PIN_LOCKED, NULL, finding);
	} else if (pin) {
		try_pin(exam, pin, finding);
	} else if (flags & (CKF_USER_PIN_COUNT_LOW | CKF_USER_PIN_FINAL_TRY)) {
		finding_set(finding, FINDING_WARNING,
		            "a wrong PIN was given since the last successful login%s",
		            flags & CKF_USER_PIN_FINAL_TRY ? "; one more locks this client out"
		                                           : "");
		finding_advise(finding,
		               "Check the application's PIN with `craton doctor --login`.");
	} else {
		finding_set(finding, FINDING_SKIPPED, "`craton doctor --login` tries it once");
	}
}

void doctor_check_slot(struct doctor *doctor, const struct secret *pin)
{
	struct member_exam *exam = choose_exam(doctor);
	struct doctor_finding *finding = findings_add(&doctor->findings, "slot", "");
	if (!exam) {
		finding_set(finding, FINDING_SKIPPED, "no member is serving this client");
	} else if (!exam->member.address.is_unix &&
	           tls_identity(doctor->tls)->kind != IDENTITY_CLIENT) {
		finding_set(finding, FINDING_SKIPPED, "it needs a client's certificate");
	} else if (!exam->slot) {
		describe_missing_slot(doctor, exam, finding);
	} else {
		const Craton__SlotInfo *slot = doctor->slot = exam->slot->slot_info;
		advice_note_slot(slot->slot, slot->label);

		const char *rights =
			slot->own_rights == RIGHTS_SIGN
				? "; with the rights `sign`, this client only signs and verifies"
			: slot->own_rights == RIGHTS_USE
				? "; with the rights `use`, this client changes no stored object"
				: "";
		const char *software = "";
		if (slot->refuses_software_keys)
			software = "; it refuses software keys, so storing a private or secret key "
				   "gives CKR_TOKEN_WRITE_PROTECTED";
		finding_set(finding, FINDING_OK, "id %" PRIu32 ", label \"%s\", serial %s%s%s",
		            slot->slot, slot->label, slot->serial, rights, software);
		finding = findings_add(&doctor->findings, "pin", "");
		check_pin(exam, pin, finding);
		doctor->is_usable = exam->round_trip_us && finding->level != FINDING_ERROR;
	}
}
