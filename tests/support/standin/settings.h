/* What the stand-in does otherwise than SoftHSM, one setting each. Values are numbers or the words
 * of switches.c, several joined by "+".
 *
 * SETTING(symbol, name) */

SETTING(TELL, "tell")   /* a line on stderr for each call that another setting refuses */
SETTING(TRACE, "trace") /* a line in $CRATON_STANDIN_TRACE for each call (meter.c) */

/* ---- wrapping */
/* keys unwrapped as sensitive are readable until CKA_SENSITIVE is set afterwards */
SETTING(RFC5649,
        "rfc5649") /* =0x210B: the numbers of RFC 5649; SoftHSM's is 0x210A, which is then free */
SETTING(PKCS7_PAD,
        "pkcs7") /* =0x210A: the number of AES key wrap after PKCS#7 padding; SoftHSM has none */
SETTING(PKCS7_BLOCK, "pkcs7-block")   /* =16: padded to a multiple of that; preset: 8 */
SETTING(EXACT_LENGTH, "exact-length") /* RFC 5649 keeps a secret's length; SoftHSM 2.6.1 fills it up
                                         to eight bytes */
SETTING(NO_OAEP_WRAP, "no-oaep-wrap") /* RSA-OAEP encrypts, but neither wraps nor unwraps */
SETTING(NO_WRAP, "no-wrap") /* =rsa+dsa+dh+ec+ml-dsa+ml-kem+slh-dsa: private keys of these types
                               can't be wrapped */
SETTING(DEAF_CURVE, "deaf-curve") /* =p256, p384, p521 or k256: keys of this curve are wrapped, but
                                     not unwrapped */
SETTING(EC_UNWRAP_WANTS,
        "ec-unwrap-wants") /* =ATTRIBUTE that must be named to unwrap an EC private key */
SETTING(UNWRAP_REFUSES, "unwrap-refuses") /* =ATTRIBUTES that C_UnwrapKey does not take, unless they
                                             are false; extractable: keys are so by themselves */
SETTING(UNWRAP_REFUSES_FALSE,
        "unwrap-refuses-false") /* =ATTRIBUTES that it does not take as false */
SETTING(UNWRAP_WANTS_LENGTH,
        "unwrap-wants-length") /* an AES key or generic secret is unwrapped only with its
                                  CKA_VALUE_LEN; =CODE without it */
SETTING(UNWRAP_EXTENDS,
        "unwrap-extends") /* beside that: a greater length is accepted, and told afterwards */
SETTING(UNWRAP_SHORTENS, "unwrap-shortens") /* a secret is cut to the template's CKA_VALUE_LEN */
SETTING(TELLS_LENGTH,
        "tells-length") /* an unwrapped secret has its CKA_VALUE_LEN; in SoftHSM 2.6.1 that is 0 */
SETTING(READABLE_KEYS, "readable-keys")

/* ---- objects */
/* a secret key is sensitive, whatever its template says */
SETTING(NO_COPY, "no-copy")   /* no C_CopyObject */
SETTING(LAX_COPY, "lax-copy") /* a copy may get uses that the original, not modifiable, lacks */
SETTING(NO_SET, "no-set")     /* no C_SetAttributeValue */
SETTING(NO_CLEAR_SECRETS,
        "no-clear-secrets") /* no C_CreateObject of secret and private keys; =CODE for it */
SETTING(NO_DATA, "no-data") /* no data objects in the token */
SETTING(STRICT_USES,
        "strict-uses") /* a use that the key's type doesn't have is refused, also when false */
SETTING(OWN_OBJECTS, "own-objects") /* session objects are seen by their session only */
SETTING(REFUSES, "refuses")         /* =ATTRIBUTES that no template may name */
SETTING(REFUSES_WITH,
        "refuses-with") /* =0x13: the answer to them; preset: CKR_ATTRIBUTE_TYPE_INVALID */
SETTING(ONLY_TRUE,
        "only-true") /* =ATTRIBUTES that no template may set to false; they are preset to true */
SETTING(SECRET_ONLY_TRUE,
        "secret-only-true") /* =ATTRIBUTES: the same, for secret and private keys only */
SETTING(PUBLIC_ONLY_FALSE,
        "public-only-false") /* =ATTRIBUTES that a public key has only as false */
SETTING(HIDDEN_SECRETS, "hidden-secrets")
SETTING(HIDDEN_PRIVATE_KEYS, "hidden-private-keys") /* the same for private keys */
SETTING(UNIQUE_IDS, "unique-ids")                   /* no two objects have the same CKA_ID */
SETTING(RSA_BITS, "rsa-bits") /* =LEAST+MOST bits of an RSA key that is generated or imported */
SETTING(SECRET_MAX_SIZE, "secret-max")    /* =BYTES of the longest secret key */
SETTING(IGNORES, "ignores")               /* =ATTRIBUTES that it takes and tells, without effect */
SETTING(HIDES, "hides")                   /* =ATTRIBUTES that C_GetAttributeValue does not tell */
SETTING(SENSITIVE_WITH, "sensitive-with") /* =CODE in place of CKR_ATTRIBUTE_SENSITIVE */

/* ---- derivations (derivations.c) */
SETTING(COPYING, "copying") /* the five mechanisms that concatenate, XOR or extract */
SETTING(KDFS, "kdfs")       /* CKM_SHA256_KEY_DERIVATION and CKM_HKDF_DERIVE */

/* ---- logins, sessions, time */
/* C_Initialize wants a text in pReserved: $CRATON_STANDIN_ARGUMENTS, if that is set */
SETTING(NO_SO_LOGIN, "no-so-login")   /* there is no security officer: CKR_USER_TYPE_INVALID */
SETTING(NO_SO_KEYS, "no-so-keys")     /* the security officer can log in, but makes no keys */
SETTING(NO_PIN_FLAG, "no-pin-flag")   /* CKF_USER_PIN_INITIALIZED is never set */
SETTING(SESSIONS, "sessions")         /* =N at a time; one more is CKR_SESSION_COUNT */
SETTING(NO_READ_ONLY, "no-read-only") /* a read-only session is CKR_FUNCTION_FAILED */
SETTING(HARDWARE, "hardware")         /* the slot has CKF_HW_SLOT */
SETTING(SLOW_CALLS, "slow-calls")     /* =MILLISECONDS that every call takes more */
SETTING(SLOW_RSA, "slow-rsa") /* =MILLISECONDS that an RSA pair of 2048 bits takes more; one of 4096
                                 bits takes eight times that */
SETTING(SLOW_PAIRS, "slow-pairs")     /* =MILLISECONDS that a key pair takes more */
SETTING(SLOW_STORAGE, "slow-storage") /* =MILLISECONDS that a secret key takes more, after it was
                                         made in the token to stay */
SETTING(INIT_ARGUMENTS, "init-arguments")

/* ---- mechanisms */
/* =MECHANISM in its list that ends the process when it is called without a parameter */
SETTING(LEADING_BYTES,
        "leading-bytes") /* ECDH on P-256 keeps the leading bytes of a secret that it truncates */
SETTING(COUNTER_FIRST, "counter-first") /* AES-CTR takes a counter of less than 128 bits from the
                                           start of the block */
SETTING(LACKS, "lacks")                 /* =MECHANISMS that it does not have */
SETTING(HAS_ONLY, "has-only") /* =MECHANISMS: all that it has, beside those of rfc5649 and pkcs7 */
SETTING(SINGLE_PART, "single-part") /* =MECHANISMS without multi-part operations */
SETTING(SHORT_DATA, "short-data")   /* =MECHANISMS that take at most 16 KB in one call */
SETTING(OWN_IV, "own-iv")           /* AES-GCM encrypts only with an IV of 12 zeros, which the token
                                       overwrites with its own */
SETTING(CRASHES, "crashes")

/* ---- options in parameters */
SETTING(IGNORES_LABEL, "ignores-label")           /* the label of OAEP, in every use */
SETTING(IGNORES_OAEP_HASH, "ignores-oaep-hash")   /* its hash and mask are always SHA-1 */
SETTING(IGNORES_MASK, "ignores-mask")             /* the mask of PSS with SHA-256 */
SETTING(IGNORES_TAG_LENGTH, "ignores-tag-length") /* the tag of AES-GCM always has 128 bits */
SETTING(UNWRAP_IGNORES_LABEL, "unwrap-ignores-label")
SETTING(REFUSES_SHORT_IV, "refuses-short-iv") /* an IV of GCM under 12 bytes */
SETTING(WRAP_IGNORES_IV, "wrap-ignores-iv")   /* the IV of AES-CBC, as in SoftHSM 2.7 */
/* the context and the prehash flag change a signature, though not as RFC 8032 says */
SETTING(OBEYS_EDDSA, "obeys-eddsa")

/* ---- PKCS#11 3.2 */
/* signatures are made and verified as if the context were empty */
SETTING(POST_QUANTUM, "post-quantum") /* the 3.2 interface, ML-DSA, ML-KEM and SLH-DSA
                                         (pq_scheme.h), without pre-hash variants */
SETTING(TOY_SCHEME,
        "toy-scheme") /* these use the toy scheme also where OpenSSL has the algorithm */
SETTING(WRAPS_FORM,
        "wraps-form") /* =seed, expanded or both: the PKCS#8 form of a wrapped key; preset: both */
SETTING(LACKS_SETS,
        "lacks-sets") /* =NUMBERS of parameter sets that it has for none of the three types */
SETTING(KEM_WANTS_LENGTH,
        "kem-wants-length") /* encapsulation and decapsulation need CKA_VALUE_LEN */
SETTING(IGNORES_CONTEXT, "ignores-context")
