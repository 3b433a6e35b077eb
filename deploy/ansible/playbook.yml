# Sets up a cluster, a slot and its clients. A second run changes nothing.
#
#     ansible-vault create pins.yml        # with craton_pin and craton_so_pin, the slot's PINs, in quotes
#     ansible-playbook -i inventory.yml -e @pins.yml --ask-vault-pass playbook.yml
#
# The hosts need the packages, as in docs/install.md. Secrets reach the commands on stdin, because `environment` would put them on a command line.
- name: Set up the cluster
  hosts: nodes
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars:
    ansible_pipelining: true
    is_first: "{{ inventory_hostname == groups.nodes[0] }}"
    node_options: "{{ ['--json', '--name', craton_name, '--address', inventory_hostname] + craton_token_options }}"
    join_output: /run/craton-join.json
  tasks:
    - name: Found the cluster
      when: is_first
      ansible.builtin.command:
        argv: "{{ ['cratond', 'init'] + node_options }}"
      register: init
      changed_when: (init.stdout | from_json).changed | default(false)

    - name: Add the other nodes
      when: not is_first
      block:
        - name: Start `cratond join`, which waits for `member add`
          ansible.builtin.shell: >-
            (umask 077 && : >{{ join_output }}) && exec {{ (['cratond', 'join'] + node_options) | map('quote') | join(' ') }} >{{ join_output }}
          async: 900
          poll: 0
          register: join
          changed_when: false

        - name: Read its code, which a member does not print
          ansible.builtin.command: head -n 1 {{ join_output }}
          register: first_line
          until: first_line.stdout != ''
          retries: 300
          delay: 1
          changed_when: false
          no_log: true

        - name: Add the member
          when: "'error' not in first_line.stdout | from_json"
          delegate_to: "{{ craton_authority_host }}"
          become_user: "{{ craton_authority_user }}"
          throttle: 1
          vars:
            code: "{{ (first_line.stdout | from_json).code | default('') }}"
          ansible.builtin.command:
            argv: "{{ ['craton', 'member', 'add', craton_name, '--json', '--address', inventory_hostname, '--timeout', '5m']
              + (['--code-file', '-'] if code else []) + craton_member_options }}"
            stdin: "{{ code }}"
          register: member
          changed_when: (member.stdout | from_json).changed | default(false)
          failed_when: false
          no_log: true

        - name: Show why the member was not added
          when: member.rc | default(0) != 0
          ansible.builtin.fail:
            msg: "{{ (member.stdout | from_json).error }}"

        - name: Wait for the node's service
          ansible.builtin.async_status:
            jid: "{{ join.ansible_job_id }}"
          register: joined
          until: joined.finished
          retries: 300
          delay: 1
          changed_when: false

        - name: Report the node's own changes
          ansible.builtin.command: tail -n 1 {{ join_output }}
          register: last_line
          changed_when: (last_line.stdout | from_json).changed
      always:
        - name: Remove the code
          ansible.builtin.file: {path: "{{ join_output }}", state: absent}
          changed_when: false

- name: Set up the slot and its clients
  hosts: clients
  become: true
  gather_facts: false
  vars:
    ansible_pipelining: true
    archive: "craton-client-{{ inventory_hostname }}.tar"
  tasks:
    - name: Look for the installed client
      ansible.builtin.stat: {path: "/etc/craton/{{ craton_name }}/craton.conf"}
      register: installed

    - name: Work with the authority
      delegate_to: "{{ craton_authority_host }}"
      become_user: "{{ craton_authority_user }}"
      block:
        - name: Create the slot
          ansible.builtin.shell:
            cmd: >-
              IFS= read -r CRATON_PIN && IFS= read -r CRATON_SO_PIN && export CRATON_PIN CRATON_SO_PIN &&
              exec craton slot create --json --if-missing --label {{ craton_slot | quote }}
            stdin: "{{ craton_pin }}\n{{ craton_so_pin }}"
          register: slot
          changed_when: (slot.stdout | from_json).changed | default(false)
          failed_when: false
          no_log: true

        - name: Show why the slot was not created
          when: slot.rc != 0
          ansible.builtin.fail:
            msg: "{{ (slot.stdout | from_json).error }}"

        - name: Add the client
          ansible.builtin.command:
            chdir: "~"
            argv: [craton, client, add, "{{ craton_name }}", --json, --slot, "{{ craton_slot }}", --rights, "{{ craton_rights }}",
                   --output, "{{ archive }}", "{{ '--if-missing' if installed.stat.exists else '--force' }}"]
          register: client
          changed_when: (client.stdout | from_json).changed | default(false)

        - name: Read its archive
          when: (client.stdout | from_json).issued
          ansible.builtin.slurp: {src: "~/{{ archive }}"}
          register: files
          no_log: true
      always:
        - name: Remove the archive, which holds the key
          ansible.builtin.file: {path: "~/{{ archive }}", state: absent}

    - name: Install the client
      when: files is not skipped
      vars:
        words: "{{ ['craton', 'client', 'install', '-', '--json', '--server', '--user', craton_user] + (['--replace'] if installed.stat.exists else []) }}"
      ansible.builtin.shell:
        cmd: base64 -d | {{ words | map('quote') | join(' ') }}
        stdin: "{{ files.content }}"
      register: install
      failed_when: false
      no_log: true

    - name: Show why the client was not installed
      when: install.rc | default(0) != 0
      ansible.builtin.fail:
        msg: "{{ install.stderr_lines }}"

    - name: Check that the application's user can use the slot
      become_user: "{{ craton_user }}"
      ansible.builtin.command: craton doctor -c /etc/craton/{{ craton_name }}/craton.conf
      changed_when: false
