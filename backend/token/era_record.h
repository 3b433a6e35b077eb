/* The highest era in which a token has served (store/transfer/refounding.h). Applications refuse a lower one, and an older backup does not know it.
 * For an admitted token. Both functions return ERR_TOKEN if it fails. */
#pragma once
#include "backend/token/token.h"

/* 0: the token has no record. */
enum err era_record_read(struct token *token, uint64_t *era, struct complaint *complaint);
/* Never lowers the record. */
enum err era_record_raise(struct token *token, uint64_t era, struct complaint *complaint);
