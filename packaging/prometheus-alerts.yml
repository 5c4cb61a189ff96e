# Alerts about a node, for Prometheus: `rule_files` in prometheus.yml names this file.
#
#   scrape_configs:
#     - job_name: medveil
#       static_configs: [{ targets: ["127.0.0.1:8080"] }]
#
# The alert on the clock takes a figure of the node_exporter on the same machine; the node tells all others itself.

groups:
  - name: medveil
    rules:
      - alert: MedveilNodeDown
        expr: up{job="medveil"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The node {{ $labels.instance }} does not answer"
          description: "`systemctl status` and the log say why. Without a third of the validators no block is made."

      - alert: MedveilNodeDegraded
        expr: medveil_degraded > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The node {{ $labels.instance }} lacks data that releases need"
          description: "`medveil node status` says what is missing."

      - alert: MedveilNodeNotReady
        expr: medveil_ready == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The node {{ $labels.instance }} does not follow the chain"
          description: "`medveil node status` names the reason; docs/guides/node-errors.md says what to do about each."

      - alert: MedveilNoBlocks
        expr: increase(medveil_height[10m]) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "No block for ten minutes at {{ $labels.instance }}"
          description: "Either this node is cut off or too few validators run: ask the other members."

      - alert: MedveilIndexBehind
        expr: medveil_height - medveil_index_height > 100
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The read model of {{ $labels.instance }} is {{ $value }} blocks behind"
          description: "Lists and events are old. A slow disk is the usual cause."

      - alert: MedveilMempoolFilling
        expr: medveil_mempool_transactions > 50000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} transactions wait at {{ $labels.instance }}"
          description: "More is handed in than blocks take. Submitters are turned away when it is full."

      - alert: MedveilValidatorsAway
        expr: medveil_validators_away > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} validators are away, as {{ $labels.instance }} sees it"
          description: "`medveil node status` names them and says how many more may fail: call them before nobody may."

      - alert: MedveilNoSpareValidator
        expr: medveil_validators_spare == 0 and medveil_validators > 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The chain halts if one more validator stops, as {{ $labels.instance }} sees it"
          description: "`medveil node status` names the validators that do not vote. Stop no other node."

      - alert: MedveilDiskFillsUp
        expr: predict_linear(medveil_disk_free_bytes[1d], 14 * 86400) < 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "A disk of {{ $labels.instance }} is full in less than two weeks"
          description: "A node stops when its disk is full. Nothing is lost: it goes on where it was when there is room."

      - alert: MedveilDiskShort
        expr: medveil_disk_free_bytes < 1e9
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Less than 1 GB is free on a disk of {{ $labels.instance }}"
          description: "The node stops when it is full. `medveil node status` names the folder."

      - alert: MedveilOpenFiles
        expr: medveil_open_files > 0.8 * medveil_open_files_limit
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} files open, nearly as many as it may"
          description: "Raise LimitNOFILE of the service and start the node again."

      - alert: MedveilCertificateEnds
        expr: medveil_certificate_ends_seconds - time() < 21 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate for HTTP of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          description: "Put the next one in its place, certificate and key: the node takes it up by itself."

      - alert: MedveilAccountCertificateEnds
        expr: medveil_account_certificate_ends_seconds - time() < 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: "A certificate of the organisation's keys ends in {{ $value | humanizeDuration }}"
          description: "`medveil node status` names the account. Without the next one the ledger refuses what it signs: medveil account certificate register."

      - alert: MedveilMisuse
        expr: medveil_alerts_open > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} alerts of early warning wait on {{ $labels.instance }}"
          description: "Somebody may misuse the ledger: look at the page /alerts of the node, or `medveil alert list --status open`."

      - alert: MedveilReleasesStuck
        expr: medveil_releases_waiting + medveil_releases_failed > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} releases are waiting or have failed on {{ $labels.instance }}"
          description: "`medveil request list` gives the reasons, and the node's log the details."

      - alert: MedveilClockDrifts
        expr: abs(node_timex_offset_seconds) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value }} s off"
          description: "Beyond five seconds a validator's votes and blocks are worth nothing."
