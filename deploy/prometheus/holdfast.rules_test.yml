# What each alert says, and when: promtool test rules holdfast.rules_test.yml
#
# Each alert is seen to fire, and to be quiet a moment before or where it must not fire. A test of the repository runs this and looks
# that no alert is left out.

rule_files: [holdfast.rules.yml]
evaluation_interval: 15s

tests:
  # Three nodes at work: nothing fires.
  - interval: 15s
    input_series:
      - {series: 'up{job="holdfast",instance="node1:6193"}', values: '1x60'}
      - {series: 'up{job="holdfast",instance="node2:6193"}', values: '1x60'}
      - {series: 'up{job="holdfast",instance="node3:6193"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node1:6193",node="node1"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node1:6193",node="node2"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node1:6193",node="node3"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node2:6193",node="node1"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node2:6193",node="node2"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node2:6193",node="node3"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node3:6193",node="node1"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node3:6193",node="node2"}', values: '1x60'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node3:6193",node="node3"}', values: '1x60'}
      - {series: 'holdfast_leading{job="holdfast",instance="node1:6193"}', values: '1x60'}
      - {series: 'holdfast_leading{job="holdfast",instance="node2:6193"}', values: '0x60'}
      - {series: 'holdfast_leading{job="holdfast",instance="node3:6193"}', values: '0x60'}
      - {series: 'holdfast_quorum_spare{job="holdfast",instance="node1:6193"}', values: '1x60'}
      - {series: 'holdfast_quorum_spare{job="holdfast",instance="node2:6193"}', values: '1x60'}
      - {series: 'holdfast_quorum_spare{job="holdfast",instance="node3:6193"}', values: '1x60'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="app_rg",node="node1",state="ONLINE"}', values: '1x60'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node2:6193",group="app_rg",node="node1",state="ONLINE"}', values: '1x60'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node3:6193",group="app_rg",node="node1",state="ONLINE"}', values: '1x60'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="app_rg",node="node2",state="OFFLINE"}', values: '1x60'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node2:6193",group="app_rg",node="node2",state="OFFLINE"}', values: '1x60'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node3:6193",group="app_rg",node="node2",state="OFFLINE"}', values: '1x60'}
      - {series: 'holdfast_lease_margin_seconds{job="holdfast",instance="node1:6193"}', values: '4x60'}
      - {series: 'holdfast_deadman_connected{job="holdfast",instance="node1:6193"}', values: '1x60'}
      - {series: 'holdfast_gossip_members{job="holdfast",instance="node1:6193",network="net1"}', values: '3x60'}
      - {series: 'holdfast_gossip_alive_members{job="holdfast",instance="node1:6193",network="net1"}', values: '3x60'}
      - {series: 'holdfast_raft_commit_index{job="holdfast",instance="node1:6193"}', values: '0+5x60'}
      - {series: 'holdfast_raft_applied_index{job="holdfast",instance="node1:6193"}', values: '0+5x60'}
      - {series: 'holdfast_raft_store_slowest_seconds{job="holdfast",instance="node1:6193"}', values: '0.02x60'}
      - {series: 'holdfast_leadership_changes_total{job="holdfast",instance="node1:6193"}', values: '1x60'}
      - {series: 'holdfast_executor_failures_total{job="holdfast",instance="node1:6193",kind="service_ip"}', values: '2x60'}
    alert_rule_test:
      - eval_time: 14m
        alertname: HoldfastAgentDown
      - eval_time: 14m
        alertname: HoldfastNodeDown
      - eval_time: 14m
        alertname: HoldfastNoLeader
      - eval_time: 14m
        alertname: HoldfastNoFailureSurvived
      - eval_time: 14m
        alertname: HoldfastRepositorySilent
      - eval_time: 14m
        alertname: HoldfastRepositoryBackupUnusable
      - eval_time: 14m
        alertname: HoldfastRepositoryLost
      - eval_time: 14m
        alertname: HoldfastStrangers
      - eval_time: 14m
        alertname: HoldfastLeadershipUnstable
      - eval_time: 14m
        alertname: HoldfastGroupError
      - eval_time: 14m
        alertname: HoldfastGroupNowhere
      - eval_time: 14m
        alertname: HoldfastGroupUnknown
      - eval_time: 14m
        alertname: HoldfastGroupUnmanaged
      - eval_time: 14m
        alertname: HoldfastLeaseThin
      - eval_time: 14m
        alertname: HoldfastDeadmanGone
      - eval_time: 14m
        alertname: HoldfastNetworkPath
      - eval_time: 14m
        alertname: HoldfastLogBehind
      - eval_time: 14m
        alertname: HoldfastStoreSlow
      - eval_time: 14m
        alertname: HoldfastExecutorFailures

  # A daemon ends, and its node with it; the others see that.
  - interval: 15s
    input_series:
      - {series: 'up{job="holdfast",instance="node2:6193"}', values: '1x4 0x20'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node1:6193",node="node2"}', values: '1x8 0x20'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node3:6193",node="node2"}', values: '1x4 0x20'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastAgentDown
      - eval_time: 2m
        alertname: HoldfastAgentDown
        exp_alerts:
          - exp_labels: {severity: "warning", job: "holdfast", instance: "node2:6193"}
            exp_annotations:
              summary: "The Holdfast daemon of node2:6193 does not answer"
              description: "Applications keep running while its lease lasts. Look at the daemon's log, or at the machine."
      - eval_time: 2m15s
        alertname: HoldfastNodeDown
      - eval_time: 3m
        alertname: HoldfastNodeDown
        exp_alerts:
          - exp_labels: {severity: "critical", node: "node2"}
            exp_annotations:
              summary: "Node node2 is down"
              description: "No node of the cluster sees it as a running member."

  # Nobody leads; the vote of the next failure is missing. One node alone has no failure to survive.
  - interval: 15s
    input_series:
      - {series: 'holdfast_leading{job="holdfast",instance="node1:6193"}', values: '1x3 0x20'}
      - {series: 'holdfast_leading{job="holdfast",instance="node2:6193"}', values: '0x24'}
      - {series: 'holdfast_quorum_spare{job="holdfast",instance="node1:6193"}', values: '1x3 0x20'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node1:6193",node="node1"}', values: '1x24'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node1:6193",node="node2"}', values: '1x24'}
    alert_rule_test:
      - eval_time: 45s
        alertname: HoldfastNoLeader
      - eval_time: 1m30s
        alertname: HoldfastNoLeader
        exp_alerts:
          - exp_labels: {severity: "critical"}
            exp_annotations:
              summary: "The cluster has no leader"
              description: "Leases run out and no group moves until a majority of the voters can reach each other."
      - eval_time: 1m30s
        alertname: HoldfastNoFailureSurvived
      - eval_time: 3m
        alertname: HoldfastNoFailureSurvived
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "The next failure stops the cluster"
              description: "A vote is missing because a node is down, or because the repository volume is lost or was never formatted. clmgr query cluster shows which one."

  # A cluster of one node.
  - interval: 15s
    input_series:
      - {series: 'holdfast_quorum_spare{job="holdfast",instance="node1:6193"}', values: '0x24'}
      - {series: 'holdfast_node_up{job="holdfast",instance="node1:6193",node="node1"}', values: '1x24'}
    alert_rule_test:
      - eval_time: 5m
        alertname: HoldfastNoFailureSurvived

  # Leaders come and go.
  - interval: 15s
    input_series:
      - {series: 'holdfast_leadership_changes_total{job="holdfast",instance="node1:6193"}', values: '0+1x60'}
    alert_rule_test:
      - eval_time: 1m30s
        alertname: HoldfastLeadershipUnstable
      - eval_time: 14m
        alertname: HoldfastLeadershipUnstable
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "The leader of the cluster changes often"
              description: "Look at the networks, the load, and the disks with the state directories. The cluster may need a slower timing profile."

  # A group fails for good; another is being moved and is online again before anybody must be told.
  - interval: 15s
    input_series:
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="app_rg",node="node1",state="ONLINE"}', values: '1x3 0x20'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="app_rg",node="node1",state="ERROR"}', values: '0x3 1x20'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="db_rg",node="node2",state="ONLINE"}', values: '1x3 0x4 1x20'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="db_rg",node="node2",state="ERROR"}', values: '0x3 1x1 0x20'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastGroupError
      - eval_time: 2m
        alertname: HoldfastGroupError
        exp_alerts:
          - exp_labels: {severity: "critical", group: "app_rg", node: "node1"}
            exp_annotations:
              summary: "Group app_rg is in ERROR on node1"
              description: "The cluster cannot repair it. clmgr explain resource_group app_rg shows why."
      - eval_time: 2m30s
        alertname: HoldfastGroupNowhere
      - eval_time: 4m
        alertname: HoldfastGroupNowhere
        exp_alerts:
          - exp_labels: {severity: "critical", group: "app_rg"}
            exp_annotations:
              summary: "Group app_rg is not online on any node"
              description: "No operator took it offline. clmgr explain app_rg shows why."

  # A group that the operator has taken offline is no alarm. An application has failed, and a group was left suspended.
  - interval: 15s
    input_series:
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="app_rg",node="node1",state="ONLINE"}', values: '0x300'}
      - {series: 'holdfast_group_wanted{job="holdfast",instance="node1:6193",group="app_rg"}', values: '0x300'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="ERROR",code="application_failed",class="application_controller",object="db",command="clmgr restart resource_group db_rg"}', values: '_x3 1x300'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="WARNING",code="group_suspended",class="resource_group",object="db_rg",command="clmgr resume resource_group db_rg"}', values: '1x300'}
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastGroupNowhere
      - eval_time: 1m
        alertname: HoldfastApplicationFailed
      - eval_time: 2m
        alertname: HoldfastApplicationFailed
        exp_alerts:
          - exp_labels: {severity: "critical", object: "db", command: "clmgr restart resource_group db_rg"}
            exp_annotations:
              summary: "Application db has failed, and the cluster does not start it again"
              description: "Repair it, then: clmgr restart resource_group db_rg"
      - eval_time: 59m
        alertname: HoldfastGroupSuspended
      - eval_time: 61m
        alertname: HoldfastGroupSuspended
        exp_alerts:
          - exp_labels: {severity: "warning", object: "db_rg", command: "clmgr resume resource_group db_rg"}
            exp_annotations:
              summary: "Group db_rg has been suspended for an hour"
              description: "If its node fails, no other node takes it over. When the maintenance is over: clmgr resume resource_group db_rg"

  # A silent node holds a group; a group is left unmanaged for long, which is no outage.
  - interval: 15s
    input_series:
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="app_rg",node="node1",state="UNKNOWN"}', values: '0x3 1x300'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node1:6193",group="db_rg",node="node2",state="UNMANAGED"}', values: '1x300'}
    alert_rule_test:
      - eval_time: 1m30s
        alertname: HoldfastGroupUnknown
      - eval_time: 3m
        alertname: HoldfastGroupUnknown
        exp_alerts:
          - exp_labels: {severity: "critical", group: "app_rg", node: "node1"}
            exp_annotations:
              summary: "The cluster cannot tell whether group app_rg still runs on node1"
              description: "The node is silent but may still be running, so the group starts on no other node. That changes when a fence device has switched the node off, or when you confirm that it is down (clmgr confirm node_down)."
      - eval_time: 50m
        alertname: HoldfastGroupUnmanaged
      - eval_time: 65m
        alertname: HoldfastGroupUnmanaged
        exp_alerts:
          - exp_labels: {severity: "info", group: "db_rg", node: "node2"}
            exp_annotations:
              summary: "Group db_rg is unmanaged on node2"
              description: "The cluster does not watch it, and no other node takes it over."
      - eval_time: 65m
        alertname: HoldfastGroupNowhere

  # A lease is renewed late, once and then always; a deadman is gone.
  - interval: 15s
    input_series:
      - {series: 'holdfast_lease_margin_seconds{job="holdfast",instance="node1:6193"}', values: '4x100'}
      - {series: 'holdfast_lease_margin_seconds{job="holdfast",instance="node2:6193"}', values: '4x3 0.5x100'}
      - {series: 'holdfast_deadman_connected{job="holdfast",instance="node2:6193"}', values: '1x3 0x20'}
    alert_rule_test:
      - eval_time: 4m
        alertname: HoldfastLeaseThin
      - eval_time: 8m
        alertname: HoldfastLeaseThin
        exp_alerts:
          - exp_labels: {severity: "warning", job: "holdfast", instance: "node2:6193"}
            exp_annotations:
              summary: "The lease of node2:6193 is renewed late"
              description: "If the margin falls below 0, the node releases its groups. Look at the load and the networks. A slower timing profile tolerates longer delays."
      - eval_time: 45s
        alertname: HoldfastDeadmanGone
      - eval_time: 1m30s
        alertname: HoldfastDeadmanGone
        exp_alerts:
          - exp_labels: {severity: "critical", job: "holdfast", instance: "node2:6193"}
            exp_annotations:
              summary: "The daemon of node2:6193 cannot reach its deadman"
              description: "If the deadman is armed, it resets the node when its lease has run out."

  # A member is missed on one network of two.
  - interval: 15s
    input_series:
      - {series: 'holdfast_gossip_members{job="holdfast",instance="node1:6193",network="net1"}', values: '3x40'}
      - {series: 'holdfast_gossip_alive_members{job="holdfast",instance="node1:6193",network="net1"}', values: '3x3 2x40'}
      - {series: 'holdfast_gossip_members{job="holdfast",instance="node1:6193",network="net2"}', values: '3x40'}
      - {series: 'holdfast_gossip_alive_members{job="holdfast",instance="node1:6193",network="net2"}', values: '3x40'}
    alert_rule_test:
      - eval_time: 1m30s
        alertname: HoldfastNetworkPath
      - eval_time: 3m
        alertname: HoldfastNetworkPath
        exp_alerts:
          - exp_labels: {severity: "warning", job: "holdfast", instance: "node1:6193", network: "net1"}
            exp_annotations:
              summary: "node1:6193 cannot reach all members on network net1"
              description: "A node or its interface on this network is down, or the network is split."

  # Fence devices.
  - interval: 15s
    input_series:
      - {series: 'holdfast_fence_device_up{job="holdfast",instance="node1:6193",device="pdu"}', values: '1x4 0x40'}
      - {series: 'holdfast_fence_device_up{job="holdfast",instance="node2:6193",device="pdu"}', values: '1x4 0x40'}
      - {series: 'holdfast_fence_device_up{job="holdfast",instance="node1:6193",device="ilo"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 1m30s
        alertname: HoldfastFenceDeviceDown
      - eval_time: 4m
        alertname: HoldfastFenceDeviceDown
        exp_alerts:
          - exp_labels: {severity: "warning", device: "pdu"}
            exp_annotations:
              summary: "The fence device pdu does not answer"
              description: "It cannot switch off its nodes now. clmgr query fence_device pdu shows its last answer."

  # Messages about events.
  - interval: 15s
    input_series:
      - {series: 'holdfast_notifications_waiting{job="holdfast",instance="node1:6193",method="ops"}', values: '0x4 2x80'}
      - {series: 'holdfast_notifications_waiting{job="holdfast",instance="node1:6193",method="mail"}', values: '1x8 0x80'}
      - {series: 'holdfast_notifications_total{job="holdfast",instance="node1:6193",method="ops",result="given_up"}', values: '0x4 1x80'}
      - {series: 'holdfast_notifications_total{job="holdfast",instance="node1:6193",method="mail",result="delivered"}', values: '0+1x80'}
    alert_rule_test:
      - eval_time: 10m
        alertname: HoldfastNotificationWaits
      - eval_time: 18m
        alertname: HoldfastNotificationWaits
        exp_alerts:
          - exp_labels: {severity: "warning", method: "ops"}
            exp_annotations:
              summary: "Method ops cannot deliver its messages"
              description: "Its contacts do not learn of cluster events. clmgr query notification shows why."
      - eval_time: 45s
        alertname: HoldfastNotificationGivenUp
      - eval_time: 3m
        alertname: HoldfastNotificationGivenUp
        exp_alerts:
          - exp_labels: {severity: "warning", method: "ops"}
            exp_annotations:
              summary: "Method ops gave up on some messages"
              description: "clmgr query notification shows each message and the reason."

  # The repository volume, its backups, and calls of those who are no members.
  - interval: 15s
    input_series:
      - {series: 'holdfast_repository_answers{job="holdfast",instance="node1:6193"}', values: '1x4 0x40'}
      - {series: 'holdfast_repository_answers{job="holdfast",instance="node2:6193"}', values: '1x4 0x40'}
      - {series: 'holdfast_repository_backups{job="holdfast",instance="node1:6193"}', values: '2x60'}
      - {series: 'holdfast_repository_backups_usable{job="holdfast",instance="node1:6193"}', values: '2x4 1x60'}
      - {series: 'holdfast_repository_volumes_lost{job="holdfast",instance="node1:6193"}', values: '0x8 1x60'}
      - {series: 'holdfast_refused_connections_total{job="holdfast",instance="node1:6193",reason="void"}', values: '0x8 5x60'}
      - {series: 'holdfast_refused_connections_total{job="holdfast",instance="node1:6193",reason="unknown"}', values: '0+9x60'}
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastRepositorySilent
      - eval_time: 3m
        alertname: HoldfastRepositorySilent
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "The repository volume does not answer"
              description: "Groups stay where they are. If there is a spare volume, it takes over after REPOSITORY_LOSS_TIME. clmgr query cluster -a REPOSITORY shows more."
      - eval_time: 1m
        alertname: HoldfastRepositoryBackupUnusable
      - eval_time: 8m
        alertname: HoldfastRepositoryBackupUnusable
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "A spare repository volume cannot be used"
              description: "It cannot take over from the volume in use. clmgr query cluster -a REPOSITORY_BACKUPS shows why."
      - eval_time: 1m
        alertname: HoldfastRepositoryLost
      - eval_time: 4m
        alertname: HoldfastRepositoryLost
        exp_alerts:
          - exp_labels: {severity: "warning"}
            exp_annotations:
              summary: "A repository volume was lost, so a spare one is in use"
              description: "Format the lost volume again (clmgr format repository), or remove it from the definition."
      - eval_time: 1m
        alertname: HoldfastStrangers
      - eval_time: 4m
        alertname: HoldfastStrangers
        exp_alerts:
          - exp_labels: {severity: "warning", reason: "void"}
            exp_annotations:
              summary: "A node that is no longer a member tries to connect (void)"
              description: "Its certificate was made by this cluster, but it has been revoked, or its node was removed. The daemons' logs show the address."

  # The log, the store and the executors.
  - interval: 15s
    input_series:
      - {series: 'holdfast_raft_commit_index{job="holdfast",instance="node1:6193"}', values: '0+200x40'}
      - {series: 'holdfast_raft_applied_index{job="holdfast",instance="node1:6193"}', values: '0x40'}
      - {series: 'holdfast_raft_store_slowest_seconds{job="holdfast",instance="node2:6193"}', values: '0.1x3 0.75x40'}
      - {series: 'holdfast_state_free_bytes{job="holdfast",instance="node2:6193"}', values: '9000000000x100'}
      - {series: 'holdfast_state_free_bytes{job="holdfast",instance="node3:6193"}', values: '33554432x100'}
      - {series: 'holdfast_backup_overdue{job="holdfast",instance="node1:6193",backup="conf",of="node1"}', values: '0x100'}
      - {series: 'holdfast_backup_overdue{job="holdfast",instance="node1:6193",backup="conf",of="node2"}', values: '1x100'}
      - {series: 'holdfast_executor_failures_total{job="holdfast",instance="node3:6193",kind="file_system"}', values: '0x4 1x100'}
      - {series: 'holdfast_executor_failures_total{job="holdfast",instance="node3:6193",kind="service_ip"}', values: '3x100'}
    alert_rule_test:
      - eval_time: 15s
        alertname: HoldfastLogBehind
      - eval_time: 2m
        alertname: HoldfastLogBehind
        exp_alerts:
          - exp_labels: {severity: "warning", job: "holdfast", instance: "node1:6193"}
            exp_annotations:
              summary: "node1:6193 applies decisions late"
      - eval_time: 30s
        alertname: HoldfastStoreSlow
      - eval_time: 1m
        alertname: HoldfastStoreSlow
        exp_alerts:
          - exp_labels: {severity: "warning", job: "holdfast", instance: "node2:6193"}
            exp_annotations:
              summary: "The store of node2:6193 took 750ms for one write"
              description: "If a write hangs for 65 s, the daemon stops itself. Check that disk and the paths to it."
      - eval_time: 30s
        alertname: HoldfastBackupOverdue
      - eval_time: 3m
        alertname: HoldfastBackupOverdue
        exp_alerts:
          - exp_labels: {severity: "warning", backup: "conf", of: "node2"}
            exp_annotations:
              summary: "The backup conf of node2 is overdue"
              description: "There is no new good image. clmgr query backup shows what has failed."
      - eval_time: 3m
        alertname: HoldfastStateDiskFull
        exp_alerts:
          - exp_labels: {severity: "warning", job: "holdfast", instance: "node3:6193"}
            exp_annotations:
              summary: "node3:6193 has 32MiB left on the disk with its state directory"
              description: "When the disk is full, the node hands over its groups and the leadership."
      - eval_time: 45s
        alertname: HoldfastExecutorFailures
      - eval_time: 3m
        alertname: HoldfastExecutorFailures
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "node3:6193", kind: "file_system"}
            exp_annotations:
              summary: "Starts or stops of file_system failed on node3:6193"
      - eval_time: 20m
        alertname: HoldfastExecutorFailures

  # The recordings.
  - interval: 15s
    input_series:
      - {series: 'holdfast_executor_failures_total{job="holdfast",instance="node1:6193",kind="file_system"}', values: '0+1x300'}
      - {series: 'holdfast_executor_runs_total{job="holdfast",instance="node1:6193",kind="file_system"}', values: '0+4x300'}
      - {series: 'holdfast_transition_duration_seconds_bucket{job="holdfast",instance="node1:6193",phase="acquire",le="1"}', values: '0+1x300'}
      - {series: 'holdfast_transition_duration_seconds_bucket{job="holdfast",instance="node1:6193",phase="acquire",le="+Inf"}', values: '0+1x300'}
    promql_expr_test:
      - expr: 'holdfast:executor_failure_ratio:rate1h'
        eval_time: 70m
        exp_samples:
          - {labels: 'holdfast:executor_failure_ratio:rate1h{kind="file_system"}', value: 0.25}
      - expr: 'holdfast:transition_duration_seconds:p99'
        eval_time: 70m
        exp_samples:
          - {labels: 'holdfast:transition_duration_seconds:p99{phase="acquire"}', value: 9.899999999999999e-01}

  # What clmgr check says is an alert too. A node that is cut off knows nothing, which says nothing about the groups.
  - interval: 15s
    input_series:
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="ERROR",code="change_failed",class="resource_group",object="web",command="clmgr clear resource_group web"}', values: '1x60'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="WARNING",code="no_takeover",class="resource_group",object="db",command="clmgr online node node2"}', values: '1x60'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="WARNING",code="not_monitored",class="application_controller",object="pg",command="clmgr explain db"}', values: '1x60'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="INFO",code="group_moving",class="resource_group",object="mail",command="clmgr explain mail"}', values: '1x60'}
      - {series: 'holdfast_problem{job="holdfast",instance="node3:6193",severity="UNKNOWN",code="cut_off",class="cluster",object="shop",command="clmgr check -v"}', values: '1x60'}
      - {series: 'holdfast_problems{job="holdfast",instance="node3:6193",severity="UNKNOWN"}', values: '1x60'}
      - {series: 'holdfast_group_state{job="holdfast",instance="node3:6193",group="db",node="node1",state="UNKNOWN"}', values: '1x60'}
    alert_rule_test:
      - eval_time: 15s
        alertname: HoldfastProblem
      - eval_time: 1m
        alertname: HoldfastProblem
        exp_alerts:
          - exp_labels: {severity: "critical", code: "change_failed", object: "web", command: "clmgr clear resource_group web"}
            exp_annotations:
              summary: "A service is lost or at stake: change_failed web"
              description: "clmgr check -v shows the cause. Next: clmgr clear resource_group web"
      - eval_time: 4m
        alertname: HoldfastNoTakeover
      - eval_time: 6m
        alertname: HoldfastNoTakeover
        exp_alerts:
          - exp_labels: {severity: "warning", object: "db", command: "clmgr online node node2"}
            exp_annotations:
              summary: "No node could take over after a crash: db"
              description: "clmgr check -v shows the cause. Next: clmgr online node node2"
      - eval_time: 4m
        alertname: HoldfastWarning
      - eval_time: 6m
        alertname: HoldfastWarning
        exp_alerts:
          - exp_labels: {severity: "warning", code: "not_monitored", object: "pg", command: "clmgr explain db"}
            exp_annotations:
              summary: "Something needs repair: not_monitored pg"
              description: "clmgr check -v shows the cause. Next: clmgr explain db"
      - eval_time: 30s
        alertname: HoldfastStateUnknown
      - eval_time: 2m
        alertname: HoldfastStateUnknown
        exp_alerts:
          - exp_labels: {severity: "warning", instance: "node3:6193"}
            exp_annotations:
              summary: "node3:6193 does not know the state of the cluster"
              description: "It has no news from a leader. Run clmgr check -v there and on another node."
      - eval_time: 6m
        alertname: HoldfastGroupUnknown

  # Two nodes and a witness. The witness goes away after 5 minutes, and a condition fails on the standby.
  - interval: 15s
    input_series:
      - {series: 'holdfast_node_up{instance="node1:6193",node="node1"}', values: '1x60'}
      - {series: 'holdfast_node_up{instance="node1:6193",node="node2"}', values: '1x60'}
      - {series: 'holdfast_node_up{instance="node1:6193",node="wit"}', values: '1x19 0x40'}
      - {series: 'holdfast_node_witness{instance="node1:6193",node="wit"}', values: '1x60'}
      - {series: 'holdfast_problem{instance="node1:6193",severity="WARNING",code="witness_down",object="wit",command="clmgr query node wit"}', values: '_x20 1x40'}
      - {series: 'holdfast_problem{instance="node1:6193",severity="WARNING",code="condition_failed",object="proxy",command="clmgr query condition proxy"}', values: '_x20 1x40'}
    alert_rule_test:
      - eval_time: 5m30s
        alertname: HoldfastWitnessDown
      - eval_time: 7m
        alertname: HoldfastWitnessDown
        exp_alerts:
          - exp_labels: {severity: "warning", node: "wit"}
            exp_annotations:
              summary: "The witness wit does not answer"
              description: "No group is affected, but its vote is missing when a node fails. Check its machine, its network and its daemon."
      - eval_time: 14m
        alertname: HoldfastNodeDown
      - eval_time: 14m
        alertname: HoldfastWarning
      - eval_time: 6m
        alertname: HoldfastConditionFails
      - eval_time: 8m
        alertname: HoldfastConditionFails
        exp_alerts:
          - exp_labels: {severity: "warning", object: "proxy", command: "clmgr query condition proxy"}
            exp_annotations:
              summary: "Condition proxy fails on a standby"
              description: "Its groups cannot move there. To see where and why: clmgr query condition proxy"

  # Replicated data: db's standby fails after 5 minutes, and shop has a kept copy from then on. logs only catches up for 2 minutes.
  - interval: 15s
    input_series:
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="WARNING",code="one_copy",class="resource_group",object="db",command="clmgr explain db"}', values: '_x20 1x40'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="WARNING",code="standby_failed",class="resource_group",object="db",command="clmgr explain db"}', values: '_x20 1x40'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="WARNING",code="one_copy",class="resource_group",object="logs",command="clmgr explain logs"}', values: '_x20 1x8 stale'}
      - {series: 'holdfast_problem{job="holdfast",instance="node1:6193",severity="WARNING",code="copy_kept",class="resource_group",object="shop",command="clmgr check -v"}', values: '_x20 1x40'}
      - {series: 'holdfast_copy_state{job="holdfast",instance="node1:6193",group="shop",node="node2",state="kept"}', values: '0x19 1x40'}
    alert_rule_test:
      - eval_time: 6m
        alertname: HoldfastStandbyFailed
      - eval_time: 8m
        alertname: HoldfastStandbyFailed
        exp_alerts:
          - exp_labels: {severity: "warning", object: "db"}
            exp_annotations:
              summary: "A standby of group db has failed"
              description: "clmgr explain db shows where and why."
      - eval_time: 9m
        alertname: HoldfastOneCopy
      - eval_time: 11m
        alertname: HoldfastOneCopy
        exp_alerts:
          - exp_labels: {severity: "warning", object: "db"}
            exp_annotations:
              summary: "Group db has no standby with a current copy"
              description: "If its node fails, the group stops. clmgr explain db shows the copies."
      - eval_time: 9m
        alertname: HoldfastCopyKept
      - eval_time: 11m
        alertname: HoldfastCopyKept
        exp_alerts:
          - exp_labels: {severity: "warning", group: "shop", node: "node2"}
            exp_annotations:
              summary: "The copy of group shop on node2 waits for an operator"
              description: "It may have data that no other copy has, so it does not follow the primary. clmgr check -v shows what to do."
      - eval_time: 14m
        alertname: HoldfastWarning

  # All nodes fail, one after the other.
  - interval: 15s
    input_series:
      - {series: 'up{job="holdfast",instance="node1:6193"}', values: '0x20'}
      - {series: 'up{job="holdfast",instance="node2:6193"}', values: '1x10 0x10'}
    alert_rule_test:
      - {eval_time: 2m, alertname: HoldfastClusterDown}
      - eval_time: 4m
        alertname: HoldfastClusterDown
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No node of the cluster answers
              description: Its services are down, unless only Prometheus is cut off. No other alert and no notification can tell you that.
