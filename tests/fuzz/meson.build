# A fuzzer for each parser of outside bytes. The tests replay its corpus; `scripts/soak fuzz` tries new inputs.
fuzzers = {
  'address': wire_dep,
  'attribute_form': wire_dep,
  'attributes': wire_dep,
  'audit_export': cli_dep,
  'backup': backup_forge_dep,
  'client_archive': cli_dep,
  'client_table': node_state_dep,
  'config': base_dep,
  'directory_apply': [store_dep, wire_dep, base_dep],
  'directory_import': [store_dep, backup_dep],
  'enrolment_call': cratond_dep,
  'domain_label': backend_domain_dep,
  'enrolment': [cratond_dep, certificates_support_dep, crypto],
  'envelope': wire_dep,
  'extract_journal': backend_key_dep,
  'frame': wire_dep,
  'identity': wire_dep,
  'join_code': base_dep,
  'key_name': cli_dep,
  'key_file': cli_dep,
  'key_period': wire_dep,
  'kmip_clients': kmip_dep,
  'kmip_head': wire_dep,
  'kmip_reply': [kmip_fake_slot_dep, kmip_import_dep],
  'kmip_request': kmip_fake_slot_dep,
  'mariadb_keys': mariadb_keys_dep,
  'mechanism': wire_dep,
  'module_settings': setup_dep,
  'monitor': cratond_dep,
  'node_config': cratond_dep,
  'owner_objects': cratond_dep,
  'parameter': wire_dep,
  'question_answers': backend_dep,
  'pem': wire_dep,
  'pins_file': cratond_dep,
  'pkcs8': backend_key_dep,
  'pki': pki_dep,
  'raft_confirmation': raft_dep,
  'raft_link': raft_dep,
  'raft_message': raft_dep,
  'redact': cli_dep,
  'renewal_request': pki_dep,
  'request': node_house_fake_dep,
  'second_reply': backend_second_dep,
  'secret_text': base_dep,
  'secret_value': cli_dep,
  'state_record': base_dep,
  'template': wire_dep,
  'time_option': cli_dep,
  'wrapped_file': cli_dep,
}
is_fuzzing = cc.get_id() == 'clang' and cc.links('int LLVMFuzzerTestOneInput(const void *d, unsigned long s); int LLVMFuzzerTestOneInput(const void *d, unsigned long s) { return !d && s; }',
  args: '-fsanitize=fuzzer', name: 'libFuzzer')
replay_main = static_library('fuzz-replay', 'replay.c', include_directories: top)
foreach name, needs : fuzzers
  corpus = meson.current_source_dir() / 'corpus' / name
  if is_fuzzing
    fuzzer = executable('fuzz-' + name, name + '.c', include_directories: top, dependencies: needs,
      c_args: '-fsanitize=fuzzer', link_args: '-fsanitize=fuzzer')
  else
    fuzzer = executable('fuzz-' + name, name + '.c', include_directories: top, link_whole: replay_main, dependencies: [needs, unoptimised, quick_link])
  endif
  # -runs=0: each file of the folder once, and nothing more
  test('fuzz: ' + name, fuzzer, args: is_fuzzing ? ['-runs=0', corpus] : [corpus], suite: 'fuzz', timeout: 300)
endforeach
