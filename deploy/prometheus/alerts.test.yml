# promtool test rules alerts.test.yml
# Each test lists all alerts that fire, first while the cluster is healthy and then after the fault.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: one node, then all nodes are down
    interval: 1m
    input_series:
      - {series: 'up{job="wiber", instance="a"}', values: 1x9 0x30}
      - {series: 'up{job="wiber", instance="b"}', values: 1x19 0x20}
      - {series: 'up{job="other", instance="c"}', values: 0x40}
    promql_expr_test:
      - {expr: &firing 'count by (alertname, instance, group) (ALERTS{alertstate="firing"})', eval_time: 9m}
      - expr: *firing
        eval_time: 12m
        exp_samples: [{labels: '{alertname="WiberNodeDown", instance="a"}', value: 1}]
      - expr: *firing
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="WiberNodeDown", instance="a"}', value: 1}
          - {labels: '{alertname="WiberNodeDown", instance="b"}', value: 1}
          - {labels: '{alertname="WiberAllNodesDown"}', value: 1}

  - name: the targets disappear
    interval: 1m
    input_series:
      - {series: 'up{job="wiber", instance="a"}', values: 1x9 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - {expr: *firing, eval_time: 16m, exp_samples: [{labels: '{alertname="WiberNotScraped"}', value: 1}]}

  - name: the margin and then the leader are lost, next to a healthy cluster of one node
    interval: 1m
    input_series:
      - &up {series: 'up{job="wiber", instance="a"}', values: 1x2000}
      - {series: 'wiber_raft_members{job="wiber", instance="a"}', values: 3x40}
      - {series: 'wiber_raft_failure_tolerance{job="wiber", instance="a"}', values: 1x9 0x9 stale}
      - {series: 'wiber_raft_is_leader{job="wiber", instance="a"}', values: 1x19 0x20}
      - {series: 'wiber_raft_is_leader{job="wiber", instance="b"}', values: 0x40}
      - {series: 'wiber_raft_members{job="wiber-test", instance="c"}', values: 1x40}
      - {series: 'wiber_raft_failure_tolerance{job="wiber-test", instance="c"}', values: 0x40}
      - {series: 'wiber_raft_is_leader{job="wiber-test", instance="c"}', values: 1x40}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - {expr: *firing, eval_time: 16m, exp_samples: [{labels: '{alertname="WiberNoMargin"}', value: 1}]}
      - {expr: *firing, eval_time: 22m, exp_samples: [{labels: '{alertname="WiberNoLeader"}', value: 1}]}

  - name: one node becomes unhealthy, and a background job of another stops succeeding
    interval: 1m
    input_series:
      - *up
      - {series: 'wiber_health{job="wiber", instance="a", verdict="ok"}', values: 1x19 0x20}
      - {series: 'wiber_health{job="wiber", instance="a", verdict="joining"}', values: 0x19 1x20}
      - {series: 'wiber_health{job="wiber", instance="b", verdict="disk_full"}', values: 0x40}
      - {series: 'wiber_background_job_last_success_timestamp_seconds{job="wiber", instance="b", name="archive"}', values: 0+60x19 1140x20}
    alert_rule_test:
      - alertname: WiberNodeUnhealthy
        eval_time: 37m
        exp_alerts:
          - exp_labels: {severity: warning, job: wiber, instance: a}
            exp_annotations: {summary: "Node a is unhealthy: joining. Run `wiber doctor`."}
    promql_expr_test:
      - {expr: *firing, eval_time: 19m}
      - expr: *firing
        eval_time: 37m
        exp_samples:
          - {labels: '{alertname="WiberNodeUnhealthy", instance="a"}', value: 1}
          - {labels: '{alertname="WiberBackgroundJobFailing", instance="b"}', value: 1}

  - name: a disk keeps needing repairs
    input_series:
      - {series: 'wiber_health{job="wiber", instance="a", verdict="ok"}', values: 0x9}
      - {series: 'wiber_health{job="wiber", instance="a", verdict="disk_unreliable"}', values: 1x9}
    alert_rule_test:
      - alertname: WiberNodeUnhealthy
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: wiber, instance: a}
            exp_annotations: {summary: "Node a is unhealthy: disk_unreliable. Check or replace its disk. Run `wiber doctor`."}

  - name: a disk fills up
    interval: 1m
    input_series:
      - *up
      - {series: 'wiber_storage_disk_low{job="wiber", instance="a"}', values: 0x9 1x30}
      - {series: 'wiber_storage_disk_rejecting{job="wiber", instance="a"}', values: 0x19 1x20}
      - {series: 'wiber_storage_disk_full{job="wiber", instance="a"}', values: 0x40}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - {expr: *firing, eval_time: 16m, exp_samples: [&low {labels: '{alertname="WiberDiskLow", instance="a"}', value: 1}]}
      - {expr: *firing, eval_time: 22m, exp_samples: [*low, {labels: '{alertname="WiberDiskFull"}', value: 1}]}

  - name: a certificate expires 21 days and 10 minutes after the start
    interval: 1m
    input_series:
      - *up
      - {series: 'wiber_tls_certificate_expiry_timestamp_seconds{job="wiber", instance="a"}', values: 1815000x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - {expr: *firing, eval_time: 12m, exp_samples: [{labels: '{alertname="WiberCertificateExpiring", instance="a"}', value: 1}]}

  - name: one node serves a backup after 2 hours and goes down
    interval: 1m
    input_series:
      - *up
      - {series: 'wiber_backup_last_success_timestamp_seconds{job="wiber", instance="a"}', values: 0x2000}
      - {series: 'wiber_backup_last_success_timestamp_seconds{job="wiber", instance="b"}', values: 0x119 7200x10 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 28h}
      - {expr: *firing, eval_time: 30h, exp_samples: [{labels: '{alertname="WiberBackupOld"}', value: 1}]}

  - name: lag is counted once, and an isolated follower is ignored
    interval: 1m
    input_series:
      - *up
      - &leader {series: 'wiber_raft_is_leader{job="wiber", instance="a"}', values: 1x80}
      - &follower {series: 'wiber_raft_is_leader{job="wiber", instance="b"}', values: 0x80}
      - {series: 'wiber_raft_is_leader{job="wiber", instance="c"}', values: 0x80}
      - {series: 'wiber_group_lag_messages{job="wiber", instance="a", group="g", topic="t", partition="0"}', values: 60000x40}
      - {series: 'wiber_group_lag_messages{job="wiber", instance="b", group="g", topic="t", partition="0"}', values: 60000x40}
      - {series: 'wiber_group_lag_messages{job="wiber", instance="c", group="g", topic="t", partition="0"}', values: 200000x40}
      - {series: 'wiber_group_lag_messages{job="wiber", instance="a", group="g", topic="t", partition="1"}', values: 0x19 50000x20}
    alert_rule_test:
      - {alertname: WiberConsumerLag, eval_time: 19m}
      - alertname: WiberConsumerLag
        eval_time: 31m
        exp_alerts:
          - exp_labels: {job: wiber, group: g, severity: warning}
            exp_annotations: {summary: Group g is 110000 messages behind.}

  - name: a schedule is blocked, first only on a lagging follower
    interval: 1m
    input_series:
      - *up
      - *leader
      - *follower
      - {series: 'wiber_schedules_blocked{job="wiber", instance="a"}', values: 0x10 1x10}
      - {series: 'wiber_schedules_blocked{job="wiber", instance="b"}', values: 1x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="WiberScheduleBlocked"}', value: 1}]}

  - name: a job is dead until it is retried, a job and a worker keep failing, and a follower's client has an expiring token
    interval: 1m
    input_series:
      - {series: 'up{job="wiber", instance="a"}', values: 1x70}
      - {series: 'wiber_raft_is_leader{job="wiber", instance="a"}', values: 1x70}
      - {series: 'wiber_queue_failing{job="wiber", instance="a", group="nightly"}', values: 1x10 stale}
      - {series: 'wiber_queue_problem_jobs{job="wiber", instance="a", group="nightly", state="dead"}', values: 1x10 stale}
      - {series: 'wiber_queue_problem_jobs{job="wiber", instance="a", group="nightly", state="failing"}', values: 0x10 stale}
      - {series: 'wiber_queue_problem_jobs{job="wiber", instance="b", group="nightly", state="dead"}', values: 1x70}
      - {series: 'wiber_queue_failing{job="wiber", instance="a", group="q"}', values: 1x10 stale}
      - {series: 'wiber_queue_problem_jobs{job="wiber", instance="a", group="q", state="dead"}', values: 0x10 stale}
      - {series: 'wiber_queue_problem_jobs{job="wiber", instance="a", group="q", state="failing"}', values: 2x10 stale}
      - {series: 'wiber_queue_failing_workers{job="wiber", instance="a", group="q"}', values: 1x10 stale}
      - {series: 'wiber_token_expiring{job="wiber", instance="b", owner="shop"}', values: 1x70}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="WiberJobsDead", group="nightly"}', value: 1}]}
      - expr: *firing
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="WiberJobsDead", group="nightly"}', value: 1}
          - {labels: '{alertname="WiberQueueFailing", group="q"}', value: 1}
          - {labels: '{alertname="WiberWorkerFailing", group="q"}', value: 1}
      - {expr: *firing, eval_time: 12m}
      - {expr: *firing, eval_time: 62m, exp_samples: [{labels: '{alertname="WiberTokenExpiring"}', value: 1}]}

  - name: a queue is failing under a leader of release 0.5.0
    interval: 1m
    input_series:
      - *up
      - *leader
      - *follower
      - {series: 'wiber_queue_failing{job="wiber", instance="a", group="q"}', values: 1x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - {expr: *firing, eval_time: 6m, exp_samples: [{labels: '{alertname="WiberQueueFailing", group="q"}', value: 1}]}

  - name: work is blocked, a backup fails, a link is down and an upgrade is unfinished
    interval: 1m
    input_series:
      - {series: 'up{job="wiber", instance="a"}', values: 1x70}
      - {series: 'wiber_raft_is_leader{job="wiber", instance="a"}', values: 1x70}
      - {series: 'wiber_queue_unattended{job="wiber", instance="a", group="q"}', values: 1x70}
      - {series: 'wiber_group_stuck{job="wiber", instance="a", group="g"}', values: 1x70}
      - {series: 'wiber_group_expiring{job="wiber", instance="a", group="g"}', values: 1x70}
      - {series: 'wiber_topic_unclaimed{job="wiber", instance="a", topic="t"}', values: 1x70}
      - {series: 'wiber_peer_connected{job="wiber", instance="a", peer="n2"}', values: 0x70}
      - {series: 'wiber_build_info{job="wiber", instance="a", version="1"}', values: 1x70}
      - {series: 'wiber_build_info{job="wiber", instance="b", version="2"}', values: 1x70}
      - {series: 'wiber_backup_schedule_timestamp_seconds{job="wiber", instance="a", state="failed"}', values: 2x70}
      - {series: 'wiber_backup_schedule_timestamp_seconds{job="wiber", instance="b", state="ok"}', values: 1x65 3x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 4m}
      - expr: *firing
        eval_time: 62m
        exp_samples:
          - {labels: '{alertname="WiberQueueUnattended", group="q"}', value: 1}
          - {labels: '{alertname="WiberGroupStuck", group="g"}', value: 1}
          - {labels: '{alertname="WiberWorkExpiring", group="g"}', value: 1}
          - {labels: '{alertname="WiberTopicUnclaimed"}', value: 1}
          - {labels: '{alertname="WiberPeerDisconnected", instance="a"}', value: 1}
          - {labels: '{alertname="WiberMixedVersions"}', value: 1}
          - {labels: '{alertname="WiberBackupFailed"}', value: 1}
      - {expr: 'ALERTS{alertname="WiberBackupFailed"}', eval_time: 68m}

  - name: a job does not finish, next to a queue whose job an isolated follower still reports
    interval: 1m
    input_series:
      - *up
      - *leader
      - *follower
      - {series: 'wiber_queue_oldest_lease_age_seconds{job="wiber", instance="a", group="stuck"}', values: 0+60x80}
      - {series: 'wiber_queue_oldest_lease_age_seconds{job="wiber", instance="a", group="busy"}', values: 5x80}
      - {series: 'wiber_queue_oldest_lease_age_seconds{job="wiber", instance="b", group="busy"}', values: 0+60x80}
    promql_expr_test:
      - {expr: *firing, eval_time: 59m}
      - {expr: *firing, eval_time: 62m, exp_samples: [{labels: '{alertname="WiberJobStuck", group="stuck"}', value: 1}]}

  - name: retention overtakes a group twice
    interval: 1m
    input_series:
      - *up
      - *leader
      - {series: 'wiber_group_expired_messages_total{job="wiber", instance="a", group="g"}', values: _x10 37x29 40x20}
    promql_expr_test:
      - {expr: *firing, eval_time: 5m}
      - {expr: *firing, eval_time: 11m, exp_samples: [{labels: '{alertname="WiberMessagesExpired", group="g"}', value: 1}]}
      - {expr: *firing, eval_time: 35m}
      - {expr: *firing, eval_time: 42m, exp_samples: [{labels: '{alertname="WiberMessagesExpired", group="g"}', value: 1}]}

  - name: a token nears its quota
    interval: 1m
    input_series:
      - *up
      - {series: 'wiber_quota_used{job="wiber", instance="a", owner="shop", resource="topics"}', values: 1x9 9x30}
      - {series: 'wiber_quota_max{job="wiber", instance="a", owner="shop", resource="topics"}', values: 10x40}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="WiberNearQuota"}', value: 1}]}

  - name: a node is in trouble
    interval: 1m
    input_series:
      - *up
      - {series: 'wiber_raft_elections_total{job="wiber", instance="a"}', values: 1x9 3+2x30}
      - {series: 'wiber_raft_follower_lag_entries{job="wiber", instance="a", peer="n2"}', values: 5x9 20000x30}
      - {series: 'wiber_storage_sync_duration_seconds_bucket{job="wiber", instance="a", le="0.1"}', values: 0+10x9 90x30}
      - {series: 'wiber_storage_sync_duration_seconds_bucket{job="wiber", instance="a", le="1"}', values: 0+10x40}
      - {series: 'wiber_storage_sync_duration_seconds_bucket{job="wiber", instance="a", le="+Inf"}', values: 0+10x40}
      - {series: 'wiber_archive_corrupt_files{job="wiber", instance="a"}', values: 0x9 1x30}
      - {series: 'wiber_archive_missing_entries{job="wiber", instance="a"}', values: 0x40}
      - {series: 'wiber_clock_in_bound{job="wiber", instance="a"}', values: 1x9 0x30}
      - {series: 'wiber_clock_past_error_seconds{job="wiber", instance="a"}', values: 0x9 3600x30}
      - {series: 'wiber_limit_used{job="wiber", instance="a", limit="streams"}', values: 10x9 100x30}
      - {series: 'wiber_limit_max{job="wiber", instance="a", limit="streams"}', values: 100x40}
      - {series: 'wiber_limit_refused_total{job="wiber", instance="a", limit="streams"}', values: 0x9 1+1x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 9m}
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="WiberRepeatedElections", instance="a"}', value: 1}
          - {labels: '{alertname="WiberFollowerLag", instance="a"}', value: 1}
          - {labels: '{alertname="WiberDiskSlow", instance="a"}', value: 1}
          - {labels: '{alertname="WiberArchiveIncomplete", instance="a"}', value: 1}
          - {labels: '{alertname="WiberClockSkew", instance="a"}', value: 1}
          - {labels: '{alertname="WiberClockWasAhead", instance="a"}', value: 1}
          - {labels: '{alertname="WiberNearLimit", instance="a"}', value: 1}
          - {labels: '{alertname="WiberRequestsRejected", instance="a"}', value: 1}
