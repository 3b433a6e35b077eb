/* Declarations that the source files of craton-kmip share. This program is a KMIP server that keeps
 * its objects in a slot of the cluster, which it uses through the PKCS#11 library. The parts here
 * handle its settings, TLS and connections. tools/kmip/service/service.h answers the requests. */
#pragma once
#include "common/base/command/command.h"
#include "common/base/file_stamp.h"
#include "tools/kmip/client_file.h"
#include "tools/kmip/import/command.h"
#include "tools/kmip/roster.h"
#include "tools/kmip/service/service.h"
#include "common/pki/certificate.h"
#include "common/wire/transport/socket.h"

/* The default folder of kmip.conf and of the server's TLS files. */
#define KMIP_FOLDER "/etc/craton/kmip"

/* The parsed command line of craton-kmip. */
struct options {
	/* The values of the options with these names, and the command's operand. Each is NULL if it
	 * was not given, except `conf`, which has a default. */
	const char *conf, *listen, *keys, *client, *user, *operand;

	/* The further options of the commands in setup/. */
	const char *certificate, *key_type, *cipher_suites, *fingerprint;
	bool renew;

	/* The values of the repeatable option --name: further host names or addresses for the
	 * server's certificate. */
	struct option_list names;

	/* The options with these names, of the commands for objects. */
	const char *group, *from_group;
	bool ungrouped, by_id, compromised, force, yes;

	/* All operands, followed by NULL. */
	char *const *operands;

	struct kmip_import_options import;

	/* True if the result is to be printed as JSON. */
	bool json;
};

/* ---- settings.c: kmip.conf, and the PKCS#11 library that it names */

/* The contents of kmip.conf. */
struct kmip_settings {
	/* The settings of [server]: the listening address as written, and the files with the
	 * server's certificate, its key, and the accepted client certificates. */
	char *listen_text, *certificate_file, *key_file, *clients_file;

	/* The parsed form of `listen_text`. */
	struct address listen;

	/* The setting [server] groups: a client sees only the objects of its own group. */
	bool has_groups;

	/* True if the file has that setting. Release 0.4.0 did not write it. */
	bool has_chosen_groups;

	/* The setting [server] cipher_suites, as an enum kmip_suites. */
	int cipher_suites;

	/* The settings of [slot]: the paths of craton.conf, of the PKCS#11 library, and of the file
	 * with the user PIN. Each is NULL if it is not set. */
	char *conf_file, *module, *pin_file;

	/* 1 for the setting `keys = closed`, with which new keys are sensitive and not extractable.
	 * 0 for `keys = readable`. */
	int closes_keys;

	/* The settings of [limits]: the largest number of connections, the time after which an idle
	 * connection is closed, and the time allowed for a handshake or for transferring one
	 * message. */
	int64_t connections_max, idle_ms, transfer_ms;
};

/* Reads the settings `file` into `out`, and logs any warnings about it. The caller must have zeroed
 * `out`. Its strings are never freed. Returns ERR_CONFIG if the file is missing or invalid. */
enum err kmip_settings_load(const char *file, struct kmip_settings *out,
                            struct complaint *complaint);

/* Parses `text` as an IP address with an optional port, which defaults to 5696. Returns ERR_CONFIG
 * for anything else, including a host name. The complaint then begins with `text`, so that the
 * caller can put the setting's name before it. */
enum err kmip_settings_parse_listen(const char *text, struct address *out,
                                    struct complaint *complaint);

/* Loads and initialises Craton's PKCS#11 library, and fills `out` for service_create. This works
 * while the cluster is down. The caller calls C_Finalize. Returns ERR_CONFIG if craton.conf or the
 * library is unusable, and ERR_NOT_YET if a TLS file is missing or a certificate is outside its
 * validity period. A failure of C_Initialize gives ERR_REFUSED or ERR_CLOSED. */
enum err kmip_settings_open_library(const struct kmip_settings *settings,
                                    struct service_settings *out, struct complaint *complaint);

/* ---- trust.c: the server's side of mutual TLS 1.2 and 1.3 */

/* The server's TLS context, and the client certificates that it accepts. Any thread may use it. */
struct trust {
	/* The context for new connections. The app data of each SSL made from it must point to a
	 * struct complaint, which receives the reason if the client's certificate is refused. */
	SSL_CTX *context;

	/* The path of the file that lists the accepted client certificates. */
	const char *clients_file;

	bool has_groups;

	/* Guards the fields below. */
	pthread_mutex_t lock;

	/* The certificates in `clients_file`, which count only while `is_loaded` is true. */
	struct client_file clients;
	bool is_loaded;

	/* The state of `clients_file` when it was last read. The file is read again when its stamp
	 * changes. */
	struct file_stamp stamp;
};

/* Creates the TLS context, and loads the server's certificate and key and the accepted client
 * certificates. `settings` must outlive `trust`. Returns ERR_CONFIG on any failure. */
enum err trust_init(struct trust *trust, const struct kmip_settings *settings,
                    struct complaint *complaint);

/* Returns ERR_OK if `certificate` itself is listed in the clients' file and is within its validity
 * period. Listing an authority there does not admit the certificates that it has issued. The file
 * is read again if it has changed. Returns ERR_REFUSED for any other certificate, or the error from
 * reading the file. On success, `out` has the client's name, and its group if groups are on. */
enum err kmip_trust_check_client(struct trust *trust, const X509 *certificate,
                                 struct service_client *out, struct complaint *complaint);

/* ---- server.c and connection.c: the listening socket, and a thread for each connection */

struct kmip_server {
	struct kmip_settings settings;
	struct service *service;
	struct trust trust;

	/* The table of open connections. */
	struct roster roster;
};

/* Serves KMIP clients until SIGTERM or SIGINT arrives. The caller has filled server->settings, and
 * this function sets up the other fields. Returns an error if the server cannot start. If a request
 * is still inside the PKCS#11 library a second after the signal, the process exits with status 0
 * instead of returning. */
enum err kmip_server_run(struct kmip_server *server, const struct service_settings *library,
                         struct complaint *complaint);

/* Closes the connections that wait at systemd's socket, for a server that cannot open the library.
 * They would otherwise wait through all its restarts. The caller has filled server->settings. */
void kmip_server_turn_away(struct kmip_server *server);

/* Starts the thread that serves the socket of `entry`. `peer` is the client's address, for the log.
 * The thread removes `entry` from the server's roster when the connection ends. If no thread can be
 * started, the connection is closed at once. */
void kmip_connection_start(struct kmip_server *server, struct roster_entry *entry,
                           const struct address *peer);
