# PKCS#11's constants. attribute/, key/ and mechanism/ have the tables and encodings of those, uri/ reads URIs,
# arithmetic/ verifies and encrypts with public keys in software, and proof/ makes the calls that prove a key.
cryptoki_deps = [messages_dep, p11kit_header]
cryptoki_lib = static_library('cryptoki',
  'attribute/attribute_form.c', 'attribute/attribute_match.c', 'attribute/attributes.c', 'attribute/attributes_native.c', 'mechanism/copying.c', 'key/curve.c',
  'der.c', 'key/key_forms.c', 'key/key_period.c', 'key/key_state.c', 'key/key_types.c', 'key/kmip_head.c', 'mechanism/mechanism.c',
  'mechanism/mechanism_field.c', 'mechanism/mechanism_form.c', 'mechanism/mechanism_kdf.c', 'mechanism/mechanism_layout.c',
  'mechanism/mechanism_table.c', 'key/openssl_key.c', 'key/parameter_set.c', 'attribute/portable.c', 'attribute/portable_read.c',
  'arithmetic/mgf.c', 'arithmetic/rsa_block.c', 'arithmetic/rsa_padding.c', 'arithmetic/signature_check.c',
  'proof/methods.c', 'proof/prepare.c', 'proof/run.c',
  'attribute/reserved_labels.c', 'uri/match.c', 'uri/text.c',
  dependencies: cryptoki_deps, pic: true)
cryptoki_dep = declare_dependency(link_with: cryptoki_lib, dependencies: cryptoki_deps)
