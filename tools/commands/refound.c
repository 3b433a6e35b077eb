#include "tools/commands/refound.h"
#include "common/wire/host_names.h"
#include "common/base/clock.h"
#include "common/base/path.h"
#include "common/base/terminal/prompt.h"
#include "common/base/state/state_next.h"
#include "common/base/text/format.h"
#include "common/base/text/json_result.h"
#include "node/daemon/daemon.h"
#include "node/config/service_user.h"
#include "node/last_run.h"
#include "node/node_secrets.h"
#include "node/tls/tls_files.h"
#include "raft/refounding.h"
#include "store/cluster/certificates.h"
#include "store/cluster/members.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define CLOCKS_APART_MS 60000 /* of two hosts, without a remark */
#define LARGE_SIZE (64 << 20) /* bytes of a directory that are not handled within a second */

enum err refound_begin(struct refound *refound, struct node_config *config,
                       struct so_pin_source *so_pin)
{
	struct complaint *complaint = &refound->complaint;
	*refound = (struct refound){ .config = config, .caller = getuid() };
	enum err err = service_user_become(config, so_pin, complaint);
	umask(0077);
	if (err == ERR_OK)
		err = node_load_cluster_secret(config, &refound->secret, complaint);
	if (err == ERR_OK)
		err = state_folder_lock(config->state_folder, &refound->folder, complaint);
	return err == ERR_OK ? state_next_begin(config->state_folder, &refound->next, complaint)
	                     : err;
}

void refound_say_step(const char *folder, const char *step)
{
	struct stat about;
	if (stat(path_format("%s/directory.db", folder).text, &about) == 0 &&
	    about.st_size >= LARGE_SIZE)
		fprintf(stderr, "%s, %lld MB\n", step, (long long)about.st_size / 1000000);
}

enum err refound_open(struct refound *refound)
{
	refound_say_step(refound->next, "checking the directory");
	return directory_open(refound->next, refound->secret, false, &refound->directory,
	                      &refound->complaint);
}

/* ------------------------------------------------------------------ what the operator sees */

void refound_show(const char *what, const char *format, ...)
{
	va_list arguments;
	va_start(arguments, format);
	printf("%-10s ", what);
	vprintf(format, arguments);
	putchar('\n');
	va_end(arguments);
}

void refound_show_time(const char *what, int64_t wall_ms)
{
	refound_show(what, "%s%s", date_format(wall_ms, "%Y-%m-%d %H:%M:%S UTC", "").text,
	             wall_ms > clock_wall_ms() + CLOCKS_APART_MS
	                     ? ", in the future: a clock was wrong then, or this host's is now"
	                     : "");
}

void refound_show_members(Craton__Member *const *members, size_t count, uint64_t self)
{
	size_t shown = 0;
	for (size_t i = 0; i < count; i++) {
		if (members[i]->id == self || member_is_removed(members[i]))
			continue;
		if (!shown++)
			printf("\nThese nodes are removed from the cluster. They must never start "
			       "again with the state folders they have now:\n\n");
		json_append(json_result_list("removed"), json_from_text(members[i]->name));
		printf("    %-16s id %-4" PRIu64 " %s\n", members[i]->name, members[i]->id,
		       members[i]->address);
	}
	if (shown)
		printf("\nA host of theirs that is to serve again joins as a new node: with an "
		       "empty state folder, by `craton member add` and `cratond join`.\n");
}

void refound_show_revocations(bool ends_logins)
{
	printf("\nAccess lists and PINs return to their state at that entry: a client that lost "
	       "its access since has it again. Repeat such changes.\n");
	if (ends_logins)
		printf("All logins are ended: every application must log in again.\n");
	else
		printf("Logins that were ended since are valid again. --end-logins ends all "
		       "logins; later `craton slot logout` ends those of a slot.\n");
}

enum err refound_confirm(struct refound *refound, const char *question, bool is_yes)
{
	fflush(stdout);
	return is_yes ? ERR_OK : prompt_yes(question, &refound->complaint);
}

/* ------------------------------------------------------------------ the new contents */

static enum err make_log(struct refound *refound, const struct refounding *refounding, uint64_t id,
                         uint64_t term)
{
	const Craton__Member *self = refounding->self;
	struct consensus_node node = { .id = id, .voter = true };
	snprintf(node.name, sizeof node.name, "%s", self->name);
	refound_say_step(refound->next, "making a snapshot of the directory");
	struct complaint why;
	if (host_name_check(self->address, &why) != ERR_OK)
		fprintf(stderr,
		        "cratond: warning: %s. `craton member move %s --address HOST:PORT` "
		        "corrects the address\n",
		        why.text, self->name);

	enum err err = address_parse(&node.address, self->address, &refound->complaint);
	if (err != ERR_OK)
		return err;
	return consensus_refound(refound->next, refound->secret, &node, &directory_machine,
	                         refound->directory, refounding->era, term, &refound->complaint);
}

/* A first run that has ended: whatever the token says of another folder's runs, the next one
 * votes. */
static enum err make_last_run(struct refound *refound)
{
	struct last_run *last_run = NULL;
	enum err err = last_run_open(refound->next, refound->secret, true, &last_run,
	                             &refound->complaint);
	if (err == ERR_OK)
		err = last_run_begin(last_run, NULL, &refound->complaint);
	last_run_end(last_run);
	last_run_close(last_run);
	return err;
}

/* Returns false if the node has no usable certificate, which its start reports. */
static bool read_certificate(const struct node_config *config, struct certificate_summary *out)
{
	struct tls *tls = NULL;
	bool is_read = config->certificate_file &&
	               node_load_tls(config, &tls, &(struct complaint){ "" }) == ERR_OK &&
	               certificate_summarise_own(tls, out);
	tls_destroy(tls);
	return is_read && strcmp(out->identity, path_format("node:%s", config->name).text) == 0;
}

static void warn_if_revoked(struct refound *refound, const Craton__CertificateInfo *certificate)
{
	struct key_forms forms = certificate_get_forms(certificate);
	Craton__Revocation revocation;
	if (certificates_judge(refound->directory, certificate->identity, &forms, &revocation) ==
	            ERR_OK &&
	    revocation != CRATON__REVOCATION__NOT_REVOKED)
		fprintf(stderr,
		        "cratond: warning: the cluster has revoked the certificate of node %s. "
		        "Give the node one with a new key (see \"Expired certificates\" in "
		        "certificates.md), start it, and run `craton certificate record FILE` "
		        "before another node joins\n",
		        refound->config->name);
}

/* If this node gets a new member id, as in a restore, its certificate is accepted even under a
 * revoked name. If it keeps its id, a revocation stays in force. */
static enum err refound_directory(struct refound *refound, struct refounding *refounding,
                                  uint64_t *id)
{
	struct certificate_summary summary;
	Craton__CertificateInfo certificate;
	bool has_certificate = read_certificate(refound->config, &summary);
	if (has_certificate)
		certificate = certificate_summary_message(&summary);

	struct refounding plan = *refounding;
	plan.caller = refound->caller;
	plan.certificate = has_certificate && !plan.self->id ? &certificate : NULL;

	enum err err = directory_refound(refound->directory, &plan, id, &refound->complaint);
	if (err == ERR_OK && has_certificate)
		warn_if_revoked(refound, &certificate);
	return err;
}

enum err refound_build(struct refound *refound, struct refounding *refounding, uint64_t term)
{
	const struct node_config *config = refound->config;
	struct complaint *complaint = &refound->complaint;
	uint64_t id = 0;
	enum err err = refound_directory(refound, refounding, &id);
	if (err == ERR_OK)
		err = make_log(refound, refounding, id, term);
	directory_close(refound->directory);
	refound->directory = NULL;
	if (err == ERR_OK)
		err = make_last_run(refound);
	struct state_owner owner = { id, config->name, refound->secret };
	if (err == ERR_OK)
		err = state_folder_own(refound->next, &owner, complaint);
	refound->id = id;
	json_put_unsigned(json_result(), "id", id);
	json_put_unsigned(json_result(), "era", refounding->era);
	return err;
}

enum err refound_finish(struct refound *refound, struct refounding *refounding, uint64_t term)
{
	const struct node_config *config = refound->config;
	enum err err = refound_build(refound, refounding, term);
	if (err == ERR_OK)
		err = state_next_adopt(config->state_folder, &refound->complaint);
	if (err == ERR_OK)
		printf("\n%s (id %" PRIu64
		       ") is the cluster's only node now and goes on from entry %" PRIu64
		       ". Start its service.\n",
		       config->name, refound->id, refounding->era);
	return err;
}

int refound_end(struct refound *refound, enum err err)
{
	directory_close(refound->directory);
	if (refound->next)
		state_next_drop(refound->config->state_folder);
	free(refound->next);
	state_folder_unlock(refound->folder);
	secret_destroy(refound->secret);
	fflush(stdout);
	return exit_report(err, &refound->complaint);
}
