/* Protects programs that know a key only by its label.
 *
 * A rotation gives the label to a new version. A program that also decrypts by the label then
 * cannot open its earlier data. Craton cannot tell whether a key has such a program. So the
 * commands name the risk, and the operator can mark a key as never to be rotated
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

/* Asks on a terminal before the first rotation of the key `name`, unless --yes is given. Returns
 * ERR_REFUSED if the operator declines. */
enum err by_label_confirm_rotation(const struct options *options, const char *name,
                                   const struct key_versions *versions,
                                   struct complaint *complaint);

/* Tells on stderr how to undo the rotation of `name` from `previous` to `result`. `before` has the
 * versions from before the rotation. */
void by_label_advise_revert(const char *name, const struct key_versions *before,
                            const struct key_version *previous, const struct key_version *result);

/* Sets *is_marked to true if `version` is marked as never to be rotated. */
CK_RV by_label_read_mark(const struct key_session *session, CK_OBJECT_HANDLE version,
                         bool *is_marked);

/* Sets *out to a marked version that has the key's plain label, or to NULL. */
enum err by_label_find_mark(const struct key_session *session, const struct key_versions *versions,
                            const struct key_version **out, struct complaint *complaint);

/* Returns ERR_REFUSED, and says how to lift the mark, if the key `name` is never to be rotated. */
enum err by_label_check_rotation(const struct key_session *session, const char *name,
                                 const struct key_versions *versions, struct complaint *complaint);
