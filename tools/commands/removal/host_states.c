#include "tools/commands/removal/host_states.h"
#include "common/base/array.h"
#include "common/base/path.h"
#include <dirent.h>
#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct file_identity {
	dev_t device;
	ino_t inode;
};

struct host_search {
	const struct host_visitor *visitor;

	/* The files and folders that were visited, because several paths may lead to one. */
	struct file_identity *seen;
	size_t seen_count;

	/* The folders that contain the nodes' state folders. */
	struct path *parents;
	size_t parent_count;
};

/* A folder that this user may not search counts, unless it is the file system's own. */
static bool may_have_settings(const char *folder)
{
	struct stat status;
	if (stat(path_join(folder, "cratond.conf").text, &status) == 0)
		return S_ISREG(status.st_mode);
	return errno == EACCES && !strstr(folder, "/lost+found/");
}

enum err host_visit_settings(const struct node_config *own,
                             enum err (*visit)(void *context, const char *file), void *context)
{
	struct path folder = path_parent(own->file);
	glob_t found = { 0 };
	enum err err = ERR_OK;

	glob("/etc/craton/*/", 0, NULL, &found);
	glob(path_join(folder.text, "../*/").text, GLOB_APPEND, NULL, &found);
	for (size_t i = 0; err == ERR_OK && i < found.gl_pathc; i++)
		if (may_have_settings(found.gl_pathv[i]))
			err = visit(context, path_join(found.gl_pathv[i], "cratond.conf").text);

	globfree(&found);
	return err;
}

static void report_unreadable(const struct host_search *search, const char *path)
{
	search->visitor->visit_unreadable(search->visitor->context, path);
}

/* Returns false if the file was visited before, or is missing. */
static bool begin_visit(struct host_search *search, const char *path)
{
	struct stat status;
	if (stat(path, &status) != 0) {
		if (errno != ENOENT)
			report_unreadable(search, path);
		return false;
	}

	for (size_t i = 0; i < search->seen_count; i++)
		if (search->seen[i].device == status.st_dev &&
		    search->seen[i].inode == status.st_ino)
			return false;

	const struct file_identity identity = { status.st_dev, status.st_ino };
	if (ARRAY_APPEND(search->seen, search->seen_count, identity))
		return true;

	report_unreadable(search, path);
	return false;
}

/* A folder that may not be searched counts as a state. */
static bool may_hold_state(const char *folder)
{
	struct stat status;
	return stat(folder, &status) == 0 && S_ISDIR(status.st_mode) &&
	       !(path_is_absent(path_join(folder, "log.db").text) &&
	         path_is_absent(path_join(folder, "directory.db").text));
}

static void visit_folder(struct host_search *search, const char *folder, const char *node)
{
	if (may_hold_state(folder) && begin_visit(search, folder))
		search->visitor->visit_state(search->visitor->context,
		                             &(struct host_state){ folder, node });
}

static void note_parent(struct host_search *search, const struct node_config *node)
{
	struct path parent = path_parent(path_absolute(node->state_folder).text);
	if (begin_visit(search, parent.text) &&
	    !ARRAY_APPEND(search->parents, search->parent_count, parent))
		report_unreadable(search, parent.text);
}

static void visit_node(struct host_search *search, const struct node_config *node)
{
	note_parent(search, node);
	visit_folder(search, node->state_folder, node->name);

	/* This folder becomes the node's state at its next start (common/base/state/state_next.h).
	 */
	visit_folder(search, path_join(node->state_folder, "adopted").text, node->name);
}

static enum err visit_settings(void *context, const char *file)
{
	struct host_search *search = context;
	struct node_config node;
	struct complaint ignored;
	if (!begin_visit(search, file))
		return ERR_OK;

	if (node_config_reread(file, &node, &ignored) == ERR_OK) {
		visit_node(search, &node);
		node_config_release(&node);
	} else if (node_config_load_token(file, &node, &ignored) == ERR_OK) {
		node_config_release(&node);
	} else {
		report_unreadable(search, file);
	}
	return ERR_OK;
}

static void visit_children(struct host_search *search, const char *parent)
{
	DIR *listing = opendir(parent);
	if (!listing) {
		report_unreadable(search, parent);
		return;
	}

	for (const struct dirent *entry; (entry = readdir(listing));)
		if (entry->d_name[0] != '.')
			visit_folder(search, path_join(parent, entry->d_name).text, NULL);
	closedir(listing);
}

void host_visit_states(const struct node_config *own, const struct host_visitor *visitor)
{
	struct host_search search = { .visitor = visitor };
	begin_visit(&search, own->file);
	if (!own->is_spare) {
		begin_visit(&search, own->state_folder);
		note_parent(&search, own);
	}

	/* The visitor reports what it cannot read, and never fails. */
	(void)host_visit_settings(own, visit_settings, &search);
	for (size_t i = 0; i < search.parent_count; i++)
		visit_children(&search, search.parents[i].text);

	free(search.seen);
	free(search.parents);
}
