/* The functions of the vendor interface (keys/interface.h). */
#pragma once
#include "keys/interface.h"
#include "wire/cryptoki.h"

__attribute__((visibility("hidden"))) extern struct craton_functions vendor_functions;
