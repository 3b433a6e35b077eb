# Three libraries: c_*.c are the functions of the standard, one file a chapter; they call operation/, which calls session/. Each names only those after
# it, and a test links each part whole without those before it (tests/unit/pkcs11), so a call upward does not link.
pkcs11_session_lib = static_library('pkcs11-session',
  'session/failure.c', 'session/gate.c', 'session/library.c', 'session/login.c', 'session/objects.c', 'session/offer.c', 'session/random.c', 'session/request.c',
  'session/presence.c', 'session/session.c', 'session/slot_set.c', 'session/text.c',
  include_directories: top, pic: true, dependencies: [ha_dep, p11kit_header])
pkcs11_session_dep = declare_dependency(link_with: pkcs11_session_lib, include_directories: top, dependencies: [ha_dep])
pkcs11_operation_lib = static_library('pkcs11-operation',
  'operation/begin.c', 'operation/cipher.c', 'operation/digest.c', 'operation/fitness.c', 'operation/message.c', 'operation/operation.c',
  'operation/operations.c', 'operation/parts.c', 'operation/search.c', 'operation/state.c', 'operation/stream.c',
  include_directories: top, pic: true, dependencies: [pkcs11_session_dep, p11kit_header])
pkcs11_operation_dep = declare_dependency(link_with: pkcs11_operation_lib, include_directories: top, dependencies: [pkcs11_session_dep])
# The C_ functions are the only names that leave the library: these files are visible to the linker, and the map keeps back what is not of the standard.
pkcs11_lib = static_library('pkcs11',
  'allocator.c', 'c_digest.c', 'c_dual.c', 'c_encryption.c', 'c_general.c', 'c_keys.c', 'c_login.c', 'c_message_encryption.c', 'c_message_signing.c', 'c_objects.c',
  'c_random.c', 'c_sessions.c', 'c_sign.c', 'c_slots.c', 'c_vendor.c', 'c_wrap.c',
  include_directories: top, pic: true, dependencies: [pkcs11_operation_dep, p11kit_header],
  c_args: ['-fvisibility=default', version_numbers])
pkcs11_dep = declare_dependency(link_with: pkcs11_lib, include_directories: top, dependencies: [pkcs11_operation_dep])
pkcs11_map = files('craton-pkcs11.map')
