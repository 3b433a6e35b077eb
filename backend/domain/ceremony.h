/* A token in the hands of its SO and its user in turn, in one session: how domain keys are made and
 * moved. At level user there is no SO. Inside backend/ only. */
#pragma once
#include "backend/domain/domain_keys.h"
#include "common/base/crypto/digest.h"

/* ceremony_try_storage gives it to its token objects */
#define CEREMONY_TRIAL_LABEL "craton-check"

struct ceremony {
	struct module module;
	CK_SESSION_HANDLE session;
	enum domain_level level; /* at which it makes domain keys */
	bool is_pin_refused;     /* or can't be tried: that says nothing of the token */
	CK_USER_TYPE user;       /* who is logged in; CK_UNAVAILABLE_INFORMATION: none */
	const struct secret *so_pin, *pin;
};

/* Opens the token and a session without a login. `so_pin` NULL: level user. The PINs and the texts
 * of `config` must outlive the ceremony. */
enum err ceremony_begin(const struct token_config *config, const struct secret *so_pin,
                        struct ceremony *out, struct complaint *complaint);
/* The other one is logged out first; the session's public objects stay. */
enum err ceremony_be_so(struct ceremony *ceremony, struct complaint *complaint);
enum err ceremony_be_user(struct ceremony *ceremony, struct complaint *complaint);
/* ceremony_begin and ceremony_be_user. End it after an error, too. */
enum err ceremony_begin_as_user(const struct token_config *config, const struct secret *so_pin,
                                struct ceremony *out, struct complaint *complaint);
/* SO or user, who makes the domain keys at this level. */
enum err ceremony_be_maker(struct ceremony *ceremony, struct complaint *complaint);
/* Leaves nothing but what was kept. */
void ceremony_end(struct ceremony *ceremony);

/* Accepts 0, and ignores a failure. */
void ceremony_destroy(const struct ceremony *ceremony, CK_OBJECT_HANDLE object);
/* Destroys the objects of any class that have this label. */
CK_RV ceremony_destroy_labelled(const struct ceremony *ceremony, const char *label);

/* As the user: ERR_BUSY if the token has domain keys, ERR_OK if it has none, else what is wrong. */
enum err ceremony_expect_no_domain(struct ceremony *ceremony, struct complaint *complaint);
/* Makes domain keys of the ceremony's level, checks them, and destroys them. ERR_CONFIG with what
 * the token lacks and the level that it can reach; ERR_TOKEN: it fails. Afterwards the user is
 * logged in, or no one. */
enum err ceremony_try_level(struct ceremony *ceremony, struct complaint *complaint);
/* The same without the other level. */
enum err ceremony_try_keys(struct ceremony *ceremony, struct complaint *complaint);
/* Makes trial keys of level user, wraps them for a transport key of the same token, and unwraps
 * them: both sides of an enrolment. The user is logged in. */
enum err ceremony_try_transport(struct ceremony *ceremony, struct complaint *complaint);
/* Stores a domain key and a record as token objects, as a member does, and removes them. The user
 * is logged in. A node can do without records: `lack` says why they fail, and stays as it is if
 * they work. */
enum err ceremony_try_storage(const struct ceremony *ceremony, struct complaint *lack,
                              struct complaint *complaint);
/* As domain_mac, with these keys; `part` NULL: of the purpose alone. */
CK_RV domain_keys_mac(const struct module *module, CK_SESSION_HANDLE session,
                      const struct domain_keys *keys, const char *purpose, const struct bytes *part,
                      uint8_t out[SHA256_SIZE]);
/* As the user, for two tokens that must agree: the id of the domain of these keys. */
CK_RV domain_keys_id(const struct module *module, CK_SESSION_HANDLE session,
                     const struct domain_keys *keys, uint8_t out[SHA256_SIZE]);
