#include "tools/commands/removal/removal.h"
#include "common/base/file.h"
#include "common/base/text/format.h"
#include "common/status/spare.h"
#include "common/status/vitals.h"
#include "store/cluster/members.h"
#include "tools/commands/domain/domain_private.h"
#include "tools/commands/removal/host_states.h"
#include "tools/commands/replace/old_states.h"
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define EXTRACT_LOG_SIZE_MAX (16 << 20)

struct review_task {
	const struct removal *removal;
	struct removal_review *review;

	/* The first thing that raise_doubt holds against the removal, or an empty text. */
	struct path doubt;
};

static void note_unchecked(const struct review_task *task, struct path what)
{
	json_append(task->review->unchecked, json_from_text(what.text));
}

/* The first objection is reported. */
static void raise_objection(const struct review_task *task, struct path text)
{
	if (!*task->review->objection.text)
		complaint_set(&task->review->objection, "%s", text.text);
}

static bool is_retired(const struct removal *removal, const uint8_t *id)
{
	for (size_t i = 0; i < removal->retired->count; i++) {
		const struct domain_entry *entry = &removal->retired->entries[i];
		if (entry->has_id && memcmp(entry->id, id, DOMAIN_ID_SIZE) == 0)
			return true;
	}
	return false;
}

static bool retires_former(const struct removal *removal)
{
	const struct former_domains *formers = &removal->history->formers;
	for (size_t i = 0; i < formers->count; i++)
		if (is_retired(removal, formers->list[i].id))
			return true;
	return false;
}

/* Notes something that could not be checked, and that may need a former domain's keys. Unless the
 * operator has named the domain, the first such doubt is a reason to refuse. */
static void raise_doubt(struct review_task *task, struct path what)
{
	note_unchecked(task, what);
	if (!*task->doubt.text && !task->removal->is_named && retires_former(task->removal))
		task->doubt = what;
}

/* ---- The states on this host */

static void object_to_state(const struct review_task *task, const char *folder, const char *reason)
{
	fprintf(stderr, "cratond: warning: %s %s\n", folder, reason);
	raise_objection(task, path_format("the state %s needs these domain keys. If you do not "
	                                  "need that state, erase it or add --force",
	                                  folder));
}

/* This is no reason to refuse, because the folders of clients and lost+found are closed to the
 * node's user too. */
static void note_unreadable(void *task, const char *path)
{
	note_unchecked(task, path_format("%s, which cannot be read", path));
}

/* The lock keeps the state's node from starting while the comparison writes to the folder. */
static void compare_state(struct review_task *task, const struct host_state *state,
                          const struct former_domain *former)
{
	struct complaint why = { "" };
	bool is_ahead = false;
	int lock = open(path_join(state->folder, "node.lock").text,
	                O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

	if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) != 0)
		object_to_state(task, state->folder, "is in use under the old domain keys");
	else if (old_states_compare(task->removal->config, state->folder, former, &is_ahead,
	                            &why) != ERR_OK)
		raise_doubt(task, path_format("the state %s: %s", state->folder, why.text));
	else if (is_ahead)
		object_to_state(task, state->folder,
		                "has changes that `cratond domain replace` did not convert");

	if (lock >= 0)
		close(lock);
}

/* A state under retired keys is dispensable only if the cluster has all its changes. */
static void judge_state(struct review_task *task, const struct host_state *state,
                        const struct domain_history *found)
{
	const struct removal *removal = task->removal;
	const struct former_domain *former = NULL;
	if (!is_retired(removal, found->present))
		return;

	if (id_equal(&found->cluster, &removal->history->cluster))
		former = former_domains_find(&removal->history->formers, found->present);

	if (!former || removal->config->is_spare)
		object_to_state(task, state->folder, "is sealed under the keys to be removed");
	else if (!old_states_is_own(removal->config, state->folder))
		compare_state(task, state, former);
}

/* For a spare token, the states that were set aside do not count, because the nodes have their own
 * tokens. A node's present state only shows that its domain is still in use. */
static void examine_state(void *context, const struct host_state *state)
{
	struct review_task *task = context;
	struct domain_history found = { .backup_index = 0 };
	struct complaint ignored;
	if (task->removal->config->is_spare && !state->node)
		return;

	if (domain_history_read(state->folder, &found, &ignored) == ERR_OK)
		judge_state(task, state, &found);
	else if (path_exists(path_join(state->folder, "directory.db")))
		raise_doubt(task, path_format("the state %s, which cannot be read", state->folder));
	else
		note_unreadable(context, state->folder);
	former_domains_finish(&found.formers);
}

static void check_host(struct review_task *task)
{
	const struct node_config *config = task->removal->config;
	if (!config->is_spare && old_states_warn(config, NULL))
		raise_objection(task, path_format("an old state on this host may have keys that "
		                                  "only these domain keys open. If you do not need "
		                                  "them, erase that state or add --force"));

	host_visit_states(config, &(struct host_visitor){ examine_state, note_unreadable, task });
}

/* ---- The running cluster */

static void check_member(struct review_task *task, const char *name,
                         const ProtobufCBinaryData *report)
{
	static struct vitals vitals;
	int64_t count = -1;
	if (vitals_unpack(report->data, report->len, &vitals))
		count = vitals.numbers[VITAL_UNCONVERTED_STATES];

	if (count < 0)
		raise_doubt(
			task,
			path_format("the old states on the host of %s, which does not report them",
		                    name));
	if (count <= 0)
		return;

	fprintf(stderr,
	        "cratond: warning: the host of %s has an old state with keys that the cluster may "
	        "lack\n",
	        name);
	raise_objection(task, path_format("an old state on the host of %s may have keys that only "
	                                  "these domain keys open; see `craton status`. If you do "
	                                  "not need them, erase that state or add --force",
	                                  name));
}

static void check_other_hosts(struct review_task *task)
{
	const struct live_cluster *live = &task->review->live;
	if (!live->status) {
		raise_doubt(task,
		            path_format("the states on other hosts, because %s", live->why.text));
		return;
	}
	if (!retires_former(task->removal)) {
		note_unchecked(task, path_format("the states on other hosts"));
		return;
	}

	if (task->removal->config->is_spare)
		check_member(task, live->status->node, &live->status->vitals);
	for (size_t i = 0; i < live->status->n_peers; i++) {
		const Craton__PeerStatus *peer = live->status->peers[i];
		check_member(task, peer->name, &peer->vitals);
		if (!peer->connected && peer->vitals.len)
			raise_doubt(task, path_format("the states on the host of %s since its "
			                              "last report, because it is not connected",
			                              peer->name));
	}
	note_unchecked(task, path_format("the states on hosts that have not joined again"));
}

/* A backup cannot show that the cluster has gone back to an earlier domain since. */
static void check_live_domain(struct review_task *task)
{
	const struct removal *removal = task->removal;
	const struct live_cluster *live = &task->review->live;
	if (!live->status) {
		raise_doubt(task, path_format("whether the cluster still uses the backup's "
		                              "domain, because %s",
		                              live->why.text));
		return;
	}
	if (!is_retired(removal, live->status->domain.data))
		return;

	task->review->is_final = true;
	raise_objection(
		task,
		path_format(
			"the cluster uses domain %.16s now, so this backup is not its latest; "
			"nothing was removed. Run `craton backup save FILE`, and name that file",
			hex_format(live->status->domain.data, DOMAIN_ID_SIZE).text));
}

/* A `cratond join` may just have found an old state on a peer's host, after that peer's last
 * report. */
static void await_reports(const struct review_task *task)
{
	const struct removal *removal = task->removal;
	struct live_cluster *live = &task->review->live;
	if (!live->status || !retires_former(removal))
		return;

	if (!live_cluster_await_reports(removal->config, &removal->history->cluster, live))
		raise_objection(
			task,
			path_format("not every node has reported whether its host has an old state "
		                    "that needs these domain keys; see `craton status`, and repeat "
		                    "the command. If no host has such a state, add --force"));
}

static void check_retirement(struct review_task *task)
{
	bool is_spare = task->removal->config->is_spare;
	if (is_spare)
		check_live_domain(task);
	await_reports(task);
	if (!is_spare || !task->review->live.status)
		check_host(task);
	check_other_hosts(task);

	if (*task->doubt.text)
		raise_objection(
			task,
			path_format(
				"nothing was removed, because this could not be checked: %s. "
				"Repair that, and repeat the command. Or make sure that `craton "
				"status --json` names another domain and no old state, and name "
				"the "
				"domain to remove with --domain ID",
				task->doubt.text));
}

/* ---- The other tokens */

bool removal_has_token(const Craton__Member *member)
{
	return member->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED && !member->is_witness;
}

static bool has_left(const struct live_cluster *live, const Craton__Member *member)
{
	for (size_t i = 0; live->status && i < live->status->n_members; i++)
		if (live->status->members[i]->id == member->id)
			return member_is_removed(live->status->members[i]);
	return false;
}

/* `craton spare create` puts the folders of spare tokens beside each other. */
static bool has_extraction_record(const struct removal *removal, const Craton__SpareToken *spare)
{
	struct path file = path_format("%s/../%s/" EXTRACT_LOG_FILE,
	                               path_parent(removal->config->file).text, spare->name);
	struct path record = path_format("domain_keys=removed token=\"%s\" serial=\"%s\"",
	                                 spare->label, spare->serial);
	struct buf text;
	buf_init(&text, EXTRACT_LOG_SIZE_MAX);

	bool has_record = file_read(file.text, &text) == ERR_OK && text.size &&
	                  memmem(text.data, text.size, record.text, strlen(record.text));
	buf_finish(&text);
	return has_record;
}

static void add_spare(const struct review_task *task, const Craton__SpareToken *spare)
{
	const struct removal *removal = task->removal;
	const struct live_cluster *live = &task->review->live;
	if (strcmp(spare->label, removal->label) == 0 &&
	    strcmp(spare->serial, removal->serial) == 0)
		return;
	if (has_extraction_record(removal, spare))
		return;

	if (live_cluster_uses_domain(live, removal->history->present))
		spare = live_cluster_find_spare(live, spare->label, spare->serial);
	if (!spare)
		return;

	enum spare_standing standing = spare_judge(spare, clock_wall_ms());
	if (standing == SPARE_OLD_DOMAIN)
		return;

	json_append(task->review->holders,
	            json_from_text(path_format("spare %s", spare->name).text));
	if (standing != SPARE_GOOD)
		note_unchecked(task, path_format("that spare %s opens a backup; its check is due",
		                                 spare->name));
}

static void list_holders(const struct review_task *task, const struct token_roster *roster)
{
	const struct node_config *config = task->removal->config;
	for (size_t i = 0; i < roster->member_count; i++) {
		const Craton__Member *member = roster->members[i];
		bool is_own = !config->is_spare && strcmp(member->name, config->name) == 0;
		if (removal_has_token(member) && !is_own && !has_left(&task->review->live, member))
			json_append(task->review->holders,
			            json_from_text(path_format("node %s", member->name).text));
	}

	for (size_t i = 0; i < roster->spare_count; i++)
		add_spare(task, roster->spares[i]);
}

static void find_holders(const struct review_task *task)
{
	const struct live_cluster *live = &task->review->live;
	const Craton__Status *status = live->status;
	bool is_current = live_cluster_uses_domain(live, task->removal->history->present);

	if (!task->removal->retired)
		list_holders(task, &task->removal->recorded);
	else if (is_current)
		list_holders(task, &(struct token_roster){ status->members, status->n_members,
		                                           status->spares, status->n_spares });

	if (!is_current)
		note_unchecked(
			task,
			path_format("which other tokens have this domain today, because %s",
		                    status ? "the cluster names another domain" : live->why.text));
}

/* A replacement of the domain keys leaves the other members on record as removed ones. */
static bool had_further_tokens(const Craton__Status *status)
{
	for (size_t i = 0; i < status->n_members; i++)
		if (member_is_removed(status->members[i]) && !status->members[i]->is_witness)
			return true;
	return status->n_spares > 0;
}

/* The retirement ends the way back, after which all keys would depend on this one token. */
static void require_second_holder(const struct review_task *task)
{
	const struct removal *removal = task->removal;
	const struct live_cluster *live = &task->review->live;
	if (!retires_former(removal) || !live_cluster_uses_domain(live, removal->history->present))
		return;
	if (json_array_size(task->review->holders) || !had_further_tokens(live->status))
		return;

	raise_objection(task, path_format("no other token has the present domain, so nothing was "
	                                  "removed. First let another host join again, or enrol a "
	                                  "spare, with --new-domain. If this token is to stay the "
	                                  "only one, add --force"));
}

/* ---- The review */

void removal_review(const struct removal *removal, struct removal_review *out)
{
	struct review_task task = { .removal = removal, .review = out };
	*out = (struct removal_review){ .holders = json_array(), .unchecked = json_array() };
	fflush(stdout);

	live_cluster_open(removal->config, &removal->history->cluster, &out->live);
	if (removal->retired)
		check_retirement(&task);
	find_holders(&task);
	if (removal->retired)
		require_second_holder(&task);
}

void removal_print_review(const struct removal_review *review, const char *title)
{
	size_t count = json_array_size(review->holders);
	if (title) {
		printf("%s:", title);
		for (size_t i = 0; i < count; i++)
			printf("%s %s", i ? "," : "",
			       json_string_value(json_array_get(review->holders, i)));
		printf("%s.\n", count ? "" : " none");
	}

	for (size_t i = 0; i < json_array_size(review->unchecked); i++)
		printf("Not checked: %s.\n",
		       json_string_value(json_array_get(review->unchecked, i)));

	json_put(json_result(), "other_tokens", json_incref(review->holders));
	json_put(json_result(), "not_checked", json_incref(review->unchecked));
}

void removal_finish_review(struct removal_review *review)
{
	json_decref(review->holders);
	json_decref(review->unchecked);
	live_cluster_close(&review->live);
}
