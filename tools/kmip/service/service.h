/* The KMIP service answers requests of KMIP 1.0 to 1.4 with the objects of one PKCS#11 slot. The
 * caller passes in a request message and gets the reply. The service uses no socket, and stores
 * nothing outside the slot.
 *
 * While the cluster cannot give an answer that a client may rely on, the service waits and retries
 * for as long as the client's connection lasts. */
#pragma once
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "tools/keys/interface.h"

/* The number of bytes at the start of a message from which its whole size can be read. */
#define SERVICE_PREFIX_SIZE 8

/* The size of the largest request, in bytes. */
#define SERVICE_REQUEST_SIZE_MAX (1 << 20)

/* The size of the largest reply, in bytes. A Locate reply needs 40 bytes for each object. */
#define SERVICE_REPLY_SIZE_MAX (8 << 20)

struct service;

struct service_settings {
	/* The PKCS#11 library. The caller has initialised it for several threads, and calls
	 * C_Finalize after the service is destroyed. */
	CK_FUNCTION_LIST *p11;

	/* The library's Craton-specific functions. The pointer must not be NULL. */
	const struct craton_functions *craton;

	/* The file with the slot's user PIN, which is read at each login. If this is NULL, the PIN
	 * comes from $CRATON_PIN or from the systemd credential `pin`. */
	const char *pin_file;

	/* The folder in which a refused PIN is recorded for the next process
	 * (common/pki/refused_pin.h), or NULL. */
	const char *refusals_folder;

	/* True for the setting `keys = closed`. The service then creates only keys that are
	 * sensitive and not extractable, and never reads the value of an object. */
	bool closes_keys;
};

/* Creates the service and tries once to log in to the slot. `settings` must outlive the service.
 * Returns ERR_CONFIG if the PIN is missing or wrong, or ERR_NO_MEMORY. A cluster that does not
 * answer is no error, because later requests retry the login. */
enum err service_create(const struct service_settings *settings, struct service **out,
                        struct complaint *complaint);

/* Frees the service. The caller must have destroyed all of its sessions. Accepts NULL. */
void service_destroy(struct service *service);

/* The connection to a KMIP client. The service uses it to pause between retries, and to notice that
 * the client has disconnected. */
struct service_peer {
	/* Waits for `ms` milliseconds, which may be 0, and returns true. Returns false as soon as
	 * the connection has ended or the program is stopping. */
	bool (*wait)(void *context, int ms);

	void *context;
};

/* Creates the state for one client connection. Only one thread at a time may use the session.
 * Returns NULL if memory runs out. */
struct service_session *service_session_create(struct service *service, struct service_peer peer);

/* The length of the longest name of a KMIP client or of a group, in bytes. */
#define SERVICE_NAME_SIZE_MAX 64

/* The KMIP client that sends a session's requests. */
struct service_client {
	/* The client's name, for the audit trail and the log. It is empty for an operator's
	 * command. */
	char name[SERVICE_NAME_SIZE_MAX + 1];

	/* The group that owns the client's new objects. The client cannot see the objects of other
	 * groups. If this is empty, it sees all objects, and its new objects have no owner. */
	char group[SERVICE_NAME_SIZE_MAX + 1];
};

/* Sets the client of the session's next requests. A new session has an empty name and group. */
void service_session_set_client(struct service_session *session,
                                const struct service_client *client);

/* Closes the connection's PKCS#11 session and frees `session`. Accepts NULL. */
void service_session_destroy(struct service_session *session);

/* Returns the size in bytes of the whole request that begins with `prefix`. Returns 0 if `prefix`
 * does not begin a KMIP request, or if the request exceeds SERVICE_REQUEST_SIZE_MAX. `reply` then
 * holds an error reply, and the caller must close the connection after sending it. */
size_t service_measure_request(const uint8_t prefix[SERVICE_PREFIX_SIZE], struct buf *reply);

/* Records in the log and the audit trail that service_measure_request has refused a request of the
 * session's client. */
void service_record_unreadable(struct service_session *session);

/* Performs `request` and writes the KMIP reply into `reply`, which must be empty and have the limit
 * SERVICE_REPLY_SIZE_MAX. Both messages may contain keys. Returns false if the client has
 * disconnected or memory has run out. The caller must then close the connection without a reply. */
bool service_answer(struct service_session *session, struct bytes request, struct buf *reply);

/* Creates an active AES-256 key called `name`, as the KMIP operation Create does, and writes its
 * unique identifier to `id`. Returns ERR_REFUSED if the key cannot be created. Returns ERR_CLOSED
 * if the session's `wait` callback gave up before the cluster had confirmed the key. */
enum err service_create_key(struct service_session *session, const char *name,
                            char id[ID_TEXT_SIZE], struct complaint *complaint);
