#include "node/monitor/findings.h"
#include "node/backup/backups.h"
#include "node/admin/certificate.h"
#include "wire/call_note.h"
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define DAY_S INT64_C(86400)
#define BACKUP_AGE_S_MAX (8 * DAY_S)
#define LAG_MAX 1000                /* entries */
#define DISK_FREE_MIN (512ll << 20) /* bytes, beyond twice the directory: a snapshot and a backup each copy it */
#define FAILED_RECENTLY_S 300

struct judging {
	const struct overview *overview;
	finding_visitor *visit;
	void *context;
	const char *name; /* of the member that is judged; it takes the place of NODE in a remedy */
};

__attribute__((format(printf, 5, 6))) static void add_finding(const struct judging *judging, enum severity severity, const char *code, const char *remedy,
                                                              const char *format, ...)
{
	struct cluster_finding finding = { .severity = severity, .code = code };
	const char *mark = strstr(remedy, "NODE");
	va_list args;
	va_start(args, format);
	vsnprintf(finding.what, sizeof finding.what, format, args);
	va_end(args);
	if (mark)
		snprintf(finding.remedy, sizeof finding.remedy, "%.*s%s%s", (int)(mark - remedy), remedy, judging->name, mark + strlen("NODE"));
	else
		snprintf(finding.remedy, sizeof finding.remedy, "%s", remedy);
	judging->visit(judging->context, &finding);
}

static bool has_majority(const struct overview_member *member)
{
	return member->vitals.numbers[VITAL_HAS_MAJORITY];
}

/* ---- one member */

static void judge_state(const struct judging *judging, const struct vitals *vitals)
{
	static const struct {
		const char *code, *what, *remedy;
	} states[] = {
		[NODE_STARTING] = { "member_starting", "is starting", "It serves once its token is open. If this lasts, see `journalctl -u cratond@NODE`." },
		[NODE_STOPPING] = { "member_stopping", "is stopping", "Start it again with `systemctl start cratond@NODE`." },
		[NODE_TOKEN_OUT] = { "token_out", "cannot use its token",
		                     "Check the HSM and the connection to it; the node retries by itself. See `journalctl -u cratond@NODE`." },
		[NODE_TOKEN_HANGS] = { "token_hangs", "gets no answer from its token",
		                       "Check the HSM and the connection to it. The node restarts itself after `[token] restart_after`." },
		[NODE_NEEDS_ENROLMENT] = { "needs_enrolment", "has no token with the cluster's keys",
		                           "Check `[token] uri` and the PIN. If the token was wiped or replaced, stop the node, run "
		                           "`cratond -c FILE domain enroll` on its host, and then `craton member admit NODE`." },
	};
	int64_t state = vitals->numbers[VITAL_STATE];
	const char *why = vitals->texts[VITAL_TOKEN_TROUBLE];
	if (state != NODE_SERVING)
		add_finding(judging, SEVERITY_WARNING, states[state].code, states[state].remedy, "Node %s %s%s%s", judging->name, states[state].what,
		            *why ? ": " : "", why);
}

static void judge_certificate(const struct judging *judging, int64_t left_s, const char *which, const char *remedy)
{
	int64_t days = left_s / DAY_S + 1;
	if (left_s < 0)
		add_finding(judging, SEVERITY_CRITICAL, "certificate_expired", remedy, "The %s of node %s has expired: new TLS connections fail", which,
		            judging->name);
	else if (left_s < CERTIFICATE_SOON_S)
		add_finding(judging, SEVERITY_WARNING, "certificate_expiring", remedy, "The %s of node %s expires within %" PRId64 " day%s", which,
		            judging->name, days, days == 1 ? "" : "s");
}

static void judge_resources(const struct judging *judging, const int64_t numbers[VITAL_COUNT])
{
	judge_certificate(judging, numbers[VITAL_CERTIFICATE_S], "certificate", "Replace the file `[tls] certificate`, then `systemctl reload cratond@NODE`.");
	judge_certificate(judging, numbers[VITAL_AUTHORITY_S], "authority certificate",
	                  "Add a new authority to `[tls] authority` on every host, reload the nodes, then renew all certificates.");
	if (numbers[VITAL_DISK_SIZE] && numbers[VITAL_DISK_FREE] < DISK_FREE_MIN + 2 * (int64_t)judging->overview->directory_size)
		add_finding(judging, SEVERITY_WARNING, "disk_low", "Free space on the file system of `[node] state`. A node with a full disk takes no changes.",
		            "Node %s has %" PRId64 " MiB of disk space left", judging->name, numbers[VITAL_DISK_FREE] / (1 << 20));
	if (numbers[VITAL_CONNECTIONS] >= numbers[VITAL_CONNECTIONS_MAX] - numbers[VITAL_CONNECTIONS_MAX] / 10)
		add_finding(judging, SEVERITY_WARNING, "connections_high", "Raise `[limits] connections`, then `systemctl restart cratond@NODE`.",
		            "Node %s has %" PRId64 " of at most %" PRId64 " connections open", judging->name, numbers[VITAL_CONNECTIONS],
		            numbers[VITAL_CONNECTIONS_MAX]);
}

static void judge_vitals(const struct judging *judging, const struct overview_member *member)
{
	const int64_t *numbers = member->vitals.numbers;
	judge_state(judging, &member->vitals);
	if (!member->is_suspended && !has_majority(member) && has_majority(&judging->overview->members[0]))
		add_finding(judging, SEVERITY_WARNING, "member_isolated", "Check that it reaches the leader's `[raft] listen` address, and that its disk works.",
		            "Node %s is out of contact with the leader", judging->name);
	if (numbers[VITAL_ABSTAINS])
		add_finding(judging, SEVERITY_WARNING, "member_abstains", "Keep a majority of the other nodes running. It then votes again by itself.",
		            "Node %s does not vote yet: its state folder is not the one it last ran with", judging->name);
	if (numbers[VITAL_FAILED_AGO_S] >= 0 && numbers[VITAL_FAILED_AGO_S] < FAILED_RECENTLY_S)
		add_finding(judging, SEVERITY_WARNING, "requests_failing",
		            "Its metric `craton_request_errors_total` has the return codes, and `journalctl -t craton` on the application's host the reasons.",
		            "Node %s answered an application with a token or device error in the last five minutes", judging->name);
	judge_resources(judging, numbers);
}

static void judge_writes(const struct judging *judging, const struct overview_member *member)
{
	const char *why = member == &judging->overview->members[0] ? judging->overview->write_failure.text : "";
	if (member->is_suspended)
		add_finding(judging, SEVERITY_WARNING, "disk_write_failed",
		            "Free space on the file system of `[node] state`, or repair the disk. The node resumes by itself. See `journalctl -u cratond@NODE`.",
		            "Node %s cannot write to its disk, and does not count towards the majority%s%s", judging->name, *why ? ": " : "", why);
}

static void judge_member(const struct judging *judging, const struct overview_member *member)
{
	if (!member->is_reachable) {
		add_finding(judging, SEVERITY_WARNING, "member_unreachable",
		            "On its host, run `systemctl status cratond@NODE`. If it runs, check the network, the clocks and the certificates.",
		            "Node %s is unreachable", judging->name);
		return;
	}
	judge_writes(judging, member);
	if (member->has_vitals)
		judge_vitals(judging, member);
	else if (judging->overview->level >= VITALS_LEVEL)
		add_finding(judging, SEVERITY_WARNING, "member_silent", "It may be starting. If this lasts, see `journalctl -u cratond@NODE` and check its disk.",
		            "Node %s is connected, but does not report its state", judging->name);
	if (member->lag > LAG_MAX)
		add_finding(judging, SEVERITY_WARNING, "member_behind", "It catches up by itself. If the lag grows, check its disk and its network.",
		            "Node %s is %" PRId64 " log entries behind", judging->name, member->lag);
	if (member->duty == CRATON__DUTY__DUTY_DRAINING)
		add_finding(judging, SEVERITY_NOTE, "member_draining", "`craton member set NODE active` gives it requests again.", "Node %s is draining",
		            judging->name);
}

/* ---- the cluster */

static void judge_majority(const struct judging *judging)
{
	const struct overview *overview = judging->overview;
	size_t voters = 0, reached = 0, suspended = 0;
	for (size_t i = 0; i < overview->member_count; i++) {
		voters += overview->members[i].node.voter;
		suspended += overview->members[i].is_suspended;
		reached += overview->members[i].node.voter && overview->members[i].is_reachable;
	}
	if (!overview->consensus.self.id)
		add_finding(judging, SEVERITY_CRITICAL, "not_a_member", "Run `craton member add NODE --address HOST:PORT`, and wait for it to finish.",
		            "Node %s is not a member of a cluster yet", judging->name);
	else if (!has_majority(&overview->members[0]) && suspended)
		add_finding(judging, SEVERITY_CRITICAL, "no_majority", "Free space on the nodes listed here, or repair their disks.",
		            "Node %s has no majority: %zu of %zu nodes cannot write to disk", judging->name, suspended, overview->member_count);
	else if (!has_majority(&overview->members[0]))
		add_finding(judging, SEVERITY_CRITICAL, "no_majority",
		            "Start the missing nodes, or repair the network between them. If they are lost for good, see `cratond recover` in cratond(8).",
		            "Node %s has no majority: it reaches %zu of %zu voters. %s", judging->name, reached, voters,
		            overview->serves_minority ? "Existing keys work, but none can be created, changed or destroyed" : "It refuses to use keys");
}

static void judge_service(const struct judging *judging)
{
	for (size_t i = 0; i < judging->overview->member_count; i++) {
		const struct overview_member *member = &judging->overview->members[i];
		if (member->is_reachable && (!member->has_vitals || member->vitals.numbers[VITAL_STATE] == NODE_SERVING))
			return;
	}
	add_finding(judging, SEVERITY_CRITICAL, "no_member_serves", "Bring back any one of the nodes listed here.", "No reachable node serves applications");
}

static const Craton__KeyTrouble *find_disagreement(const Craton__MemberToken *token)
{
	for (size_t i = 0; i < token->n_troubles; i++)
		if (token->troubles[i]->needs_attention)
			return token->troubles[i];
	return NULL;
}

size_t findings_count_odd_tokens(const struct overview *overview)
{
	size_t count = 0;
	for (size_t i = 0; i < overview->tokens->n_tokens; i++)
		count += find_disagreement(overview->tokens->tokens[i]) != NULL;
	return count;
}

static void judge_tokens(const struct judging *judging)
{
	const Craton__Status *status = judging->overview->tokens;
	for (size_t i = 0; i < status->n_tokens; i++) {
		const Craton__KeyTrouble *trouble = find_disagreement(status->tokens[i]);
		if (trouble)
			add_finding(judging, SEVERITY_WARNING, "tokens_disagree", "`craton status` lists the key types.", "Node %s makes no keys of some types: %s",
			            status->tokens[i]->node, trouble->why);
	}
}

/* Calls that a member leaves to others are no finding. */
static void judge_calls(const struct judging *judging)
{
	static const struct {
		const char *code;
		enum severity severity;
	} kinds[] = {
		[CRATON__CALL_NOTE_KIND__CALLS_DISPUTED] = { "calls_disputed", SEVERITY_WARNING },
		[CRATON__CALL_NOTE_KIND__CALLS_UNSERVED] = { "calls_unserved", SEVERITY_WARNING },
		[CRATON__CALL_NOTE_KIND__CALLS_UNDECIDED] = { "calls_undecided", SEVERITY_NOTE },
		[CRATON__CALL_NOTE_KIND__CALLS_SOLE] = { "calls_on_one_member", SEVERITY_NOTE },
	};
	const Craton__Status *status = judging->overview->tokens;
	for (size_t i = 0; i < status->n_call_notes; i++) {
		const Craton__CallNote *note = status->call_notes[i];
		if ((size_t)note->kind < sizeof kinds / sizeof *kinds && kinds[note->kind].code)
			add_finding(judging, kinds[note->kind].severity, kinds[note->kind].code, "`craton status --json` lists the calls.", "%s %s %s",
			            note->n_nodes ? "Node" : "The", note->n_nodes ? note->nodes[0] : "cluster", call_note_describe(note).text);
	}
}

static void judge_backup(const struct judging *judging)
{
	static const char remedy[] = "Run `craton backup save FILE`, or enable `craton-backup.timer`.";
	const struct overview *overview = judging->overview;
	int64_t age_s = overview->wall_ms / 1000 - overview->backup_ms / 1000;
	if (overview->level < BACKUP_LEVEL || !overview->objects)
		return;
	if (!overview->backup_ms)
		add_finding(judging, SEVERITY_NOTE, "backup_missing", remedy, "No backup was taken yet");
	else if (age_s > BACKUP_AGE_S_MAX)
		add_finding(judging, SEVERITY_WARNING, "backup_old", remedy, "The last backup is %" PRId64 " days old", age_s / DAY_S);
}

static void judge_clones(const struct judging *judging)
{
	const struct consensus_status *consensus = &judging->overview->consensus;
	char address[ADDRESS_TEXT_SIZE];
	for (size_t i = 0; i < consensus->peer_count; i++) {
		if (!consensus->peers[i].clone.seen_ms)
			continue;
		address_text(&consensus->peers[i].clone.address, address);
		add_finding(judging, SEVERITY_WARNING, "member_cloned", "Stop the clone and empty its state folder. Its host can join under a name of its own.",
		            "A clone of node %s, listening at %s, was refused in the last five minutes", consensus->peers[i].node.name, address);
	}
}

static void judge_space(const struct judging *judging)
{
	const struct space_disk *least = &judging->overview->least_space;
	uint64_t used = judging->overview->directory_used;
	if (*least->name && used >= least->directory_max - least->directory_max / 5)
		add_finding(judging, SEVERITY_WARNING, "directory_nearly_full", "Destroy objects, or give that node more space. `craton slot set` limits a slot.",
		            "The directory holds %" PRIu64 " KiB, and the disk of node %s allows %" PRIu64 " KiB: at that size new objects are refused", used >> 10,
		            least->name, least->directory_max >> 10);
}

void findings_visit(const struct overview *overview, finding_visitor *visit, void *context)
{
	struct judging judging = { overview, visit, context, overview->members[0].node.name };
	judge_majority(&judging);
	judge_service(&judging);
	judge_tokens(&judging);
	judge_calls(&judging);
	judge_clones(&judging);
	judge_space(&judging);
	judge_backup(&judging);
	if (overview->accepts_old_tickets)
		add_finding(&judging, SEVERITY_NOTE, "old_tickets", "After the upgrade, run `craton cluster end-old-logins`.",
		            "The cluster accepts login tickets of release 0.1.0, which can be forged with the cluster secret");
	if (overview->level < VITALS_LEVEL)
		add_finding(&judging, SEVERITY_NOTE, "upgrade_unfinished", "Upgrade all nodes, then run `craton cluster upgrade`. Until then use `craton status`.",
		            "The cluster still uses the formats of 0.1.0, in which nodes do not report their state to each other");
	for (size_t i = 0; i < overview->member_count; i++) {
		judging.name = overview->members[i].node.name;
		judge_member(&judging, &overview->members[i]);
	}
}
