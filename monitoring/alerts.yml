# Rules for Prometheus.  They expect the members of a cluster in the job "pg_quorum".
#
# A state that comes and goes never lasts for a whole "for".  So it also counts when it has begun
# for the third time, which is its fifth change.
groups:
  - name: pg_quorum
    rules:
      - alert: QuorumMemberDown
        expr: up{job="pg_quorum"} == 0 or changes(up{job="pg_quorum"}[30m]) >= 5
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not answer, or fails again and again."}
      - alert: QuorumNoLeader
        expr: >-
          etcd_server_has_leader{job="pg_quorum"} == 0
          or changes(etcd_server_has_leader{job="pg_quorum"}[30m]) >= 5
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has no leader, or keeps losing it, so its clients cannot write."}
      - alert: QuorumServingLapses
        expr: increase(pg_quorum_serving_lapses_total{job="pg_quorum"}[30m]) > 5
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} ceases to serve again and again. Check its links to the others."}
      - alert: QuorumLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="pg_quorum"}[30m]) > 5
        labels: {severity: warning}
        annotations: {summary: "The leader changes often. The network or a disk may be slow."}

      # The causes of the second rule usually end by themselves.  The first has all others.
      - alert: QuorumRefusesClients
        expr: >-
          pg_quorum_refusing{job="pg_quorum", cause!~"founding|joining|not_loaded|learner|behind|damaged"} == 1
          or changes(pg_quorum_refusing{job="pg_quorum", cause!~"founding|joining|not_loaded|learner|behind|damaged"}[30m]) >= 5
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses clients, now or again and again: {{ $labels.cause }}."}
      - alert: QuorumNotReady
        expr: >-
          pg_quorum_refusing{job="pg_quorum", cause=~"founding|joining|not_loaded|learner|behind|damaged"} == 1
          or changes(pg_quorum_refusing{job="pg_quorum", cause=~"founding|joining|not_loaded|learner|behind|damaged"}[1h]) >= 5
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} does not get ready to serve: {{ $labels.cause }}."}

      # These count the minutes in which clients were refused, so that one election is no alert.
      - alert: QuorumSqlCallsFail
        expr: >-
          count_over_time((
            pg_quorum_sql_refusals_total{job="pg_quorum"}
            > pg_quorum_sql_refusals_total{job="pg_quorum"} offset 1m
          )[30m:1m]) >= 5
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps refusing SQL calls: {{ $labels.cause }}."}
      - alert: QuorumEtcdCallsFail
        expr: >-
          count_over_time((count without (grpc_method, grpc_service, grpc_type) (
            grpc_server_handled_total{job="pg_quorum", grpc_service=~"etcdserverpb.*", grpc_code=~"Unavailable|ResourceExhausted|DataLoss|Unknown"}
            > grpc_server_handled_total{job="pg_quorum", grpc_code=~"Unavailable|ResourceExhausted|DataLoss|Unknown"} offset 1m
          ))[30m:1m]) >= 5
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps refusing calls of etcd's API: {{ $labels.grpc_code }}."}
      - alert: QuorumGatewayFull
        expr: increase(pg_quorum_gateway_refused_connections_total{job="pg_quorum"}[10m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has refused clients of etcd's API, because it has too many."}
      - alert: QuorumGatewayMemory
        expr: >-
          max_over_time(pg_quorum_gateway_buffered_bytes{job="pg_quorum"}[10m])
          > 0.75 * pg_quorum_gateway_memory_limit_bytes
          or increase(pg_quorum_gateway_shed_connections_total{job="pg_quorum"}[10m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} lacks memory for clients of etcd's API, and may close their connections."}

      - alert: QuorumDamaged
        expr: pg_quorum_damaged{job="pg_quorum"} == 1 or changes(pg_quorum_damaged{job="pg_quorum"}[1h]) >= 5
        for: 10m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} has damaged data, and has not repaired itself for good."}
      - alert: QuorumSlowDisk
        expr: >-
          pg_quorum_disk_slow{job="pg_quorum"} == 1
          or changes(pg_quorum_disk_slow{job="pg_quorum"}[30m]) >= 5
          or histogram_quantile(0.9, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="pg_quorum"}[5m])) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Flushes of the WAL take more than 200 ms on {{ $labels.instance }}."}
      - alert: QuorumDiskLow
        expr: pg_quorum_disk_free_bytes{job="pg_quorum"} < 1.5 * pg_quorum_disk_reserve_bytes
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} nears its reserve, at which writes are refused."}
      - alert: QuorumQuotaNear
        expr: etcd_mvcc_db_total_size_in_use_in_bytes{job="pg_quorum"} / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The store of {{ $labels.instance }} has almost used up its space."}
      - alert: QuorumApplicationQuotaNear
        expr: pg_quorum_application_bytes{job="pg_quorum"} / pg_quorum_application_quota_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The application {{ $labels.application }} has almost used up its quota."}
      - alert: QuorumClientCertificateExpires
        expr: pg_quorum_client_certificate_expiry_timestamp_seconds{job="pg_quorum"} > 0
        labels: {severity: warning}
        annotations: {summary: "The certificate of a client expires at {{ $value | humanizeTimestamp }}. pg_quorum doctor names it."}
      - alert: QuorumClientRefused
        expr: pg_quorum_client_certificate_refused{job="pg_quorum",reason!="revoked"} == 1
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} refuses the certificate of a client: {{ $labels.reason }}. pg_quorum doctor names it."}
      - alert: QuorumCertificatesRefused
        expr: increase(pg_quorum_client_certificate_refusals_total{job="pg_quorum"}[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps refusing clients: {{ $labels.reason }}. pg_quorum doctor says which."}
