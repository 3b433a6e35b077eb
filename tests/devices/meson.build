# The makers' modules before simulated devices. They need `scripts/fetch-devices BUILD/devices`.
foreach device : ['yubihsm', 'nethsm', 'nethsm-password', 'opensc', 'ykcs11', 'tpm']
  foreach part : ['compare', 'outage', 'pair', 'inputs', 'idle', 'long'] + (device == 'nethsm-password' ? [] : ['recipe'])
    test('devices: @0@ @1@'.format(device, part), find_program('run'), args: [part, device], timeout: 600, env: pooled_env,
      suite: ['devices', part == 'long' ? 'soak' : 'integration'], depends: [prime_pool, craton, cratond, craton_pkcs11])
  endforeach
endforeach
