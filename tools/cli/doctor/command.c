/* craton doctor: the command and its output. */
#include "common/base/escape.h"
#include "common/base/pin/pin_input.h"
#include "tools/cli/doctor/doctor.h"
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

/* Returns true if a member cannot use its second token. An application is not told which members
 * hold which keys, so that token may be the only holder of a key. */
static bool is_second_token_out(const struct doctor *doctor)
{
	for (size_t i = 0; i < doctor->exam_count; i++) {
		const struct member_exam *exam = &doctor->exams[i];
		if (exam_is_member(exam) && exam->health->is_second_token_out)
			return true;
	}
	return false;
}

static const char *describe_outcome(const struct doctor *doctor, size_t errors)
{
	if (!doctor->exam_count)
		return "cannot start: C_Initialize returns CKR_GENERAL_ERROR";
	if (!doctor->is_usable)
		return "cannot use the slot";
	for (size_t i = 0; i < doctor->exam_count; i++)
		if (doctor->exams[i].is_foreign || doctor->exams[i].is_left_behind)
			return "may reach the wrong cluster";
	if (doctor->lacks_majority)
		return "can use existing keys, but cannot create, change or destroy any";
	if (is_second_token_out(doctor))
		return "can use the slot, but perhaps not its resident keys";
	return errors ? "can still use the slot" : "can use the slot";
}

static void print_result(FILE *out, const struct doctor *doctor)
{
	size_t errors = findings_count(&doctor->findings, FINDING_ERROR),
	       warnings = findings_count(&doctor->findings, FINDING_WARNING);
	findings_print(out, &doctor->findings);
	fprintf(out, "\n%zu error%s, %zu warning%s. Applications of user %s %s.\n", errors,
	        errors == 1 ? "" : "s", warnings, warnings == 1 ? "" : "s", doctor->user,
	        describe_outcome(doctor, errors));
}

void doctor_print(FILE *out, const struct doctor *doctor)
{
	print_result(out, doctor);
	for (size_t i = 0; i < doctor->further_count; i++) {
		fprintf(out, "\nThe further slot of [client %s]:\n",
		        doctor->config.clients[i].name);
		print_result(out, doctor->further[i]);
	}

	if (geteuid() == 0 && doctor->is_usable)
		fprintf(out, "If the application does not run as root, check as its user: `runuser "
		             "-u USER -- craton doctor`.\n");
}

/* As in the findings' texts, a control character is shown as \xNN. */
static void put_escaped(json_t *object, const char *name, const char *value)
{
	char text[PATH_MAX];
	escape_controls(text, sizeof text, value);
	json_put_text(object, name, text);
}

static void add_exam(json_t *object, const struct member_exam *exam)
{
	json_put_text(object, "name", exam->member.name);
	put_escaped(object, "address", exam->member.address_text);
	json_put_bool(object, "learned", exam->is_learned);
	json_put_bool(object, "reachable", exam->greeting != NULL);
	if (exam->health) {
		const Craton__NodeHealth *health = exam->health;
		put_escaped(object, "version", health->version);
		put_escaped(object, "state",
		            health->is_witness
		                    ? view_name_own_state(node_state_parse(health->state), true)
		                    : health->state);
		if (health->is_witness)
			json_put_bool(object, "witness", true);
		json_put_bool(object, "in_contact", exam->health->in_contact);
		json_put_signed(object, "clock_ahead_ms", exam->clock_ahead_ms);
	}
	if (exam->reach.certificate_seconds)
		json_put_signed(object, "certificate_seconds", exam->reach.certificate_seconds);
	if (exam->round_trip_us)
		json_put_signed(object, "round_trip_us", exam->round_trip_us);
}

static json_t *result_to_json(const struct doctor *doctor)
{
	json_t *document = json_object();
	json_put_bool(document, "ok", !doctor_has_errors(doctor));
	json_put_bool(document, "usable", doctor->is_usable);
	put_escaped(document, "user", doctor->user);
	put_escaped(document, "file", doctor->config.file ? doctor->config.file : "");
	json_t *members = json_put(document, "members", json_array());
	for (size_t i = 0; i < doctor->exam_count; i++)
		add_exam(json_append(members, json_object()), &doctor->exams[i]);
	json_put(document, "findings", findings_to_json(&doctor->findings));
	return document;
}

json_t *doctor_to_json(const struct doctor *doctor)
{
	json_t *document = result_to_json(doctor);
	if (!doctor->further_count)
		return document;

	json_t *clients = json_put(document, "clients", json_array());
	for (size_t i = 0; i < doctor->further_count; i++) {
		json_t *client = json_append(clients, result_to_json(doctor->further[i]));
		json_put_text(client, "name", doctor->config.clients[i].name);
	}
	return document;
}

static enum err load_pin(const struct options *options, struct secret **pin,
                         struct complaint *complaint)
{
	const struct pin_input input = {
		.file = options->pin_file,
		.variable = "CRATON_PIN",
		.question = "User PIN of the slot",
		.form = PIN_FORM_EXACT,
	};
	return pin_input_read(&input, pin, complaint);
}

COMMAND(doctor_run)(const struct options *options, struct complaint *complaint)
{
	struct secret *pin = NULL;
	if ((options->login || options->pin_file) && load_pin(options, &pin, complaint) != ERR_OK)
		return ERR_CONFIG;
	struct doctor *doctor = doctor_examine(options->conf, pin);
	if (doctor && doctor->is_usable && !findings_count(&doctor->findings, FINDING_ERROR))
		doctor_check_labels(doctor, &(struct options){ .conf = options->conf, .pin = pin });
	secret_destroy(pin);
	if (!doctor)
		return complain(complaint, ERR_NO_MEMORY, "out of memory");
	if (options->json)
		json_print(doctor_to_json(doctor));
	else
		doctor_print(stdout, doctor);
	/* without a complaint: the findings say why */
	enum err err = doctor_has_errors(doctor) ? ERR_CONFIG : ERR_OK;
	doctor_destroy(doctor);
	return err;
}
