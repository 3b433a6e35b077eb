# An example for playbook.yml. The names must be those by which the hosts reach each other.
nodes:
  hosts:
    hsm-a: {craton_name: a}
    hsm-b: {craton_name: b}
    hsm-c: {craton_name: c}
  vars:
    # For an HSM: [--module, FILE, --token, LABEL, --pin-file, FILE, --so-pin-file, FILE]
    craton_token_options: [--softhsm]
    # For an HSM, or once the authority has left hsm-a: [--through, a, --so-pin-file, FILE], with the SO PIN of a's token on the authority's host.
    craton_member_options: []

clients:
  hosts:
    app: {craton_name: web, craton_user: web, craton_rights: sign}

all:
  vars:
    craton_slot: payments
    # The account that has ~/craton-authority. Change both when you move that folder.
    craton_authority_host: hsm-a
    craton_authority_user: root
