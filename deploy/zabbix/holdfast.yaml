zabbix_export:
  version: '6.0'
  date: '2026-01-01T00:00:00Z'
  groups:
    -
      uuid: a571c0d144b14fd4a87a9d9b2aa9fcd6
      name: Templates/Applications
  templates:
    -
      uuid: 45d7058ffef94bdf8a94cf3b927fffeb
      template: 'Holdfast by HTTP'
      name: 'Holdfast by HTTP'
      description: 'State of a Holdfast cluster, read from the metrics of its nodes. Link it to one host for each node. What concerns the whole cluster is reported by the node that leads it.'
      groups:
        -
          name: Templates/Applications
      items:
        -
          uuid: ae3e59622f2a426c9f93534060204ce0
          name: 'Leads the cluster'
          type: DEPENDENT
          key: holdfast.leading
          delay: '0'
          history: 7d
          description: '1 on the node that leads the cluster.'
          valuemap:
            name: 'Yes or no'
          preprocessing:
            -
              type: PROMETHEUS_PATTERN
              parameters:
                - holdfast_leading
                - value
                - ''
          master_item:
            key: holdfast.metrics
          tags:
            -
              tag: component
              value: cluster
          triggers:
            -
              uuid: aa3e15f1f6174c0a8ac37bda25819745
              expression: 'nodata(/Holdfast by HTTP/holdfast.leading,{$HOLDFAST.SILENCE})=1'
              name: 'Holdfast: no metrics from this node'
              priority: WARNING
              description: 'The daemon does not run, or its port for metrics cannot be reached from here. The other nodes show the state of the cluster.'
        -
          uuid: bda5e47d679e41cf8c0d90cbcd614a12
          name: Metrics
          type: HTTP_AGENT
          key: holdfast.metrics
          delay: '{$HOLDFAST.INTERVAL}'
          history: '0'
          trends: '0'
          value_type: TEXT
          description: 'All metrics of this node. The other items take their values from it.'
          timeout: 10s
          url: 'http://{HOST.CONN}:{$HOLDFAST.PORT}/metrics'
          tags:
            -
              tag: component
              value: raw
        -
          uuid: 262321db5f0c437fbf726374d555050b
          name: Problems
          type: DEPENDENT
          key: holdfast.problems.text
          delay: '0'
          history: 7d
          trends: '0'
          value_type: TEXT
          description: 'A line for each problem, with the next command to run.'
          preprocessing:
            -
              type: PROMETHEUS_TO_JSON
              parameters:
                - 'holdfast_problem{severity=~"UNKNOWN|ERROR|WARNING"}'
            -
              type: JAVASCRIPT
              parameters:
                - |
                  return JSON.parse(value).map(function (p) {
                      var l = p.labels;
                      return [l.severity, l.code, l['class'], l.object].join(' ') + (l.command ? ': ' + l.command : '');
                  }).join('\n') || 'none';
          master_item:
            key: holdfast.metrics
          tags:
            -
              tag: component
              value: cluster
        -
          uuid: 4bb369096f4d4d0d836b41d3a54944fa
          name: 'Problems: ERROR'
          type: DEPENDENT
          key: 'holdfast.problems[ERROR]'
          delay: '0'
          history: 7d
          description: 'Number of problems with this severity that clmgr check finds.'
          preprocessing:
            -
              type: PROMETHEUS_PATTERN
              parameters:
                - 'holdfast_problems{severity="ERROR"}'
                - value
                - ''
          master_item:
            key: holdfast.metrics
          tags:
            -
              tag: component
              value: cluster
        -
          uuid: 4a5fcd4e4ee8491da855d4b73b5ebcd7
          name: 'Problems: WARNING'
          type: DEPENDENT
          key: 'holdfast.problems[WARNING]'
          delay: '0'
          history: 7d
          description: 'Number of problems with this severity that clmgr check finds.'
          preprocessing:
            -
              type: PROMETHEUS_PATTERN
              parameters:
                - 'holdfast_problems{severity="WARNING"}'
                - value
                - ''
          master_item:
            key: holdfast.metrics
          tags:
            -
              tag: component
              value: cluster
        -
          uuid: 634f31fbf1b3439399d962bb168a1aa3
          name: 'Voters that can fail'
          type: DEPENDENT
          key: holdfast.spare
          delay: '0'
          history: 7d
          value_type: FLOAT
          description: 'Voters that can fail before the cluster stops. 0: the next failure stops it; -1: it has no majority now.'
          preprocessing:
            -
              type: PROMETHEUS_PATTERN
              parameters:
                - holdfast_quorum_spare
                - value
                - ''
          master_item:
            key: holdfast.metrics
          tags:
            -
              tag: component
              value: cluster
          triggers:
            -
              uuid: adbf01da037f4791be2b89e9a1f0a8c1
              expression: 'max(/Holdfast by HTTP/holdfast.spare,1m)<0'
              name: 'Holdfast: the cluster has no majority'
              priority: HIGH
              description: 'Nothing can be started or moved until more nodes are back. See clmgr check -v on this node.'
        -
          uuid: 9c342179cbce4b3097e88a294119569f
          name: 'Free space for the state directory'
          type: DEPENDENT
          key: holdfast.state.free
          delay: '0'
          history: 7d
          value_type: FLOAT
          units: B
          description: 'A node with a full disk hands over its groups.'
          preprocessing:
            -
              type: PROMETHEUS_PATTERN
              parameters:
                - holdfast_state_free_bytes
                - value
                - ''
          master_item:
            key: holdfast.metrics
          tags:
            -
              tag: component
              value: cluster
        -
          uuid: 348fc0a4dae947cbafcc9dcf2cbd6ef8
          name: Version
          type: DEPENDENT
          key: holdfast.version
          delay: '0'
          history: 7d
          trends: '0'
          value_type: CHAR
          description: 'The version of the daemon on this node.'
          preprocessing:
            -
              type: PROMETHEUS_PATTERN
              parameters:
                - holdfast_build_info
                - label
                - version
          master_item:
            key: holdfast.metrics
          tags:
            -
              tag: component
              value: cluster
      discovery_rules:
        -
          uuid: 3f9bce0a26e74f9680bbcd2bbe0ec09e
          name: 'Resource groups'
          type: DEPENDENT
          key: holdfast.groups
          delay: '0'
          lifetime: 1d
          description: 'Finds the resource groups of the cluster.'
          item_prototypes:
            -
              uuid: 516ba48b0bda4adaa120068c695b9db8
              name: 'Group {#GROUP}: nodes where it is online'
              type: DEPENDENT
              key: 'holdfast.group.online[{#GROUP}]'
              delay: '0'
              history: 7d
              description: 'How many nodes run the resource group.'
              preprocessing:
                -
                  type: PROMETHEUS_PATTERN
                  parameters:
                    - 'holdfast_group_state{group="{#GROUP}",state="ONLINE"}'
                    - function
                    - sum
              master_item:
                key: holdfast.metrics
              tags:
                -
                  tag: component
                  value: group
            -
              uuid: f73d0db764b648de84e6d06ca1cd8ea4
              name: 'Group {#GROUP}: should be online'
              type: DEPENDENT
              key: 'holdfast.group.wanted[{#GROUP}]'
              delay: '0'
              history: 7d
              description: '0 if an operator took it offline.'
              valuemap:
                name: 'Yes or no'
              preprocessing:
                -
                  type: PROMETHEUS_PATTERN
                  parameters:
                    - 'holdfast_group_wanted{group="{#GROUP}"}'
                    - value
                    - ''
              master_item:
                key: holdfast.metrics
              tags:
                -
                  tag: component
                  value: group
            -
              uuid: 5f04dbb27fff4445b5153d5dc18ffd75
              name: 'Group {#GROUP}: where'
              type: DEPENDENT
              key: 'holdfast.group.where[{#GROUP}]'
              delay: '0'
              history: 7d
              trends: '0'
              value_type: CHAR
              description: 'The nodes that run the resource group.'
              preprocessing:
                -
                  type: PROMETHEUS_TO_JSON
                  parameters:
                    - 'holdfast_group_state{group="{#GROUP}",state="ONLINE"} == 1'
                -
                  type: JAVASCRIPT
                  parameters:
                    - 'return JSON.parse(value).map(function (s) { return s.labels.node; }).join('', '') || ''nowhere'';'
              master_item:
                key: holdfast.metrics
              tags:
                -
                  tag: component
                  value: group
          trigger_prototypes:
            -
              uuid: 31544edf986a4d26b30d36c8ba179b39
              expression: 'last(/Holdfast by HTTP/holdfast.leading)=1 and last(/Holdfast by HTTP/holdfast.group.wanted[{#GROUP}])=1 and max(/Holdfast by HTTP/holdfast.group.online[{#GROUP}],{$HOLDFAST.PATIENCE})=0'
              name: 'Holdfast: resource group {#GROUP} runs nowhere'
              priority: HIGH
              description: 'clmgr explain resource_group {#GROUP} says why.'
          master_item:
            key: holdfast.metrics
          lld_macro_paths:
            -
              lld_macro: '{#GROUP}'
              path: $.labels.group
          preprocessing:
            -
              type: PROMETHEUS_TO_JSON
              parameters:
                - holdfast_group_wanted
        -
          uuid: fb3015cb89ee4b79baca08b22c2b3f5b
          name: Nodes
          type: DEPENDENT
          key: holdfast.nodes
          delay: '0'
          lifetime: 1d
          description: 'Finds the nodes of the cluster.'
          item_prototypes:
            -
              uuid: 8354fa8e091b4171a377087745d675be
              name: 'Node {#NODE}: takes part'
              type: DEPENDENT
              key: 'holdfast.node.up[{#NODE}]'
              delay: '0'
              history: 7d
              description: 'Whether cluster services run on the node, or a witness answers, as this host sees it.'
              valuemap:
                name: 'Yes or no'
              preprocessing:
                -
                  type: PROMETHEUS_PATTERN
                  parameters:
                    - 'holdfast_node_up{node="{#NODE}"}'
                    - value
                    - ''
              master_item:
                key: holdfast.metrics
              tags:
                -
                  tag: component
                  value: node
          trigger_prototypes:
            -
              uuid: ec374b738130407ea3890a9377dce833
              expression: 'last(/Holdfast by HTTP/holdfast.leading)=1 and max(/Holdfast by HTTP/holdfast.node.up[{#NODE}],{$HOLDFAST.PATIENCE})=0'
              name: 'Holdfast: node {#NODE} does not take part'
              priority: WARNING
              description: 'It is down, or its cluster services are stopped. clmgr query node {#NODE} shows which.'
          master_item:
            key: holdfast.metrics
          lld_macro_paths:
            -
              lld_macro: '{#NODE}'
              path: $.labels.node
          preprocessing:
            -
              type: PROMETHEUS_TO_JSON
              parameters:
                - holdfast_node_up
      macros:
        -
          macro: '{$HOLDFAST.INTERVAL}'
          value: 30s
          description: 'How often the metrics are read'
        -
          macro: '{$HOLDFAST.PATIENCE}'
          value: 2m
          description: 'How long something must be wrong before it is reported'
        -
          macro: '{$HOLDFAST.PORT}'
          value: '6193'
          description: 'The port of metrics: in node.yaml'
        -
          macro: '{$HOLDFAST.SILENCE}'
          value: 3m
          description: 'After how long without metrics a node is reported'
      valuemaps:
        -
          uuid: c36fe024f060412c98d71ce8864ad5a3
          name: 'Yes or no'
          mappings:
            -
              value: '0'
              newvalue: 'no'
            -
              value: '1'
              newvalue: 'yes'
  triggers:
    -
      uuid: b52c28824b88467b8b4129e75b8d02d9
      expression: 'last(/Holdfast by HTTP/holdfast.leading)=1 and min(/Holdfast by HTTP/holdfast.problems[WARNING],{$HOLDFAST.PATIENCE})>0 and length(last(/Holdfast by HTTP/holdfast.problems.text))>0'
      name: 'Holdfast: the cluster has a warning'
      opdata: '{ITEM.LASTVALUE3}'
      priority: WARNING
      description: 'clmgr check -v on any node shows each problem with its cause and the next command.'
    -
      uuid: e6d9c22a79c049f99aaaa1202347d3c7
      expression: 'last(/Holdfast by HTTP/holdfast.leading)=1 and min(/Holdfast by HTTP/holdfast.problems[ERROR],{$HOLDFAST.PATIENCE})>0 and length(last(/Holdfast by HTTP/holdfast.problems.text))>0'
      name: 'Holdfast: the cluster needs you'
      opdata: '{ITEM.LASTVALUE3}'
      priority: HIGH
      description: 'clmgr check -v on any node shows each problem with its cause and the next command.'
