/* The file `probe` in the state folder keeps a token's survey, and its verdicts on other members'
 * samples, from one start to the next.
 *
 *   "CRATPRB3" ‖ subject ‖ findings (capabilities_write) ‖ verdicts ‖ HMAC-SHA256
 *   subject: SHA-256(identity of the token ‖ identity of this program's file ‖ the boot's id ‖
 *     settings)
 *   verdict: the sample's MAC ‖ u64 rv, or all ones for a sample that was begun
 *
 * The HMAC is the domain's, made in the token. A file that does not verify, or has another subject,
 * is ignored. One thread at a time uses a cache. */
#pragma once
#include "backend/survey/survey.h"
#include "common/base/crypto/digest.h"

struct survey_cache;

/* `identity` is from token_identify. NULL without memory. */
struct survey_cache *survey_cache_create(struct domain *domain, const uint8_t identity[SHA256_SIZE],
                                         const struct survey_settings *settings,
                                         const char *folder);
void survey_cache_destroy(struct survey_cache *cache); /* accepts NULL */

/* Reads the file. *out is to be finished in any case. ERR_NOT_FOUND: a survey is needed, and
 * continues from *out; ERR_IO: the token fails; ERR_NO_MEMORY. */
enum err survey_cache_load(struct survey_cache *cache, struct capabilities *out);
/* Writes the file. Of findings that are doubtful or have no keys it keeps only the exclusions. A
 * failure is logged. */
void survey_cache_save(struct survey_cache *cache, const struct capabilities *found);

/* False if the sample was not tried. *rv is CKR_OK for a sample that opens. */
bool survey_cache_find_verdict(const struct survey_cache *cache, const Craton__KeySample *sample,
                               CK_RV *rv);
/* ERR_MALFORMED, ERR_NO_MEMORY. */
enum err survey_cache_add_verdict(struct survey_cache *cache, const Craton__KeySample *sample,
                                  uint64_t rv);
/* As survey_cache_save, if verdicts were added since. */
void survey_cache_save_verdicts(struct survey_cache *cache, const struct capabilities *found);
/* Notes in the file that the sample is about to be opened. If that ends the process twice, its
 * verdict is CKR_FUNCTION_FAILED. */
void survey_cache_begin_verdict(struct survey_cache *cache, const struct capabilities *found,
                                const Craton__KeySample *sample);
