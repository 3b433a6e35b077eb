/* The commands of `craton` and their options (base/command/command.h). */
#pragma once
#include "base/command/command.h"
#include "base/err.h"

/* What a command line may say; each command takes only those it lists. */
struct options {
	const char *accept_level; /* --accept-level NAME */
	const char *address;     /* --address HOST:PORT */
	const char *after;       /* --after FILE */
	const char *allow;       /* --allow WHO[,WHO...] */
	const char *authority;   /* --authority DIR */
	const char *certificate; /* --certificate FILE */
	const char *client;      /* --client NAME */
	const char *code_file;   /* --code-file FILE */
	const char *conf;        /* --conf FILE, -c FILE */
	const char *csr;         /* --csr FILE */
	const char *date;        /* --date YYYY-MM-DD */
	const char *days;        /* --days N */
	const char *dir;         /* --dir DIR */
	const char *escrow;      /* --escrow FILE */
	const char *fingerprint; /* --fingerprint TEXT */
	const char *folder;      /* --folder DIR */
	const char *format;      /* --format json|csv */
	const char *from_module; /* --from-module FILE */
	const char *from_pin_file; /* --from-pin-file FILE */
	const char *from_token;  /* --from-token LABEL */
	const char *id;          /* --id HEX */
	const char *head;        /* --head FILE */
	const char *install;     /* --install DIR */
	const char *keep;        /* --keep N */
	const char *key;         /* --key FILE */
	const char *label;       /* --label TEXT */
	const char *max_bytes;   /* --max-bytes SIZE */
	const char *max_objects; /* --max-objects N */
	const char *module;      /* --module FILE */
	const char *new_pin_file; /* --new-pin-file FILE */
	const char *nodes;       /* --nodes N */
	const char *number;      /* --number N */
	const char *output;      /* --output FILE */
	const char *passphrase_file; /* --passphrase-file FILE */
	const char *pin_file;    /* --pin-file FILE */
	const char *require;     /* --require all */
	const char *require_login; /* --require-login yes|no */
	const char *serial;      /* --serial TEXT */
	const char *since;       /* --since TIME */
	const char *slot;        /* --slot SLOT[,SLOT...] */
	const char *so_pin_file; /* --so-pin-file FILE */
	const char *socket;      /* --socket FILE */
	const char *through;     /* --through NODE */
	const char *token;       /* --token NAME[,NAME...] */
	const char *transport;   /* --transport unix|tls */
	const char *type;        /* --type TYPE */
	const char *until;       /* --until TIME */
	const char *user;        /* --user USER */
	bool allow_gaps;         /* --allow-gaps */
	bool extractable;        /* --extractable */
	bool follow;             /* --follow */
	const char *version;     /* --version N|all */
	bool force;              /* --force */
	bool json;               /* --json */
	bool learner;            /* --learner */
	bool login;              /* --login */
	bool public;             /* --public */
	bool reset;              /* --reset */
	bool so;                 /* --so */
	bool ssh;                /* --ssh */
	bool yes;                /* --yes */
	bool help;               /* --help */
	const char *operand;     /* NODE, SLOT or NAME; NULL if there was none */
	const char *value;       /* the second operand: VALUE or DUTY */
	char *const *operands;   /* all of them, for FILE... */
	size_t operand_count;
};

extern const struct option command_options[];
extern const struct option_text command_option_texts[];
extern const struct command commands[];
extern const struct command_group command_groups[];
extern const struct command_choice command_choices[];

enum { COMMAND_OK = 0, COMMAND_FAILED = 1, COMMAND_USAGE = 2 }; /* exit statuses */

int command_main(int argc, char **argv);

/* For a command that has failed: one line on stderr; COMMAND_FAILED. */
int command_failed(const struct complaint *complaint);

int audit_run(const struct options *options);
int audit_export_run(const struct options *options);
int audit_head_run(const struct options *options);
int audit_verify_run(const struct options *options);
int authority_add_run(const struct options *options);
int authority_remove_run(const struct options *options);
int backup_save_run(const struct options *options);
int backup_verify_run(const struct options *options);
int certificate_issue_run(const struct options *options);
int certificate_renew_run(const struct options *options);
int client_add_run(const struct options *options);
int client_list_run(const struct options *options);
int client_remove_run(const struct options *options);
int certificate_list_run(const struct options *options);
int certificate_record_run(const struct options *options);
int certificate_revoke_run(const struct options *options);
int completion_run(const struct options *options);
int debug_run(const struct options *options);
int doctor_run(const struct options *options);
int key_create_run(const struct options *options);
int key_rewrap_run(const struct options *options);
int key_rotate_run(const struct options *options);
int key_unwrap_run(const struct options *options);
int key_wrap_run(const struct options *options);
int key_import_run(const struct options *options);
int key_destroy_run(const struct options *options);
int key_undelete_run(const struct options *options);
int key_purge_run(const struct options *options);
int key_list_run(const struct options *options);
int key_retire_run(const struct options *options);
int key_show_run(const struct options *options);
int status_run(const struct options *options);
int slot_create_run(const struct options *options);
int slot_list_run(const struct options *options);
int slot_pin_run(const struct options *options);
int slot_access_run(const struct options *options);
int slot_set_run(const struct options *options);
int slot_remove_run(const struct options *options);
int slot_undelete_run(const struct options *options);
int slots_purge_run(const struct options *options); /* Purges one slot, or all without an operand. */
int slot_unlock_run(const struct options *options);
int slot_logout_run(const struct options *options);
int snapshot_run(const struct options *options);
int transfer_run(const struct options *options);
int cluster_show_run(const struct options *options);
int cluster_set_run(const struct options *options);
int cluster_end_old_logins_run(const struct options *options);
int cluster_choose_run(const struct options *options);
int cluster_upgrade_run(const struct options *options);
int member_add_run(const struct options *options);
int member_admit_run(const struct options *options);
int member_list_run(const struct options *options);
int member_move_run(const struct options *options);
int member_promote_run(const struct options *options);
int member_remove_run(const struct options *options);
int member_set_run(const struct options *options);
int spare_add_run(const struct options *options);
int spare_admit_run(const struct options *options);
int spare_list_run(const struct options *options);
int spare_passed_run(const struct options *options);
int spare_remove_run(const struct options *options);
int dev_add_run(const struct options *options);
int dev_start_run(const struct options *options);
int dev_status_run(const struct options *options);
int dev_stop_run(const struct options *options);
int dev_kill_run(const struct options *options);
int dev_client_run(const struct options *options);
int dev_destroy_run(const struct options *options);
int dev_supervise_run(const struct options *options);
