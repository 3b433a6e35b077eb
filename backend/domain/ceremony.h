/* A ceremony is a single session on a token in which the SO and the user log in by turns, to
 * create, export or import the domain keys (domain.h). At protection level trusted both are needed:
 * only the SO can mark a key as trusted, and only the user can store private objects. At level user
 * the SO takes no part. Only backend/ uses this header. */
#pragma once
#include "backend/domain/domain_keys.h"
#include "backend/domain/domain_list.h"
#include "common/base/crypto/digest.h"
#include "common/cryptoki/attribute/reserved_labels.h"

/* The label of the temporary token objects that ceremony_try_storage creates. */
#define CEREMONY_TRIAL_LABEL RESERVED_LABEL_TRIAL

/* One session on a token, in which the SO and the user log in by turns to set up the domain
 * keys. */
struct ceremony {
	struct module module;
	CK_SESSION_HANDLE session;

	/* The protection level at which this ceremony creates domain keys. */
	enum domain_level level;

	/* The number of the domain on which this ceremony works. It is 1 at first. */
	unsigned number;

	/* The value of token_config.preferred_domain. */
	const uint8_t *preferred_domain;

	/* True if the last login failed because its PIN was wrong or could not be tried. Such a
	 * failure says nothing about the token's abilities. */
	bool is_pin_refused;

	/* The type of user that is logged in, or CK_UNAVAILABLE_INFORMATION if there is no
	 * login. */
	CK_USER_TYPE user;

	/* The SO PIN, which may be NULL, and the user PIN. Both belong to the caller of
	 * ceremony_begin. */
	const struct secret *so_pin, *pin;

	/* The values of token_config.state_folder and settings_file. */
	const char *state_folder, *settings_file;
};

/* Opens the token and a session, without logging in. The ceremony's protection level is trusted, or
 * user if `so_pin` is NULL. The PINs and the strings of `config` must outlive the ceremony. After a
 * success the caller calls ceremony_end. */
enum err ceremony_begin(const struct token_config *config, const struct secret *so_pin,
                        struct ceremony *out, struct complaint *complaint);

/* Logs in as the SO, after logging the user out if necessary. The session's public objects survive
 * the change. The errors are those of module_login and so_pin_record_check. */
enum err ceremony_be_so(struct ceremony *ceremony, struct complaint *complaint);

/* Logs in as the user, after logging the SO out if necessary. The session's public objects survive
 * the change. The first login also finds the token's traits. The errors are those of module_login
 * and traits_find. */
enum err ceremony_be_user(struct ceremony *ceremony, struct complaint *complaint);

/* Calls ceremony_begin and then ceremony_be_user. The caller calls ceremony_end even after a
 * failure. */
enum err ceremony_begin_as_user(const struct token_config *config, const struct secret *so_pin,
                                struct ceremony *out, struct complaint *complaint);

/* Logs in as the role that creates domain keys at the ceremony's protection level: the SO at level
 * trusted, and otherwise the user. */
enum err ceremony_be_maker(struct ceremony *ceremony, struct complaint *complaint);

/* Logs out, closes the session and unloads the module. All session objects are lost, and only the
 * stored token objects remain. */
void ceremony_end(struct ceremony *ceremony);

/* Destroys `object` in the token, and ignores a failure. Accepts a handle of 0. */
void ceremony_destroy(const struct ceremony *ceremony, CK_OBJECT_HANDLE object);

/* Destroys all objects that have this `label`, whatever their class. */
CK_RV ceremony_destroy_labelled(const struct ceremony *ceremony, const char *label);

/* Lists the token's domains. The user must be logged in. */
enum err ceremony_list_domains(const struct ceremony *ceremony, struct domain_list *out,
                               struct complaint *complaint);

/* Finds the keys of the preferred domain, or else of the highest. The user must be logged in. The
 * errors are those of domain_search_choose. */
enum err ceremony_find_keys(const struct ceremony *ceremony, struct domain_keys *out,
                            struct complaint *complaint);

/* Finds the keys of a listed domain. The user must be logged in. */
enum err ceremony_find_entry(const struct ceremony *ceremony, const struct domain_entry *entry,
                             struct domain_keys *out, struct complaint *complaint);

/* Generates, stores and checks the secret domain keys that `made` describes. After a success the
 * user is logged in. After a failure no key is left. */
enum err ceremony_make_keys(struct ceremony *ceremony, struct domain_keys *made,
                            struct complaint *complaint);

/* Adds an RSA pair to the ceremony's domain, unless it has one. The user must be logged in. */
enum err ceremony_complete_pair(struct ceremony *ceremony, struct complaint *complaint);

/* Checks that the token holds no domain keys yet. Returns ERR_BUSY if it holds such keys, or the
 * RSA pair of an earlier domain. Returns ERR_CONFIG for an incomplete set of keys, and ERR_TOKEN if
 * the token fails. It also removes any objects left by ceremony_try_storage. The user must be
 * logged in. */
enum err ceremony_expect_no_domain(struct ceremony *ceremony, struct complaint *complaint);

/* Tests whether the token supports the ceremony's protection level: creates temporary domain keys,
 * checks them and destroys them. Returns ERR_CONFIG if it does not. `complaint` then says what the
 * token lacks, and suggests level user if that level works. Returns ERR_TOKEN if the token fails.
 * After a success the user is logged in. */
enum err ceremony_try_level(struct ceremony *ceremony, struct complaint *complaint);

/* Tests whether the token supports the ceremony's protection level, as ceremony_try_level does.
 * After a failure it does not go on to test level user. */
enum err ceremony_try_keys(struct ceremony *ceremony, struct complaint *complaint);

/* Tests both sides of an enrolment in one token. It creates temporary domain keys at level user,
 * wraps them under a temporary RSA key (the transport key), and unwraps them again. The user must
 * be logged in. */
enum err ceremony_try_transport(struct ceremony *ceremony, struct complaint *complaint);

/* Tests that the token can store a domain key and a node's record (backend/token/marker.h) as token
 * objects, and removes both again. The user must be logged in. A node can work without records, so
 * their failure is no error: `lack` then receives the reason, and otherwise stays unchanged. */
enum err ceremony_try_storage(const struct ceremony *ceremony, struct complaint *lack,
                              struct complaint *complaint);

/* Computes the same HMAC as domain_mac, but on `session` and with the HMAC key in `keys`. The input
 * is `purpose` and `part`, or `purpose` alone if `part` is NULL. */
CK_RV domain_keys_mac(const struct module *module, CK_SESSION_HANDLE session,
                      const struct domain_keys *keys, const char *purpose, const struct bytes *part,
                      uint8_t out[SHA256_SIZE]);

/* Computes the id of the domain that `keys` belong to. Two tokens get the same id only if they hold
 * the same HMAC key. The user must be logged in. */
CK_RV domain_keys_id(const struct module *module, CK_SESSION_HANDLE session,
                     const struct domain_keys *keys, uint8_t out[SHA256_SIZE]);

/* ---- Shared by the two sides of an enrolment (enrolment.c and enrolment_export.c) */

/* The size of the transport key, the new token's RSA key under which the domain keys travel. */
#define ENROLMENT_TRANSPORT_BITS 4096

/* The first four bytes of the wrapped domain keys: "CDK1". */
#define ENROLMENT_MAGIC 0x43444b31u

/* The maximum size in bytes of an encoded transport key, and of a buffer of wrapped keys. */
#define ENROLMENT_SIZE_MAX (16u << 10)

/* The purpose of the HMAC that authenticates the wrapped RSA pair (domain_keys_mac). */
#define ENROLMENT_PAIR_PURPOSE "domain pair"

/* Imports the new token's public transport key as a session object, which is trusted if the SO is
 * logged in. `der` comes from the network, so anything but an RSA key of at least 4096 bits is
 * rejected. */
enum err ceremony_import_transport(struct ceremony *ceremony, const void *der, size_t size,
                                   CK_OBJECT_HANDLE *out, struct complaint *complaint);

/* Appends to `out` ENROLMENT_MAGIC, the domain's id, and the three domain `keys` wrapped under the
 * public key `transport`. The user must be logged in. */
enum err ceremony_wrap_keys(struct ceremony *ceremony, CK_OBJECT_HANDLE transport,
                            const struct domain_keys *keys, struct buf *out,
                            struct complaint *complaint);
