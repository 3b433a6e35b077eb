/* The KMIP service answers requests of KMIP 1.0 to 1.4 with the objects of one PKCS#11 slot. The
 * caller passes in a request message and gets the reply. The service uses no socket, and stores
 * nothing outside the slot.
 *
 * While the cluster cannot give an answer that a client may rely on, the service waits and retries
 * for as long as the client's connection lasts. If the cause lasts until an administrator acts, it
 * has the connection closed without a reply, because some clients take an error reply for absence.
 */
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

enum service_cluster_state {
	/* No member serves with a current view, but the cluster can recover without help. */
	SERVICE_CLUSTER_IS_DOWN,

	/* Some members with a token serve, or all of them do. */
	SERVICE_CLUSTER_SERVES_IN_PART,
	SERVICE_CLUSTER_SERVES,

	/* The cluster will not serve this server until an operator acts. */
	SERVICE_CLUSTER_REFUSES,
};

/* The result of an examination of the cluster's members. */
struct service_diagnosis {
	enum service_cluster_state state;

	/* The time for which `state` must last before a failing request is given up. */
	int64_t patience_ms;

	/* The explanation for a failing request, with its remedy. It is empty in a plain outage. */
	struct complaint cause;
};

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
	 * (common/base/pin/pin_guard.h), or NULL. */
	const char *refusals_folder;

	/* True for the setting `keys = closed`. The service then creates only keys that are
	 * sensitive and not extractable, and never reads the value of an object. */
	bool closes_keys;

	/* Examines the members without the library. One thread at a time calls it. If this is NULL,
	 * each failure of the slot counts as an outage. */
	struct service_diagnosis (*diagnose)(void);

	/* True if the library's calls wait while no member accepts a connection. */
	bool waits_for_members;

	/* True if service_create succeeds although the cluster refuses the server. */
	bool outlasts_refusals;
};

/* Creates the service and tries once to log in to the slot. `settings` must outlive the service.
 * Returns ERR_CONFIG if the PIN is missing or wrong, ERR_REFUSED if the cluster refuses the server,
 * or ERR_NO_MEMORY. A cluster that does not answer is no error, because later requests retry the
 * login. */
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

/* Ends a connection whose request can get no reply, because of `cause`. Any thread may call it, and
 * it must not block. `context` is that of the session's peer. */
typedef void service_hang_up(void *context, const char *cause);

/* Describes the session's connection, before its first request. Sessions with the same hash of a
 * `certificate` share one client's part of the memory. */
void service_session_set_connection(struct service_session *session, uint64_t certificate,
                                    service_hang_up *hang_up);

/* Returns the cause and the remedy if the session's last operation was given up because its failure
 * would last. Otherwise returns NULL. The text belongs to the session. */
const char *service_session_get_refusal(struct service_session *session);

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

/* Calls key_slot_list_destroyed for the service's slot. */
CK_RV service_session_list_destroyed(struct service_session *session,
                                     void (*visit)(void *context, const CK_BYTE *hash),
                                     void *context);

/* Closes the connection's PKCS#11 session and frees `session`. Accepts NULL. */
void service_session_destroy(struct service_session *session);

/* Returns the size in bytes of the whole request that begins with `prefix`. Returns 0 if `prefix`
 * does not begin a KMIP request, or if the request exceeds SERVICE_REQUEST_SIZE_MAX. `reply` then
 * holds an error reply, and the caller must close the connection after sending it. */
size_t service_measure_request(const uint8_t prefix[SERVICE_PREFIX_SIZE], struct buf *reply);

/* Records in the log and the audit trail that service_measure_request has refused a request of the
 * session's client. */
void service_record_unreadable(struct service_session *session);

/* The number of bytes of a request that may be read without service_reserve_memory. */
#define SERVICE_SMALL_REQUEST_SIZE (32 << 10)

/* Waits until there is memory for any request and its reply. service_answer does that by itself for
 * a large reply. Returns false if the connection has ended. */
bool service_reserve_memory(struct service_session *session);

/* Gives the reserved memory back, except for `reply_size` bytes and for the rest of a Locate. */
void service_release_memory(struct service_session *session, size_t reply_size);

bool service_holds_memory(const struct service_session *session);

/* Reports that the client is silent while the session holds memory. If other requests need that
 * memory, an idle session drops the rest of its Locate. For a session that is not idle, the
 * function then returns true, and the caller must close the connection. */
bool service_yield_memory(struct service_session *session, bool is_idle);

/* Performs `request` and writes the KMIP reply into `reply`, which must be empty and have the limit
 * SERVICE_REPLY_SIZE_MAX. Both messages may contain keys. Returns false if the client has
 * disconnected or memory has run out. The caller must then close the connection without a reply. */
bool service_answer(struct service_session *session, struct bytes request, struct buf *reply);
