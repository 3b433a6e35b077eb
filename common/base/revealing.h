/* The name under which a token is shown and admitted if it holds the domain keys as at the
 * protection level trusted, but reveals closed keys (common/cryptoki/mechanism/disclosure.h). Its
 * keys and its SO PIN are those of that level, so `enum domain_level` has no such value. */
#pragma once

#define REVEALING_NAME "revealing"
