/* What the commands on a token share: cratond domain enroll (domain_enroll.c), admit (domain_admit.c) and the others (domain_command.c). */
#pragma once
#include "backend/domain/domain.h"
#include "base/state/state_folder.h"
#include "node/admin/enrolment.h"
#include "node/commands/domain_command.h"
#include <stdio.h>

/* One command on the token of the settings. */
struct domain_task {
	const struct node_config *config;
	const struct domain_options *options;
	struct state_folder *folder;
	int backup;              /* show: the file, open; -1: none */
	FILE *report;            /* check: open; NULL: none */
	struct secret *pin, *so_pin, *cluster_secret;
	struct tls *tls;
	struct voucher *voucher;
	struct token_config token;
	enum domain_level level; /* create, enroll: at which the token is to hold the domain's keys; admit: at which it holds them */
	struct complaint complaint;
};

/* By a node, for an administrator who is not at this terminal. */
static inline bool domain_is_run_by_node(const struct domain_task *task)
{
	return task->options->so_pin->fd >= 0 || task->options->pin_fd >= 0;
}

enum err domain_enroll(struct domain_task *task);
enum err domain_admit_other(struct domain_task *task);
/* ERR_CONFIG: the token can't be a member. */
enum err domain_check_token(struct domain_task *task);

/* Whether a backup is whole, genuine and of `domain`. `name` is the file's. ERR_CONFIG: it is of another one; else as backup_reader_next. */
enum err domain_check_backup(struct domain *domain, int fd, const char *name, struct complaint *complaint);
/* After that, with the token closed: says whether it opens each kind of key in the backup. Errors as backup_trial_run. */
enum err domain_try_backup(struct domain_task *task, const CK_TOKEN_INFO *token);
/* None where `level` needs none. */
enum err domain_take_so_pin(struct domain_task *task);
enum err domain_take_voucher(struct domain_task *task);
/* To stdout. */
enum err domain_write_message(const struct buf *text, struct complaint *complaint);
void domain_show_fingerprint(const char *what, const struct buf *transport_key);

/* cratond -c FILE domain enroll --from FILE: connects a process that enrolls with one that admits. The exit status. */
int domain_pair_run(const char *file, const struct domain_options *options);
/* Tells the running node of these settings of a spare token. ERR_NOT_FOUND: it has no Unix socket; ERR_CLOSED, ERR_TIMEOUT, ERR_REFUSED. */
enum err domain_note_spare(const struct node_config *config, const struct enrolment_asker *spare, struct complaint *complaint);
