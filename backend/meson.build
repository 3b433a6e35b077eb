# Parts, each a library that names the parts it may call; tests/unit/backend links each whole with those alone, so another call does not link.
#
#	survey → key → domain → token
#	       → worker
#	second → key, worker

# A vendor's module, one token of it, sessions on that, and the queues for them.
backend_token_deps = [token_access_dep, wire_dep, craton_pb_dep, p11kit, crypto, threads]
backend_token_lib = static_library('backend-token',
  'token/adapt.c', 'token/answer.c', 'token/pool/background.c', 'token/identity.c', 'token/key_source.c', 'token/known_key.c', 'token/marker.c', 'token/module.c', 'token/module_login.c', 'token/new_keys.c', 'token/offered.c', 'token/pool/pool_size.c', 'token/records.c', 'token/pool/share.c', 'token/token.c', 'token/pool/token_pool.c', 'token/token_watch.c', 'token/traits.c', 'token/unwrap.c',
  'token/known_mac.c', 'token/pool/pause.c', 'token/provision.c', 'token/recovery.c', 'token/softhsm_files.c',
  'queue/depth.c', 'queue/fair_queue.c', 'queue/progress.c',
  include_directories: top, dependencies: backend_token_deps)
backend_token_dep = declare_dependency(link_with: backend_token_lib, include_directories: top, dependencies: backend_token_deps)
# The keys that tokens share, and how a token gets them.
backend_domain_lib = static_library('backend-domain',
  'domain/ceremony.c', 'domain/creation.c', 'domain/domain.c', 'domain/domain_check.c', 'domain/domain_keys.c', 'domain/domain_pair.c', 'domain/enrolment.c', 'domain/enrolment_export.c', 'domain/mac_sessions.c',
  'domain/disclosure_test.c', 'domain/exposure.c', 'domain/key_trials.c', 'domain/domain_renew.c', 'domain/own_objects.c',
  'domain/domain_mac.c', 'domain/domain_label.c', 'domain/domain_list.c', 'domain/domain_search.c', 'domain/storage_test.c', 'domain/successor.c', 'domain/successor_adopted.c', 'domain/template.c',
  include_directories: top, dependencies: backend_token_dep, c_args: lightly_optimised)
backend_domain_dep = declare_dependency(link_with: backend_domain_lib, include_directories: top, dependencies: backend_token_dep)
# The applications' keys: made, sealed, loaded and used.
backend_key_lib = static_library('backend-key',
  'key/use/control.c', 'key/use/unpad.c', 'key/use/usable.c',
  'key/make/generate.c', 'key/held.c', 'key/make/import.c', 'key/use/key_cache.c', 'key/format/key_info.c', 'key/use/key_table.c', 'key/make/learn.c', 'key/use/operate.c', 'key/use/parts.c',
  'key/make/parity.c', 'key/make/peer_value.c', 'key/physical.c', 'key/make/plan.c', 'key/use/preinit.c', 'key/public_key.c', 'key/reseal.c', 'key/format/rsa_parts.c', 'key/seal.c', 'key/trial.c', 'key/unseal.c', 'key/unseal_value.c', 'key/value.c', 'key/wrap.c',
  'key/check_value.c', 'key/make/encapsulate.c', 'key/length.c', 'key/make/made_key.c', 'key/format/pkcs8.c', 'key/make/public_point.c', 'key/format/rfc5649.c', 'key/transfer.c', 'key/wrap_exact.c',
  'key/check/generator.c', 'key/check/new_seal.c', 'key/check/opening.c', 'key/check/pair_exchange.c', 'key/check/pair_test.c', 'key/check/repetition.c', 'key/check/twice.c',
  'key/convert/evidence.c', 'key/convert/rewrap.c', 'key/convert/seal_conversion.c',
  'key/format/expansion.c', 'key/make/post_quantum.c',
  'key/extract/census.c', 'key/extract/draft.c', 'key/extract/inspection.c', 'key/extract/journal.c', 'key/extract/placement.c',
  'key/resident/key_test.c', 'key/resident/own_source.c', 'key/resident/owner_objects.c', 'key/resident/source_key.c',
  include_directories: top, dependencies: backend_domain_dep)
backend_key_dep = declare_dependency(link_with: backend_key_lib, include_directories: top, dependencies: backend_domain_dep)
# A child process that runs a vendor's module.
backend_worker_lib = static_library('backend-worker', 'worker/worker.c', include_directories: top, dependencies: backend_token_deps)
backend_worker_dep = declare_dependency(link_with: backend_worker_lib, include_directories: top, dependencies: backend_token_deps)
# A second token, whose module runs in a child process.
backend_second_deps = [backend_key_dep, backend_worker_dep]
backend_second_lib = static_library('backend-second',
  'second/channel.c', 'second/channel_pool.c', 'second/child.c', 'second/child_login.c', 'second/child_session.c',
  'second/environment.c', 'second/login_record.c', 'second/protocol.c', 'second/second_token.c',
  'second/sign_ahead.c', 'second/source.c', 'second/supervision.c', 'second/tpm_keys.c', 'second/tpm_store.c',
  include_directories: top, dependencies: backend_second_deps)
backend_second_dep = declare_dependency(link_with: backend_second_lib, dependencies: backend_second_deps)
# What a token can do, found out by trying.
backend_lib = static_library('backend',
  'survey/cache.c', 'survey/capabilities.c', 'survey/disclosure_trial.c', 'survey/requirements.c', 'survey/requirements_try.c', 'survey/sample.c', 'survey/survey.c',
  'survey/option.c', 'survey/option_trial.c', 'survey/pair_trial.c', 'survey/sample_use.c', 'survey/survey_key.c', 'survey/survey_worker.c',
  'survey/question/question.c', 'survey/question/question_answers.c', 'survey/question/question_cases.c', 'survey/question/question_classify.c',
  'survey/question/question_calls.c', 'survey/question/question_exchange.c', 'survey/question/question_fixed.c', 'survey/question/question_input.c', 'survey/question/question_judge.c', 'survey/question/question_keys.c',
  'survey/question/question_derive.c', 'survey/question/question_reference.c', 'survey/question/question_run.c', 'survey/question/question_set_keys.c',
  include_directories: top, dependencies: [backend_key_dep, backend_worker_dep], c_args: lightly_optimised)
backend_dep = declare_dependency(link_with: backend_lib, include_directories: top, dependencies: [backend_key_dep, backend_worker_dep, backend_second_dep])
subdir('selftest')
