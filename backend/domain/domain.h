/* A domain is the set of tokens that hold the same domain keys. These are two AES-256 wrapping keys
 * and an HMAC-SHA256 key, and usually an RSA pair too (domain_pair.h). They never leave a token in
 * plaintext. The cluster stores applications' keys only sealed: wrapped under a domain key and
 * authenticated by the HMAC. So every token of the domain can load every key.
 *
 * One wrapping key, the closed domain key, seals closed keys, which are sensitive and not
 * extractable. The open domain key seals all others. See "The domain" in docs/security.md.
 *
 * The functions that take a `token_config` open the token themselves, and log in as its SO or user.
 * This process must not have the same token open through token_open. The other functions work on
 * the open token of a running node. */
#pragma once
#include "backend/domain/exposure.h"
#include "backend/domain/level.h"
#include "backend/token/token.h"
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

/* The size in bytes of a domain's id (domain_id). */
#define DOMAIN_ID_SIZE 32

/* The domain keys of one open token, and the state that a node needs to use them. */
struct domain;

/* Generates the domain keys in a token that has none. With `so_pin`, the SO creates them at
 * protection level trusted. If `so_pin` is NULL, the user creates them at level user. This process
 * must not have the token open through token_open. Returns ERR_BUSY if the token is in a domain
 * already, and ERR_CONFIG if it does not support the level. */
enum err domain_create(const struct token_config *config, const struct secret *so_pin,
                       struct complaint *complaint);

/* Checks domain keys that the operator has created with the vendor's tool (protection level
 * adopted). `lack` receives the first point in which they are weaker than keys of level trusted, or
 * is empty. Returns ERR_NOT_FOUND if the token has none of the keys, and ERR_CONFIG if a key is
 * missing or does not work. Returns ERR_BUSY if the token has domain keys of another level. */
enum err domain_adopt(const struct token_config *config, struct complaint *lack,
                      struct complaint *complaint);

/* Generates the domain's RSA pair (backend/domain/domain_pair.h) in a token that has the other
 * domain keys, unless it has the pair already. The pair wraps those secret keys whose length the
 * token's AES key wrap would change. Tokens that are enrolled later receive it with the other keys.
 * `so_pin` is needed only at protection level trusted. Returns ERR_CONFIG if the token does not
 * enforce the pair's restrictions, and ERR_TOKEN if it cannot generate or use the pair. */
enum err domain_add_pair(const struct token_config *config, const struct secret *so_pin,
                         struct complaint *complaint);

/* The change that domain_renew has made to the domain's RSA pair in a token. */
enum pair_change {
	/* The token's RSA pair needed no change. */
	PAIR_UNCHANGED,

	/* The token had no RSA pair, and has generated one that no other token has. */
	PAIR_ADDED,

	/* The RSA pair was stored again with the same value and stricter attributes, so that it
	 * exposes no keys (exposure.h). */
	PAIR_REPAIRED,
};

/* Updates domain keys that an older release has created: adds the RSA pair if it is missing, or
 * repairs a pair that exposes keys. No key changes its value. If the process is killed at any
 * point, the token still works, even with an older release, and the call can be repeated.
 *
 * Returns ERR_CONFIG if the SO PIN is missing or wrong, or if the token does not enforce the pair's
 * restrictions. The token's old objects then stay. */
enum err domain_renew(const struct token_config *config, const struct secret *so_pin,
                      enum pair_change *out, struct complaint *complaint);

/* Cleans up after a creation or enrolment of domain keys that was killed halfway. It destroys the
 * domain keys of the levels trusted and user, unless they are complete. If `needs_pair` is true,
 * keys without the RSA pair count as incomplete. Use it only on a token that had no domain keys
 * before that attempt, and has not served since. Returns ERR_CONFIG or ERR_TOKEN on failure. */
enum err domain_discard_incomplete(const struct token_config *config, bool needs_pair,
                                   struct complaint *complaint);

/* Destroys the token's complete set of domain keys. Every key that was sealed (wrapped) under them
 * is lost, unless another token holds the same domain keys. */
enum err domain_discard(const struct token_config *config, struct complaint *complaint);

/* The state of a new token during its enrolment, which copies the domain keys to it. Enrolment has
 * three steps: enrolment_begin on the new token, domain_admit on a token of the domain, and
 * enrolment_finish on the new token. The first and last step run in one process, because this
 * structure holds the session that owns the temporary transport key. */
struct enrolment;

/* Begins the enrolment of a token that has no domain keys. It generates a temporary RSA-4096
 * transport key in the token, and appends the public key to `transport_public_der` as a
 * SubjectPublicKeyInfo. The token will get protection level trusted, or level user if `so_pin` is
 * NULL. Returns ERR_BUSY if the token is in a domain already.
 *
 * The caller frees `*out` with enrolment_destroy. The PINs and the strings of `config` must stay
 * valid until then. */
enum err enrolment_begin(const struct token_config *config, const struct secret *so_pin,
                         struct enrolment **out, struct buf *transport_public_der,
                         struct complaint *complaint);

/* Exports the domain keys from a token of the domain, as the second step of an enrolment. It wraps
 * them under the new token's public key from enrolment_begin, and appends the result to `wrapped`.
 * `takes_pair` says that the receiver's release also accepts the domain's RSA pair. `so_pin` is
 * needed only at protection level trusted. Returns ERR_MALFORMED unless the public key is an RSA
 * key of at least 4096 bits. */
enum err domain_admit(const struct token_config *config, const struct secret *so_pin,
                      const void *transport_public_der, size_t size, bool takes_pair,
                      struct buf *wrapped, struct complaint *complaint);

/* Opens the token and a session, and closes them again without trying a PIN. This shows whether
 * this process can use the token while another process has it open. */
enum err domain_try_token(const struct token_config *config, struct complaint *complaint);

/* Checks the token's PINs by logging in as the user, and then as the SO unless `so_pin` is NULL.
 * Each PIN is tried once. Returns ERR_CONFIG if a PIN is wrong. */
enum err domain_verify_pins(const struct token_config *config, const struct secret *so_pin,
                            struct complaint *complaint);

/* Sets `*out` to the protection level of the domain keys that the token holds. Returns
 * ERR_NOT_FOUND if it holds none. */
enum err domain_look(const struct token_config *config, enum domain_level *out,
                     struct complaint *complaint);

/* Completes an enrolment: unwraps the result of domain_admit in the new token, checks the domain
 * keys and stores them. Returns ERR_MALFORMED if `wrapped` cannot be parsed, and ERR_DAMAGED if it
 * belongs to another enrolment or domain. After a failure the token holds no domain keys. */
enum err enrolment_finish(struct enrolment *enrolment, const void *wrapped, size_t size,
                          struct complaint *complaint);

/* Returns the C_GetTokenInfo of the token that is being enrolled. */
CK_TOKEN_INFO enrolment_token(const struct enrolment *enrolment);

/* Closes the new token, which destroys its transport key, and frees `enrolment`. Accepts NULL. */
void enrolment_destroy(struct enrolment *enrolment);

/* Finds the domain keys in an open token, and checks that they work and are protected as their
 * level promises. The caller frees `*out` with domain_close, before closing the token. Returns
 * ERR_NOT_FOUND if the token has no domain keys, and `complaint` then names the command that enrols
 * it. Returns ERR_CONFIG if the keys fail the check. */
enum err domain_open(struct token *token, struct domain **out, struct complaint *complaint);

/* Opens a temporary domain, to find out what a token without domain keys could do as a member. It
 * generates domain keys of level user as session objects, which disappear when the token is closed.
 * The caller frees `*out` with domain_close. */
enum err domain_open_trial(struct token *token, struct domain **out, struct complaint *complaint);

/* Creates a domain for a token that need not be open yet. domain_find then finds the keys, each
 * time the token has been opened or restarted. The caller frees the result with domain_close.
 * Returns NULL if memory runs out. */
struct domain *domain_new(struct token *token);

/* Finds and checks the domain keys after the token has been restarted. Call it between token_reopen
 * and token_admit. It also makes the search of domain_search_exposure. Returns ERR_NOT_FOUND if the
 * token has no domain keys, and ERR_TOKEN if it fails. Returns ERR_REFUSED if the keys fail the
 * check, or belong to another domain than before. */
enum err domain_find(struct domain *domain, struct complaint *complaint);

/* Returns the ways in which a holder of the user PIN could extract protected keys (exposure.h), as
 * domain_find or domain_search_exposure last found them. The result is empty unless the protection
 * level is trusted. Any thread may call this. */
struct exposure domain_exposure(struct domain *domain);

/* Searches the token for ways in which a holder of the user PIN could extract protected keys, and
 * keeps the result for domain_exposure. Call it after domain_open, which does not search. Returns
 * ERR_TOKEN if the token fails. */
enum err domain_search_exposure(struct domain *domain, struct complaint *complaint);

/* Returns true once the domain keys have been found in the token for the first time. */
bool domain_is_known(const struct domain *domain);

/* Checks the health of the token. A newly opened session must see the same token, be logged in, and
 * compute the right HMAC with the domain's key. The keeper sessions, which own the loaded keys,
 * must still be logged in. A single broken session in the pool does not fail the check. Returns
 * CKR_OK, or the code of the first failure. */
CK_RV domain_probe(struct domain *domain);

/* Waits for the domain's background work, and frees `domain`. The token stays open. Accepts
 * NULL. */
void domain_close(struct domain *domain);

/* Returns the token that `domain` was opened on. */
struct token *domain_token(struct domain *domain);

/* Lets the domain use a part of a pool of `sessions_max` sessions to speed up requests. Up to half
 * may serve background threads (backend/token/background.h), and up to a quarter may wait with an
 * initialised HMAC. A value of 0, the initial setting, turns both off and waits for the running
 * background work. */
void domain_use_spare_sessions(struct domain *domain, size_t sessions_max);

/* Returns the protection level of the domain keys in this token. */
enum domain_level domain_level(const struct domain *domain);

/* Tells the domain the cluster's level: the version of the formats that all nodes can read
 * (store/level.h). The backend needs it because other nodes read the sealed keys that it writes. */
void domain_set_cluster_level(struct domain *domain, uint32_t level);

/* Returns the cluster's format version as last given to domain_set_cluster_level, or 0 before the
 * first such call. */
uint32_t domain_cluster_level(const struct domain *domain);

/* Sets the kinds of keys that the node handles in its own memory because the token cannot wrap
 * them. Both arguments are masks of enum held (backend/key/held.h). `allowed` has the kinds for
 * which the operator permits that. `made` has the kinds that the node generates in place of the
 * token. */
void domain_set_held(struct domain *domain, unsigned allowed, unsigned made);

/* Returns true if the token held the domain's RSA pair when it was last started. */
bool domain_has_pair(const struct domain *domain);

/* Sets whether new keys may be sealed (wrapped) under the domain's RSA pair. The node forbids it if
 * no second member could unwrap them. It is allowed initially. */
void domain_allow_pair(struct domain *domain, bool is_allowed);

/* Returns a number that identifies this token's RSA pair (domain_pair_read_id), or 0 if there is
 * none. Pairs can differ within a domain: release 0.1.0 created none, and domain_renew generates a
 * different pair in each such token. */
int64_t domain_pair_id(const struct domain *domain);

/* Compares this token's RSA pair with the pairs of the other members, so that new keys are wrapped
 * under it only if a second token could unwrap them. `ids` holds the other members' values of
 * domain_pair_id, where a value below 1 is unknown. Use of the pair stops if all known ids differ
 * from this token's, and resumes when one is equal. Returns true if this call has stopped the
 * use. */
bool domain_compare_pairs(struct domain *domain, const int64_t *ids, size_t count);

/* Returns true if new keys may be sealed (wrapped) under the domain's RSA pair. The token must hold
 * the pair, and neither domain_allow_pair nor domain_compare_pairs may have stopped its use. */
bool domain_seals_by_pair(const struct domain *domain);

/* Returns the DOMAIN_ID_SIZE bytes that identify the domain. They are the HMAC of a constant under
 * the domain's HMAC key, so all tokens of the domain have the same id, and no other token has it.
 * The bytes are zero until the domain keys have been found. */
const uint8_t *domain_id(const struct domain *domain);

/* Returns the key that authenticates tickets, which are the clients' proofs of login
 * (node/request/ticket.h). All tokens of the domain derive the same key, and no other token can.
 * The key belongs to `domain`. The result is NULL until the domain keys have been found. Any thread
 * may call this. */
const struct secret *domain_ticket_key(const struct domain *domain);

/* Computes an HMAC-SHA256 over `purpose` and the `count` `parts`, in the token and with the
 * domain's HMAC key. `purpose` is a fixed text, such as "pin" or "sealed", that keeps different
 * uses apart. The call borrows a session, so the caller must not hold one. */
CK_RV domain_mac(struct domain *domain, const char *purpose, const struct bytes *parts,
                 size_t count, uint8_t out[SHA256_SIZE]);

/* Computes the HMAC as domain_mac does, and compares it with `mac` in constant time. Returns CKR_OK
 * if they are equal, CKR_SIGNATURE_INVALID if they differ, or the token's error. */
CK_RV domain_mac_check(struct domain *domain, const char *purpose, const struct bytes *parts,
                       size_t count, const uint8_t mac[SHA256_SIZE]);
