/* How the stand-in deviates from SoftHSM: settings.h has the settings, profiles.h named sets of
 * them. Read from $CRATON_STANDIN, where each may name a profile or a setting:
 * "luna,sessions=2,no-copy=no". */
#pragma once
#include "common/cryptoki/cryptoki.h"
#include <stdbool.h>

enum setting {
#define SETTING(symbol, name) symbol,
#include "tests/support/standin/settings.h"
#undef SETTING
	SETTINGS
};

/* From `text`, which may be NULL. False, with a line on stderr, if it is not understood. No other
 * thread is in the module. */
bool switches_read(const char *text);
/* The same, unless they have been read: for calls that may come before C_Initialize. */
bool switches_read_first(const char *text);
/* Settings that switches_read takes before its own. `text` stays the caller's. */
void switches_set_base(const char *text);
bool switch_on(enum setting setting);
/* The first value, or `preset` if the setting is off. */
CK_ULONG switch_number(enum setting setting, CK_ULONG preset);
/* The return code that is the value, or `preset` if the setting has none. */
CK_RV switch_code(enum setting setting, CK_RV preset);
/* `rv`, which a call gets because of this setting. `detail`: an attribute or a mechanism, or 0. */
CK_RV switch_refuse(enum setting setting, CK_ULONG detail, CK_RV rv);
size_t switch_values(enum setting setting, const CK_ULONG **values);
bool switch_lists(enum setting setting, CK_ULONG value);
