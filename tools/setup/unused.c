/* The proof that a cluster was never used, and the removal of its domain keys. It runs in a worker,
 * as the node's user.
 *
 * The notes of init say that it made the keys, and for which cluster. That cluster's audit trail,
 * whole and with all that the log and the spool hold, says that nothing depends on them. The
 * token's count of runs says that this state is the newest, and that no other node has used the
 * token. */
#include "backend/domain/domain.h"
#include "common/base/array.h"
#include "common/base/file.h"
#include "common/base/state/state_folder.h"
#include "common/base/state/state_next.h"
#include "common/base/text/format.h"
#include "node/last_run.h"
#include "tools/setup/setup_private.h"
#include "node/usage/spool.h"
#include "raft/refounding.h"
#include "store/audit.h"
#include "store/transfer/refounding.h"
#include <stdlib.h>
#include <string.h>

/* The first prefix that fits counts. An action without a row is a use, too. */
static const struct {
	const char *prefix, *use; /* use NULL: the action needs no domain key later */
} actions[] = {
	{ "object.", "has had a key" },
	{ "backup.", "has had a backup" },
	{ "spare.", "has had a spare token" },
	{ "token.", "has exported its domain keys" },
	{ "member.", "has had another member" },
	{ "cluster.re", "was restored or recovered" },
	{ "cluster.", NULL },
	{ "certificate.", NULL },
	{ "slot.", NULL },
	{ "pin.", NULL },
	{ "tls.", NULL },
	{ "node.", NULL },
};

const char *unused_judge_record(const Craton__AuditRecord *record, uint64_t number,
                                const char *node)
{
	size_t i = 0;
	while (i < COUNT(actions) &&
	       strncmp(record->action, actions[i].prefix, strlen(actions[i].prefix)) != 0)
		i++;
	bool is_about_self = strncmp(record->action, "member.", 7) == 0 &&
	                     strcmp(record->label, node) == 0;
	const char *use = is_about_self        ? NULL
	                  : i < COUNT(actions) ? actions[i].use
	                                       : "has been used";
	return use || record->number == number ? use : "has lost a part of its audit trail";
}

static enum err check_trail(struct directory *directory, const char *node, struct complaint *why)
{
	struct audit_query query = { .chain = CRATON__AUDIT_CHAIN__AUDIT_CHANGES };
	const char *use = NULL;
	for (bool has_more = true; has_more && !use;) {
		Craton__AuditPage *page = NULL;
		if (directory_audit_query(directory, &query, &page) != ERR_OK)
			return complain(why, ERR_REFUSED, "its audit trail cannot be read");
		for (size_t i = 0; i < page->n_records && !use; i++)
			use = unused_judge_record(page->records[i], ++query.after, node);
		has_more = page->more;
		craton__audit_page__free_unpacked(page, NULL);
	}
	return use || !query.after ? complain(why, ERR_REFUSED, "its cluster %s",
	                                      use ? use : "has no audit trail")
	                           : ERR_OK;
}

static enum err check_cluster(const struct setup *setup, struct directory *directory,
                              struct complaint *why)
{
	struct id cluster;
	if (!directory_cluster_id(directory, &cluster) ||
	    strcmp(hex_format(cluster.bytes, ID_SIZE).text,
	           setup_read_note(setup, NOTE_CLUSTER).text) != 0)
		return complain(why, ERR_REFUSED,
		                "its state is not that of the cluster that `cratond init` has "
		                "founded here");
	return check_trail(directory, setup->name, why);
}

/* Works on a copy of the directory, because the log may be ahead of it. */
static enum err check_state(const struct setup *setup, struct complaint *why)
{
	const struct node_config *config = &setup->config;
	struct directory *directory = NULL;
	struct consensus_past past;
	char *next = NULL, *waiting = NULL;
	enum err err = state_next_begin(config->state_folder, &next, why);
	if (err == ERR_OK)
		err = directory_copy(config->state_folder, next, why);
	if (err == ERR_OK)
		err = directory_open(next, config->cluster_secret, false, &directory, why);
	if (err == ERR_OK)
		err = consensus_replay(config->state_folder, (uint64_t)config->id,
		                       config->cluster_secret, &directory_machine, directory, &past,
		                       why);
	err = err == ERR_OK ? check_cluster(setup, directory, why)
	                    : complain(why, ERR_REFUSED, "its state is damaged (%.*s)",
	                               (int)strcspn(why->text, ";"), why->text);
	if (err == ERR_OK && spool_find_first(config->state_folder, &waiting) != ERR_NOT_FOUND)
		err = complain(why, ERR_REFUSED,
		               "records wait for its audit trail, such as that of an export of the "
		               "domain keys");
	directory_close(directory);
	state_next_drop(config->state_folder);
	free(next);
	free(waiting);
	return err;
}

static enum err check_runs(const struct node_config *config, struct token *token,
                           struct complaint *why)
{
	struct last_run *last_run = NULL;
	struct run_count count;
	enum err err = run_count_read(token, &count, why);
	if (err == ERR_OK)
		err = last_run_open(config->state_folder, config->cluster_secret, false, &last_run,
		                    why);
	if (err != ERR_OK)
		return err;
	const struct run_count own = last_run_count(last_run);
	if (!id_equal(&own.folder, &count.folder))
		err = complain(why, ERR_REFUSED, "its token has not last served with this state");
	else if ((err = last_run_begin(last_run, &count, why)) == ERR_OK &&
	         last_run_has_forgotten(last_run))
		err = complain(why, ERR_REFUSED, "its state may be an old copy");
	last_run_end(last_run);
	last_run_close(last_run);
	return err;
}

/* `is_resumed`: an earlier run has begun to remove the keys. *is_whole: none is gone. */
static enum err check_token(const struct setup *setup, const struct token_config *config,
                            bool is_resumed, bool *is_whole, struct complaint *why)
{
	struct token *token = NULL;
	struct domain *domain = NULL;
	enum err err = token_open(config, &token, why);
	if (err != ERR_OK)
		return err;
	err = domain_open(token, &domain, why);
	*is_whole = err == ERR_OK;
	if (err == ERR_NOT_FOUND || err == ERR_CONFIG)
		err = is_resumed
		              ? ERR_OK
		              : complain(why, ERR_REFUSED,
		                         "its token lacks the keys that `cratond init` has made");
	if (*is_whole && strcmp(hex_format(domain_id(domain), DOMAIN_ID_SIZE).text,
	                        setup_read_note(setup, NOTE_DOMAIN).text) != 0)
		err = complain(why, ERR_REFUSED,
		               "its token has other domain keys than `cratond init` has made");
	if (err == ERR_OK)
		err = check_runs(&setup->config, token, why);
	if (err == ERR_OK && !setup->is_softhsm)
		err = cluster_record_write(token, &(struct id){ { 0 } }, why);
	domain_close(domain);
	token_close(token);
	return err;
}

static enum err discard_keys(const struct setup *setup, const struct token_config *token,
                             struct complaint *why)
{
	struct path marker = path_format("%s/discard.unfinished", setup->config.state_folder);
	bool is_whole = false;
	enum err err = check_token(setup, token, path_exists(marker), &is_whole, why);
	if (err != ERR_OK || setup->is_softhsm)
		return err;
	if (file_write(marker.text, "", 0, 0600) != ERR_OK)
		return complain(why, ERR_IO, "%s: cannot be written", marker.text);
	return is_whole ? domain_discard(token, why) : domain_discard_incomplete(token, false, why);
}

enum err unused_discard_domain(const struct setup *setup, const struct token_config *token,
                               struct complaint *why)
{
	struct state_folder *folder = NULL;
	if (!*setup_read_note(setup, NOTE_DOMAIN).text)
		return complain(why, ERR_REFUSED,
		                "nothing shows that `cratond init` on this host has made them");
	if (!state_folder_is_claimed(setup->config.state_folder) || !setup->config.cluster_secret)
		return complain(why, ERR_REFUSED, "its state or its cluster secret is missing");
	enum err err = state_folder_lock(setup->config.state_folder, &folder, why);
	if (err == ERR_OK)
		err = check_state(setup, why);
	if (err == ERR_OK)
		err = discard_keys(setup, token, why);
	state_folder_unlock(folder);
	return err;
}
