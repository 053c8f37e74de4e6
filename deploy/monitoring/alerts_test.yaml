# promtool test rules alerts_test.yaml: each alert stays quiet for a while, and then fires.
rule_files: [alerts.yaml]
evaluation_interval: 15s
tests:
  - interval: 1m
    input_series:
      - {series: 'edgecache_registry_requests_total{instance="edge-1",registry="api",outcome="hit"}', values: '0+90x9'}
      - {series: 'edgecache_registry_requests_total{instance="edge-1",registry="api",outcome="error"}', values: '0+10x9'}
      - {series: 'edgecache_registry_requests_total{instance="edge-1",registry="fair",outcome="pass"}', values: '0+99x9'}
      - {series: 'edgecache_registry_requests_total{instance="edge-1",registry="fair",outcome="error"}', values: '0+1x9'}
    alert_rule_test:
      - {eval_time: 5m, alertname: EdgecacheRequestsFail}
      - eval_time: 7m
        alertname: EdgecacheRequestsFail
        exp_alerts:
          - exp_labels: {instance: edge-1, registry: api, severity: critical}
            exp_annotations: {summary: "edge-1 fails more than 5 % of the requests for api"}
  - interval: 1m
    input_series:
      - {series: 'up{job="edgecache",instance="edge-1"}', values: '1 0x9'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: EdgecacheDown}
      - eval_time: 2m30s
        alertname: EdgecacheDown
        exp_alerts:
          - exp_labels: {instance: edge-1, job: edgecache, severity: warning}
            exp_annotations: {summary: "edge-1 cannot be scraped"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_registry_up{instance="edge-1",registry="consul"}', values: '1 0x9'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheRegistryDown}
      - eval_time: 3m30s
        alertname: EdgecacheRegistryDown
        exp_alerts:
          - exp_labels: {instance: edge-1, registry: consul, severity: warning}
            exp_annotations: {summary: "edge-1 gets no answer from the registry consul, and serves what it has"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_node_fault{instance="edge-1",kind="registry_refuses",subject="api"}', values: '1x20'}
      - {series: 'edgecache_node_fault{instance="edge-1",kind="registry_polled",subject="consul"}', values: '1x20'}
      - {series: 'edgecache_node_fault{instance="edge-1",kind="registry_polled",subject="dead"}', values: '1x20'}
      - {series: 'edgecache_node_fault{instance="edge-1",kind="registry_down",subject="dead"}', values: '1x20'}
      - {series: 'edgecache_node_info{instance="edge-1",node="edge-1",version="1",flags=" --config /a.yaml"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: EdgecacheCredentialRefused}
      - eval_time: 2m30s
        alertname: EdgecacheCredentialRefused
        exp_alerts:
          - exp_labels: {instance: edge-1, kind: registry_refuses, subject: api, severity: warning}
            exp_annotations: {summary: "api refuses the credential that edge-1 depends on"}
      - {eval_time: 14m, alertname: EdgecacheFault}
      - eval_time: 16m
        alertname: EdgecacheFault
        exp_alerts:
          - exp_labels: {flags: " --config /a.yaml", instance: edge-1, kind: registry_polled, subject: consul, severity: warning}
            exp_annotations: {summary: "edge-1 has the fault registry_polled; `edgecache status --config /a.yaml` there says more"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_registry_up{instance="edge-1",registry="few"}', values: '1x9'}
      - {series: 'edgecache_registry_calls_total{instance="edge-1",registry="few"}', values: '0+4x9'}
      - {series: 'edgecache_registry_failures_total{instance="edge-1",registry="few"}', values: '0 0 4 8 12 16 20 24 28 32'}
      - {series: 'edgecache_registry_up{instance="edge-1",registry="fair"}', values: '1x9'}
      - {series: 'edgecache_registry_calls_total{instance="edge-1",registry="fair"}', values: '0+4x9'}
      - {series: 'edgecache_registry_failures_total{instance="edge-1",registry="fair"}', values: '0+3x9'}
      - {series: 'edgecache_registry_last_ok_timestamp_seconds{instance="edge-1",registry="fair"}', values: '0+60x9'}
      - {series: 'edgecache_registry_calls_total{instance="edge-1",registry="two"}', values: '0+8x9'}
      - {series: 'edgecache_registry_failures_total{instance="edge-1",registry="two"}', values: '0+4x9'}
      - {series: 'edgecache_registry_last_ok_timestamp_seconds{instance="edge-1",registry="two"}', values: '0x9'}
      - {series: 'edgecache_registry_up{instance="edge-1",registry="idle"}', values: '1x9'}
      - {series: 'edgecache_registry_calls_total{instance="edge-1",registry="idle"}', values: '4x9'}
      - {series: 'edgecache_registry_failures_total{instance="edge-1",registry="idle"}', values: '4x9'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheRegistryDown}
      - eval_time: 7m
        alertname: EdgecacheRegistryDown
        exp_alerts:
          - exp_labels: {instance: edge-1, registry: few, severity: warning}
            exp_annotations: {summary: "edge-1 gets no answer from the registry few, and serves what it has"}
          - exp_labels: {instance: edge-1, registry: two, severity: warning}
            exp_annotations: {summary: "edge-1 gets no answer from the registry two, and serves what it has"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_registry_left_out{instance="edge-1",registry="consul"}', values: '0 2x19'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: EdgecacheServicesLeftOut}
      - eval_time: 11m30s
        alertname: EdgecacheServicesLeftOut
        exp_alerts:
          - exp_labels: {instance: edge-1, registry: consul, severity: info}
            exp_annotations: {summary: "2 names of the registry consul are unreadable or held back, wholly or in part"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_gossip_synced{instance="edge-1"}', values: '1 0x9'}
    alert_rule_test:
      - {eval_time: 1m15s, alertname: EdgecacheUnsynced}
      - eval_time: 2m
        alertname: EdgecacheUnsynced
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: critical}
            exp_annotations: {summary: "edge-1 may lack invalidations, and calls every answer stale"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_gossip_members{instance="edge-1",state="failed"}', values: '0 1x19'}
      - {series: 'edgecache_gossip_members{instance="edge-2",state="failed"}', values: '0 1x19'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: EdgecacheMemberFailed}
      - eval_time: 11m30s
        alertname: EdgecacheMemberFailed
        exp_alerts:
          - exp_labels: {severity: warning, state: failed}
            exp_annotations: {summary: "1 of the cluster's members do not answer, and still count towards the majority"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_gossip_lag_records{instance="edge-1"}', values: '1000 2000x9'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: EdgecacheGossipLag}
      - eval_time: 2m30s
        alertname: EdgecacheGossipLag
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "A member is 2000 invalidations behind edge-1"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_feed_down{instance="edge-1",feed="orders"}', values: '0 1x9'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: EdgecacheFeedDown}
      - eval_time: 2m30s
        alertname: EdgecacheFeedDown
        exp_alerts:
          - exp_labels: {feed: orders, instance: edge-1, severity: warning}
            exp_annotations: {summary: "edge-1 cannot follow the feed orders"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_feed_delay_seconds{instance="edge-1",feed="orders"}', values: '1 90x19'}
      - {series: 'edgecache_feed_changes_total{instance="edge-1",feed="orders"}', values: '0+5x20'}
      - {series: 'edgecache_feed_delay_seconds{instance="edge-1",feed="silent"}', values: '90x20'}
      - {series: 'edgecache_feed_changes_total{instance="edge-1",feed="silent"}', values: '5x20'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheFeedLate}
      - eval_time: 4m
        alertname: EdgecacheFeedLate
        exp_alerts:
          - exp_labels: {feed: orders, instance: edge-1, severity: warning}
            exp_annotations: {summary: "Changes of the feed orders are applied 1m 30s after they were made"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_store_state{instance="edge-1",state="ok"}', values: '1 0x9'}
      - {series: 'edgecache_store_state{instance="edge-1",state="full"}', values: '0 1x9'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheDiskFailing}
      - eval_time: 3m30s
        alertname: EdgecacheDiskFailing
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: critical, state: ok}
            exp_annotations: {summary: "The disk of edge-1 is slow, full or dead"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_store_deaths_total{instance="edge-1"}', values: '0 0 0 1x9'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheDiskReplaced}
      - eval_time: 4m
        alertname: EdgecacheDiskReplaced
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "The data directory of edge-1 broke and was replaced"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_plugins_breaker_open{instance="edge-1",plugin="zones"}', values: '0 1x9'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: EdgecachePluginFailing}
      - eval_time: 2m30s
        alertname: EdgecachePluginFailing
        exp_alerts:
          - exp_labels: {instance: edge-1, plugin: zones, severity: warning}
            exp_annotations: {summary: "edge-1 does not call the plugin zones, because it fails"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_plugins_refused{instance="edge-1",plugin="zones"}', values: '0 1x9'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: EdgecachePluginRefused}
      - eval_time: 2m30s
        alertname: EdgecachePluginRefused
        exp_alerts:
          - exp_labels: {instance: edge-1, plugin: zones, severity: warning}
            exp_annotations: {summary: "edge-1 refuses the new module of the plugin zones, and runs the old one"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_node_certificates_ending{instance="edge-1"}', values: '0 1x19'}
      - {series: 'edgecache_node_info{instance="edge-1",node="edge-1",version="1",flags=" --config /a.yaml"}', values: '1x20'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: EdgecacheCertificateEnds}
      - eval_time: 12m
        alertname: EdgecacheCertificateEnds
        exp_alerts:
          - exp_labels: {flags: " --config /a.yaml", instance: edge-1, severity: critical}
            exp_annotations: {summary: "A certificate of edge-1 expires soon, or has expired; `edgecache status --config /a.yaml` there names it"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_audit_lost_total{instance="edge-1"}', values: '0 0 0 7x9'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheAuditLost}
      - eval_time: 4m
        alertname: EdgecacheAuditLost
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "Lines are missing in the audit log of edge-1"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_node_oidc_failing{instance="edge-1"}', values: '0 1x19'}
    alert_rule_test:
      - {eval_time: 10m30s, alertname: EdgecacheTokenIssuerDown}
      - eval_time: 11m30s
        alertname: EdgecacheTokenIssuerDown
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "edge-1 cannot renew the keys of the issuer of tokens, and uses the last ones"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_node_fault{instance="edge-1",kind="reload_refused"}', values: '_ _ _ 1 1 stale'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheReloadRefused}
      - eval_time: 4m
        alertname: EdgecacheReloadRefused
        exp_alerts:
          - exp_labels: {instance: edge-1, kind: reload_refused, severity: warning}
            exp_annotations: {summary: "edge-1 refused a new configuration, and runs with the old one"}
      - {eval_time: 6m, alertname: EdgecacheReloadRefused}
  - interval: 1m # the first undone rollout makes one alert for all members
    input_series:
      - {series: 'edgecache_plugins_rollouts_total{instance="edge-1",plugin="shop",result="undone"}', values: '0 0 0 1x40'}
      - {series: 'edgecache_plugins_rollouts_total{instance="edge-2",plugin="shop",result="undone"}', values: '0 0 0 1x40'}
      - {series: 'edgecache_plugins_rollouts_total{instance="edge-1",plugin="zone",result="done"}', values: '0 1x40'}
      - {series: 'edgecache_plugins_rollouts_total{instance="edge-1",plugin="zone",result="refused"}', values: '0 1x40'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheRolloutUndone}
      - eval_time: 3m30s
        alertname: EdgecacheRolloutUndone
        exp_alerts:
          - exp_labels: {plugin: shop, severity: warning}
            exp_annotations: {summary: "A rollout of shop was undone; the audit log of the member that got the command says why"}
      - {eval_time: 35m, alertname: EdgecacheRolloutUndone}
  - interval: 1m # one alert for all members
    input_series:
      - {series: 'edgecache_registry_collapsed{instance="edge-1",registry="consul"}', values: '0 stale'}
      - {series: 'edgecache_registry_collapsed{instance="edge-1",registry="consul",at="2027-01-04T12:02Z",flags=" --config /a.yaml"}', values: '_ 1 stale'}
      - {series: 'edgecache_registry_collapsed{instance="edge-2",registry="consul",at="2027-01-04T12:02Z",flags=" --config /a.yaml"}', values: '_ 1 stale'}
      - {series: 'edgecache_node_info{instance="edge-1",node="edge-1",version="1",flags=" --config /a.yaml"}', values: '1x20'}
      - {series: 'edgecache_node_info{instance="leaf",node="leaf",version="1",flags=" --config /leaf.yaml"}', values: '1x20'}
      - {series: 'edgecache_parent_missing{instance="leaf"}', values: '0x20'}
      - {series: 'edgecache_node_fault{instance="leaf",kind="frozen",subject="consul"}', values: '_ _ 1 stale'}
      - {series: 'edgecache_node_fault{instance="edge-1",kind="frozen",subject="consul"}', values: '_ _ 1 stale'}
      - {series: 'edgecache_node_fault{instance="edge-1",kind="freeze_ends",subject="consul"}', values: '_ _ _ 1 stale'}
    alert_rule_test:
      - {eval_time: 30s, alertname: EdgecacheRegistryCollapsed}
      - eval_time: 1m30s
        alertname: EdgecacheRegistryCollapsed
        exp_alerts:
          - exp_labels: {flags: " --config /a.yaml", registry: consul, at: "2027-01-04T12:02Z", severity: critical}
            exp_annotations:
              summary: "The registry consul has lost over half of its healthy instances. If they still run, serve them again with this command on a member: `edgecache freeze --registry consul --at 2027-01-04T12:02Z --config /a.yaml`"
      - {eval_time: 1m30s, alertname: EdgecacheFrozen}
      - eval_time: 2m30s
        alertname: EdgecacheFrozen
        exp_alerts:
          - exp_labels: {flags: " --config /a.yaml", kind: frozen, subject: consul, severity: warning}
            exp_annotations: {summary: "Services of consul are frozen. Once `edgecache history --registry consul --config /a.yaml` on a member shows that the registry is right, run `edgecache unfreeze --registry consul --config /a.yaml`"}
      - {eval_time: 2m30s, alertname: EdgecacheFreezeEnds}
      - eval_time: 3m30s
        alertname: EdgecacheFreezeEnds
        exp_alerts:
          - exp_labels: {flags: " --config /a.yaml", kind: freeze_ends, subject: consul, severity: critical}
            exp_annotations: {summary: "A freeze ends within ten minutes. If the registry is still wrong, prolong it on a member, even beyond stale_if_error: `edgecache freeze --registry consul --extend --force --config /a.yaml`"}
  - interval: 15s # a node dies during an outage
    input_series:
      - {series: 'up{job="edgecache",instance="edge-1"}', values: '1x5 0x20'}
      - {series: 'edgecache_registry_up{job="edgecache",instance="edge-1",registry="api"}', values: '0x5 stale'}
      - {series: 'edgecache_registry_calls_total{job="edgecache",instance="edge-1",registry="api"}', values: '0+4x5 stale'}
      - {series: 'edgecache_registry_failures_total{job="edgecache",instance="edge-1",registry="api"}', values: '0+4x5 stale'}
      - {series: 'edgecache_registry_requests_total{job="edgecache",instance="edge-1",registry="api",outcome="error"}', values: '0+4x5 stale'}
    alert_rule_test:
      - {eval_time: 2m15s, alertname: EdgecacheRegistryDown}
      - {eval_time: 5m30s, alertname: EdgecacheRequestsFail}
  - interval: 1m
    input_series:
      - {series: 'edgecache_cache_samples_total{instance="edge-1",result="violated"}', values: '0 0 0 1x9'}
      - {series: 'edgecache_http_panics_total{instance="edge-1"}', values: '0x9'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheDefect}
      - eval_time: 4m
        alertname: EdgecacheDefect
        exp_alerts:
          - exp_labels: {instance: edge-1, result: violated, severity: critical}
            exp_annotations: {summary: "edge-1 hit a defect of edgecache"}

  - interval: 1m
    input_series:
      - {series: 'edgecache_parent_missing{instance="edge-1"}', values: '0 1x19'}
    alert_rule_test:
      - {eval_time: 1m30s, alertname: EdgecacheNoParent}
      - eval_time: 2m30s
        alertname: EdgecacheNoParent
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "edge-1 is a leaf without a parent"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_leaves_unsynced{instance="edge-1"}', values: '0 3x19'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheLeavesUnsynced}
      - eval_time: 3m30s
        alertname: EdgecacheLeavesUnsynced
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "3 leaves of edge-1 call every answer stale"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_leaves_lost{instance="edge-1"}', values: '0 3x19'}
    alert_rule_test:
      - {eval_time: 2m30s, alertname: EdgecacheLeavesLost}
      - eval_time: 3m30s
        alertname: EdgecacheLeavesLost
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "3 leaves or sites are connected nowhere, says edge-1"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_leaves_refused_total{instance="edge-1"}', values: '0+20x29'}
    alert_rule_test:
      - {eval_time: 14m, alertname: EdgecacheLeavesRefused}
      - eval_time: 18m
        alertname: EdgecacheLeavesRefused
        exp_alerts:
          - exp_labels: {instance: edge-1, severity: warning}
            exp_annotations: {summary: "edge-1 keeps refusing leaves"}
  - interval: 1m
    input_series:
      - {series: 'edgecache_registry_coverage_ratio{instance="edge-1",registry="api"}', values: '0.75x40'}
      - {series: 'edgecache_registry_coverage_ratio{instance="edge-1",registry="consul"}', values: '0.9x40'}
    alert_rule_test:
      - {eval_time: 29m, alertname: EdgecacheCoverageLow}
      - eval_time: 31m
        alertname: EdgecacheCoverageLow
        exp_alerts:
          - exp_labels: {instance: edge-1, registry: api, severity: warning}
            exp_annotations: {summary: "If api failed, edge-1 would answer only 75% of its reads"}
