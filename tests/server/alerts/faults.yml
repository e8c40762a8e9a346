# Each fault raises its alert and no other, and not a minute early. `1x4 0x25` is 1 until minute 4, and then 0.
rule_files: [../../../src/guide/server/alerts.yml]
evaluation_interval: 1m
tests:
  - name: QuorateNoLeader
    interval: 1m
    input_series:
      - { series: 'up{job="quorate-a", instance="db1"}', values: 1x30 }
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x4 0x25 }
      - { series: 'up{job="quorate-b", instance="db4"}', values: 1x30 }
      - { series: 'quorate_role{job="quorate-b", instance="db4", role="leader"}', values: 1x30 }
    promql_expr_test:
      - expr: &firing count by (alertname, job, instance, peer, follower) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: *firing
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="QuorateNoLeader", job="quorate-a"}', value: 1 }

  - name: QuorateSeveralLeaders
    interval: 1m
    input_series:
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x30 }
      - { series: 'quorate_role{job="quorate-a", instance="db2", role="leader"}', values: 0x4 1x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 6m, exp_samples: [] }
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="QuorateSeveralLeaders", job="quorate-a"}', value: 1 }

  - name: QuorateCommittedEntriesLost
    interval: 1m
    input_series:
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x30 }
      - { series: 'quorate_last_index{job="quorate-a", instance="db1"}', values: 900x9 1+1x20 }
      - { series: 'quorate_commit_index{job="quorate-a", instance="db1"}', values: 900x9 1+1x20 }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="QuorateCommittedEntriesLost", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateDataAtRisk
    interval: 1m
    input_series:
      - { series: 'quorate_data_problems{job="quorate-a", instance="db1"}', values: 0x4 1 0x24 }
    promql_expr_test:
      - { expr: *firing, eval_time: 4m, exp_samples: [] }
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="QuorateDataAtRisk", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateDataDiffer
    interval: 1m
    input_series:
      - { series: 'quorate_store_checksum_index{job="quorate-a", instance="db1"}', values: 700x4 1500x25 }
      - { series: 'quorate_store_checksum{job="quorate-a", instance="db1"}', values: 11x4 4294967295x25 }
      - { series: 'quorate_store_checksum_index{job="quorate-a", instance="db2"}', values: 700x4 1500x25 }
      - { series: 'quorate_store_checksum{job="quorate-a", instance="db2"}', values: 11x4 4294967295x25 }
      - { series: 'quorate_store_checksum_index{job="quorate-a", instance="db3"}', values: 700x4 1500x25 }
      - { series: 'quorate_store_checksum{job="quorate-a", instance="db3"}', values: 11x4 4294967294x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 4m, exp_samples: [] }
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="QuorateDataDiffer", job="quorate-a"}', value: 1 }

  - name: QuorateRequestsTimeOut
    interval: 1m
    input_series:
      - { series: 'quorate_requests_total{job="quorate-a", instance="db1", kind="write", outcome="done"}', values: 0+100x4 401+1x25 }
      - { series: 'quorate_requests_total{job="quorate-a", instance="db1", kind="write", outcome="in_doubt"}', values: 0x4 16+16x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 7m, exp_samples: [] }
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="QuorateRequestsTimeOut", job="quorate-a"}', value: 1 }

  - name: QuorateProblem
    interval: 1m
    input_series:
      - { series: 'quorate_problems{job="quorate-a", instance="db1"}', values: 0x4 1 0x24 }
    promql_expr_test:
      - { expr: *firing, eval_time: 4m, exp_samples: [] }
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="QuorateProblem", job="quorate-a", instance="db1"}', value: 1 }
      - expr: *firing
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="QuorateProblem", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateWritesRefused
    interval: 1m
    input_series:
      - { series: 'quorate_requests_total{job="quorate-a", instance="db1", kind="write", outcome="out_of_space"}', values: 0x4 1+1x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateWritesRefused", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateServerDown
    interval: 1m
    input_series:
      - { series: 'up{job="quorate-a", instance="db1"}', values: 1x4 0x25 }
      - { series: 'quorate_role{job="quorate-a", instance="db2", role="leader"}', values: 1x30 }
      - { series: 'up{job="web", instance="web1"}', values: 0x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateServerDown", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateServerNotReady
    interval: 1m
    input_series:
      - { series: 'quorate_ready{job="quorate-a", instance="db1"}', values: 1x4 0x25 }
      - { series: 'quorate_removed{job="quorate-a", instance="db1"}', values: 0x30 }
      - { series: 'quorate_ready{job="quorate-a", instance="db2"}', values: 0x30 }
      - { series: 'quorate_removed{job="quorate-a", instance="db2"}', values: 1x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateServerNotReady", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuoratePeerUnreachable
    interval: 1m
    input_series:
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x30 }
      - { series: 'quorate_peer_connected{job="quorate-a", instance="db1", peer="n2"}', values: 1x30 }
      - { series: 'quorate_peer_connected{job="quorate-a", instance="db1", peer="n3"}', values: 1x4 0x25 }
      - { series: 'quorate_role{job="quorate-a", instance="db2", role="leader"}', values: 0x30 }
      - { series: 'quorate_peer_connected{job="quorate-a", instance="db2", peer="n3"}', values: 0x30 }
      - { series: 'quorate_ready{job="quorate-a", instance="db4"}', values: 1x30 }
      - { series: 'quorate_peer_connected{job="quorate-a", instance="db4", peer="n2"}', values: 1x4 0x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuoratePeerUnreachable", job="quorate-a", instance="db1", peer="n3"}', value: 1 }
          - { labels: '{alertname="QuoratePeerUnreachable", job="quorate-a", instance="db4", peer="n2"}', value: 1 }

  - name: QuorateServerKeepsRestarting
    interval: 1m
    input_series:
      # db1 crashes before each scrape, and db2 every three minutes. db3 also misses scrapes.
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db1"}', values: 30x13 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db2"}', values: 9000 30 90 150 30 90 150 30 90 150 30 90 150 30 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db3"}', values: 9000 5 stale 9 3 stale 8 2 stale 7 1 stale 6 4 }
    promql_expr_test:
      - { expr: *firing, eval_time: 12m, exp_samples: [] }
      - expr: *firing
        eval_time: 13m
        exp_samples:
          - { labels: '{alertname="QuorateServerKeepsRestarting", job="quorate-a", instance="db1"}', value: 1 }
          - { labels: '{alertname="QuorateServerKeepsRestarting", job="quorate-a", instance="db2"}', value: 1 }
          - { labels: '{alertname="QuorateServerKeepsRestarting", job="quorate-a", instance="db3"}', value: 1 }

  - name: QuorateServerKeepsRestarting ends after the crashes
    interval: 1m
    input_series:
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db1"}', values: 9000 40 30 20 10+60x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 6m, exp_samples: [] }
      - expr: *firing
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="QuorateServerKeepsRestarting", job="quorate-a", instance="db1"}', value: 1 }
      - { expr: *firing, eval_time: 31m, exp_samples: [] }

  - name: QuorateFollowerBehind
    interval: 1m
    input_series:
      - { series: 'quorate_commit_index{job="quorate-a", instance="db1"}', values: 0+2500x30 }
      - { series: 'quorate_follower_match_index{job="quorate-a", instance="db1", follower="n2"}', values: 0+2500x30 }
      - { series: 'quorate_follower_match_index{job="quorate-a", instance="db1", follower="n3"}', values: 0x30 }
      - { series: 'quorate_peer_connected{job="quorate-a", instance="db1", peer="n3"}', values: 1x30 }
      # n4 was removed, so it is no peer.
      - { series: 'quorate_follower_match_index{job="quorate-a", instance="db1", follower="n4"}', values: 0x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 14m, exp_samples: [] }
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateFollowerBehind", job="quorate-a", instance="db1", follower="n3"}', value: 1 }

  - name: QuorateTooFewVoters
    interval: 1m
    input_series:
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x30 }
      - { series: 'quorate_servers{job="quorate-a", instance="db1", part="voter"}', values: 3x4 2x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 14m, exp_samples: [] }
      - expr: *firing
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="QuorateTooFewVoters", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateMembershipChangeStuck
    interval: 1m
    input_series:
      - { series: 'quorate_configuration_committed{job="quorate-a", instance="db1"}', values: 1x4 0x25 }
      - { series: 'quorate_servers{job="quorate-a", instance="db2", part="outgoing"}', values: 0x4 3x25 }
      - { series: 'quorate_servers{job="quorate-a", instance="db3", part="outgoing"}', values: 3x30 }
      - { series: 'quorate_removed{job="quorate-a", instance="db3"}', values: 1x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateMembershipChangeStuck", job="quorate-a", instance="db1"}', value: 1 }
          - { labels: '{alertname="QuorateMembershipChangeStuck", job="quorate-a", instance="db2"}', value: 1 }

  - name: QuorateRemovedServerRuns
    interval: 1m
    input_series:
      - { series: 'quorate_removed{job="quorate-a", instance="db1"}', values: 0x4 1x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 19m, exp_samples: [] }
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="QuorateRemovedServerRuns", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateClocksDiffer
    interval: 1m
    input_series:
      - { series: 'quorate_clock_offset_seconds{job="quorate-a", instance="db1", peer="n2"}', values: 0x4 2x25 }
      - { series: 'quorate_clock_offset_seconds{job="quorate-a", instance="db2", peer="n1"}', values: 0x4 -2x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateClocksDiffer", job="quorate-a", instance="db1", peer="n2"}', value: 1 }
          - { labels: '{alertname="QuorateClocksDiffer", job="quorate-a", instance="db2", peer="n1"}', value: 1 }

  - name: QuorateStoreTimeAhead
    interval: 1m
    input_series:
      - { series: 'quorate_clock_behind_seconds{job="quorate-a", instance="db1"}', values: 3600x30 }
      - { series: 'quorate_clock_behind_seconds{job="quorate-a", instance="db2"}', values: 0x4 3600x25 }
      - { series: 'quorate_clock_behind_seconds{job="quorate-b", instance="db4"}', values: 0x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateStoreTimeAhead", job="quorate-a"}', value: 1 }

  - name: QuorateLogAlmostFull
    interval: 1m
    input_series:
      - { series: 'quorate_log_bytes{job="quorate-a", instance="db1"}', values: 790x4 810x25 }
      - { series: 'quorate_log_limit_bytes{job="quorate-a", instance="db1"}', values: 1000x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateLogAlmostFull", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateSlowDisk
    interval: 1m
    input_series:
      - { series: 'quorate_sync_latency_seconds_sum{job="quorate-a", instance="db1"}', values: 0+7x30 }
      - { series: 'quorate_sync_latency_seconds_count{job="quorate-a", instance="db1"}', values: 0+10x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 10m, exp_samples: [] }
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - { labels: '{alertname="QuorateSlowDisk", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateUnstableLeadership
    interval: 1m
    input_series:
      - { series: 'quorate_step_downs_total{job="quorate-a", instance="db1", reason="higher_term"}', values: 0x19 2x10 }
      - { series: 'quorate_step_downs_total{job="quorate-a", instance="db2", reason="disk_hung"}', values: 0x20 2x9 }
    promql_expr_test:
      - { expr: *firing, eval_time: 20m, exp_samples: [] }
      - expr: *firing
        eval_time: 21m
        exp_samples:
          - { labels: '{alertname="QuorateUnstableLeadership", job="quorate-a"}', value: 1 }

  - name: QuorateClientsRefused
    interval: 1m
    input_series:
      - { series: 'quorate_clients_refused_total{job="quorate-a", instance="db1"}', values: 0x4 1+1x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateClientsRefused", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateStoreFull
    interval: 1m
    input_series:
      - { series: 'quorate_quota_refusals_total{job="quorate-a", instance="db1"}', values: 0x4 1x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 4m, exp_samples: [] }
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="QuorateStoreFull", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateStoreAlmostFull
    interval: 1m
    input_series:
      - { series: 'quorate_store_bytes{job="quorate-a", instance="db1"}', values: 800x4 810x25 }
      - { series: 'quorate_store_limit_bytes{job="quorate-a", instance="db1"}', values: 1000x30 }
      # This server has no quota.
      - { series: 'quorate_store_bytes{job="quorate-a", instance="db2"}', values: 810x30 }
      - { series: 'quorate_store_limit_bytes{job="quorate-a", instance="db2"}', values: 0x30 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateStoreAlmostFull", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateRequestsRefused
    interval: 1m
    input_series:
      - { series: 'quorate_error_replies_total{job="quorate-a", instance="db1", prefix="TRYAGAIN"}', values: 0x4 1+1x25 }
      # Mistakes of clients, and a single failover.
      - { series: 'quorate_error_replies_total{job="quorate-a", instance="db1", prefix="ERR"}', values: 0+9x30 }
      - { series: 'quorate_error_replies_total{job="quorate-a", instance="db2", prefix="TRYAGAIN"}', values: 0x4 90x25 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateRequestsRefused", job="quorate-a", instance="db1"}', value: 1 }

  - name: QuorateCertificateExpiresSoon
    interval: 1m
    input_series:
      # 30 days are left at minute 4. The renewal follows at minute 70.
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db1"}', values: 2592240x69 31536000x5 }
    promql_expr_test:
      - { expr: *firing, eval_time: 64m, exp_samples: [] }
      - expr: *firing
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QuorateCertificateExpiresSoon", job="quorate-a", instance="db1"}', value: 1 }
      - { expr: *firing, eval_time: 70m, exp_samples: [] }

  - name: QuorateCaExpiresSoon
    interval: 1m
    input_series:
      # 30 days are left at minute 4. The renewal follows at minute 70.
      - { series: 'quorate_ca_expiry_timestamp_seconds{job="quorate-a", instance="db1"}', values: 2592240x69 31536000x5 }
    promql_expr_test:
      - { expr: *firing, eval_time: 64m, exp_samples: [] }
      - expr: *firing
        eval_time: 65m
        exp_samples:
          - { labels: '{alertname="QuorateCaExpiresSoon", job="quorate-a", instance="db1"}', value: 1 }
      - { expr: *firing, eval_time: 70m, exp_samples: [] }

  - name: QuorateTlsAboutToFail
    interval: 1m
    input_series:
      # 7 days are left at minute 4: of the certificate, of the CA, and of both.
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db1"}', values: 605040x19 31536000x5 }
      - { series: 'quorate_ca_expiry_timestamp_seconds{job="quorate-a", instance="db1"}', values: 31536000x25 }
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db2"}', values: 31536000x25 }
      - { series: 'quorate_ca_expiry_timestamp_seconds{job="quorate-a", instance="db2"}', values: 605040x19 31536000x5 }
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db3"}', values: 605040x19 31536000x5 }
      - { series: 'quorate_ca_expiry_timestamp_seconds{job="quorate-a", instance="db3"}', values: 605040x19 31536000x5 }
    promql_expr_test:
      - { expr: *firing, eval_time: 9m, exp_samples: [] }
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="QuorateTlsAboutToFail", job="quorate-a", instance="db1"}', value: 1 }
          - { labels: '{alertname="QuorateTlsAboutToFail", job="quorate-a", instance="db2"}', value: 1 }
          - { labels: '{alertname="QuorateTlsAboutToFail", job="quorate-a", instance="db3"}', value: 1 }
      - { expr: *firing, eval_time: 20m, exp_samples: [] }

  - name: QuorateTlsAboutToFail outlasts the expiry, but not the target
    interval: 1m
    input_series:
      # At minute 10, a certificate or a CA expires, and the scrapes fail. db3 is removed at minute 15. db4 is merely down.
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db1"}', values: 600x9 stale }
      - { series: 'quorate_ca_expiry_timestamp_seconds{job="quorate-a", instance="db2"}', values: 600x9 stale }
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db3"}', values: 600x9 stale }
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db4"}', values: 31536000x9 stale }
      - { series: 'up{job="quorate-a", instance="db1"}', values: 1x9 0x30 }
      - { series: 'up{job="quorate-a", instance="db2"}', values: 1x9 0x30 }
      - { series: 'up{job="quorate-a", instance="db3"}', values: 1x9 0x4 stale }
      - { series: 'up{job="quorate-a", instance="db4"}', values: 1x9 0x30 }
    promql_expr_test:
      - expr: &expired count by (instance) (ALERTS{alertname="QuorateTlsAboutToFail", alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - { labels: '{instance="db1"}', value: 1 }
          - { labels: '{instance="db2"}', value: 1 }
          - { labels: '{instance="db3"}', value: 1 }
      - expr: *expired
        eval_time: 30m
        exp_samples:
          - { labels: '{instance="db1"}', value: 1 }
          - { labels: '{instance="db2"}', value: 1 }
