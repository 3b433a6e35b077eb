/* The steps of a call that differ for a resident key, which stays in its owner's token.
 *
 * The owner may replace a key at any time, and a token may give its handle to another object. So
 * the node checks each use. It verifies a private key's signature in software before it replies.
 * Before any other use, it reads the key's attributes again.
 *
 * If the node cannot serve the key, the reply names the key's holders (docs/protocol.md). */
#pragma once
#include "backend/selftest/result_check.h"
#include "node/crypt/key_call.h"

/* Finds the resident key `object` in the token, and borrows it as key_cache_load does. Takes
 * ownership of `object`. */
CK_RV resident_load(struct context *context, uint64_t epoch, Craton__Object *object,
                    struct loaded_key **out);

/* Returns true if the cached resident `key` must be loaded again, and then removes it from the
 * cache. */
bool resident_evict_outdated(struct context *context, const struct loaded_key *key);

/* Checks, as far as that is done before the token call, that the request may use the resident `key`
 * and that its handle still means this key. */
CK_RV resident_admit(struct context *context, const struct loaded_key *key);

/* Checks that the right resident key has made the `result` of a single-part call. Sets *is_verified
 * if that has also shown the result to be right. After an error, it must not reach the client. */
CK_RV resident_check_result(struct context *context, const struct token_result *result,
                            bool *is_verified);

/* Fails a call whose result is wrong, so that it is repeated here or on another holder. */
CK_RV resident_reject_result(struct context *context, const struct loaded_key *key);

/* Reads the attributes of the resident `key` again, and fails if they have changed. */
CK_RV resident_compare(struct context *context, const struct loaded_key *key);

/* Proves a resident `key` in the node's own token after a call with it has failed, unless the rate
 * of such proofs is used up. If the proof fails, it sends the library to the other holders. */
CK_RV resident_test_own_key(struct context *context, const struct loaded_key *key);

/* Does the work of key_call_judge for a `key` in the second token, whose return codes the node has
 * never tested. It never takes the node's own token out of service. */
CK_RV resident_judge_second_token(struct context *context, const struct key_call *call,
                                  const struct loaded_key *key, CK_RV rv);

/* Adds the holders of the resident `key` to the CryptReply that the handler has built. */
void resident_add_holders(struct context *context, const struct loaded_key *key);
