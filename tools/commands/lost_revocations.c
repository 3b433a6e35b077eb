#include "common/base/path.h"
#include "common/base/text/format.h"
#include "common/base/text/json_result.h"
#include "tools/commands/refound.h"
#include "common/backup/file.h"
#include "node/tls/tls_files.h"
#include "store/cluster/certificates.h"
#include <dirent.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct revocation_search {
	const Craton__BackupHead *head;     /* the head of the backup that is restored */
	Craton__CertificateListReply known; /* its entries, and those that were printed */
	char latest_path[PATH_MAX];         /* the latest other backup; empty: there is none */
	uint64_t latest_index;
	const char *state_name;
};

/* A recovery goes on after a failed read, but must not present a part of a list as the whole. */
static void warn_if_unread(enum err err, const char *source)
{
	if (err != ERR_OK)
		printf("\nThe revocations in %s cannot all be read (%s), so some may be missing "
		       "here. "
		       "Once the node runs, compare `craton certificate list` with your records.\n",
		       source, err_name(err));
}

/* ---- comparing */

static bool has_revocation(const Craton__CertificateListReply *list, const char *identity,
                           const ProtobufCBinaryData *key)
{
	for (size_t i = 0; i < list->n_entries; i++) {
		const Craton__CertificateInfo *entry = list->entries[i];
		if (entry->revoked_ms && entry->key.len == key->len &&
		    (key->len ? memcmp(entry->key.data, key->data, key->len)
		              : strcmp(entry->identity, identity)) == 0)
			return true;
	}
	return false;
}

/* Whether the identity was given a new key after its revocation. */
static bool has_valid_record(const Craton__CertificateListReply *list, const char *identity)
{
	for (size_t i = 0; i < list->n_entries; i++)
		if (list->entries[i] && !list->entries[i]->revoked_ms &&
		    strcmp(list->entries[i]->identity, identity) == 0)
			return true;
	return false;
}

/* Takes the entries of `later`. */
static void show_lost(struct revocation_search *search, Craton__CertificateListReply *later,
                      const char *source)
{
	size_t shown = 0;
	for (size_t i = 0; i < later->n_entries; i++) {
		Craton__CertificateInfo *entry = later->entries[i];
		if (!entry->revoked_ms ||
		    has_revocation(&search->known, entry->identity, &entry->key))
			continue;
		if (!shown++)
			printf("\nThese revocations, found in %s, are undone. Repeat them as soon "
			       "as the node runs:\n\n",
			       source);
		struct path what = path_format("%s%s%s", entry->identity, entry->key.len ? "/" : "",
		                               hex_format(entry->key.data, entry->key.len).text);
		printf("    craton certificate revoke %s\n", what.text);
		json_append(json_result_list("lost_revocations"), json_from_text(what.text));
		if (!entry->key.len && has_valid_record(later, entry->identity))
			printf("    # That also shuts out the certificate that %s got afterwards: "
			       "issue a new one.\n",
			       entry->identity);
		later->entries[i] = NULL;
		/* Without memory, the revocation may be printed a second time. */
		(void)certificates_append(&search->known, entry);
	}
	certificates_release(later);
}

/* ---- later states */

/* A backup begins with its settings. */
static enum err read_backup_entries(struct backup_reader *reader, Craton__CertificateListReply *out)
{
	for (;;) {
		const Craton__BackupRecord *record;
		enum err err = backup_reader_next(reader, &record, &(struct complaint){ "" });
		if (err != ERR_OK || !record ||
		    record->content_case != CRATON__BACKUP_RECORD__CONTENT_SETTING)
			return err;

		const struct bytes value = { record->setting->value.data,
			                     record->setting->value.len };
		Craton__CertificateInfo *entry = certificates_unpack_setting(record->setting->name,
		                                                             &value);
		if (entry && certificates_append(out, entry) != ERR_OK)
			return ERR_NO_MEMORY;
	}
}

static void note_backup(struct revocation_search *search, const char *path, const char *name)
{
	const ProtobufCBinaryData *cluster = &search->head->cluster;
	struct backup_reader *reader = NULL;
	struct complaint ignored;
	struct stat about;
	(void)name;
	if (stat(path, &about) != 0 || !S_ISREG(about.st_mode) ||
	    backup_reader_open(path, &reader, &ignored) != ERR_OK)
		return;
	const Craton__BackupHead *head = backup_reader_head(reader);
	if (head->cluster.len == cluster->len &&
	    memcmp(head->cluster.data, cluster->data, cluster->len) == 0 &&
	    head->index > search->latest_index) {
		search->latest_index = head->index;
		snprintf(search->latest_path, sizeof search->latest_path, "%s", path);
	}
	backup_reader_close(reader);
}

static void show_latest_backup(struct revocation_search *search)
{
	Craton__CertificateListReply later = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	struct backup_reader *reader = NULL;
	struct complaint ignored;
	if (!*search->latest_path)
		return;

	enum err err = backup_reader_open(search->latest_path, &reader, &ignored);
	if (err == ERR_OK)
		err = read_backup_entries(reader, &later);
	backup_reader_close(reader);

	show_lost(search, &later, search->latest_path);
	warn_if_unread(err, search->latest_path);
}

static void show_state_folder(struct revocation_search *search, const char *path, const char *name)
{
	Craton__CertificateListReply later = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	const struct bytes cluster = { search->head->cluster.data, search->head->cluster.len };
	if (strncmp(name, search->state_name, strlen(search->state_name)) != 0)
		return;

	enum err err = certificates_read_folder(path, &cluster, &later);
	show_lost(search, &later, path);
	warn_if_unread(err, path);
}

static void visit_siblings(struct revocation_search *search, const char *of,
                           void (*visit)(struct revocation_search *search, const char *path,
                                         const char *name))
{
	struct path parent = path_parent(of);
	DIR *folder = opendir(parent.text);
	for (const struct dirent *entry; folder && (entry = readdir(folder));)
		visit(search,
		      path_format("%s/%s", strcmp(parent.text, "/") == 0 ? "" : parent.text,
		                  entry->d_name)
		              .text,
		      entry->d_name);
	if (folder)
		closedir(folder);
}

/* ---- the commands */

/* The cluster accepts only recorded certificates under a revoked name. Recording them unasked would
 * also admit the revoked ones. */
static void show_revoked_administrators(const Craton__CertificateListReply *known)
{
	for (size_t i = 0; i < known->n_entries; i++) {
		const Craton__CertificateInfo *entry = known->entries[i];
		if (!entry->revoked_ms || entry->key.len ||
		    strncmp(entry->identity, "admin:", strlen("admin:")) != 0)
			continue;

		printf("The name %s was revoked. A certificate that it has got after that entry is "
		       "refused until root on this node runs `craton certificate record FILE`.\n",
		       entry->identity);
	}
}

static void show_unknown(const Craton__CertificateListReply *known)
{
	size_t kept = 0;
	for (size_t i = 0; i < known->n_entries; i++)
		kept += known->entries[i]->revoked_ms != 0;
	printf("\nEvery certificate that was revoked after that entry is accepted again, and later "
	       "records are lost. Repeat each `craton certificate revoke`\n"
	       "and `craton client remove` since then: the lost nodes logged them as \"revoke "
	       "certificate\". Revoked keys and identities that stay revoked: %zu.\n",
	       kept);
	show_revoked_administrators(known);
}

/* Renewed files are lost with the state folder, and the configured ones may have been revoked
 * since. */
static void warn_if_own_revoked(const struct node_config *config,
                                const Craton__CertificateListReply *list)
{
	struct tls *tls = NULL;
	struct certificate_summary own;
	struct complaint ignored;
	if (node_load_tls(config, &tls, &ignored) == ERR_OK &&
	    certificate_summarise_own(tls, &own) &&
	    certificate_find_revocation(list->entries, list->n_entries, own.identity, &own.forms) !=
	            CRATON__REVOCATION__NOT_REVOKED)
		printf("\nThis node's certificate is revoked in the backup. Before you start the "
		       "node, give it a new one: `cratond certificate request`,\n"
		       "`craton certificate issue`, `cratond certificate install`. Once it runs, "
		       "run `craton certificate record FILE`.\n");
	tls_destroy(tls);
}

void lost_revocations_show_for_backup(int fd, const char *path, const struct node_config *config)
{
	const char *state_folder = config->state_folder;
	struct backup_reader *reader = NULL;
	struct complaint ignored;
	struct path state = path_format("%s", state_folder);
	if (backup_reader_begin(fd, path, &reader, &ignored) != ERR_OK)
		return; /* the restore reads it next, and fails */
	const Craton__BackupHead *head = backup_reader_head(reader);
	struct revocation_search search = { .head = head,
		                            .known = CRATON__CERTIFICATE_LIST_REPLY__INIT,
		                            .latest_index = head->index,
		                            .state_name = basename(state.text) };
	enum err err = read_backup_entries(reader, &search.known);
	show_unknown(&search.known);
	warn_if_unread(err, path);
	warn_if_own_revoked(config, &search.known);
	if (head->cluster.len) {
		visit_siblings(&search, state_folder, show_state_folder);
		visit_siblings(&search, path, note_backup);
		show_latest_backup(&search);
	}
	certificates_release(&search.known);
	backup_reader_close(reader);
}

void lost_revocations_show_for_directory(struct directory *directory)
{
	Craton__CertificateListReply known = CRATON__CERTIFICATE_LIST_REPLY__INIT;
	enum err err = certificates_read(directory, &known);
	show_unknown(&known);
	warn_if_unread(err, "this node's directory");
	certificates_release(&known);
}
