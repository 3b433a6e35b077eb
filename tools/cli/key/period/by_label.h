/* Protects programs that know a key only by its label.
 *
 * A rotation gives the label to a new version. A program that also decrypts by the label then
 * cannot open its earlier data. Craton cannot tell whether a key has such a program. So a key's
 * first rotation needs the owner's consent, and the owner can mark a key as never to be rotated
 * (KEY_PERIOD_REFUSED in common/cryptoki/key/key_period.h). */
#pragma once
#include "tools/cli/key/module/session.h"
#include "tools/keys/version.h"

/* Parses the value of --rotation, which may be NULL. Returns ERR_USAGE for a wrong text, and if the
 * options both refuse a rotation and give a period of `period_s`. */
enum err by_label_parse_option(const char *text, uint64_t period_s, bool *refuses,
                               struct complaint *complaint);

/* Prints which programs a rotation breaks. */
void by_label_print_risk(FILE *out);

/* Returns true unless a rotation has given the label to the version that has it. So the rotation
 * after `craton key revert` counts as a first one too. */
bool by_label_is_first_rotation(const struct key_versions *versions);

/* Obtains the owner's consent if this is the first rotation of the key `name`. The consent is
 * --yes, an answer on the terminal, or a period: the key's own, or the new one in `period_s`.
 * Returns ERR_REFUSED without it. */
enum err by_label_confirm_rotation(const struct options *options, const struct key_session *session,
                                   const char *name, const struct key_versions *versions,
                                   uint64_t period_s, struct complaint *complaint);

/* Tells on stderr how to undo the first rotation of `name`, whose label `previous` had. */
void by_label_advise_revert(const char *name, const struct key_version *previous);

/* Sets *is_marked to true if `version` is marked as never to be rotated. */
CK_RV by_label_read_mark(const struct key_session *session, CK_OBJECT_HANDLE version,
                         bool *is_marked);

/* Sets *out to a marked version that has the key's plain label, or to NULL. */
enum err by_label_find_mark(const struct key_session *session, const struct key_versions *versions,
                            const struct key_version **out, struct complaint *complaint);

/* Returns ERR_REFUSED, and says how to lift the mark, if the key `name` is never to be rotated. */
enum err by_label_check_rotation(const struct key_session *session, const char *name,
                                 const struct key_versions *versions, struct complaint *complaint);
