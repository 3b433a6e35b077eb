/* The domain: the tokens that share two AES-256 wrapping keys (closed, open) and an HMAC-SHA256
 * key, which never leave a token in the clear. DESIGN "Keys: sealing and the domain". */
#pragma once
#include "backend/domain/exposure.h"
#include "backend/domain/level.h"
#include "backend/token/token.h"
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

#define DOMAIN_ID_SIZE 32

struct domain;

/* Makes the domain keys in a token that has none, at level trusted. Takes SO and user PIN in turn,
 * so the token must not be in use by a token_open of this process. `so_pin` NULL, here and below:
 * there is no SO, and the user makes them, at level user. ERR_BUSY if the token is in a domain
 * already. */
enum err domain_create(const struct token_config *config, const struct secret *so_pin,
                       struct complaint *complaint);
/* Looks at domain keys that the operator made with the tool of the token's maker, at level adopted.
 * `lack`: what they promise less than level trusted; empty: they promise as much. ERR_NOT_FOUND,
 * ERR_CONFIG: a key is missing or does not work; ERR_BUSY: the token is in a domain at another
 * level. */
enum err domain_adopt(const struct token_config *config, struct complaint *lack,
                      struct complaint *complaint);
/* Adds the RSA pair (backend/domain/domain_pair.h) to the keys of a token that has none; closed
 * secrets of some lengths need it where the token's key wrap does not keep them. Further tokens get
 * it with the other keys. ERR_CONFIG: this token can't hold it. */
enum err domain_add_pair(const struct token_config *config, const struct secret *so_pin,
                         struct complaint *complaint);
enum pair_change {
	PAIR_UNCHANGED,
	PAIR_ADDED,    /* the token had none, and now has one that no other token has */
	PAIR_REPAIRED, /* the same pair no longer exposes anything (exposure.h) */
};
/* Brings the domain keys that an older release has made up to date. No key changes its value. After
 * a kill at any point the token still serves, also with an older release, and the call can be
 * repeated. ERR_CONFIG: the SO PIN is missing or wrong, or the token can't hold the pair; its old
 * objects then stay. */
enum err domain_renew(const struct token_config *config, const struct secret *so_pin,
                      enum pair_change *out, struct complaint *complaint);
/* The remains of a creation or enrolment of domain keys that was killed between two of its objects.
 * Destroys the domain keys of the levels trusted and user, unless they are complete. With
 * `needs_pair`, keys without the RSA pair are incomplete. Only for a token that had no domain keys
 * before that attempt, and has not served since. ERR_CONFIG, ERR_TOKEN. */
enum err domain_discard_incomplete(const struct token_config *config, bool needs_pair,
                                   struct complaint *complaint);
/* Destroys the complete domain keys. Every key that was sealed under them is lost. */
enum err domain_discard(const struct token_config *config, struct complaint *complaint);

/* The enrolment of a further token, in three steps, each on its own side. The first and the last
 * are one process (`struct enrolment` holds the transport key's life, and borrows the PINs and the
 * texts of `config`): */
struct enrolment;
/* RSA-4096 in the new token; SubjectPublicKeyInfo */
enum err enrolment_begin(const struct token_config *config, const struct secret *so_pin,
                         struct enrolment **out, struct buf *transport_public_der,
                         struct complaint *complaint);
/* `takes_pair`: the other side knows domain_add_pair; on a token of the domain; its SO is needed at
 * level trusted only */
enum err domain_admit(const struct token_config *config, const struct secret *so_pin,
                      const void *transport_public_der, size_t size, bool takes_pair,
                      struct buf *wrapped, struct complaint *complaint);
/* Whether this process can use the token while another one does; tries no PIN. */
enum err domain_try_token(const struct token_config *config, struct complaint *complaint);
/* Logs in as the user, and as the SO unless `so_pin` is NULL. ERR_CONFIG for a wrong PIN, which is
 * tried once. */
enum err domain_verify_pins(const struct token_config *config, const struct secret *so_pin,
                            struct complaint *complaint);
/* The level of the keys that the token holds. ERR_NOT_FOUND: it holds none. */
enum err domain_look(const struct token_config *config, enum domain_level *out,
                     struct complaint *complaint);
enum err enrolment_finish(struct enrolment *enrolment, const void *wrapped, size_t size,
                          struct complaint *complaint);
CK_TOKEN_INFO enrolment_token(const struct enrolment *enrolment); /* of the new token */
void enrolment_destroy(struct enrolment *enrolment);

/* Finds and checks the domain keys of an open token: attributes as they must be (trusted, private,
 * sensitive, the unwrap template). ERR_NOT_FOUND with a line that names the command to enrol it. */
enum err domain_open(struct token *token, struct domain **out, struct complaint *complaint);
/* With keys of its own at level user, which end with the token's sessions: for a token without a
 * domain, to find out what it would serve. */
enum err domain_open_trial(struct token *token, struct domain **out, struct complaint *complaint);
/* The same in two steps, for a token that may be opened, or started afresh, later: */
struct domain *domain_new(struct token *token); /* NULL without memory */
/* The token's keys, while it is shut and was reopened. Besides: ERR_REFUSED if they are another
 * domain's than the last time, or are not as they must be; ERR_TOKEN if the token fails. */
enum err domain_find(struct domain *domain, struct complaint *complaint);
/* At level trusted, the result of the search (exposure.h) that domain_find or
 * domain_search_exposure has last made; otherwise empty. Any thread. */
struct exposure domain_exposure(struct domain *domain);
/* Makes that search after domain_open, which leaves it out. ERR_TOKEN. */
enum err domain_search_exposure(struct domain *domain, struct complaint *complaint);
bool domain_is_known(const struct domain *domain); /* domain_find has found it once */
/* Is the token well? A fresh session sees the same token, logged in, with the domain's keys at
 * work, and the keeper lives. One session's trouble is none of the token's. CKR_OK, or what is
 * wrong. */
CK_RV domain_probe(struct domain *domain);
void domain_close(struct domain *domain); /* accepts NULL */
struct token *domain_token(struct domain *domain);
/* Lets a part of the pool's sessions work beside requests (backend/token/background.h), and wait
 * with an initialised MAC. 0, as at first: none; it waits for the work that is running. */
void domain_use_spare_sessions(struct domain *domain, size_t sessions_max);
/* Of its keys in this token. */
enum domain_level domain_level(const struct domain *domain);
/* The version gate's (store/level.h), for the backend writes sealed keys that other nodes read. 0
 * until it is told. */
void domain_set_cluster_level(struct domain *domain, uint32_t level);
uint32_t domain_cluster_level(const struct domain *domain);
/* Kinds of keys (enum held) that the node may hold, and those that it therefore makes, the token
 * being unable to seal them. */
void domain_set_held(struct domain *domain, unsigned allowed, unsigned made);
/* Whether the token holds the domain's RSA pair, as of its last start; and whether new keys may be
 * sealed under it: not where no second member could open them. */
bool domain_has_pair(const struct domain *domain);
void domain_allow_pair(struct domain *domain, bool is_allowed); /* preset: allowed */
/* Tells pairs apart (domain_pair_read_id). Each token of a domain of 0.1.0 gets a different one if
 * domain_renew runs on it. */
int64_t domain_pair_id(const struct domain *domain);
/* A new key is sealed under the pair only if a second token could open it. `ids` are those of the
 * other members' pairs; one below 1 is not known. Sealing stops if all known ids differ from this
 * token's, and resumes when one is equal. Returns true if this call has stopped it. */
bool domain_compare_pairs(struct domain *domain, const int64_t *ids, size_t count);
bool domain_seals_by_pair(const struct domain *domain);
/* HMAC of a constant under the domain's HMAC key: the same on all its tokens, and only there. Zeros
 * while it is not known. */
const uint8_t *domain_id(const struct domain *domain);
/* For tickets (node/request/ticket.h): all tokens of the domain give this key, and no other. NULL
 * while the domain is not known. Any thread. */
const struct secret *domain_ticket_key(const struct domain *domain);
/* HMAC-SHA256 under the domain key, in the token. `purpose` separates uses ("pin", "sealed", …). */
CK_RV domain_mac(struct domain *domain, const char *purpose, const struct bytes *parts,
                 size_t count, uint8_t out[SHA256_SIZE]);
/* The same, compared in constant time: CKR_OK or CKR_SIGNATURE_INVALID. */
CK_RV domain_mac_check(struct domain *domain, const char *purpose, const struct bytes *parts,
                       size_t count, const uint8_t mac[SHA256_SIZE]);
