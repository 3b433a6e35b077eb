/* Several domains (domain.h) in one token. A token has more than one from the time at which the
 * domain keys are replaced until the old ones are retired.
 *
 * A domain is identified by its id alone. It also has a number, which is local to the token and
 * only forms the labels of its keys: "craton domain closed" for 1, "craton domain 2 closed" for 2.
 * The functions of domain.h use the complete domain with the highest number, unless
 * token_config.preferred_domain names another. Below, an `id` of NULL means the same. Any other
 * `id` has DOMAIN_ID_SIZE bytes.
 *
 * The functions that take a `token_config` open the token themselves, so this process must not have
 * it open. Those that take a `token` borrow a session, so the caller must not hold one. */
#pragma once
#include "backend/domain/domain.h"
#include "backend/domain/domain_label.h"

/* The greatest number of domains that one token can hold at a time. */
#define DOMAIN_LIST_MAX 64

/* One domain of a token, or the remains of one. */
struct domain_entry {
	/* The number in the labels of its keys, from 1. */
	unsigned number;

	enum domain_level level;

	/* The label of one object that the token has of this domain. */
	struct domain_label label;

	/* True if the domain can be opened: it is finished, and each secret key exists once. */
	bool is_complete;

	/* True if its creation or enrolment beside another domain has not ended. This token has
	 * sealed nothing under it, so it can be removed whatever its id is. */
	bool is_unfinished;

	/* True if `id` is set, which needs a working HMAC key. The remains of an interrupted
	 * domain_remove have their id, unless they are unfinished. */
	bool has_id;

	uint8_t id[DOMAIN_ID_SIZE];
};

/* The domains of a token, by ascending number. */
struct domain_list {
	struct domain_entry entries[DOMAIN_LIST_MAX];
	size_t count;

	/* True if domains may be missing (domain_search.h). This header's lists are never partial.
	 */
	bool is_partial;
};

/* ---- Listing */

/* Lists the domains of an open token. An empty list is no error. The call reads the label of every
 * secret key in the token. Returns ERR_TOKEN if the token fails. */
enum err domain_list_read(struct token *token, struct domain_list *out,
                          struct complaint *complaint);

/* Does the same as domain_list_read for a token that is not open. */
enum err domain_list_load(const struct token_config *config, struct domain_list *out,
                          struct complaint *complaint);

/* Returns the complete domain with this `id`, or NULL. A NULL `id` selects the complete domain with
 * the highest number. */
const struct domain_entry *domain_list_find(const struct domain_list *list, const uint8_t *id);

/* Returns the domain with this `number`, complete or not, or NULL. */
const struct domain_entry *domain_list_find_number(const struct domain_list *list, unsigned number);

/* Finds the domain, complete or not, whose id begins with the hexadecimal digits `prefix`. Returns
 * ERR_CONFIG if no id or more than one does. */
enum err domain_list_match(const struct domain_list *list, const char *prefix,
                           const struct domain_entry **out, struct complaint *complaint);

/* Returns the number for the successor of `present`, which may be NULL. That is normally the
 * highest number plus one. At level adopted, however, the operator creates the new keys beforehand.
 * So if `present` is adopted, and the list ends with later adopted keys, it is their number. */
unsigned domain_list_choose_number(const struct domain_list *list,
                                   const struct domain_entry *present);

/* ---- Opening. Several domains may be open on one token at the same time. */

/* Does the same as domain_open for the domain `id`. Returns ERR_NOT_FOUND if the token lacks it. */
enum err domain_open_id(struct token *token, const uint8_t *id, struct domain **out,
                        struct complaint *complaint);

/* Does the same as domain_open_id, but opens the domain with the highest number if the token lacks
 * `id`. It is for callers that compare the ids themselves. */
enum err domain_open_preferred(struct token *token, const uint8_t *id, struct domain **out,
                               struct complaint *complaint);

/* Does the same as domain_open for the domain with this `number`. */
enum err domain_open_number(struct token *token, unsigned number, struct domain **out,
                            struct complaint *complaint);

/* Reports that the token lacks the domain `id`, and returns ERR_NOT_FOUND. */
enum err domain_complain_absent(const uint8_t *id, struct complaint *complaint);

/* Returns the number that an open domain has in its token. */
unsigned domain_number(const struct domain *domain);

/* ---- In a running node */

/* Makes domain_find choose the domain `id`, or the highest if the token lacks it. Before this
 * call, domain_find returns ERR_NOT_YET if the token may have several. Once a domain is found,
 * the choice is final. Only the thread that calls domain_find may call this. */
void domain_prefer(struct domain *domain, const uint8_t *id);

/* Updates the result of domain_count_others, with a few searches by label unless the domains have
 * changed. After a failure the last result stays. Only the thread that calls domain_find may call
 * this; the node does so with each periodic health check. */
void domain_recount_others(struct domain *domain);

/* Returns how many other domains, complete or not, the token held at the last search.
 * It makes no token call, and any thread may call it. */
unsigned domain_count_others(const struct domain *domain);

/* ---- Adding and removing */

/* Checks whether domain_create_beside may add the domain `number` as the successor of the domain
 * `present_id`. It changes nothing and needs no SO PIN. Returns ERR_CONFIG, and names the repair,
 * if keys in the token could export the new domain keys. At level adopted it also returns
 * ERR_CONFIG if the operator's new keys are missing, equal to older ones, or weaker. */
enum err domain_check_beside(const struct token_config *config, const uint8_t *present_id,
                             unsigned number, struct complaint *complaint);

/* Runs domain_check_beside, and creates the domain `number` at the protection level of the domain
 * `present_id`. `so_pin` is needed at level trusted. The new domain gets an RSA pair; a token that
 * cannot make one fails only if the present domain has one. At level adopted the call only adds the
 * pair to the operator's keys, if the present domain has one.
 *
 * A failure leaves no new keys, and a kill at most an unfinished domain, which the next call with
 * this number replaces. If the domain `number` is complete already, the call keeps it and succeeds,
 * so pass the number of an existing domain only to resume the run that created it. */
enum err domain_create_beside(const struct token_config *config, const struct secret *so_pin,
                              const uint8_t *present_id, unsigned number,
                              struct complaint *complaint);

/* Does the same as enrolment_begin, but accepts a token that has domains. Returns ERR_CONFIG if the
 * protection level would fall, or if keys in the token could export the new domain keys.
 * enrolment_finish then removes unfinished domains, and adds the new one unless the token has it
 * already. Neither a failure nor a kill disturbs the other domains. */
enum err enrolment_begin_beside(const struct token_config *config, const struct secret *so_pin,
                                struct enrolment **out, struct buf *transport_public_der,
                                struct complaint *complaint);

/* Returns the id of the domain that a successful enrolment_finish has received. */
const uint8_t *enrolment_domain_id(const struct enrolment *enrolment);

/* Does the same as domain_admit for the domain `id`. Returns ERR_NOT_FOUND if the token lacks it.
 */
enum err domain_admit_id(const struct token_config *config, const struct secret *so_pin,
                         const uint8_t *id, const void *transport_public_der, size_t size,
                         bool takes_pair, struct buf *wrapped, struct complaint *complaint);

/* Destroys all objects with the labels of the domain `entry`, including copies and adopted keys,
 * and verifies that none is left. The HMAC key goes last, so after a kill the remains are listed
 * with their id, and the call can be repeated. A node that uses another domain of the token may be
 * running. Returns ERR_TOKEN if an object stays. */
enum err domain_remove(struct token *token, const struct domain_entry *entry,
                       struct complaint *complaint);
