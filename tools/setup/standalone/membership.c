/* Compares the server's nodes with the cluster's list of members. The list decides, because a node
 * that is down does not learn of its removal. */
#include "common/base/array.h"
#include "common/base/child.h"
#include "common/base/state/state_folder.h"
#include "node/daemon/node_id.h"
#include "tools/admin/request.h"
#include "tools/setup/standalone/standalone_private.h"
#include <string.h>

/* The file in a node's folder with the id of the member that `cratond recover` has removed. A
 * later removal concerns another id, and is the owner's decision. */
#define NOTE_RECOVERY "recovery.id"

/* The cluster's entries with the name of one node. */
struct namesakes {
	/* The entry with the highest id, or NULL. Only that one can be a member. */
	const Craton__Member *latest;

	/* `has_removed` is true if any of the entries is removed. `is_self_removed` is true if the
	 * entry with the node's own id is. */
	bool has_removed, is_self_removed;
};

static bool is_removed(const Craton__Member *member)
{
	return member->stage == CRATON__MEMBER_STAGE__MEMBER_REMOVED;
}

static bool is_self(const struct standalone_node *node, const Craton__Member *member)
{
	return setup_is_member(&node->setup) && member->id == (uint64_t)node->setup.config.id;
}

static struct namesakes find_namesakes(const Craton__MemberListReply *list,
                                       const struct standalone_node *node)
{
	struct namesakes found = { .latest = NULL };

	for (size_t i = 0; i < list->n_members; i++) {
		const Craton__Member *member = list->members[i];
		if (strcmp(member->name, node->setup.name) != 0)
			continue;

		found.has_removed |= is_removed(member);
		found.is_self_removed |= is_removed(member) && is_self(node, member);
		if (!found.latest || member->id > found.latest->id)
			found.latest = member;
	}
	return found;
}

/* The node counts as alone if it has no record of its peers. A recovery removes that record. */
bool standalone_is_alone(const struct standalone_node *node)
{
	return node->is_complete && !node->is_lost &&
	       !path_exists(path_join(node->setup.config.state_folder, "acquaintances"));
}

/* ---- Removed nodes */

struct removal_note {
	const struct standalone *server;
	const struct standalone_node *node;
};

/* Root does not write into a folder that the node's user controls. */
static int write_removal_note(void *context)
{
	const struct removal_note *note = context;
	if (!standalone_become_node_user(note->server))
		return 1;

	node_id_note_removed(&note->node->setup.config, true);
	return 0;
}

/* Stops the node, and notes in its folder that it was removed. The note keeps later runs from
 * starting the node, and makes `join` set its state aside. */
static enum err shut_out_node(struct standalone *server, struct standalone_node *node)
{
	struct removal_note note = { server, node };

	enum err err = standalone_stop_node(server, node);
	if (err == ERR_OK && !node_id_is_removed(&node->setup.config))
		child_run(&(struct child){ .run = write_removal_note, .context = &note });
	return err;
}

static enum err review_node(struct standalone *server, struct standalone_node *node,
                            struct namesakes namesakes, bool is_recovered)
{
	struct setup *setup = &node->setup;
	enum err err = namesakes.is_self_removed ? shut_out_node(server, node) : ERR_OK;
	if (err != ERR_OK || !node->is_complete || !namesakes.latest)
		return err;

	if (!is_removed(namesakes.latest)) {
		node->is_lost |= namesakes.is_self_removed;
		return ERR_OK;
	}

	struct path id = path_format("%llu", (unsigned long long)namesakes.latest->id);
	bool is_noted = strcmp(setup_read_note(setup, NOTE_RECOVERY).text, id.text) == 0;
	if (is_recovered && !is_noted && setup_write_note(setup, NOTE_RECOVERY, id.text) != ERR_OK)
		return complain(&server->complaint, ERR_IO, "%s", setup->complaint.text);

	node->is_complete = node->is_lost = is_recovered || is_noted;
	return ERR_OK;
}

/* Chooses the node to ask for the list of members. Only a node that serves has a current list. A
 * recovered node is preferred, because the recovery has made the others' lists obsolete. */
static struct standalone_node *choose_source(struct standalone *server)
{
	struct standalone_node *chosen = NULL;

	for (size_t i = 0; i < COUNT(server->nodes); i++) {
		struct standalone_node *node = &server->nodes[i];
		if ((!chosen || standalone_is_alone(node)) && standalone_is_serving(node))
			chosen = node;
	}
	return chosen;
}

static enum err fetch_members(struct standalone *server, struct standalone_node *node,
                              Craton__Reply **out)
{
	enum err err = setup_fetch_members(&node->setup, out);
	if (err != ERR_OK)
		server->complaint = node->setup.complaint;
	return err;
}

enum err standalone_review_members(struct standalone *server)
{
	struct standalone_node *source = choose_source(server);
	Craton__Reply *reply = NULL;
	if (!source)
		return ERR_OK;

	bool is_recovered = standalone_is_alone(source);
	enum err err = fetch_members(server, source, &reply);

	for (size_t i = 0; err == ERR_OK && i < COUNT(server->nodes); i++) {
		struct standalone_node *node = &server->nodes[i];
		if (node->setup.config.file)
			err = review_node(server, node, find_namesakes(reply->member_list, node),
			                  is_recovered);
	}

	reply_free(reply);
	return err;
}

/* ---- A name that had a member before */

enum err standalone_find_predecessor(struct standalone *server, struct standalone_node *sponsor,
                                     const struct standalone_node *node, bool *out)
{
	Craton__Reply *reply = NULL;
	enum err err = fetch_members(server, sponsor, &reply);
	if (err != ERR_OK)
		return err;

	const struct namesakes namesakes = find_namesakes(reply->member_list, node);
	*out = namesakes.has_removed;
	if (namesakes.latest && namesakes.latest->stage == CRATON__MEMBER_STAGE__MEMBER_ADMITTED)
		*out = !is_self(node, namesakes.latest);

	reply_free(reply);
	return ERR_OK;
}
