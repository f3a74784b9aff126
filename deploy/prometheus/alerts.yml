# Prometheus alerting rules. Scrape each cluster in its own job, with a name that starts with "wiber".
# After a change: promtool test rules alerts.test.yml
groups:
  - name: wiber
    rules:
      - alert: WiberNodeDown
        expr: up{job=~"wiber.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.instance }} is down. Run `wiber doctor`."}

      - alert: WiberAllNodesDown
        expr: max by (job) (up{job=~"wiber.*"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "All nodes of {{ $labels.job }} are down."}

      - alert: WiberNotScraped
        expr: absent(up{job=~"wiber.*"})
        for: 5m
        labels: {severity: critical}
        annotations: {summary: "Prometheus has no target in a job whose name starts with wiber."}

      - alert: WiberNoLeader
        expr: max by (job) (wiber_raft_is_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.job }} has no leader and accepts no messages."}

      - alert: WiberNoMargin
        expr: max by (job) (wiber_raft_failure_tolerance) == 0 and max by (job) (wiber_raft_members) > 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "One more node failure would stop {{ $labels.job }}."}

      - alert: WiberNodeUnhealthy
        expr: max without (verdict) (wiber_health{verdict="ok"}) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          # The reason is not a label of the alert, because a new reason would restart its timer.
          summary: >-
            Node {{ $labels.instance }} is unhealthy:
            {{ range printf "wiber_health{job=%q, instance=%q} == 1" $labels.job $labels.instance | query }}{{ .Labels.verdict }}
            {{- if eq .Labels.verdict "disk_unreliable" }}. Check or replace its disk{{ end }}{{ end }}.
            Run `wiber doctor`.

      - alert: WiberBackgroundJobFailing
        expr: time() - wiber_background_job_last_success_timestamp_seconds > 300
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "The background job {{ $labels.name }} of {{ $labels.instance }} keeps failing or hangs."}

      - alert: WiberRepeatedElections
        expr: increase(wiber_raft_elections_total[5m]) > 5
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.instance }} keeps starting elections."}

      - alert: WiberFollowerLag
        expr: wiber_raft_follower_lag_entries > 10000
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Follower {{ $labels.peer }} is more than 10,000 entries behind."}

      - alert: WiberDiskLow
        expr: wiber_storage_disk_low == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} is almost full."}

      - alert: WiberDiskFull
        expr: max by (job) (wiber_storage_disk_rejecting + wiber_storage_disk_full) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "A disk of {{ $labels.job }} is full."}

      - alert: WiberDiskSlow
        expr: histogram_quantile(0.99, rate(wiber_storage_sync_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Disk syncs of {{ $labels.instance }} take more than 100 ms."}

      - alert: WiberArchiveIncomplete
        expr: wiber_archive_corrupt_files + wiber_archive_missing_entries > 0
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Node {{ $labels.instance }} lacks archived messages."}

      - alert: WiberCertificateExpiring
        expr: min by (job, instance) (wiber_tls_certificate_expiry_timestamp_seconds) - time() < 21 * 86400
        labels: {severity: warning}
        annotations: {summary: "A certificate of {{ $labels.instance }} expires within 21 days."}

      # Any node may serve the backup, including one that is down now.
      - alert: WiberBackupOld
        expr: time() - max by (job) (max_over_time(wiber_backup_last_success_timestamp_seconds[26h])) > 26 * 3600
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.job }} has had no backup for 26 hours."}

      # A node that was down has missed reports, so the newest one counts.
      - alert: WiberBackupFailed
        expr: max by (job) (wiber_backup_schedule_timestamp_seconds{state="failed"}) == max by (job) (wiber_backup_schedule_timestamp_seconds)
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "The last scheduled backup of {{ $labels.job }} failed."}

      - alert: WiberMixedVersions
        expr: count by (job) (count by (job, version) (wiber_build_info)) > 1
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "The nodes of {{ $labels.job }} run different versions."}

      - alert: WiberPeerDisconnected
        expr: wiber_peer_connected == 0 and on (job) min by (job) (up) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} cannot connect to {{ $labels.peer }}, although all nodes are up."}

      - alert: WiberClockWasAhead
        expr: wiber_clock_past_error_seconds > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Timestamps of {{ $labels.instance }} are ahead, or delayed messages are late. Run wiber doctor."}

      - alert: WiberClockSkew
        expr: wiber_clock_in_bound == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The clock of {{ $labels.instance }} is off by more than max_skew_ms."}

      - alert: WiberNearLimit
        expr: wiber_limit_used / wiber_limit_max > 0.8
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} uses more than 80% of the limit {{ $labels.limit }}."}

      - alert: WiberNearQuota
        expr: max by (job, owner, resource) (wiber_quota_used / wiber_quota_max) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Token {{ $labels.owner }} uses more than 80% of its quota {{ $labels.resource }}."}

      - alert: WiberRequestsRejected
        expr: increase(wiber_limit_refused_total[5m]) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} rejects requests at the limit {{ $labels.limit }}."}

      # Every node reports every group, and an isolated node reports old values, so only the leader counts.
      - alert: WiberConsumerLag
        expr: >-
          sum by (job, group) (max by (job, group, topic, partition) (
            wiber_group_lag_messages and on (job, instance) wiber_raft_is_leader == 1)) > 100000
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Group {{ $labels.group }} is {{ $value }} messages behind."}

      # A group has no series until its first loss, which increase() would miss.
      - alert: WiberMessagesExpired
        expr: >-
          max by (job, group) (wiber_group_expired_messages_total)
          unless max by (job, group) (wiber_group_expired_messages_total)
            == max by (job, group) (last_over_time(wiber_group_expired_messages_total[1h] offset 15m))
        labels: {severity: warning}
        annotations: {summary: "Messages were removed before group {{ $labels.group }} finished them."}

      - alert: WiberScheduleBlocked
        expr: max by (job) (wiber_schedules_blocked and on (job, instance) wiber_raft_is_leader == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A schedule is late, keeps skipping, has run ahead of the clock, or the cluster has paused it. wiber schedule shows the cause."}

      - alert: WiberJobsDead
        expr: max by (job, group) (wiber_queue_problem_jobs{state="dead"} and on (job, instance) wiber_raft_is_leader == 1) > 0
        labels: {severity: warning}
        annotations: {summary: "Queue {{ $labels.group }} has dead jobs: {{ $value }}. Retry or cancel them; wiber doctor shows the causes."}

      # WiberJobsDead covers a queue that only has dead jobs.
      - alert: WiberQueueFailing
        expr: >-
          max by (job, group) (wiber_queue_failing and on (job, instance) wiber_raft_is_leader == 1
            unless on (job, instance, group) wiber_queue_problem_jobs{state="failing"} == 0) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A job of queue {{ $labels.group }} keeps failing. wiber doctor shows the latest error."}

      - alert: WiberWorkerFailing
        expr: max by (job, group) (wiber_queue_failing_workers and on (job, instance) wiber_raft_is_leader == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A worker of queue {{ $labels.group }} keeps failing while another one succeeds. wiber doctor names it."}

      # Only the nodes that a token's clients connect to know that it is in use.
      - alert: WiberTokenExpiring
        expr: max by (job, owner) (wiber_token_expiring) == 1
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "Token {{ $labels.owner }} is in use, and expires within 7 days."}

      - alert: WiberQueueUnattended
        expr: max by (job, group) (wiber_queue_unattended and on (job, instance) wiber_raft_is_leader == 1) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Jobs are waiting, but queue {{ $labels.group }} has no worker."}

      - alert: WiberGroupStuck
        expr: max by (job, group) (wiber_group_stuck and on (job, instance) wiber_raft_is_leader == 1) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Group {{ $labels.group }} does not get past a message, which blocks its partition."}

      - alert: WiberWorkExpiring
        expr: max by (job, group) (wiber_group_expiring and on (job, instance) wiber_raft_is_leader == 1) == 1
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "After sleep, downtime or a clock step, group {{ $labels.group }} loses unfinished messages within an hour."}

      - alert: WiberTopicUnclaimed
        expr: max by (job, topic) (wiber_topic_unclaimed and on (job, instance) wiber_raft_is_leader == 1) == 1
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "Topic {{ $labels.topic }} keeps finished messages, because no group receives an earlier one."}

      - alert: WiberJobStuck
        expr: max by (job, group) (wiber_queue_oldest_lease_age_seconds and on (job, instance) wiber_raft_is_leader == 1) > 3600
        labels: {severity: warning}
        annotations: {summary: "A job of queue {{ $labels.group }} has been running for more than an hour."}
