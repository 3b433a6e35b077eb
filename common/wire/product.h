/* The texts by which Craton describes its library, its slots and their tokens in PKCS#11. */
#pragma once

#define PRODUCT_MANUFACTURER "Craton"

/* The library's description, and each token's model. */
#define PRODUCT_NAME "Craton HA"

#define PRODUCT_SLOT PRODUCT_NAME " virtual slot"

/* The description of a further client's slot begins with this, and ends with the client's name. */
#define PRODUCT_CLIENT_SLOT PRODUCT_NAME " client "
