# Healthy clusters raise no alert.
rule_files: [../../../src/guide/server/alerts.yml]
evaluation_interval: 1m
tests:
  - name: one cluster, and from minute 30 a second one with the same ids and a shorter log
    interval: 1m
    input_series:
      - { series: 'up{job="quorate-a", instance="db1"}', values: 1x60 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db1"}', values: 9000+60x60 }
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x60 }
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="follower"}', values: 0x60 }
      - { series: 'quorate_ready{job="quorate-a", instance="db1"}', values: 1x60 }
      - { series: 'quorate_problems{job="quorate-a", instance="db1"}', values: 0x60 }
      - { series: 'quorate_data_problems{job="quorate-a", instance="db1"}', values: 0x60 }
      # The other servers are too old to report an expiry.
      - { series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate-a", instance="db1"}', values: 31536000x60 }
      - { series: 'quorate_ca_expiry_timestamp_seconds{job="quorate-a", instance="db1"}', values: 315360000x60 }
      # db2 reaches the second index later, and db3 has no checksum.
      - { series: 'quorate_store_checksum_index{job="quorate-a", instance="db1"}', values: 700x9 1500x50 }
      - { series: 'quorate_store_checksum{job="quorate-a", instance="db1"}', values: 4294967295x9 4000000001x50 }
      - { series: 'quorate_store_checksum_index{job="quorate-a", instance="db2"}', values: 700x19 1500x40 }
      - { series: 'quorate_store_checksum{job="quorate-a", instance="db2"}', values: 4294967295x19 4000000001x40 }
      - { series: 'quorate_store_checksum_index{job="quorate-a", instance="db3"}', values: 0x60 }
      - { series: 'quorate_store_checksum{job="quorate-a", instance="db3"}', values: 0x60 }
      - { series: 'quorate_removed{job="quorate-a", instance="db1"}', values: 0x60 }
      - { series: 'quorate_last_index{job="quorate-a", instance="db1"}', values: 900000+60000x60 }
      - { series: 'quorate_commit_index{job="quorate-a", instance="db1"}', values: 900000+60000x60 }
      - { series: 'quorate_follower_match_index{job="quorate-a", instance="db1", follower="n2"}', values: 900000+60000x60 }
      - { series: 'quorate_follower_match_index{job="quorate-a", instance="db1", follower="n3"}', values: 900000+60000x60 }
      - { series: 'quorate_peer_connected{job="quorate-a", instance="db1", peer="n2"}', values: 1x60 }
      - { series: 'quorate_servers{job="quorate-a", instance="db1", part="voter"}', values: 3x60 }
      - { series: 'quorate_servers{job="quorate-a", instance="db1", part="outgoing"}', values: 0x60 }
      - { series: 'quorate_configuration_committed{job="quorate-a", instance="db1"}', values: 1x60 }
      - { series: 'quorate_clock_offset_seconds{job="quorate-a", instance="db1", peer="n2"}', values: -0.02x60 }
      - { series: 'quorate_clock_behind_seconds{job="quorate-a", instance="db1"}', values: 0.02x60 }
      - { series: 'quorate_log_bytes{job="quorate-a", instance="db1"}', values: 550x60 }
      - { series: 'quorate_log_limit_bytes{job="quorate-a", instance="db1"}', values: 1000x60 }
      - { series: 'quorate_store_bytes{job="quorate-a", instance="db1"}', values: 700x60 }
      - { series: 'quorate_store_limit_bytes{job="quorate-a", instance="db1"}', values: 1000x60 }
      - { series: 'quorate_error_replies_total{job="quorate-a", instance="db1", prefix="TRYAGAIN"}', values: 3x60 }
      - { series: 'quorate_quota_refusals_total{job="quorate-a", instance="db1"}', values: 3x60 }
      - { series: 'quorate_sync_latency_seconds_sum{job="quorate-a", instance="db1"}', values: 0+5x60 }
      - { series: 'quorate_sync_latency_seconds_count{job="quorate-a", instance="db1"}', values: 0+1000x60 }
      - { series: 'quorate_requests_total{job="quorate-a", instance="db1", kind="write", outcome="done"}', values: 900000+60000x60 }
      - { series: 'quorate_requests_total{job="quorate-a", instance="db1", kind="write", outcome="out_of_space"}', values: 7x60 }
      - { series: 'quorate_step_downs_total{job="quorate-a", instance="db1", reason="higher_term"}', values: 9x60 }
      - { series: 'quorate_clients_refused_total{job="quorate-a", instance="db1"}', values: 7x60 }
      - { series: 'up{job="quorate-a", instance="db2"}', values: 1x60 }
      - { series: 'quorate_role{job="quorate-a", instance="db2", role="leader"}', values: 0x60 }
      - { series: 'quorate_role{job="quorate-a", instance="db2", role="follower"}', values: 1x60 }
      - { series: 'quorate_commit_index{job="quorate-a", instance="db2"}', values: 905000+60000x60 }
      - { series: 'up{job="quorate-a", instance="db3"}', values: 1x60 }
      - { series: 'quorate_role{job="quorate-a", instance="db3", role="leader"}', values: 0x60 }
      - { series: 'quorate_role{job="quorate-a", instance="db3", role="follower"}', values: 1x60 }
      - { series: 'quorate_commit_index{job="quorate-a", instance="db3"}', values: 905000+60000x60 }
      - { series: 'up{job="quorate-b", instance="db4"}', values: _x30 1x30 }
      - { series: 'quorate_uptime_seconds{job="quorate-b", instance="db4"}', values: _x30 5+60x30 }
      - { series: 'quorate_role{job="quorate-b", instance="db4", role="leader"}', values: _x30 1x30 }
      - { series: 'quorate_role{job="quorate-b", instance="db4", role="follower"}', values: _x30 0x30 }
      - { series: 'quorate_ready{job="quorate-b", instance="db4"}', values: _x30 1x30 }
      - { series: 'quorate_problems{job="quorate-b", instance="db4"}', values: _x30 0x30 }
      - { series: 'quorate_removed{job="quorate-b", instance="db4"}', values: _x30 0x30 }
      - { series: 'quorate_last_index{job="quorate-b", instance="db4"}', values: _x30 1+10x30 }
      - { series: 'quorate_commit_index{job="quorate-b", instance="db4"}', values: _x30 1+10x30 }
      - { series: 'quorate_follower_match_index{job="quorate-b", instance="db4", follower="n2"}', values: _x30 1+10x30 }
      - { series: 'quorate_follower_match_index{job="quorate-b", instance="db4", follower="n3"}', values: _x30 1+10x30 }
      - { series: 'quorate_peer_connected{job="quorate-b", instance="db4", peer="n2"}', values: _x30 1x30 }
      - { series: 'quorate_servers{job="quorate-b", instance="db4", part="voter"}', values: _x30 3x30 }
      - { series: 'quorate_servers{job="quorate-b", instance="db4", part="outgoing"}', values: _x30 0x30 }
      - { series: 'quorate_configuration_committed{job="quorate-b", instance="db4"}', values: _x30 1x30 }
      - { series: 'quorate_clock_offset_seconds{job="quorate-b", instance="db4", peer="n2"}', values: _x30 -0.02x30 }
      - { series: 'quorate_clock_behind_seconds{job="quorate-b", instance="db4"}', values: _x30 0.02x30 }
      - { series: 'quorate_log_bytes{job="quorate-b", instance="db4"}', values: _x30 550x30 }
      - { series: 'quorate_log_limit_bytes{job="quorate-b", instance="db4"}', values: _x30 1000x30 }
      - { series: 'quorate_sync_latency_seconds_sum{job="quorate-b", instance="db4"}', values: _x30 0+5x30 }
      - { series: 'quorate_sync_latency_seconds_count{job="quorate-b", instance="db4"}', values: _x30 0+1000x30 }
      - { series: 'quorate_requests_total{job="quorate-b", instance="db4", kind="write", outcome="done"}', values: _x30 1+10x30 }
      - { series: 'quorate_requests_total{job="quorate-b", instance="db4", kind="write", outcome="out_of_space"}', values: _x30 7x30 }
      - { series: 'quorate_step_downs_total{job="quorate-b", instance="db4", reason="higher_term"}', values: _x30 9x30 }
      - { series: 'quorate_clients_refused_total{job="quorate-b", instance="db4"}', values: _x30 7x30 }
      - { series: 'up{job="quorate-b", instance="db5"}', values: _x30 1x30 }
      - { series: 'quorate_role{job="quorate-b", instance="db5", role="leader"}', values: _x30 0x30 }
      - { series: 'quorate_role{job="quorate-b", instance="db5", role="follower"}', values: _x30 1x30 }
      - { series: 'quorate_commit_index{job="quorate-b", instance="db5"}', values: _x30 1+10x30 }
      - { series: 'up{job="quorate-b", instance="db6"}', values: _x30 1x30 }
      - { series: 'quorate_role{job="quorate-b", instance="db6", role="leader"}', values: _x30 0x30 }
      - { series: 'quorate_role{job="quorate-b", instance="db6", role="follower"}', values: _x30 1x30 }
      - { series: 'quorate_commit_index{job="quorate-b", instance="db6"}', values: _x30 1+10x30 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS[2h])', eval_time: 29m, exp_samples: [] }
      - { expr: 'count_over_time(ALERTS[2h])', eval_time: 60m, exp_samples: [] }

  - name: a restart of the leader, transfers, and one moment of OOM
    interval: 1m
    input_series:
      - { series: 'up{job="quorate-a", instance="db1"}', values: 1x9 0 0 1x18 }
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x9 stale _ 0x18 }
      - { series: 'quorate_ready{job="quorate-a", instance="db1"}', values: 1x9 stale _ 0 1x17 }
      - { series: 'quorate_commit_index{job="quorate-a", instance="db1"}', values: 900x9 stale _ 0 901x17 }
      - { series: 'up{job="quorate-a", instance="db2"}', values: 1x30 }
      - { series: 'quorate_role{job="quorate-a", instance="db2", role="leader"}', values: 0x8 1x21 }
      - { series: 'quorate_last_index{job="quorate-a", instance="db2"}', values: 900x8 901x21 }
      - { series: 'quorate_peer_connected{job="quorate-a", instance="db2", peer="n1"}', values: 1x9 0 0 1x18 }
      - { series: 'quorate_step_downs_total{job="quorate-a", instance="db2", reason="handed_over"}', values: 0+1x6 6x23 }
      - { series: 'quorate_requests_total{job="quorate-a", instance="db2", kind="write", outcome="out_of_space"}', values: 0x14 50x15 }
      - { series: 'quorate_requests_total{job="quorate-a", instance="db2", kind="write", outcome="done"}', values: 0+1x30 }
      - { series: 'quorate_requests_total{job="quorate-a", instance="db2", kind="write", outcome="in_doubt"}', values: 0x9 64x20 }
      - { series: 'quorate_error_replies_total{job="quorate-a", instance="db2", prefix="TRYAGAIN"}', values: 3x9 50x20 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 30m, exp_samples: [] }

  - name: a rolling restart, in which each server misses a scrape
    interval: 1m
    input_series:
      - { series: 'up{job="quorate-a", instance="db1"}', values: 1x10 0 1x18 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db1"}', values: 9000+60x10 stale 30+60x18 }
      - { series: 'quorate_ready{job="quorate-a", instance="db1"}', values: 1x10 stale 1x18 }
      - { series: 'quorate_role{job="quorate-a", instance="db1", role="leader"}', values: 1x10 stale 0 1x17 }
      - { series: 'up{job="quorate-a", instance="db2"}', values: 1x11 0 1x17 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db2"}', values: 9000+60x11 stale 30+60x17 }
      - { series: 'quorate_ready{job="quorate-a", instance="db2"}', values: 1x11 stale 1x17 }
      - { series: 'quorate_role{job="quorate-a", instance="db2", role="leader"}', values: 0x10 1 stale 0x17 }
      - { series: 'up{job="quorate-a", instance="db3"}', values: 1x12 0 1x16 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db3"}', values: 9000+60x12 stale 30+60x16 }
      - { series: 'quorate_ready{job="quorate-a", instance="db3"}', values: 1x12 stale 1x16 }
      - { series: 'quorate_role{job="quorate-a", instance="db3", role="leader"}', values: 0x11 1 stale 0x16 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 30m, exp_samples: [] }

  - name: an upgrade with --hold-version, and a second restart without it
    interval: 1m
    input_series:
      # The restarts of a server are one, five and twelve minutes apart.
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db1"}', values: 9000+60x12 40 30+60x16 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db2"}', values: 9000+60x11 30+60x4 30+60x13 }
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db3"}', values: 9000+60x10 30+60x11 30+60x7 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 30m, exp_samples: [] }

  - name: one restart during ten minutes without scrapes
    interval: 1m
    input_series:
      - { series: 'quorate_uptime_seconds{job="quorate-a", instance="db1"}', values: 9000+60x9 _x10 30+60x10 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 30m, exp_samples: [] }

  - name: a stall of one follower is not critical
    interval: 1m
    input_series:
      - { series: 'quorate_problems{job="quorate-a", instance="db2"}', values: 0x4 1 0x24 }
      - { series: 'quorate_data_problems{job="quorate-a", instance="db2"}', values: 0x30 }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{severity="critical"}[2h])', eval_time: 30m, exp_samples: [] }
