# Prometheus alerts for Craton HA; docs/monitoring-reference.md explains each. One scrape job per cluster, with a name that begins with "craton".
groups:
  - name: craton
    rules:
      - alert: CratonNodeDown
        expr: up{job=~"craton.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} does not answer Prometheus"
          description: "Run `craton status`, which says how to check the node. If it runs, check [http] listen."

      - alert: CratonNoMemberServes
        expr: max by (job) (up{job=~"craton.*"}) unless on (job) craton_node_state{state="serving"} == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} serves applications"
          description: "`craton status` says why for each node. Bring back any one that has a token."

      # A node that is cut off sees only its own token.
      - alert: CratonLastToken
        expr: max by (job) (craton_findings{code="last_token"} and on (job, instance) craton_raft_contact == 1) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "One more token failure stops all keys of {{ $labels.job }}"
          description: "A witness keeps the majority, but has no token. `craton status` names the missing token; bring it back or replace it."

      - alert: CratonFailTogether
        expr: max by (job) (craton_findings{code=~"shared_token|shared_host"} and on (job, instance) craton_raft_contact == 1) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of {{ $labels.job }} share one token or one host"
          description: "`craton status` names them, and what that failure would stop. Separate them, or declare them independent in cratond.conf."

      # A node that is cut off takes the other holders for lost, so its view counts only if no node has a majority.
      - alert: CratonSuperseded
        expr: max by (job) (craton_findings{code="superseded"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} was restored or recovered elsewhere, and accepts no more changes"
          description: "Its keys still work. `craton status` tells what to do."

      - alert: CratonKeyWithoutHolder
        expr: >-
          (max by (job) (craton_resident_keys_without_holder and on (job, instance) craton_raft_contact == 1)
          or min by (job) (craton_resident_keys_without_holder)) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Resident keys of {{ $labels.job }} have no working holder: {{ $value }}"
          description: "Calls with these keys fail. `craton status` names them; bring back a member whose token has them."

      - alert: CratonLastHolder
        expr: >-
          max by (job) (craton_resident_keys_with_one_holder and on (job, instance) craton_raft_contact == 1) > 0
          unless on (job) craton_findings{code="standalone_one_token"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Resident keys of {{ $labels.job }} have only one working holder: {{ $value }}"
          description: "No backup has these keys. `craton status` names them; bring back another holder, or add one."

      - alert: CratonSecondTokenDown
        expr: craton_second_token_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The second token of {{ $labels.instance }} does not work"
          description: "`craton status` says why. The node serves its other keys."

      - alert: CratonSoPinsHeldBack
        expr: craton_findings{code="so_pins_held_back"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} passes no more SO PINs to its token"
          description: "One may have been wrong, and a few more could erase the token. `craton audit` shows who sent it, and `craton status` what to do."

      - alert: CratonWitnessLeads
        expr: max by (job) (craton_findings{code="witness_leads"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A witness of {{ $labels.job }} does not hand leadership over"
          description: "Run `craton transfer NODE` with a member that has a token, and see the witness's log."

      - alert: CratonNoMajority
        expr: max by (job) (craton_raft_contact) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.job }} has no majority, so keys cannot be created, changed or destroyed"
          description: "Start the nodes that `craton status` shows as unreachable, or repair the network between them."

      - alert: CratonNodeIsolated
        expr: craton_raft_contact == 0 and on (job) craton_raft_contact == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is out of contact with the leader"
          description: "Check that it reaches the others' [raft] listen, and its clock and certificate. Its log names refused connections."

      - alert: CratonMemberUnreachable
        expr: max by (job, peer) (craton_peer_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "No node hears from member {{ $labels.peer }}"
          description: "Start it, or remove it with `craton member remove` if it is gone for good."

      - alert: CratonMemberMisaddressed
        expr: max by (job) (craton_findings{code="member_misaddressed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} does not answer at its recorded address"
          description: "`craton status` names it. Record its [raft] listen with `craton member move`, or check DNS and the firewall."

      - alert: CratonTokenDown
        expr: craton_token_up == 0 unless craton_token_computes_wrongly == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The token of node {{ $labels.instance }} does not work"
          description: "The status page and `craton status` show the reason. Check the HSM and the connection to it."

      - alert: CratonTokenPinUnusable
        expr: max by (job) (craton_findings{code="token_pin_unusable"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} could not log in to its token at its next start"
          description: "`craton status` names the node and the remedy. Do not restart the node before that."

      - alert: CratonTokenExposesKeys
        expr: max by (job) (craton_findings{code="token_exposes_keys"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Root on a node of {{ $labels.job }} can export the domain keys and read every key"
          description: "`craton status` names the node and the remedy. If release 0.2.0 to 0.4.0 set up its token, stop the node and run `cratond -c FILE domain renew`."

      - alert: CratonTokenRevealsKeys
        expr: max by (job) (craton_findings{code=~"token_reveals_keys|reveal_test_failed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Root on a node of {{ $labels.job }} may be able to read keys that are not extractable"
          description: "Its token has revealed a test key, or could not be tested. `craton status` names the node and the remedy."

      - alert: CratonPinPending
        expr: max by (job) (craton_findings{code="pin_pending"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A slot of {{ $labels.job }} has lacked a PIN since the domain keys were replaced"
          description: "If it is the user PIN, no application can log in. `craton status` names the slot and the remedy."

      - alert: CratonUnconvertedState
        expr: max by (job) (craton_findings{code="unconverted_state"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} may lack keys since its domain keys were replaced"
          description: "A host has an old state with changes that were not converted. `craton status` names the node; go back, or erase that state."

      - alert: CratonSecondDomain
        expr: max by (job) (craton_findings{code="second_domain"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A token of {{ $labels.job }} still holds the keys of a second domain"
          description: "Root on its node can wrap keys for any token of that domain. `craton status` names the node; run `cratond -c FILE domain retire` there."

      - alert: CratonBackupOldDomain
        expr: max by (job) (craton_findings{code="backup_old_domain"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has no backup under its new domain keys"
          description: "The new keys open no earlier backup. Run `craton backup save FILE`."

      - alert: CratonSpareOldDomain
        expr: max by (job) (craton_findings{code="spare_old_domain"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A spare token of {{ $labels.job }} opens no new backup"
          description: "It was not enrolled since the domain keys were replaced. `craton status` names it and the remedy."

      - alert: CratonTokenErrors
        expr: increase(craton_token_errors_total[10m]) > 5 unless craton_token_computes_wrongly == 1
        labels: {severity: warning}
        annotations:
          summary: "The token of node {{ $labels.instance }} fails now and then"
          description: "Other members took these requests. Check the HSM's own log and the connection to it."

      - alert: CratonTokensDisagree
        expr: max by (job) (craton_tokens_disagreeing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Tokens of {{ $labels.job }} do not open each other's keys"
          description: "`craton status` names the member and the key types. Compare firmware and settings."

      - alert: CratonTokenSaturated
        expr: rate(craton_token_busy_seconds_total[5m]) / craton_token_sessions_max > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The token sessions of node {{ $labels.instance }} are more than 80% busy"
          description: "Raise [token] sessions if the HSM can do more at once, or add a member."

      - alert: CratonRequestsFailing
        expr: sum by (job, instance) (increase(craton_requests_total{result="failed"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} answers applications with token or device errors"
          description: "craton_request_errors_total has the return codes, the syslog of the application's host the reasons."

      - alert: CratonRequestsSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(craton_request_duration_seconds_bucket{kind=~"sign|verify|encrypt|decrypt"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in 100 operations on node {{ $labels.instance }} takes more than 0.5 s"
          description: "Compare token busy time and key cache misses with the other nodes."

      - alert: CratonWrongPins
        expr: sum by (job) (increase(craton_login_failures_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "Clients of {{ $labels.job }} log in with wrong PINs"
          description: "The nodes' logs name the client. Correct its PIN, then run `craton slot unlock`."

      - alert: CratonNodeBehind
        expr: craton_raft_lag_entries > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is more than 1000 log entries behind"
          description: "Check its disk and its network."

      - alert: CratonFrequentElections
        expr: max by (job) (increase(craton_raft_elections_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} keeps changing"
          description: "Look for a slow disk, packet loss or an overloaded host. Between distant sites raise [raft] election."

      - alert: CratonNodeRestarting
        expr: resets(craton_node_uptime_seconds[30m]) > 2
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} keeps restarting"
          description: "See the node's log. A token module that crashes or hangs is the usual cause."

      - alert: CratonApprovalsEnding
        expr: max by (job) (craton_findings{code="approvals_ending"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "Root on a node of {{ $labels.job }} has asked to switch approvals off"
          description: "`craton status` shows from when it can, and `craton audit` on which node. If it is not intended, secure that host."

      - alert: CratonConnectionsHigh
        expr: craton_connections_open / craton_connections_max >= 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} uses 90% of its connections"
          description: "Raise [limits] connections and restart the node."

      - alert: CratonCertificateExpiring
        expr: craton_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 14 days"
          description: "Run `craton certificate renew`, or for the authority `craton authority add`."

      - alert: CratonCertificateLastDay
        expr: craton_certificate_expiry_timestamp_seconds - time() < 86400
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within a day, or has expired"
          description: "New TLS connections fail once it has. Run `craton certificate renew`, and keep the nodes running."

      - alert: CratonClientCertificateExpiring
        expr: max by (job) (craton_findings{code=~"client_certificate_expir(ing|ed)"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A client's or administrator's certificate of {{ $labels.job }} expires within 14 days, or has expired"
          description: "`craton status` names its key and its host. Renew it, or revoke it if it is no longer used."

      - alert: CratonRenewalContested
        expr: max by (job) (craton_findings{code="renewal_contested"}) > 0
        labels: {severity: critical}
        annotations:
          summary: "Two hosts have asked {{ $labels.job }} to renew one key, so it may be stolen"
          description: "Neither is renewed. `craton status` names the key. Give each rightful host new files, then revoke the key."

      - alert: CratonRenewalOverdue
        expr: max by (job) (craton_findings{code="renewal_overdue"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.job }} is overdue for automatic renewal"
          description: "`craton checkup` names the certificate, and the timers that do not run."

      # A certificate that lasts under 270 days gets here before it is due, so this alert only informs.
      - alert: CratonCertificateAgeing
        expr: max by (job) (craton_findings{code="certificate_ageing"}) > 0
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "A certificate of {{ $labels.job }} expires within 90 days"
          description: "`craton status` names it. No timer renews the authority's certificate: begin with `craton authority add --planned`."

      - alert: CratonReloadFailed
        expr: max by (job) (craton_findings{code="reload_failed"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} cannot use its changed TLS files"
          description: "`craton status` names the node and the file. Correct it before the node's next start."

      - alert: CratonDiskLow
        expr: craton_disk_free_bytes < 512 * 2^20 + 2 * craton_directory_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is running out of disk space"
          description: "Free space on the file system of [node] state. A node with a full disk takes no changes."

      - alert: CratonDiskWriteFailed
        expr: max_over_time(craton_raft_suspended[5m]) == 1 unless max_over_time(craton_state_damaged[5m]) == 1
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} cannot write to its disk"
          description: "Free space on the file system of [node] state, or repair the disk. The node resumes by itself."

      - alert: CratonStateDamaged
        expr: craton_state_damaged == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} has damage that it has not repaired"
          description: "`craton status` names the file and the remedy."

      - alert: CratonStateRepaired
        expr: max by (job) (craton_findings{code="state_repaired"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} has repaired its state folder"
          description: "`craton status` names the node. Check its disk and its memory."

      - alert: CratonDiskUnreliable
        expr: craton_state_repairs >= 3
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} keeps finding damage in its state folder"
          description: "Replace its disk or its host, with `craton member replace`."

      - alert: CratonStateUnchecked
        expr: max by (job) (craton_findings{code="state_unchecked"}) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} has finished no check of its state for three days"
          description: "Run `craton cluster verify`, and see the log of the node that `craton status` names."

      - alert: CratonTokenComputesWrongly
        expr: craton_token_computes_wrongly == 1
        labels: {severity: warning}
        annotations:
          summary: "The token of node {{ $labels.instance }} gives wrong results"
          description: "`craton status` names the algorithms. Repair or replace the HSM, then run `craton cluster verify`."

      - alert: CratonResultsDiscarded
        expr: max by (job) (craton_findings{code="results_discarded"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} has discarded a wrong result of its token"
          description: "`craton status` names the node. Check the HSM, and replace it if this recurs."

      - alert: CratonKeysDoNotOpen
        expr: max by (job) (craton_findings{code="keys_do_not_open"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A node of {{ $labels.job }} has failed to open a stored key"
          description: "Keep all backups. `craton cluster verify` names the keys and the remedy."

      - alert: CratonBackupOld
        expr: >-
          time() - max by (job) (craton_backup_timestamp_seconds) > 8 * 86400 and on (job) craton_objects > 0
          unless on (job) craton_backup_needed == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} has no backup of the last 8 days"
          description: "Run `craton backup save FILE`, and see the log of the job that takes the backups."

      # The finding has the thresholds: 10 minutes for a cluster with `craton backup follow`, otherwise 2 days.
      - alert: CratonBackupBehind
        expr: >-
          max by (job) (craton_backup_lag_seconds
          and on (job, instance) craton_findings{code="backup_behind"} > 0 and on (job, instance) craton_raft_contact == 1)
        labels: {severity: warning}
        annotations:
          summary: "A change to {{ $labels.job }} has been in no backup for {{ $value | humanizeDuration }}"
          description: "On the host that takes the backups, see the log of the service: it may have stopped, or its folder may be full."

      - alert: CratonBackupFailing
        expr: max by (job) (craton_findings{code="backup_failing"} and on (job, instance) craton_raft_contact == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A backup job of {{ $labels.job }} has no current backup"
          description: "`craton status` names the host and the cause, such as a folder that is full or gone."

      # A key is due until the nightly timer runs, and a day can have 25 hours.
      - alert: CratonRotationDue
        expr: max by (job) (craton_keys_due and on (job, instance) max_over_time(craton_raft_contact[10m]) == 1) > 0
        for: 26h
        labels: {severity: warning}
        annotations:
          summary: "Master keys of {{ $labels.job }} are due for rotation: {{ $value }}"
          description: "They still work. `craton key list` shows them, and `craton key rotate --due` rotates them or says why it waits."
