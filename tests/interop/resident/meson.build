# Resident keys in simulated TPMs, and with stock programs.
tpm_programs = [craton, cratond, craton_pkcs11]
tpm_environment = ['CRATON_BUILD=' + meson.project_build_root()]

foreach kind : ['tpm', 'softhsm']
  test('resident: dev cluster with ' + kind, find_program('dev'), args: kind, suite: ['resident', 'integration'],
    timeout: 600, depends: tpm_programs, env: tpm_environment)
endforeach

foreach name, arguments : {
  'programs beside dying TPMs': ['3', '--resident', 'tpm', files('programs')],
  'a TPM gains and loses keys': ['2', '--resident', 'tpm', files('changes')],
  'the habits of a TPM': ['1', '--resident', 'tpm', files('habits')],
  'the public key of a TPM': ['2', '--resident', 'tpm', files('public-key')],
  'keys of stock programs': ['2', files('defaults')],
}
  test('resident: ' + name, find_program('../programs/with-slot'), args: arguments, suite: ['resident', 'integration'],
    timeout: 600, depends: tpm_programs, env: tpm_environment)
endforeach
