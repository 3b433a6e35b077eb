/* A domain is the set of tokens that hold the same domain keys. These are two AES-256 wrapping keys
 * and an HMAC-SHA256 key, and usually an RSA pair too (domain_pair.h). They never leave a token in
 * plaintext. The cluster stores applications' keys only sealed: wrapped under a domain key and
 * authenticated by the HMAC. So every token of the domain can load every key.
 *
 * One wrapping key, the closed domain key, seals closed keys, which are sensitive and not
 * extractable. The open domain key seals all others. See "The domain" in docs/protection.md.
 *
 * The functions that take a `token_config` open the token themselves, and log in as its SO or user.
 * This process must not have the same token open through token_open. The other functions work on
 * the open token of a running node. */
#pragma once
#include "backend/domain/disclosure_test.h"
#include "backend/domain/exposure.h"
#include "backend/domain/level.h"
#include "backend/token/token.h"
#include "common/base/buf.h"
#include "common/base/crypto/digest.h"

/* The size in bytes of the id of a domain, which is a set of tokens with the same wrapping keys
 * (domain_id). */
#define DOMAIN_ID_SIZE 32

/* One open token's domain keys (the wrapping and HMAC keys that all tokens of the cluster share),
 * and the state that a node needs to use them. */
struct domain;

/* Generates the domain keys (the wrapping and HMAC keys that all tokens of a cluster share) in a
 * token that has none. With `so_pin`, the SO creates them with CKA_TRUSTED (DOMAIN_TRUSTED). If
 * `so_pin` is NULL, the user creates them (DOMAIN_USER). This process must not have the token open
 * through token_open. Returns ERR_BUSY if the token has domain keys already, and ERR_CONFIG if it
 * cannot protect them in the chosen way. */
enum err domain_create(const struct token_config *config, const struct secret *so_pin,
                       struct complaint *complaint);

/* Checks domain keys (the cluster's shared wrapping and HMAC keys) that the operator has created
 * with the vendor's tool. `lack` receives a message on the first point in which they are weaker
 * than keys that the SO creates with domain_create, or is empty. Returns ERR_NOT_FOUND if the token
 * has none of the keys, and ERR_CONFIG if a key is missing or does not work. Returns ERR_BUSY if
 * the token has domain keys that Craton itself has created. */
enum err domain_adopt(const struct token_config *config, struct complaint *lack,
                      struct complaint *complaint);

/* Adds an RSA pair (backend/domain/domain_pair.h) to the token's domain keys, the keys that all
 * tokens of the cluster share, unless it has the pair already. The pair wraps those secret keys
 * whose length the token's AES key wrap would change. Tokens that join later receive it with the
 * other domain keys. `so_pin` is needed only if the SO has created those (DOMAIN_TRUSTED). Returns
 * ERR_CONFIG if the token does not enforce the attributes that restrict the pair's use, and
 * ERR_TOKEN if it cannot generate or use the pair. */
enum err domain_add_pair(const struct token_config *config, const struct secret *so_pin,
                         struct complaint *complaint);

/* The change that domain_renew has made to the domain's RSA pair in a token. */
enum pair_change {
	/* The token's RSA pair needed no change. */
	PAIR_UNCHANGED,

	/* The token had no RSA pair, and has generated one that no other token has. */
	PAIR_ADDED,

	/* The RSA pair was stored again with the same value and stricter attributes, so that a
	 * holder of the user PIN cannot use it to extract other keys (exposure.h). */
	PAIR_REPAIRED,
};

/* Updates domain keys (the cluster's shared wrapping and HMAC keys) that an older release has
 * created. It adds their RSA wrapping pair if that is missing, or tightens the attributes of a pair
 * with which a holder of the user PIN could extract other keys. No key changes its value. If the
 * process is killed at any point, the token still works, and the call can be repeated.
 *
 * Returns ERR_CONFIG if the SO PIN is missing or wrong, or if the token does not enforce the
 * attributes that restrict the pair's use. The token's old objects then stay. */
enum err domain_renew(const struct token_config *config, const struct secret *so_pin,
                      enum pair_change *out, struct complaint *complaint);

/* Cleans up after a process was killed while it generated or imported the domain keys (the
 * cluster's shared wrapping and HMAC keys). It destroys these keys if some of the set are missing,
 * but never keys that the operator has created with the vendor's tool. If `needs_pair` is true, a
 * set without the RSA wrapping pair counts as incomplete. Use it only on a token that had no domain
 * keys before that attempt, and has not served since. Returns ERR_CONFIG or ERR_TOKEN on
 * failure. */
enum err domain_discard_incomplete(const struct token_config *config, bool needs_pair,
                                   struct complaint *complaint);

/* Destroys the token's complete set of domain keys. Every key that was sealed (wrapped) under them
 * is lost, unless another token holds the same domain keys. */
enum err domain_discard(const struct token_config *config, struct complaint *complaint);

/* The state of a new token during its enrolment, which copies the domain keys (the cluster's shared
 * wrapping and HMAC keys) to it. Enrolment has three steps: enrolment_begin on the new token,
 * domain_admit on a token of the domain, and enrolment_finish on the new token. The first and last
 * step run in one process, because this structure holds the session that owns the temporary RSA key
 * under which the domain keys are sent. */
struct enrolment;

/* Begins an enrolment, which copies the domain keys (the cluster's shared wrapping and HMAC keys)
 * to a new token. This call generates a temporary RSA-4096 pair in that token, under which the
 * domain keys will be sent. It appends the public key to `transport_public_der` as a
 * SubjectPublicKeyInfo. With `so_pin` the SO will store the domain keys (DOMAIN_TRUSTED), and with
 * NULL the user will (DOMAIN_USER). Returns ERR_BUSY if the token has domain keys already.
 *
 * The caller frees `*out` with enrolment_destroy. The PINs and the strings of `config` must stay
 * valid until then. */
enum err enrolment_begin(const struct token_config *config, const struct secret *so_pin,
                         struct enrolment **out, struct buf *transport_public_der,
                         struct complaint *complaint);

/* Exports the domain keys (the cluster's shared wrapping and HMAC keys) from a token that has them,
 * so that a new token can join. It wraps them under the new token's public key from
 * enrolment_begin, and appends the result to `wrapped`. `takes_pair` says that the receiver's
 * release also accepts the RSA wrapping pair that belongs to these keys. `so_pin` is needed only if
 * the SO has stored the keys in the exporting token (DOMAIN_TRUSTED). Returns ERR_MALFORMED unless
 * the public key is an RSA key of at least 4096 bits. */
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

/* Sets `*out` to the way in which the token protects its domain keys (the cluster's shared wrapping
 * and HMAC keys): user, adopted or trusted. Returns ERR_NOT_FOUND if it holds none. */
enum err domain_look(const struct token_config *config, enum domain_level *out,
                     struct complaint *complaint);

/* Completes an enrolment, which copies the domain keys (the cluster's shared wrapping and HMAC
 * keys) to a new token. It unwraps `wrapped`, the output of domain_admit, in that token, checks the
 * keys and stores them. Returns ERR_MALFORMED if `wrapped` cannot be parsed, and ERR_DAMAGED if it
 * belongs to another enrolment or domain. After a failure the token holds no domain keys. */
enum err enrolment_finish(struct enrolment *enrolment, const void *wrapped, size_t size,
                          struct complaint *complaint);

/* Returns the C_GetTokenInfo of the token that is being enrolled. */
CK_TOKEN_INFO enrolment_token(const struct enrolment *enrolment);

/* Closes the token that was being enrolled, and frees `enrolment`. This also destroys the temporary
 * RSA key that enrolment_begin has generated in the token. Accepts NULL. */
void enrolment_destroy(struct enrolment *enrolment);

/* Finds the domain keys (the cluster's shared wrapping and HMAC keys) in an open token, and checks
 * that they work and that the token enforces their protective attributes. The caller frees `*out`
 * with domain_close, before closing the token. Returns ERR_NOT_FOUND if the token has no domain
 * keys, and `complaint` then names the command that copies them to the token. Returns ERR_CONFIG if
 * the keys fail the check. */
enum err domain_open(struct token *token, struct domain **out, struct complaint *complaint);

/* Generates temporary domain keys (the wrapping and HMAC keys that a cluster's tokens share), to
 * find out what a token that has not joined a cluster could do as a member. The token's user
 * creates them as session objects, which disappear when the token is closed. The caller frees
 * `*out` with domain_close. */
enum err domain_open_trial(struct token *token, struct domain **out, struct complaint *complaint);

/* Allocates the structure through which a node uses the domain keys (the cluster's shared wrapping
 * and HMAC keys) in `token`, which need not be open yet. The caller then calls domain_find, each
 * time the token has been opened or restarted. The caller frees the result with domain_close.
 * Returns NULL if memory runs out. */
struct domain *domain_new(struct token *token);

/* Finds and checks the domain keys (the cluster's shared wrapping and HMAC keys) after the token
 * has been restarted. Call it between token_reopen and token_admit. This call also searches for
 * ways in which a holder of the user PIN could extract protected keys, and keeps the result for
 * domain_exposure. Returns ERR_NOT_FOUND if the token has no domain keys, and ERR_TOKEN if it
 * fails. Returns ERR_REFUSED if the keys fail the check, or are not the same keys as before the
 * restart. */
enum err domain_find(struct domain *domain, struct complaint *complaint);

/* Returns the ways in which a holder of the user PIN could extract protected keys (exposure.h), as
 * domain_find or domain_search_exposure last found them. The result is empty unless the SO has
 * created the token's wrapping keys (DOMAIN_TRUSTED). Any thread may call this. */
struct exposure domain_exposure(struct domain *domain);

/* Searches the token for ways in which a holder of the user PIN could extract protected keys, and
 * keeps the result for domain_exposure. Call it after domain_open, which does not search. Returns
 * ERR_TOKEN if the token fails. */
enum err domain_search_exposure(struct domain *domain, struct complaint *complaint);

/* Runs disclosure_test_run on a token that accepts calls. At level user it skips the test,
 * because that level does not promise to keep closed keys from a holder of the user PIN. */
struct disclosure domain_test_disclosure(struct domain *domain, unsigned avoided);

/* Returns the flags of the last domain_test_disclosure, or DISCLOSURE_UNTESTED before the first.
 * Any thread may call this. */
unsigned domain_disclosure_flags(const struct domain *domain);

/* Returns true once the domain keys have been found in the token for the first time. */
bool domain_is_known(const struct domain *domain);

/* Checks the health of the token. A newly opened session must see the same token, be logged in, and
 * compute the right HMAC with the cluster's shared HMAC key. The permanently open sessions that own
 * the node's cached keys must still be logged in. A single broken session in the pool does not fail
 * the check. Returns CKR_OK, or the code of the first failure. */
CK_RV domain_probe(struct domain *domain);

/* Waits for the domain's background work, and frees `domain`. The token stays open. Accepts
 * NULL. */
void domain_close(struct domain *domain);

/* Returns the token that `domain` was opened on. */
struct token *domain_token(struct domain *domain);

/* Allows `domain` to use a part of the token's pool of `sessions_max` sessions to speed up
 * requests. Up to half may serve background threads (backend/token/pool/background.h). On up to a
 * quarter, C_SignInit may be called in advance for the next HMAC. A `sessions_max` of 0, the
 * initial setting, turns both off, and the call then waits for the running background jobs. */
void domain_use_spare_sessions(struct domain *domain, size_t sessions_max);

/* Sets whether all results for applications are checked ([token] check_results). Otherwise, and at
 * first, the checks cover only what is stored, and what could reveal an RSA key. */
void domain_set_checking(struct domain *domain, bool checks_results);
bool domain_checks_results(const struct domain *domain);

/* Returns the way in which this token protects its domain keys (the cluster's shared wrapping and
 * HMAC keys): user, adopted or trusted. */
enum domain_level domain_level(const struct domain *domain);

/* Sets the kinds of keys that the node handles in its own memory because the token cannot wrap
 * them. Both arguments are masks of enum held (backend/key/held.h). `allowed` has the kinds for
 * which the operator permits that. `made` has the kinds that the node generates in place of the
 * token. */
void domain_set_held(struct domain *domain, unsigned allowed, unsigned made);

/* Returns true if the token held the cluster's RSA wrapping pair (domain_pair.h) when it was last
 * started. */
bool domain_has_pair(const struct domain *domain);

/* Sets whether new keys may be sealed (wrapped) under the domain's RSA pair. The node forbids it if
 * no second member could unwrap them. It is allowed initially. */
void domain_allow_pair(struct domain *domain, bool is_allowed);

/* Returns a hash that identifies this token's RSA wrapping pair (domain_pair.h), or 0 if there is
 * none. The pairs of a cluster's tokens can differ: release 0.1.0 created none, and domain_renew
 * generates a different pair in each such token. */
int64_t domain_pair_id(const struct domain *domain);

/* Compares this token's RSA wrapping pair (domain_pair.h) with the pairs of the other members, so
 * that new keys are wrapped under it only if a second token could unwrap them. `ids` holds the
 * other members' values of domain_pair_id, where a value below 1 is unknown. This call forbids
 * wrapping new keys under the pair if all known ids differ from this token's, and allows it again
 * if one is equal. Returns true if this call has changed it from allowed to forbidden. */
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

/* Finds out whether the token performs a whole operation now, and returns its code. domain_mac does
 * not show that, because it may use a preinitialised session. */
CK_RV domain_try_mac(struct domain *domain);

/* Computes an HMAC that will be stored. The token must give it twice, and must also give a known
 * HMAC correctly. Returns CKR_WRONG_RESULT if that fails twice in a row. */
CK_RV domain_mac_confirmed(struct domain *domain, const char *purpose, const struct bytes *parts,
                           size_t count, uint8_t out[SHA256_SIZE]);

/* Computes the HMAC as domain_mac does, and compares it with `mac` in constant time. Returns CKR_OK
 * if they are equal, CKR_SIGNATURE_INVALID if domain_mac_confirmed differs too, or its error. */
CK_RV domain_mac_check(struct domain *domain, const char *purpose, const struct bytes *parts,
                       size_t count, const uint8_t mac[SHA256_SIZE]);

/* Returns the number of wrong results since the previous call that the backend has replaced by
 * right ones, so that no caller has seen CKR_WRONG_RESULT for them. */
unsigned domain_take_wrong_results(struct domain *domain);
