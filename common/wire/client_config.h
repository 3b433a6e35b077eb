/* craton.conf: how a library or the command line reaches the nodes. */
#pragma once
#include "common/base/config/config.h"
#include "common/wire/transport/address.h"
#include "common/messages/craton.pb-c.h"
#include "common/wire/transport/tls.h"

#define MEMBERS_MAX 32
#define CLIENT_SLOTS_MAX 32 /* the slots of one process: that of craton.conf, and those of further clients */

enum recovery_mode { RECOVERY_ENHANCED, RECOVERY_BASIC };
enum hedge_mode { HEDGE_AUTO, HEDGE_OFF };

struct client_member {
	char *name;           /* [member NAME]: the node's name */
	char *address_text;   /* address = unix:/path | host:port */
	struct address address;
};
/* A client whose slot the process sees too (common/wire/further_clients.h). */
struct further_client {
	char *name;           /* [client NAME] */
	char *file;           /* file = /etc/craton/NAME/craton.conf */
	int64_t slot;         /* id: the slot's id in this process; 0 if the section has none */
};
struct client_config {
	char *file;           /* where it was found */
	/* [tls] */
	char *authority_file, *certificate_file, *key_file; /* needed if a member is not unix: */
	int crypto_policy;    /* [crypto] policy = own: an enum crypto_policy. Reading a file that says host applies it to the process */
	/* [slot] */
	int64_t slot;         /* id = 1; 0 if there is a label */
	char *slot_label;     /* label = payments; NULL if there is an id */
	bool is_removable;    /* removable = no: the slot has CKF_REMOVABLE_DEVICE */
	bool is_required;     /* required = no: C_GetTokenInfo waits for this slot even while another one is available */
	/* [timeouts] */
	int64_t connect_ms;   /* connect = 2s */
	int64_t command_ms;   /* command = 20s; extended by heartbeats */
	/* [hedge] */
	int hedge_mode;               /* mode = auto */
	int64_t hedge_least_ms;       /* least = 20ms: bounds of how long a member may be silent before another is asked, too */
	int64_t hedge_most_ms;        /* most = 200ms */
	/* [recovery] */
	int64_t recovery_retries;     /* retries = -1 */
	int64_t recovery_interval_ms; /* interval = 1s */
	int recovery_mode;            /* mode = enhanced */
	int64_t recovery_wait_ms;     /* wait = 0s: how long calls wait after every member was lost */
	int64_t outage_ms;            /* a call's extra time once every member is lost: wait, if the preset of command would cut it short; else 0 */
	int64_t replay_size;          /* replay = 1048576: bytes kept of an operation in parts, to begin it anew elsewhere */
	bool to_syslog;               /* [log] syslog = yes: what ends in a failed call and has a reason, for a library that has no log */
	bool learns_members;          /* [members] learn = yes: of nodes that the file does not name, unless all members are unix: */
	struct client_member *members;
	size_t member_count;
	struct further_client *clients;
	size_t client_count;
};
/* `file` NULL: $CRATON_CONF, else the first that can be read of $XDG_CONFIG_HOME/craton/craton.conf, ~/.config/craton/craton.conf and
 * /etc/craton/craton.conf. Reports its warnings, and what it had to skip. */
enum err client_config_load(const char *file, struct client_config *out, struct complaint *complaint);
/* The same, but warnings are added to the caller's. `out` must be released after an error, too: out->file is the faulty file, if one was found. */
enum err client_config_read(const char *file, struct client_config *out, struct config_warnings *warnings, struct complaint *complaint);
void client_config_release(struct client_config *config);
/* The tls of the [tls] section, NULL (and ERR_OK) if there is none and none is needed. */
enum err client_config_tls(const struct client_config *config, struct tls **out, struct complaint *complaint);
/* Whether any member is reached over TLS. */
bool client_config_has_remote(const struct client_config *config);
/* An entry of the cluster's list as a member, which borrows its texts. False if it serves no applications over TLS. */
bool client_member_from_list(const Craton__Member *member, struct client_member *out);
bool client_member_is_removed(const Craton__MemberListReply *list, const char *name);
/* For docs checks and man page tests. */
extern const struct config_key client_config_keys[];
