/* The file `probe` in the node's state folder saves the results of the survey, the slow test of
 * what the token can do (survey.h), from one start to the next. It also saves verdicts. A verdict
 * says whether this token can load one of the test keys (sample.h) that other members have
 * published.
 *
 *   file:    "CRATPRB3" ‖ subject ‖ findings (capabilities_write) ‖ verdicts ‖ HMAC-SHA256
 *   subject: SHA-256(identity of the token ‖ identity of this program's file ‖ the boot's id ‖
 *            settings)
 *   verdict: the sample's MAC ‖ u64 return code, or all ones if the test has only begun
 *
 * The token computes the HMAC with the domain's key. The file is ignored if its HMAC is wrong or
 * its subject differs. Only one thread at a time may use a cache. */
#pragma once
#include "backend/survey/survey.h"
#include "common/base/crypto/digest.h"

/* The file in which a node saves what it has found out about its token's abilities. */
struct survey_cache;

/* Creates a cache for the file in `folder` that saves the results of the survey, the slow test of
 * what the token can do. The file is not read yet. `identity` comes from token_identify, and saved
 * results count only for the same identity and `settings`. Returns NULL if memory runs out. */
struct survey_cache *survey_cache_create(struct domain *domain, const uint8_t identity[SHA256_SIZE],
                                         const struct survey_settings *settings,
                                         const char *folder);

/* Frees `cache`, without saving it. Accepts NULL. */
void survey_cache_destroy(struct survey_cache *cache);

/* Deletes the file, so that the next start repeats the survey. */
void survey_cache_remove(const struct survey_cache *cache);

/* Reads the saved results of the survey, the slow test of what the token can do, into `*out`, which
 * the caller frees with capabilities_finish even after a failure. Returns ERR_NOT_FOUND if there
 * are no complete and valid results. The caller then runs a survey, which continues from `*out`.
 * Returns ERR_IO if the token fails, or ERR_NO_MEMORY. */
enum err survey_cache_load(struct survey_cache *cache, struct capabilities *out);

/* Writes `found`, the results of testing what the token can do, to the cache file. If they may be
 * incomplete (`is_doubtful`), or if no kind of key works, it saves only the list of test calls in
 * which the module crashed or hung. A failure is only logged. */
void survey_cache_save(struct survey_cache *cache, const struct capabilities *found);

/* Looks up whether this token could load `sample`, another member's test key. Returns false if that
 * has not been tested. Otherwise `*rv` receives the result of the test, which is CKR_OK if the key
 * works. */
bool survey_cache_find_verdict(const struct survey_cache *cache, const Craton__KeySample *sample,
                               CK_RV *rv);

/* Records in memory that testing `sample`, another member's test key, gave the return code `rv`.
 * Returns ERR_MALFORMED if the sample's MAC has the wrong size, or ERR_NO_MEMORY. */
enum err survey_cache_add_verdict(struct survey_cache *cache, const Craton__KeySample *sample,
                                  uint64_t rv);

/* Writes the cache file if survey_cache_add_verdict has recorded a result for another member's test
 * key since the last write. The file also gets `found`, the results of testing what this token can
 * do. A failure is only logged. */
void survey_cache_save_verdicts(struct survey_cache *cache, const struct capabilities *found);

/* Notes in the file that the token is about to load `sample`, another member's test key, in case
 * the module crashes on it. After two such notes without a result, survey_cache_find_verdict
 * reports CKR_FUNCTION_FAILED for that key, so that it is not tried again. `found`, the results of
 * testing this token, is written to the file too. */
void survey_cache_begin_verdict(struct survey_cache *cache, const struct capabilities *found,
                                const Craton__KeySample *sample);
