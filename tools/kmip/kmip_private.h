/* The parts of the program craton-kmip. */
#pragma once
#include "common/base/command/command.h"
#include "common/base/file_stamp.h"
#include "tools/kmip/roster.h"
#include "tools/kmip/service/service.h"
#include "common/pki/certificate.h"
#include "common/wire/transport/socket.h"

#define KMIP_FOLDER "/etc/craton/kmip"

struct options {
	const char *conf, *listen, *keys, *client, *user, *operand;
	struct option_list names;
	bool json;
};

/* ---- settings.c: kmip.conf, and the library that it names */

struct kmip_settings {
	char *listen_text, *certificate_file, *key_file, *clients_file;
	struct address listen;
	char *conf_file, *module, *pin_file; /* each may be NULL */
	int closes_keys;
	int64_t connections_max, idle_ms, transfer_ms;
};

/* Logs the file's warnings. `out` is zeroed, and is kept until the process ends. ERR_CONFIG. */
enum err kmip_settings_load(const char *file, struct kmip_settings *out,
                            struct complaint *complaint);
/* An IP address with an optional port. The complaint begins with the text. */
enum err kmip_settings_parse_listen(const char *text, struct address *out,
                                    struct complaint *complaint);
/* Loads and initialises it, also while the cluster is down. C_Finalize is the caller's. ERR_CONFIG,
 * ERR_NOT_YET. */
enum err kmip_settings_open_library(const struct kmip_settings *settings,
                                    struct service_settings *out, struct complaint *complaint);

/* ---- trust.c: the server's side of mutual TLS 1.2 and 1.3. Any thread. */

struct trust {
	/* the app data of each SSL is a struct complaint, which gets the reason for a refused
	 * certificate */
	SSL_CTX *context;
	const char *clients_file;
	pthread_mutex_t lock;      /* guards the fields below */
	pki_certificates *clients; /* NULL while the file cannot be read */
	struct file_stamp stamp;
};

/* ERR_CONFIG */
enum err trust_init(struct trust *trust, const struct kmip_settings *settings,
                    struct complaint *complaint);
/* ERR_OK only if this very certificate is in the clients' file now, and within its dates. An
 * authority there admits none that it has issued. */
enum err kmip_trust_check_client(struct trust *trust, const X509 *certificate,
                                 struct complaint *complaint);

/* ---- server.c, connection.c: the listening socket, and a thread for each connection */

struct kmip_server {
	struct kmip_settings settings;
	struct service *service;
	struct trust trust;
	struct roster roster;
};

/* Sets up all but `settings`, and serves until SIGTERM or SIGINT. If a request then stays inside
 * the library, the process exits with 0. */
enum err kmip_server_run(struct kmip_server *server, const struct service_settings *library,
                         struct complaint *complaint);
/* Starts the thread that serves the entry's socket, and then leaves the roster. */
void kmip_connection_start(struct kmip_server *server, struct roster_entry *entry,
                           const struct address *peer);

/* ---- init.c: makes what is missing and overwrites no key, so it can be repeated, also after a
 * kill */

enum err kmip_init(const struct options *options, struct kmip_settings *settings,
                   struct complaint *complaint);
