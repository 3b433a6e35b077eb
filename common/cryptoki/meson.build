# PKCS#11's constants and tables (attributes, mechanisms, key types, curves), and their encodings.
cryptoki_deps = [messages_dep, p11kit_header]
cryptoki_lib = static_library('cryptoki',
  'attribute_form.c', 'attribute_match.c', 'attributes.c', 'attributes_native.c', 'copying.c', 'curve.c',
  'der.c', 'key_forms.c', 'key_period.c', 'key_state.c', 'key_types.c', 'kmip_head.c', 'mechanism.c',
  'mechanism_field.c', 'mechanism_form.c', 'mechanism_kdf.c', 'mechanism_layout.c',
  'mechanism_table.c', 'openssl_key.c', 'parameter_set.c', 'portable.c', 'portable_read.c',
  'proof/methods.c', 'proof/prepare.c', 'proof/run.c',
  'reserved_labels.c', 'signature_check.c', 'uri/match.c', 'uri/text.c',
  dependencies: cryptoki_deps, pic: true)
cryptoki_dep = declare_dependency(link_with: cryptoki_lib, dependencies: cryptoki_deps)
