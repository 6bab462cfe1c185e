# Alerts and recordings for a Holdfast cluster. Every node is a target of its own; the job is called holdfast here:
#
#   scrape_configs:
#     - job_name: holdfast
#       static_configs:
#         - targets: [node1:6193, node2:6193, node3:6193]
#
# Several clusters in one Prometheus: give each its own value of a label cluster, and add it to the by (...) clauses. What each node says
# itself is in holdfast_cluster_info.

groups:
  - name: holdfast
    rules:
      - alert: HoldfastAgentDown
        expr: up{job="holdfast"} == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: The Holdfast daemon of {{ $labels.instance }} does not answer
          description: Applications keep running while its lease lasts. Look at the daemon's log, or at the machine.

      - alert: HoldfastClusterDown
        expr: max(up{job="holdfast"}) == 0 or absent(up{job="holdfast"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No node of the cluster answers
          description: Its services are down, unless only Prometheus is cut off. No other alert and no notification can tell you that.

      - alert: HoldfastNodeDown
        expr: max by (node) (holdfast_node_up) == 0 unless on (node) holdfast_node_witness
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} is down
          description: No node of the cluster sees it as a running member.

      - alert: HoldfastWitnessDown
        expr: max by (node) (holdfast_node_up) == 0 and on (node) holdfast_node_witness
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The witness {{ $labels.node }} does not answer
          description: No group is affected, but its vote is missing when a node fails. Check its machine, its network and its daemon.

      - alert: HoldfastNoLeader
        expr: sum(holdfast_leading) == 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader
          description: Leases run out and no group moves until a majority of the voters can reach each other.

      - alert: HoldfastNoFailureSurvived
        expr: max(holdfast_quorum_spare) <= 0 and on () count(count by (node) (holdfast_node_up unless on (node) holdfast_node_witness)) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The next failure stops the cluster
          description: A vote is missing because a node is down, or because the repository volume is lost or was never formatted. clmgr query cluster shows which one.

      - alert: HoldfastRepositorySilent
        expr: max(holdfast_repository_answers) == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: The repository volume does not answer
          description: Groups stay where they are. If there is a spare volume, it takes over after REPOSITORY_LOSS_TIME. clmgr query cluster -a REPOSITORY shows more.

      - alert: HoldfastRepositoryBackupUnusable
        expr: min(holdfast_repository_backups_usable) < max(holdfast_repository_backups)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A spare repository volume cannot be used
          description: It cannot take over from the volume in use. clmgr query cluster -a REPOSITORY_BACKUPS shows why.

      - alert: HoldfastRepositoryLost
        expr: max(holdfast_repository_volumes_lost) > 0
        labels: {severity: warning}
        annotations:
          summary: A repository volume was lost, so a spare one is in use
          description: Format the lost volume again (clmgr format repository), or remove it from the definition.

      - alert: HoldfastStrangers
        expr: sum by (reason) (increase(holdfast_refused_connections_total{reason=~"void|stranger"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: A node that is no longer a member tries to connect ({{ $labels.reason }})
          description: Its certificate was made by this cluster, but it has been revoked, or its node was removed. The daemons' logs show the address.

      - alert: HoldfastFenceDeviceDown
        expr: max by (device) (holdfast_fence_device_up) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The fence device {{ $labels.device }} does not answer
          description: It cannot switch off its nodes now. clmgr query fence_device {{ $labels.device }} shows its last answer.

      - alert: HoldfastNotificationWaits
        expr: max by (method) (holdfast_notifications_waiting) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Method {{ $labels.method }} cannot deliver its messages
          description: Its contacts do not learn of cluster events. clmgr query notification shows why.

      - alert: HoldfastNotificationGivenUp
        expr: sum by (method) (increase(holdfast_notifications_total{result="given_up"}[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Method {{ $labels.method }} gave up on some messages
          description: clmgr query notification shows each message and the reason.

      - alert: HoldfastLeadershipUnstable
        expr: sum(increase(holdfast_leadership_changes_total[15m])) > 8
        labels: {severity: warning}
        annotations:
          summary: The leader of the cluster changes often
          description: Look at the networks, the load, and the disks with the state directories. The cluster may need a slower timing profile.

      - alert: HoldfastGroupError
        expr: max by (group, node) (holdfast_group_state{state=~"ERROR|TEMP_ERROR"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Group {{ $labels.group }} is in ERROR on {{ $labels.node }}
          description: The cluster cannot repair it. clmgr explain resource_group {{ $labels.group }} shows why.

      - alert: HoldfastGroupNowhere
        expr: max by (group) (holdfast_group_state{state=~"ONLINE|UNMANAGED"}) == 0 unless on (group) max by (group) (holdfast_group_wanted) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Group {{ $labels.group }} is not online on any node
          description: No operator took it offline. clmgr explain {{ $labels.group }} shows why.

      - alert: HoldfastApplicationFailed
        expr: max by (object, command) (holdfast_problem{code="application_failed"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Application {{ $labels.object }} has failed, and the cluster does not start it again
          description: "Repair it, then: {{ $labels.command }}"

      # Like clmgr check, this leaves out stopped groups and nodes. A failure where the group runs fires HoldfastProblem.
      - alert: HoldfastConditionFails
        expr: max by (object, command) (holdfast_problem{code="condition_failed"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Condition {{ $labels.object }} fails on a standby
          description: "Its groups cannot move there. To see where and why: {{ $labels.command }}"

      # A standby catches up after each takeover and each restart of its node, which takes a while.
      - alert: HoldfastOneCopy
        expr: max by (object) (holdfast_problem{code="one_copy"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.object }} has no standby with a current copy
          description: If its node fails, the group stops. clmgr explain {{ $labels.object }} shows the copies.

      - alert: HoldfastStandbyFailed
        expr: max by (object) (holdfast_problem{code="standby_failed"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A standby of group {{ $labels.object }} has failed
          description: clmgr explain {{ $labels.object }} shows where and why.

      - alert: HoldfastCopyKept
        expr: max by (group, node) (holdfast_copy_state{state="kept"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The copy of group {{ $labels.group }} on {{ $labels.node }} waits for an operator
          description: It may have data that no other copy has, so it does not follow the primary. clmgr check -v shows what to do.

      - alert: HoldfastGroupSuspended
        expr: max by (object, command) (holdfast_problem{code="group_suspended"}) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.object }} has been suspended for an hour
          description: "If its node fails, no other node takes it over. When the maintenance is over: {{ $labels.command }}"

      # The next four follow clmgr check. They leave out the problems that have an alert of their own.
      - alert: HoldfastProblem
        expr: max by (code, object, command) (holdfast_problem{severity="ERROR", code!~"application_failed|group_error|group_nowhere|group_unknown"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "A service is lost or at stake: {{ $labels.code }} {{ $labels.object }}"
          description: "clmgr check -v shows the cause. Next: {{ $labels.command }}"

      - alert: HoldfastNoTakeover
        expr: max by (object, command) (holdfast_problem{code="no_takeover"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No node could take over after a crash: {{ $labels.object }}"
          description: "clmgr check -v shows the cause. Next: {{ $labels.command }}"

      - alert: HoldfastWarning
        expr: max by (code, object, command) (holdfast_problem{severity="WARNING", code!~"no_takeover|group_error|group_suspended|group_unmanaged|node_down|witness_down|condition_failed|one_copy|standby_failed|copy_kept|quorum_risk|fence_down|backup_unusable|backup_overdue"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Something needs repair: {{ $labels.code }} {{ $labels.object }}"
          description: "clmgr check -v shows the cause. Next: {{ $labels.command }}"

      - alert: HoldfastStateUnknown
        expr: max by (instance) (holdfast_problem{severity="UNKNOWN"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not know the state of the cluster"
          description: It has no news from a leader. Run clmgr check -v there and on another node.

      - alert: HoldfastGroupUnknown
        expr: max by (group, node) (holdfast_group_state{state="UNKNOWN"} unless on (instance) holdfast_problems{severity="UNKNOWN"} > 0) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The cluster cannot tell whether group {{ $labels.group }} still runs on {{ $labels.node }}
          description: The node is silent but may still be running, so the group starts on no other node. That changes when a fence device has switched the node off, or when you confirm that it is down (clmgr confirm node_down).

      - alert: HoldfastGroupUnmanaged
        expr: max by (group, node) (holdfast_group_state{state="UNMANAGED"}) == 1
        for: 1h
        labels: {severity: info}
        annotations:
          summary: Group {{ $labels.group }} is unmanaged on {{ $labels.node }}
          description: The cluster does not watch it, and no other node takes it over.

      - alert: HoldfastLeaseThin
        expr: min_over_time(holdfast_lease_margin_seconds[5m]) < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The lease of {{ $labels.instance }} is renewed late
          description: If the margin falls below 0, the node releases its groups. Look at the load and the networks. A slower timing profile tolerates longer delays.

      - alert: HoldfastDeadmanGone
        expr: holdfast_deadman_connected == 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: The daemon of {{ $labels.instance }} cannot reach its deadman
          description: If the deadman is armed, it resets the node when its lease has run out.

      - alert: HoldfastNetworkPath
        expr: holdfast_gossip_alive_members < holdfast_gossip_members
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach all members on network {{ $labels.network }}"
          description: A node or its interface on this network is down, or the network is split.

      - alert: HoldfastLogBehind
        expr: holdfast_raft_commit_index - holdfast_raft_applied_index > 100
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} applies decisions late"

      - alert: HoldfastStoreSlow
        expr: holdfast_raft_store_slowest_seconds > 0.5
        labels: {severity: warning}
        annotations:
          summary: The store of {{ $labels.instance }} took {{ $value | humanizeDuration }} for one write
          description: If a write hangs for 65 s, the daemon stops itself. Check that disk and the paths to it.

      - alert: HoldfastStateDiskFull
        expr: holdfast_state_free_bytes < 64 * 1024 * 1024
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on the disk with its state directory"
          description: When the disk is full, the node hands over its groups and the leadership.

      - alert: HoldfastBackupOverdue
        expr: max by (backup, of) (holdfast_backup_overdue) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The backup {{ $labels.backup }} of {{ $labels.of }} is overdue
          description: There is no new good image. clmgr query backup shows what has failed.

      - alert: HoldfastExecutorFailures
        expr: sum by (instance, kind) (increase(holdfast_executor_failures_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: Starts or stops of {{ $labels.kind }} failed on {{ $labels.instance }}

      - record: holdfast:transition_duration_seconds:p99
        expr: histogram_quantile(0.99, sum by (le, phase) (rate(holdfast_transition_duration_seconds_bucket[1d])))

      - record: holdfast:executor_failure_ratio:rate1h
        expr: sum by (kind) (rate(holdfast_executor_failures_total[1h])) / sum by (kind) (rate(holdfast_executor_runs_total[1h]))
