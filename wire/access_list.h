/* A slot's access list, as nodes and `craton` both read it. An empty list admits every client. */
#pragma once

/* The only name in a list that admits no client. Every release accepts it in a list, and no certificate can have it. */
#define ACCESS_LIST_NONE "client:@none"
