/* The backup is read twice: whole, with all that tells a genuine one from a forged one, before the
 * operator is asked; then into the new directory. */
#include "backend/token/records.h"
#include "common/base/array.h"
#include "common/base/escape.h"
#include "common/base/terminal/progress.h"
#include "common/base/text/format.h"
#include "common/base/text/shell_word.h"
#include "tools/commands/backup_check.h"
#include "tools/commands/commands_private.h"
#include "node/config/config_private.h"
#include "tools/commands/refound.h"
#include "node/node_secrets.h"
#include "node/usage/spool.h"
#include "store/transfer/transfer.h"
#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SHOWN_SIZE 256 /* bytes of a text out of the backup */
#define KEPT_FOLDERS TLS_FILES_FOLDER " and " SPOOL_FOLDER

struct restoration {
	struct refound refound;
	const struct restore_options *options;
	int fd; /* of the backup: opened before the process goes on as another user */
	struct backup_reader *reader;
	uint64_t slots;            /* without removed ones */
	uint8_t hash[SHA256_SIZE]; /* of the backup that was shown */
	uint64_t token_era;        /* the highest in which the token has served */
	bool is_of_earlier_domain;
	struct secret *pin;
	char address[ADDRESS_TEXT_SIZE]; /* of this node */
};

/* ------------------------------------------------------------------ the host */

/* What commands that made no node's state leave, and what a file system has on a disk of its
 * own. */
static bool is_harmless(const char *name)
{
	static const char *const names[] = {
		".",          "..",         "node.lock",      "next",      "cratond.log",
		"background", "lost+found", TLS_FILES_FOLDER, SPOOL_FOLDER
	};
	size_t i = 0;
	while (i < COUNT(names) && strcmp(name, names[i]) != 0)
		i++;
	return i < COUNT(names);
}

static enum err check_empty(struct restoration *restoration)
{
	const struct node_config *config = restoration->refound.config;
	char found[SHOWN_SIZE] = "";
	DIR *folder = opendir(config->state_folder);
	for (struct dirent *entry; folder && !*found && (entry = readdir(folder));)
		if (!is_harmless(entry->d_name))
			escape_controls(found, sizeof found, entry->d_name);
	if (folder)
		closedir(folder);
	if (!*found)
		return ERR_OK;
	return complain(
		&restoration->refound.complaint, ERR_CONFIG,
		"%s is not empty, it holds %s; move its contents away, all but " KEPT_FOLDERS
		", or name another folder in [node] state",
		config->state_folder, found);
}

/* A start that is the node's first ends for any mistake in the settings, so it is found before
 * there is something to start. */
static enum err check_host(struct restoration *restoration)
{
	const struct node_config *config = restoration->refound.config;
	struct complaint *complaint = &restoration->refound.complaint;
	if (state_folder_is_claimed(config->state_folder))
		return complain(
			complaint, ERR_CONFIG,
			"%s holds a node's state. If an earlier run of this command made it, it is "
			"complete: start the node's service. If "
			"that node is the last one left of its cluster, run: cratond -c %s "
			"recover. Otherwise move the folder's contents away, all but " KEPT_FOLDERS
			", or name another "
			"folder in [node] state",
			config->state_folder, shell_word_quote(config->file).text);
	enum err err = check_empty(restoration);
	if (err == ERR_OK)
		err = node_config_try(config, complaint);
	return err == ERR_OK ? config_find_address(config, restoration->options->address,
	                                           restoration->address, complaint)
	                     : err;
}

/* ------------------------------------------------------------------ the token */

/* What is wrong with it, and what comes before it can be enrolled. */
static enum err complain_of_token(struct restoration *restoration, const char *what,
                                  const char *option)
{
	const ProtobufCBinaryData *id = &backup_reader_head(restoration->reader)->domain;
	return complain(
		&restoration->refound.complaint, ERR_CONFIG,
		"this node's token %s, so it can't open the keys in %s. Name a token of the "
		"backup's domain in [token] uri, or copy the keys from one, such as a spare: "
		"`cratond -c %s domain enroll --from FILE --domain %s%s`, where FILE has that "
		"token's settings. If that domain was replaced after a theft, the backup may be "
		"forged",
		what, restoration->options->backup,
		shell_word_quote(restoration->refound.config->file).text,
		hex_format(id->data, id->len < 8 ? id->len : 8).text, option);
}

static enum err open_token(struct restoration *restoration, struct token **token,
                           struct domain **domain)
{
	const struct node_config *config = restoration->refound.config;
	struct complaint *complaint = &restoration->refound.complaint;
	enum err err = node_load_token_pin(config, &restoration->pin, complaint);
	struct token_config settings = node_config_token(config, restoration->pin);
	if (err == ERR_OK)
		err = token_open(&settings, token, complaint);
	if (err != ERR_OK)
		return err;
	err = backup_open_domain(*token, restoration->fd, domain, complaint);
	return err == ERR_NOT_FOUND ? complain_of_token(restoration, "holds no domain's keys", "")
	                            : err;
}

/* A failure must not prevent the restore: the record matters only after a wrong clock. */
static void read_token_era(struct token *token, uint64_t *era)
{
	struct complaint why = { "" };
	if (era_record_read(token, era, &why) != ERR_OK)
		fprintf(stderr,
		        "cratond: warning: %s; restart applications that refuse the restored "
		        "cluster\n",
		        why.text);
}

/* ------------------------------------------------------------------ the backup */

/* From its beginning. */
static enum err begin_reading(struct restoration *restoration)
{
	backup_reader_close(restoration->reader);
	restoration->reader = NULL;
	return backup_reader_begin(restoration->fd, restoration->options->backup,
	                           &restoration->reader, &restoration->refound.complaint);
}

static enum err check_backup(struct restoration *restoration)
{
	struct token *token = NULL;
	struct domain *domain = NULL;
	enum err err = begin_reading(restoration);
	if (err == ERR_OK)
		err = open_token(restoration, &token, &domain);
	if (err == ERR_OK && !backup_is_of(restoration->reader, domain))
		err = complain_of_token(restoration, "is in another domain", " --new-domain");
	if (err == ERR_OK)
		err = backup_check(restoration->reader, domain, restoration->options->backup,
		                   restoration->hash, &restoration->slots,
		                   &restoration->refound.complaint);
	if (err == ERR_OK) {
		read_token_era(token, &restoration->token_era);
		restoration->is_of_earlier_domain = backup_warn_of_later_domain(domain);
	}
	domain_close(domain);
	token_close(token);
	return err;
}

/* Only a warning: this may be the last token, and the keys that it does open are needed. */
static void warn_of_unopened_keys(const struct restoration *restoration)
{
	const struct node_config *config = restoration->refound.config;
	struct token_config token = node_config_token(config, restoration->pin);
	struct complaint why = { "" };
	if (backup_trial_run(config, &token, restoration->fd, restoration->options->backup, &why) !=
	    ERR_OK)
		fprintf(stderr,
		        "cratond: warning: %s. Keys that it cannot open are restored, but cannot "
		        "be used until a node joins whose token opens them. "
		        "If no such token is left, they are lost\n",
		        why.text);
}

static void warn_of_old_domain(const struct restoration *restoration)
{
	if (!restoration->is_of_earlier_domain)
		return;

	fflush(stdout);
	fprintf(stderr, "cratond: warning: this restore brings back the old domain, so every token "
	                "of that domain opens the restored cluster's backups. Use a backup of the "
	                "later domain if you have one. Otherwise replace the domain keys again "
	                "afterwards; see domain.md.\n");
}

static enum err refuse_old_domain(struct restoration *restoration)
{
	if (!restoration->is_of_earlier_domain || !restoration->options->is_unattended)
		return ERR_OK;
	return complain(&restoration->refound.complaint, ERR_REFUSED,
	                "%s is of an earlier domain, and may be forged. If you are sure of its "
	                "origin, add --yes",
	                restoration->options->backup);
}

static enum err import_records(struct restoration *restoration, struct directory_import *import)
{
	const Craton__BackupRecord *record = NULL;
	struct complaint *complaint = &restoration->refound.complaint;
	struct progress progress;
	enum err err;
	progress_begin(&progress);
	while ((err = backup_reader_next(restoration->reader, &record, complaint)) == ERR_OK &&
	       record && (err = directory_import_add(import, record, complaint)) == ERR_OK) {
		uint64_t size, place = backup_reader_place(restoration->reader, &size);
		progress_show(&progress, "restoring: %" PRIu64 " of %" PRIu64 " MiB", place >> 20,
		              size >> 20);
	}
	progress_end(&progress);
	return err;
}

static enum err check_same(struct restoration *restoration)
{
	uint8_t hash[SHA256_SIZE], mac[SHA256_SIZE];
	backup_reader_seal(restoration->reader, hash, mac);
	if (memcmp(hash, restoration->hash, sizeof hash) == 0)
		return ERR_OK;
	return complain(&restoration->refound.complaint, ERR_DAMAGED,
	                "%s was replaced while it was read: repeat the command",
	                restoration->options->backup);
}

static enum err import_backup(struct restoration *restoration)
{
	struct refound *refound = &restoration->refound;
	struct directory_import *import = NULL;
	enum err err = begin_reading(restoration);
	if (err == ERR_OK)
		err = directory_import_begin(refound->next, refound->secret,
		                             backup_reader_head(restoration->reader), &import,
		                             &refound->complaint);
	if (err == ERR_OK)
		err = import_records(restoration, import);
	if (err == ERR_OK)
		err = check_same(restoration);
	if (err == ERR_OK)
		err = directory_import_finish(import, &refound->complaint);
	directory_import_destroy(import);
	return err == ERR_OK ? refound_open(refound) : err;
}

/* ------------------------------------------------------------------ what the operator sees */

static void show_ignored(const struct node_config *config)
{
	bool has_id = config_find(config->file, "node", "id", NULL, 0),
	     has_founders = config->founder_count;
	if (has_id || has_founders)
		printf("\n%s: %s%s%s no effect any more: the cluster knows its nodes itself.\n",
		       config->file, has_id ? "[node] id" : "",
		       has_id && has_founders ? " and " : "",
		       has_founders ? "[founder NAME] have" : " has");
}

static void show_source(struct restoration *restoration)
{
	const Craton__BackupHead *head = backup_reader_head(restoration->reader);
	char text[SHOWN_SIZE], id[ID_TEXT_SIZE] = "not known";
	struct id cluster;
	if (id_from_bytes(&cluster, head->cluster.data, head->cluster.len))
		id_text(&cluster, id);
	escape_controls(text, sizeof text, restoration->options->backup);
	refound_show("backup", "%s", text);
	escape_controls(text, sizeof text, head->node);
	refound_show("saved by", "%s", text);
	refound_show("cluster", "%s", id);
	refound_show("entry", "%" PRIu64 ": what was changed after it is not in the backup",
	             head->index);
	refound_show_time("time", backup_head_changed_ms(head));
	refound_show("slots", "%" PRIu64, restoration->slots);
	refound_show("objects", "%" PRIu64, backup_head_count_objects(head));
	refound_show("new node", "%s, %s", restoration->refound.config->name, restoration->address);
}

static void show_backup(struct restoration *restoration)
{
	const Craton__BackupHead *head = backup_reader_head(restoration->reader);
	if (restoration->options->is_copy)
		printf("This command makes a copy of a cluster from a backup, for a rehearsal. The "
		       "copy has an id of its own, and begins with this node alone.\n\n");
	else
		printf("This command is for a cluster that has lost all its nodes. It founds the "
		       "cluster again from a backup, with this node alone.\n\n");
	show_source(restoration);
	if (restoration->options->is_copy)
		printf("\nThe real cluster may run at the same time. Its running applications "
		       "refuse the copy: start others, with a craton.conf that names only nodes of "
		       "the copy.\n"
		       "Approvals are off in the copy, because a new authority accepts no "
		       "approver's certificate.\n");
	else
		refound_show_members(head->members, head->n_members, 0);
	refound_show_revocations(restoration->options->ends_logins);
	lost_revocations_show_for_backup(restoration->fd, restoration->options->backup,
	                                 restoration->refound.config);
	show_ignored(restoration->refound.config);
}

/* ------------------------------------------------------------------ the command */

static enum err found_cluster(struct restoration *restoration)
{
	const struct node_config *config = restoration->refound.config;
	const Craton__BackupHead *head = backup_reader_head(restoration->reader);
	struct directory_place last = { head->era > restoration->token_era ? head->era
		                                                           : restoration->token_era,
		                        head->index, head->time_ms };
	struct refounding refounding;
	struct id copy = id_random();
	Craton__Member self = CRATON__MEMBER__INIT;
	self.name = config->name;
	self.address = restoration->address;
	/* protobuf-c's strings are not const */
	self.client_address = (char *)(uintptr_t)config->client_address;
	self.stage = CRATON__MEMBER_STAGE__MEMBER_ADMITTED;
	refounding_begin(&refounding, &last, clock_wall_us());
	refounding.cluster = restoration->options->is_copy ? &copy : NULL;
	refounding.backup_ms = head->taken_ms;
	refounding.ends_logins = restoration->options->ends_logins;
	refounding.self = &self;
	refounding.others = head->members;
	refounding.other_count = head->n_members;
	return refound_finish(&restoration->refound, &refounding, 1);
}

/* Then nothing may be lost, or less than a backup lacks. A copy does not touch the real cluster. */
static enum err refuse_running(struct restoration *restoration)
{
	const Craton__BackupHead *head = backup_reader_head(restoration->reader);
	const Craton__Member *running = restoration->options->is_copy
	                                        ? NULL
	                                        : running_member_find(&restoration->refound,
	                                                              head->members,
	                                                              head->n_members, 0);
	if (!running)
		return ERR_OK;
	return complain(
		&restoration->refound.complaint, ERR_REFUSED,
		"node %s of this cluster runs at %s. If a majority of the nodes can be started, "
		"nothing is lost. If not, run "
		"`cratond -c FILE recover` on one that is left: it keeps what was changed after "
		"the "
		"backup, too. To restore all the same, stop %s for good. For a rehearsal say "
		"--copy",
		running->name, running->address, running->name);
}

static enum err restore(struct restoration *restoration)
{
	enum err err = check_host(restoration);
	if (err == ERR_OK)
		err = check_backup(restoration);
	if (err != ERR_OK)
		return err;
	show_backup(restoration);
	warn_of_unopened_keys(restoration);
	warn_of_old_domain(restoration);
	err = refuse_old_domain(restoration);
	if (err == ERR_OK)
		err = refuse_running(restoration);
	if (err == ERR_OK)
		err = refound_confirm(&restoration->refound, "\nGo on from this backup? Type yes:",
		                      restoration->options->is_yes);
	if (err == ERR_OK)
		err = import_backup(restoration);
	return err == ERR_OK ? found_cluster(restoration) : err;
}

int restore_run(const struct options *options)
{
	struct restoration restoration = { .refound.config = options->config,
		                           .options = &options->restore,
		                           .fd = -1 };
	enum err err = backup_open(options->restore.backup, &restoration.fd,
	                           &restoration.refound.complaint);
	if (err == ERR_OK)
		err = refound_begin(&restoration.refound, options->config, options->so_pin);
	if (err == ERR_OK)
		err = restore(&restoration);
	int status = refound_end(&restoration.refound, err);
	backup_reader_close(restoration.reader);
	secret_destroy(restoration.pin);
	if (restoration.fd >= 0)
		close(restoration.fd);
	return status;
}
