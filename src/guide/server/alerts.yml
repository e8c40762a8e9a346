# Prometheus alert rules for quorate. alerts.md explains them.
#
# Each cluster needs a scrape job of its own, whose name begins with "quorate".
groups:
  - name: quorate
    rules:
      - alert: QuorateNoLeader
        expr: |
          count by (job) (up{job=~"quorate.*"})
          unless on (job) quorate_role{role="leader"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'No reachable server of {{ $labels.job }} is the leader.'
          description: Start a majority of the servers. If it is lost forever, see "Repair a cluster".

      # A deposed leader steps down within an election timeout, so two lasting leaders are two clusters.
      - alert: QuorateSeveralLeaders
        expr: sum by (job) (quorate_role{role="leader"}) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.job }} has {{ $value }} leaders, so several clusters accept writes.'
          description: Stop the clients, and back up both clusters, because each may have writes that the other lacks. Then stop the servers of the unintended one.

      # A leader has all committed entries [Ongaro14 §3.6]. The offset allows for scrapes at different times.
      - alert: QuorateCommittedEntriesLost
        expr: |
          (quorate_last_index and on (job, instance) quorate_role{role="leader"} == 1)
          < on (job) group_left ()
          max by (job) (max_over_time(quorate_commit_index[1d] offset 5m))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The leader {{ $labels.instance }} lacks entries that {{ $labels.job }} had committed.'
          description: This is expected after a restore. Otherwise stop the clients, check that the volumes are mounted, and see "Repair a cluster".

      # An election hides a disk that went back in time, so the alert outlasts the report.
      - alert: QuorateDataAtRisk
        expr: max_over_time(quorate_data_problems[15m]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has reported a problem that can lose data, in the last 15 minutes.'
          description: Save a backup, and restart no server. Then read `quorate status --all` and the log of the server. Replace a server whose disk went back in time, even if it has caught up.

      # count_values turns the index into a label. Servers reach an index at different times, so the alert outlasts the comparison.
      - alert: QuorateDataDiffer
        expr: |
          max_over_time(
            max by (job) (
              stddev by (job, index) (
                quorate_store_checksum
                * on (job, instance) group_left (index)
                count_values by (job, instance) ("index", quorate_store_checksum_index > 0)
              ) > 0
            )[15m:1m]
          )
        labels: { severity: critical }
        annotations:
          summary: 'The servers of {{ $labels.job }} have different data at the same index.'
          description: Keep your earlier backups. `quorate status --check` shows the checksums. See "Repair a cluster".

      # One failover does not last three minutes in a window of two.
      - alert: QuorateRequestsTimeOut
        expr: |
          sum by (job, kind) (increase(quorate_requests_total{outcome=~"in_doubt|timed_out"}[2m]))
          / sum by (job, kind) (increase(quorate_requests_total{outcome=~"done|in_doubt|timed_out"}[2m])) > 0.1
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: '{{ $value | humanizePercentage }} of the {{ $labels.kind }} requests of {{ $labels.job }} time out.'
          description: Check the disks and the links with `quorate status --all`. Keep --request-timeout above four syncs.

      - alert: QuorateWritesRefused
        expr: increase(quorate_requests_total{kind="write", outcome="out_of_space"}[5m]) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} keeps refusing writes with OOM.'
          description: Make room on its disk for a snapshot, or raise --max-log-bytes.

      - alert: QuorateStoreFull
        expr: increase(quorate_quota_refusals_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} refuses writes that grow the store.'
          description: Delete keys, or give the servers more memory and a larger --max-memory.

      # Certificates that were issued together expire together, so a majority does not help.
      # Scrapes fail after the expiry, so the last value counts while the server is a target.
      - alert: QuorateTlsAboutToFail
        expr: |
          quorate_certificate_expiry_timestamp_seconds - time() < 7 * 86400
          or quorate_ca_expiry_timestamp_seconds - time() < 7 * 86400
          or (
            last_over_time(quorate_certificate_expiry_timestamp_seconds[7d]) - time() < 7 * 86400
            or last_over_time(quorate_ca_expiry_timestamp_seconds[7d]) - time() < 7 * 86400
          ) and on (job, instance) up == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The certificate or the CA of {{ $labels.instance }} expires within 7 days, or has expired.'
          description: Clients cannot connect after that. `quorate status --all` says which one to renew. See "Protect a cluster".

      - alert: QuorateServerDown
        expr: up{job=~"quorate.*"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}.'
          description: Start or replace the server. If it runs, read its log and the scrape error in Prometheus.

      # A crash is no step-down, and a restart fits between two scrapes. An upgrade restarts a server twice.
      # If it restarts before each scrape, its uptime stays low, and need not fall. After one start, it is low for two minutes.
      - alert: QuorateServerKeepsRestarting
        expr: |
          resets(quorate_uptime_seconds[30m]) > 3
          or (max_over_time(quorate_uptime_seconds[10m]) < 120 and quorate_uptime_seconds offset 10m)
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps restarting.'
          description: Read the last lines of its log before a start, and look for a kill by the memory limit.

      - alert: QuorateProblem
        expr: max_over_time(quorate_problems[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has reported a problem in the last 15 minutes.'
          description: Read `quorate status --all` and the log of the server.

      - alert: QuorateServerNotReady
        expr: quorate_ready == 0 unless quorate_removed == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is not ready.'
          description: Its /readyz names the reason. Stop no other server meanwhile.

      - alert: QuoratePeerUnreachable
        expr: |
          quorate_peer_connected == 0
          and on (job, instance) (quorate_role{role="leader"} == 1 or quorate_ready == 1)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has no connection to {{ $labels.peer }}.'
          description: Start or replace that server. If it runs, check the network, its address and its certificate.

      # A leader may still report a removed server as a follower, but not as a peer.
      - alert: QuorateFollowerBehind
        expr: |
          quorate_commit_index - ignoring (follower) group_right () quorate_follower_match_index > 10000
          and on (job, instance, follower) label_replace(quorate_peer_connected, "follower", "$1", "peer", "(.*)")
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.follower }} is {{ $value | humanize }} entries behind the leader {{ $labels.instance }}.'
          description: Check its disk and its network, and look for "cannot save or fetch a snapshot" in its log.

      - alert: QuorateTooFewVoters
        expr: |
          quorate_servers{part="voter"} < 3
          and on (job, instance) quorate_role{role="leader"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.job }} has fewer than three voters, and survives no failure.'
          description: Add voters with `quorate member add` and `quorate member promote`.

      - alert: QuorateMembershipChangeStuck
        expr: |
          (quorate_configuration_committed == 0 or ignoring (part) quorate_servers{part="outgoing"} > 0)
          unless ignoring (part) quorate_removed == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A membership change does not finish on {{ $labels.instance }}.'
          description: Start the servers that are down. The change needs a majority of both the old and the new voters.

      - alert: QuorateRemovedServerRuns
        expr: quorate_removed == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} was removed from {{ $labels.job }}, but still runs.'
          description: Stop it, and remove it from the addresses of clients and from the targets of Prometheus.

      - alert: QuorateClocksDiffer
        expr: abs(quorate_clock_offset_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ by {{ $value | humanizeDuration }}.'
          description: Run NTP on all servers. If half of the clocks are wrong, keys and locks can expire at the wrong time.

      # If only some clocks are behind the store, QuorateClocksDiffer names them.
      - alert: QuorateStoreTimeAhead
        expr: min by (job) (quorate_clock_behind_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The time of {{ $labels.job }} is {{ $value | humanizeDuration }} ahead of its clocks, so no key expires.'
          description: Correct the clocks, and run `quorate reset-time`.

      # A snapshot is due at half of the limit.
      - alert: QuorateLogAlmostFull
        expr: quorate_log_bytes / quorate_log_limit_bytes > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The log of {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its limit.'
          description: Make room on its disk for a snapshot, or raise --max-log-bytes.

      - alert: QuorateStoreAlmostFull
        expr: quorate_store_bytes / (quorate_store_limit_bytes > 0) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The store of {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its quota.'
          description: Delete keys, or give the servers more memory and a larger --max-memory.

      - alert: QuorateSlowDisk
        expr: rate(quorate_sync_latency_seconds_sum[5m]) / rate(quorate_sync_latency_seconds_count[5m]) > 0.6
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'A sync takes {{ $value | humanizeDuration }} on {{ $labels.instance }}.'
          description: Use a faster disk. Until then, keep --request-timeout above four syncs.

      - alert: QuorateUnstableLeadership
        expr: sum by (job) (increase(quorate_step_downs_total{reason!="handed_over"}[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: 'The leaders of {{ $labels.job }} keep stepping down.'
          description: Check the network and the disks, or raise --election-min and --election-max.

      - alert: QuorateClientsRefused
        expr: increase(quorate_clients_refused_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps refusing clients at its connection limit.'
          description: Look for a client that leaks connections, or raise --max-clients.

      # A failover causes a few such errors, which leave the range before the alert fires.
      - alert: QuorateRequestsRefused
        expr: increase(quorate_error_replies_total{prefix="TRYAGAIN"}[3m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} keeps answering requests with TRYAGAIN.'
          description: The text of the error names the cause. If it is memory, look for slow clients with large values, or raise the memory limit.

      # The delay allows for an issuer that renews automatically when 30 days are left.
      - alert: QuorateCertificateExpiresSoon
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'
          description: Repeat `quorate certificates`, and copy the new files to the servers. They need no restart.

      - alert: QuorateCaExpiresSoon
        expr: quorate_ca_expiry_timestamp_seconds - time() < 30 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The CA of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.'
          description: Renew the CA, and give the new ca.crt to all servers and clients. See "Protect a cluster".
