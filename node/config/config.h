/* cratond's settings: one table for the parser, its messages and the manual
 * (packaging/man/cratond.conf.5). */
#pragma once
#include "backend/survey/survey.h"
#include "backend/token/token.h"
#include "common/base/config/config.h"
#include "common/base/secret.h"
#include "common/wire/transport/address.h"
#include "common/wire/transport/tls.h"
#include <sys/types.h>

#define FOUNDERS_MAX 32
#define LISTEN_USERS_MAX 64
#define VARIABLES_MAX 64
#define HTTP_PORT 9740
#define HTTP_LISTEN_PRESET "127.0.0.1:9740"

struct node_founder {
	char *name; /* [founder NAME] */
	int64_t id;
	char *address_text;
	struct address address; /* where its peers reach it */
};

struct node_variable {
	char *name; /* [environment NAME] */
	char *value;
};

/* A name in [listen] users. Looked up when it is needed: at a start the user database may not
 * answer yet. */
struct node_visitor {
	char *name; /* within users_text's copy */
	bool is_group;
	_Atomic int64_t id; /* uid or gid; -1: not found so far */
};

struct node_mechanism {
	char *name;    /* [mechanism NUMBER] */
	int parameter; /* bytes, so far */
};

struct node_config {
	char *file; /* where these settings stand */
	/* of a token that is no node's: they have [node] name, [token], and perhaps [tls] */
	bool is_spare;
	/* [node] */
	int64_t id;      /* 0: not in the file; node_id_find (daemon/node_id.h) knows it */
	bool has_joined; /* the cluster gave it its id: [founder] plays no part */
	char *name;
	char *state_folder;
	bool is_witness; /* it has no token: `module` and `uri` are NULL */
	/* [raft] */
	char *raft_listen_text;
	struct address raft_listen;
	char *secret_file;
	int64_t election_ms, heartbeat_ms, contact_ms, message_age_ms_max;
	int64_t snapshot_entries, trailing_entries;
	struct node_founder *founders;
	size_t founder_count;
	/* [tls] */
	char *authority_file, *certificate_file, *key_file;
	/* [token] */
	char *module, *entry_point, *uri, *init_arguments, *pin_file, *wrap_mechanism_text,
		*node_generated_text;
	CK_MECHANISM_TYPE wrap_mechanism; /* 0: found by trying */
	int64_t sessions, keys;
	bool may_grow_sessions;              /* the file does not set `sessions` */
	int64_t rsa_bits, dsa_bits, dh_bits; /* the largest sizes that are generated */
	int64_t reclaim_after; /* objects made between two reinitialisations of SoftHSM; 0: never */
	int64_t pin_check_ms;  /* between two logins that check the PIN; 0: none */
	/* of a call that stays in the token; 0: never */
	int64_t answer_limit_ms, generate_limit_ms, restart_after_ms;
	/* [mechanism NUMBER]: a vendor's, and what its parameter is */
	struct node_mechanism *mechanisms;
	size_t mechanism_count;
	struct survey_settings wishes; /* [token] node_generated, and the mechanisms */
	/* [environment NAME]: for the token's module */
	struct node_variable *variables;
	size_t variable_count;
	/* [listen] */
	char *unix_path, *unix_mode_text, *tls_listen_text, *advertise_text, *users_text;
	char client_address[ADDRESS_TEXT_SIZE]; /* what applications are told; "": nothing */
	bool listens_unix, listens_tls;
	struct address unix_listen, tls_listen;
	unsigned unix_mode;
	struct node_visitor *visitors; /* who may come besides root and ourselves */
	size_t visitor_count;
	char *visitor_names;
	/* [http] */
	char *http_listen_text; /* NULL: HTTP_LISTEN_PRESET */
	bool listens_http;
	struct address http_listen;
	/* [limits] */
	int64_t frame_memory_mib;
	int64_t connections, hello_ms, frame_ms, command_ms, catch_up_ms, stop_ms;
	/* Read by service_user_become, before the process could not read them any more; NULL: it
	 * did not */
	struct secret *cluster_secret, *token_pin;
	/* The state folder, which `cratond join` has locked; node_open takes it over. NULL:
	 * node_open locks it */
	struct state_folder *locked_folder;
	/* [log] */
	int crypto_policy; /* an enum crypto_policy */
	int log_level;     /* an enum log_level */
};

/* Reads and judges the whole file. ERR_CONFIG (or ERR_NOT_FOUND, ERR_IO) with the line to show, and
 * nothing to release. Looks at nothing that the settings name: node_config_try does. */
enum err node_config_load(const char *path, struct node_config *out, struct complaint *complaint);
/* The same for commands that only need the token: [node] name and [token] are enough, if neither
 * [node] state nor [raft] is there. */
enum err node_config_load_token(const char *path, struct node_config *out,
                                struct complaint *complaint);
/* The same from memory, for tests and the fuzzer. */
enum err node_config_parse(const char *name, const char *text, size_t size, struct node_config *out,
                           struct complaint *complaint);
/* As node_config_parse, for the settings of a spare token. It names no file, and logs no
 * warning. */
enum err node_config_parse_token(const char *text, size_t size, struct node_config *out,
                                 struct complaint *complaint);
void node_config_release(struct node_config *config);
/* How the token of these settings is opened, for as long as they and the PIN are there. */
struct token_config node_config_token(const struct node_config *config, const struct secret *pin);
/* Sets them in this process. Call it before there are threads, and before the module that reads
 * them is loaded. False without memory. */
bool node_config_export(const struct node_variable *variables, size_t count);
/* Whether a certificate can have this name: a node proves its name with one. */
bool node_config_is_name(const char *name);

extern const struct config_key node_config_keys[]; /* ends with a key whose section is NULL */
/* Bounds that no single key can know; used by node_config_load. */
enum err node_config_check(struct node_config *config, struct complaint *complaint);

/* Opens all that the settings name, but neither token nor network: secrets, certificate, state
 * folder, the token's module (in a child process, for it is a vendor's code), users. For a start
 * that is the node's first. ERR_CONFIG, ERR_NOT_YET, ERR_IO with file, line, key and what to do. */
enum err node_config_try(const struct node_config *config, struct complaint *complaint);
/* The same without the certificates and the cluster secret, for a host that joins by a code. */
enum err node_config_try_host(const struct node_config *config, struct complaint *complaint);
/* The same and more, for --check: also what starts, but is of no use, like an address where the
 * other nodes do not find this one. Run by root, it goes on as the user that the node's files
 * belong to. */
enum err node_config_review(const struct node_config *config, struct complaint *complaint);
/* The beginning of a complaint about the setting "[section] key": "FILE:12: [section] key". Without
 * the number if the file has no such line. */
struct config_place {
	char text[sizeof(struct complaint)];
};
struct config_place node_config_locate(const struct node_config *config, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
