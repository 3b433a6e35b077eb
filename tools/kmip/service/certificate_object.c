/* The Certificate (KMIP 1.4, 2.2.1). */
#include "tools/kmip/service/managed_type.h"
