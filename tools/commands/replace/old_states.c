/* Finds the old states on this host, and compares them with the state that was converted. */
#include "tools/commands/replace/old_states.h"
#include "common/base/state/state_folder.h"
#include "common/base/state/state_next.h"
#include "common/base/text/format.h"
#include "common/base/text/json_result.h"
#include "node/node_secrets.h"
#include "raft/refounding.h"
#include "store/cluster/backup_mark.h"
#include "store/cluster/domain_history.h"
#include "store/transfer/refounding.h"
#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct old_state {
	const char *folder;

	/* The state's domain, or NULL if the state is forked or cannot be read. */
	const struct former_domain *former;

	/* True if the state comes from a replacement that the cluster did not follow. */
	bool is_forked;
};

struct state_search {
	const struct node_config *config;

	/* The history in the node's present state. */
	struct domain_history history;

	/* Receives each state, except those of the present domain or of another cluster. */
	void (*visit)(struct state_search *search, const struct old_state *state);

	/* The number of states that `visit` has printed. */
	size_t count;

	/* If it is not NULL, it receives the path of each state that is warned of, as a line. */
	struct buf *lines;
};

/* ---- Finding */

static void examine_folder(struct state_search *search, const char *folder)
{
	struct domain_history old = { .backup_index = 0 };
	struct complaint ignored;

	if (path_is_absent(path_join(folder, "log.db").text) &&
	    path_is_absent(path_join(folder, "directory.db").text))
		return;

	const struct domain_history *own = &search->history;
	struct old_state state = { .folder = folder };
	if (domain_history_read(folder, &old, &ignored) != ERR_OK) {
		search->visit(search, &state);
	} else if (id_equal(&old.cluster, &own->cluster)) {
		bool is_present = memcmp(old.present, own->present, sizeof old.present) == 0;
		state.former = former_domains_find(&own->formers, old.present);
		state.is_forked = old.formers.count && !state.former && !is_present;
		if (state.former || state.is_forked)
			search->visit(search, &state);
	}

	former_domains_finish(&old.formers);
}

/* Visits the states whose paths consist of the state folder's, `suffix`, and any further text. */
static void search_states(struct state_search *search, const char *suffix)
{
	struct path prefix = path_format("%s%s", path_absolute(search->config->state_folder).text,
	                                 suffix);
	struct path parent = path_parent(prefix.text);
	DIR *listing = opendir(parent.text);
	if (!listing)
		return;

	for (const struct dirent *entry; (entry = readdir(listing));)
		if (text_has_prefix(entry->d_name, strlen(entry->d_name), basename(prefix.text)))
			examine_folder(search, path_join(parent.text, entry->d_name).text);
	closedir(listing);
}

/* Returns false if the cluster has no former domain. */
static bool begin_search(struct state_search *search)
{
	struct complaint ignored;
	return domain_history_read(search->config->state_folder, &search->history, &ignored) ==
	               ERR_OK &&
	       search->history.formers.count;
}

/* ---- Comparing */

/* A log that ends in some term has every committed entry of the earlier terms, and no entry of a
 * later one. So the index decides only within a term. */
bool old_states_is_ahead(const struct last_change *change, const struct former_domain *converted)
{
	bool has_terms = change->era == converted->era && change->term && converted->term;
	if (has_terms && change->term != converted->term)
		return change->term > converted->term;
	return change->index > converted->index;
}

/* A follower can stop before it has applied an acknowledged entry, so the whole log is applied to
 * `copy`. Without a backup mark, every entry counts as a change. */
static enum err replay_state(const char *folder, const struct secret *secret,
                             struct directory *copy, struct last_change *out,
                             struct complaint *complaint)
{
	struct state_ids ids = { 0 };
	struct consensus_past past;
	enum err err = state_folder_ids(folder, state_folder_name_owner(folder).text, &ids,
	                                complaint);
	if (err == ERR_OK)
		err = consensus_replay(folder, ids.owner, secret, &directory_machine, copy, &past,
		                       complaint);
	if (err != ERR_OK)
		return err;

	struct backup_mark mark;
	bool has_mark = directory_backup_mark(copy, &mark) == ERR_OK && mark.first_index;
	out->era = directory_era(copy);
	out->index = has_mark ? mark.change_index : past.index;
	return consensus_read_term(folder, ids.owner, secret, out->index, &out->term, complaint);
}

static enum err read_last_change(const struct node_config *config, const char *folder,
                                 struct last_change *out, struct complaint *complaint)
{
	struct secret *secret = NULL;
	struct directory *copy = NULL;
	char *scratch = NULL;

	enum err err = node_load_cluster_secret(config, &secret, complaint);
	if (err == ERR_OK)
		err = state_next_begin(folder, &scratch, complaint);
	if (err == ERR_OK)
		err = directory_copy(folder, scratch, complaint);
	if (err == ERR_OK)
		err = directory_open(scratch, secret, false, &copy, complaint);
	if (err == ERR_OK)
		err = replay_state(folder, secret, copy, out, complaint);

	directory_close(copy);
	state_next_drop(folder);
	free(scratch);
	secret_destroy(secret);
	return err;
}

enum err old_states_compare(const struct node_config *config, const char *folder,
                            const struct former_domain *converted, bool *is_ahead,
                            struct complaint *complaint)
{
	struct last_change change = { 0 };
	enum err err = read_last_change(config, folder, &change, complaint);
	*is_ahead = err == ERR_OK && old_states_is_ahead(&change, converted);

	/* The original message advises how to repair a node's present state. */
	if (err == ERR_DAMAGED || err == ERR_CONFIG)
		return complain(complaint, err, "it has an earlier cluster secret, or is damaged");
	return err;
}

static void count_warning(struct state_search *search, const char *folder)
{
	search->count++;
	if (search->lines)
		buf_add_format(search->lines, "%s\n", folder);
}

static void warn_of_later_changes(struct state_search *search, const char *folder)
{
	count_warning(search, folder);
	fprintf(stderr,
	        "cratond: warning: %s has changes that `cratond domain replace` did not convert, "
	        "so "
	        "the cluster may lack keys. Keep that folder and all "
	        "domain keys; see \"Going back\" in domain.md\n",
	        folder);
}

/* Such a state may be much older than the cluster's, so the warning does not advise going back. */
static void warn_of_fork(struct state_search *search, const char *folder)
{
	count_warning(search, folder);
	fprintf(stderr,
	        "cratond: warning: %s comes from another run of `cratond domain replace`, so the "
	        "cluster may lack keys. Keep that folder and all domain keys until you have read "
	        "\"The cluster may lack keys\" in domain.md\n",
	        folder);
}

static void compare_state(struct state_search *search, const struct old_state *state)
{
	if (state->is_forked) {
		warn_of_fork(search, state->folder);
		return;
	}

	struct complaint why = { "its directory cannot be read" };
	bool is_ahead = false;
	enum err err = ERR_IO;
	if (state->former)
		err = old_states_compare(search->config, state->folder, state->former, &is_ahead,
		                         &why);
	if (is_ahead)
		warn_of_later_changes(search, state->folder);
	if (err == ERR_OK)
		return;

	count_warning(search, state->folder);
	fprintf(stderr,
	        "cratond: warning: the old state %s cannot be compared with the cluster's: %s. "
	        "Erase it if you miss no keys\n",
	        state->folder, why.text);
}

bool old_states_is_own(const struct node_config *config, const char *folder)
{
	struct path prefix = path_format("%s.old-", path_absolute(config->state_folder).text);
	return text_has_prefix(folder, strlen(folder), prefix.text);
}

size_t old_states_warn(const struct node_config *config, struct buf *lines)
{
	struct state_search search = { .config = config, .visit = compare_state, .lines = lines };
	if (begin_search(&search))
		search_states(&search, ".old-");

	former_domains_finish(&search.history.formers);
	return search.count;
}

/* ---- Listing */

static void show_state(struct state_search *search, const struct old_state *state)
{
	if (!state->former && !state->is_forked)
		return;

	if (!search->count)
		printf("\nA token with the old domain keys still opens these states. Erase them, "
		       "and the old backups that you do not need:\n\n");
	search->count++;
	printf("    %s\n", state->folder);
	json_append(json_result_list("old_states"), json_from_text(state->folder));
}

void old_states_show(const struct node_config *config)
{
	struct state_search search = { .config = config, .visit = show_state };
	if (begin_search(&search)) {
		search_states(&search, "/replaced-");
		search_states(&search, "/retired-");
		search_states(&search, ".old-");
	}
	former_domains_finish(&search.history.formers);
}
