# Rules for Prometheus.  They expect the members of a cluster in the job "pg_quorum".
groups:
  - name: pg_quorum
    rules:
      - alert: QuorumMemberDown
        expr: up{job="pg_quorum"} == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer."}
      - alert: QuorumNoLeader
        expr: etcd_server_has_leader{job="pg_quorum"} == 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} knows no leader, so its clients cannot write."}
      - alert: QuorumLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="pg_quorum"}[30m]) > 5
        labels: {severity: warning}
        annotations: {summary: "The leader changes often. The network or a disk may be slow."}
      - alert: QuorumDamaged
        expr: pg_quorum_damaged{job="pg_quorum"} == 1
        for: 10m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has damaged data, and has not repaired itself."}
      - alert: QuorumSlowDisk
        expr: histogram_quantile(0.9, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="pg_quorum"}[5m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Flushes of the WAL take more than 200 ms on {{ $labels.instance }}."}
      - alert: QuorumQuotaNear
        expr: etcd_mvcc_db_total_size_in_use_in_bytes{job="pg_quorum"} / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The store of {{ $labels.instance }} has almost used up its space."}
      - alert: QuorumClientCertificateExpires
        expr: pg_quorum_client_certificate_expiry_timestamp_seconds{job="pg_quorum"} > 0
        labels: {severity: warning}
        annotations: {summary: "The certificate of client {{ $labels.name }} expires at {{ $value | humanizeTimestamp }}."}
      - alert: QuorumClientRefused
        expr: pg_quorum_client_certificate_refused{job="pg_quorum",reason!="revoked"} == 1
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} refuses the certificate of client {{ $labels.name }}: {{ $labels.reason }}."}
      - alert: QuorumCertificatesRefused
        expr: increase(pg_quorum_client_certificate_refusals_total{job="pg_quorum"}[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps refusing clients: {{ $labels.reason }}. pg_quorum doctor says which."}
