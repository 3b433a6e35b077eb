/* tools/cli/key/transfer replaces this file. */
#include "common/base/err.h"
