#include "tools/kmip/diagnosis.h"
#include "common/base/path.h"
#include "common/base/text/shell_word.h"
#include "tools/admin/admin.h"
#include <inttypes.h>
#include <stdlib.h>

/* The time in which an election ends, or a node loads a renewed certificate. */
#define SETTLING_MS 3000

/* The library's longest pause between two probes of a member, in [recovery] intervals. */
#define PROBE_INTERVALS_MAX 10

/* The time in which a member's host restarts. */
#define RESTART_MS 300000

/* Like the library, the program keeps the members and the slot of its start, and the last TLS files
 * that it could load. */
static struct client_config library_config;
static struct tls *library_tls;

/* ---- the conclusion */

/* A member that is out of contact may lack the change that admits this server. */
static bool has_current_slots(const struct member_exam *exam)
{
	return exam->slots && !exam->slots->may_be_stale && exam->health &&
	       exam->health->in_contact;
}

static bool is_serving(const struct member_exam *exam)
{
	return has_current_slots(exam) && exam->slot && exam->reach.problem.level != FINDING_ERROR;
}

static bool lacks_slot(const struct member_exam *exam)
{
	return exam->slots && exam->slots_matching != 1;
}

static bool refuses_for_cluster(const struct member_exam *exam)
{
	return exam->is_revoked || (has_current_slots(exam) && lacks_slot(exam));
}

static struct complaint advise_new_files(const struct client_config *config)
{
	struct complaint advice;
	struct path folder = path_parent(path_absolute(config->file).text);
	complaint_set(&advice,
	              "have an administrator repeat its `craton client add` with --force, and run "
	              "`craton client install FILE.tar --replace --folder %s`",
	              shell_word_quote(folder.text).text);
	return advice;
}

static struct complaint explain_refusal(const struct client_config *config,
                                        const struct member_exam *exam)
{
	struct complaint cause;
	char number[24];
	snprintf(number, sizeof number, "%" PRId64, config->slot);
	const char *slot = config->slot_label ? config->slot_label : number;

	if (exam->is_revoked)
		complaint_set(&cause, "this server's certificate for the cluster is revoked; %s",
		              advise_new_files(config).text);
	else if (!lacks_slot(exam))
		complaint_set(&cause, "%s. %s", exam->reach.problem.text,
		              exam->reach.problem.remedy);
	else if (exam->slots_matching)
		complaint_set(
			&cause,
			"several slots have the label %s; write [slot] id into %s, and restart "
			"craton-kmip",
			slot, config->file);
	else
		complaint_set(
			&cause,
			"member %s refuses access to the slot %s: %s is not on its access list, "
			"or the slot does not exist; see `craton slot list`, then run "
			"`craton slot access SLOT --add CLIENT` or `craton slot undelete SLOT`",
			exam->member.name, slot,
			exam->health ? exam->health->client : "this client");
	return cause;
}

/* A member that is down may be the only one that can read an object, so a request then gets more
 * time. */
static struct service_diagnosis conclude_serving(const struct client_config *config,
                                                 const struct member_exam *exams)
{
	struct service_diagnosis diagnosis = {
		.state = SERVICE_CLUSTER_SERVES,
		.patience_ms = SETTLING_MS + PROBE_INTERVALS_MAX * config->recovery_interval_ms,
		.cause = { "all members answer, but the request has failed or timed out; "
		           "see `craton status` and the nodes' logs" },
	};

	for (size_t i = 0; i < config->member_count; i++) {
		bool is_witness = exams[i].health && exams[i].health->is_witness;
		if (is_witness || is_serving(&exams[i]))
			continue;

		diagnosis.state = SERVICE_CLUSTER_SERVES_IN_PART;
		diagnosis.patience_ms += RESTART_MS;
		complaint_set(&diagnosis.cause,
		              "member %s does not serve, and the request fails on the others; "
		              "see `craton status`",
		              exams[i].member.name);
		break;
	}
	return diagnosis;
}

/* A member may refuse for a reason of its own, such as its clock or its certificate. The others can
 * serve without it when they are back, as long as they can form a majority. */
static struct service_diagnosis conclude_from_count(const struct client_config *config,
                                                    const struct member_exam *exams)
{
	struct complaint cause = { "" };
	size_t refusals = 0;
	for (size_t i = 0; i < config->member_count; i++) {
		if (!refusals && (exams[i].reach.is_refused || lacks_slot(&exams[i])))
			cause = explain_refusal(config, &exams[i]);
		refusals += exams[i].reach.is_refused;
	}

	if (2 * refusals > config->member_count)
		return (struct service_diagnosis){ SERVICE_CLUSTER_REFUSES, SETTLING_MS,
			                           .cause = cause };

	struct service_diagnosis diagnosis = { .state = SERVICE_CLUSTER_IS_DOWN };
	if (*cause.text)
		complaint_set(&diagnosis.cause, "the other members are down or out of date, and %s",
		              cause.text);
	return diagnosis;
}

struct service_diagnosis diagnosis_conclude(const struct client_config *config,
                                            const struct member_exam *exams)
{
	for (size_t i = 0; i < config->member_count; i++)
		if (is_serving(&exams[i]))
			return conclude_serving(config, exams);

	for (size_t i = 0; i < config->member_count; i++)
		if (refuses_for_cluster(&exams[i]))
			return (struct service_diagnosis){
				.state = SERVICE_CLUSTER_REFUSES,
				.cause = explain_refusal(config, &exams[i]),
			};

	return conclude_from_count(config, exams);
}

/* ---- the examination */

/* The library may have loaded the files before they expired. */
static void reload_certificates(void)
{
	struct client_config config;
	struct config_warnings warnings = { .count = 0 };
	struct complaint ignored;
	enum err err = client_config_read(library_config.file, &config, &warnings, &ignored);

	struct tls *fresh = NULL;
	struct tls_source source = { config.authority_file, config.certificate_file,
		                     .key_file = config.key_file };
	if (err == ERR_OK && config.authority_file &&
	    tls_create_ignoring_dates(&source, &fresh, &ignored) == ERR_OK) {
		tls_destroy(library_tls);
		library_tls = fresh;
	}
	client_config_release(&config);
}

/* No member accepts an expired certificate, so this refusal is certain even while all are down. */
static enum err check_expiry(struct complaint *cause)
{
	if (!library_tls || !client_config_has_remote(&library_config))
		return ERR_OK;

	reload_certificates();
	if (tls_issuer_seconds_left(library_tls) <= 0)
		return complain(
			cause, ERR_REFUSED,
			"the cluster's authority in %s has expired; if `date` is right here, "
			"see Expired certificates in certificates.md",
			library_config.authority_file);
	if (tls_seconds_left(library_tls) <= 0)
		return complain(cause, ERR_REFUSED,
		                "this server's certificate for the cluster, %s, has expired; "
		                "if `date` is right here, %s",
		                library_config.certificate_file,
		                advise_new_files(&library_config).text);
	return ERR_OK;
}

static struct service_diagnosis diagnose_cluster(void)
{
	struct service_diagnosis diagnosis = { .state = SERVICE_CLUSTER_REFUSES };
	if (check_expiry(&diagnosis.cause) != ERR_OK)
		return diagnosis;

	size_t count = library_config.member_count;
	struct member_exam *exams = calloc(count, sizeof *exams);
	if (!exams)
		return (struct service_diagnosis){ .state = SERVICE_CLUSTER_IS_DOWN };

	for (size_t i = 0; i < count; i++) {
		exams[i].config = &library_config;
		exams[i].member = library_config.members[i];
		exams[i].reach.tls = library_tls;
	}
	admin_run_parallel(exam_run, exams, count, sizeof *exams);
	diagnosis = diagnosis_conclude(&library_config, exams);

	for (size_t i = 0; i < count; i++)
		exam_finish(&exams[i]);
	free(exams);
	return diagnosis;
}

enum err diagnosis_attach(struct service_settings *settings, struct complaint *complaint)
{
	struct config_warnings warnings = { .count = 0 };
	tls_destroy(library_tls);
	library_tls = NULL;
	client_config_release(&library_config);

	enum err err = client_config_read(NULL, &library_config, &warnings, complaint);
	if (err == ERR_OK)
		err = client_config_tls(&library_config, &library_tls, complaint);
	if (err != ERR_OK)
		return err;

	settings->diagnose = diagnose_cluster;
	settings->waits_for_members = library_config.recovery_wait_ms > 0;
	return ERR_OK;
}
