/* The commands of `craton` and their options (base/command/command.h). */
#pragma once
#include "base/command/command.h"
#include "base/text/json_result.h"
#include "client/member_status.h"
#include <limits.h>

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
	const char *conf;        /* --conf FILE, --config FILE, -c FILE */
	const char *csr;         /* --csr FILE */
	const char *date;        /* --date YYYY-MM-DD */
	const char *days;        /* --days N */
	const char *dir;         /* --dir DIR */
	struct option_list environment; /* --environment NAME=VALUE */
	const char *escrow;      /* --escrow FILE */
	const char *fingerprint; /* --fingerprint TEXT */
	const char *folder;      /* --folder DIR */
	const char *format;      /* --format json|csv */
	const char *from_module; /* --from-module FILE */
	const char *from_pin_file; /* --from-pin-file FILE */
	const char *from_so_pin_file; /* --from-so-pin-file FILE */
	const char *from_token;  /* --from-token LABEL */
	const char *id;          /* --id HEX */
	const char *head;        /* --head FILE */
	const char *install;     /* --install DIR */
	const char *keep;        /* --keep N */
	const char *key;         /* --key FILE */
	const char *label;       /* --label TEXT */
	const char *level;       /* --level trusted|user */
	const char *lifetime;    /* --lifetime DURATION */
	const char *max_bytes;   /* --max-bytes SIZE */
	const char *max_objects; /* --max-objects N */
	const char *mechanisms;  /* --mechanisms NAME[,NAME...] */
	const char *module;      /* --module FILE */
	const char *new_pin_file; /* --new-pin-file FILE */
	const char *nodes;       /* --nodes N */
	const char *number;      /* --number N */
	const char *output;      /* --output FILE */
	const char *passphrase_file; /* --passphrase-file FILE */
	const char *pin_file;    /* --pin-file FILE */
	const char *require;     /* --require all */
	const char *require_login; /* --require-login yes|no */
	const char *rights;      /* --rights all|use|sign */
	const char *serial;      /* --serial TEXT */
	struct option_list set;  /* --set KEY=VALUE */
	const char *sign_command; /* --sign-command COMMAND */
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
	bool due;                /* --due */
	bool extractable;        /* --extractable */
	bool follow;             /* --follow */
	const char *version;     /* --version N|all */
	bool force;              /* --force */
	bool json;               /* --json */
	bool learner;            /* --learner */
	bool login;              /* --login */
	bool planned;            /* --planned */
	bool public;             /* --public */
	bool reset;              /* --reset */
	bool so;                 /* --so */
	bool softhsm;            /* --softhsm */
	bool ssh;                /* --ssh */
	bool withdraw;           /* --withdraw */
	bool witness;            /* --witness */
	bool yes;                /* --yes */
	bool help;               /* --help */
	const char *operand;     /* NODE, SLOT or NAME; NULL if there was none */
	const char *value;       /* the second operand: VALUE or DUTY */
	char *const *operands;   /* all of them, for FILE... */
	size_t operand_count;
	const struct secret *pin; /* the slot's user PIN, if the command has read it already */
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

/* Begins the definition of a function that a PLAIN row of cli/commands.c names. It returns the exit status. */
#define COMMAND(function) int function(const struct options *options); int function

/* The same for a row that names a view. The table opens and closes `admin`, and prints the complaint unless it is empty. */
typedef enum err admin_command(struct admin *admin, const struct options *options, struct complaint *complaint);
#define ADMIN_COMMAND(function) admin_command function##_with_admin; enum err function##_with_admin

enum command_view {
	ANY_VIEW,     /* it only reads, or must work without a majority: a stale reply is used if there is no other, with a warning */
	CURRENT_VIEW, /* it changes something: it decides from current replies, or fails */
};
/* Runs `command` as such a row does, and returns the exit status. */
int command_run(const struct options *options, enum command_view view, admin_command *command);

/* The first of: `given` (-c), $CRATON_ADMIN_CONF, $CRATON_CONF, and admin.conf or auditor.conf in the authority's folder, whose path is written to `path`.
 * NULL: the file that the library would use, which may be that of $CRATON_CONF. */
const char *admin_conf_find(const char *given, char path[PATH_MAX]);
/* admin_open for that file. */
enum err admin_conf_open(const char *given, enum identity_kind other_role, struct admin *admin, struct complaint *complaint);
/* Names the authority's folder (--authority), in place of $CRATON_AUTHORITY and ~/craton-authority. NULL: none is named. */
void admin_conf_set_authority(const char *folder);
