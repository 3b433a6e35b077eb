# The makers' modules before simulated devices. They need `scripts/fetch-devices BUILD/devices`.
device_parts = ['compare', 'outage', 'pair', 'inputs', 'idle', 'long', 'recipe']
foreach device, parts : {
  'yubihsm': device_parts + ['import'],
  'nethsm': device_parts,
  'nethsm-password': ['compare', 'outage', 'pair', 'inputs', 'long'],
  'opensc': device_parts,
  'ykcs11': device_parts,
  'tpm': device_parts,
  'tpm-without-pin': ['outage', 'recipe'],
}
  foreach part : parts
    test('devices: @0@ @1@'.format(device, part), find_program('run'), args: [part, device], timeout: 600, env: pooled_env,
      suite: ['devices', part == 'long' ? 'soak' : 'integration'], depends: [prime_pool, craton, cratond, craton_pkcs11])
  endforeach
endforeach
