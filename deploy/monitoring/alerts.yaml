# Alerts for Prometheus. The manual says what to do about each: docs/guide/09-monitoring.md
# The label flags has what a command on the machine of a node needs to reach that node.
groups:
  - name: edgecache
    rules:
      - alert: EdgecacheDown
        expr: up{job="edgecache"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
      - alert: EdgecacheRegistryDown
        # A node that is asked for very few names does not take the registry for down.
        # One failure can stand for several calls, as with a list of addresses.
        # A rate outlasts its node, so this rule and others leave out a node that is down.
        expr: >-
          (edgecache_registry_up == 0 or increase(edgecache_registry_failures_total[2m]) > 0.9 * increase(edgecache_registry_calls_total[2m])
          or increase(edgecache_registry_failures_total[2m]) > 0 and time() - edgecache_registry_last_ok_timestamp_seconds > 120)
          unless on (job, instance) up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} gets no answer from the registry {{ $labels.registry }}, and serves what it has"
      - alert: EdgecacheCredentialRefused
        expr: edgecache_node_fault{kind=~"registry_refuses|feed_refuses"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subject }} refuses the credential that {{ $labels.instance }} depends on"
      - alert: EdgecacheRegistryCollapsed
        expr: max without (instance) (edgecache_registry_collapsed) == 1
        labels: {severity: critical}
        annotations:
          summary: >-
            The registry {{ $labels.registry }} has lost over half of its healthy instances. If they still run, serve them again with this command on
            a member: `edgecache freeze --registry {{ $labels.registry }} --at {{ $labels.at }}{{ $labels.flags }}`
      - alert: EdgecacheFrozen
        # Only a member takes these commands, and only a leaf has the last metric.
        expr: >-
          max without (instance) (edgecache_node_fault{kind="frozen"} * ignoring (kind, subject, node, version, flags) group_left (flags) edgecache_node_info
          unless on (job, instance) edgecache_parent_missing)
        labels: {severity: warning}
        annotations:
          summary: >-
            Services of {{ $labels.subject }} are frozen. Once `edgecache history --registry {{ $labels.subject }}{{ $labels.flags }}` on a member shows
            that the registry is right, run `edgecache unfreeze --registry {{ $labels.subject }}{{ $labels.flags }}`
      - alert: EdgecacheFreezeEnds
        expr: >-
          max without (instance) (edgecache_node_fault{kind="freeze_ends"} * ignoring (kind, subject, node, version, flags) group_left (flags) edgecache_node_info
          unless on (job, instance) edgecache_parent_missing)
        labels: {severity: critical}
        annotations:
          summary: >-
            A freeze ends within ten minutes. If the registry is still wrong, prolong it on a member, even beyond stale_if_error:
            `edgecache freeze --registry {{ $labels.subject }} --extend --force{{ $labels.flags }}`
      - alert: EdgecacheServicesLeftOut
        expr: edgecache_registry_left_out > 0
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $value }} names of the registry {{ $labels.registry }} are unreadable or held back, wholly or in part"
      - alert: EdgecacheRequestsFail
        expr: >-
          sum without (outcome) (rate(edgecache_registry_requests_total{outcome="error"}[5m]))
          > 0.05 * sum without (outcome) (rate(edgecache_registry_requests_total[5m]))
          unless on (job, instance) up == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails more than 5 % of the requests{{ with $labels.registry }} for {{ . }}{{ end }}"
      - alert: EdgecacheUnsynced
        expr: edgecache_gossip_synced == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} may lack invalidations, and calls every answer stale"
      - alert: EdgecacheNoParent
        expr: edgecache_parent_missing == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is a leaf without a parent"
      - alert: EdgecacheLeavesUnsynced
        expr: edgecache_leaves_unsynced > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} leaves of {{ $labels.instance }} call every answer stale"
      - alert: EdgecacheLeavesLost
        expr: edgecache_leaves_lost > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} leaves or sites are connected nowhere, says {{ $labels.instance }}"
      - alert: EdgecacheLeavesRefused
        expr: increase(edgecache_leaves_refused_total[5m]) > 0 unless on (job, instance) up == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps refusing leaves"
      - alert: EdgecacheMemberFailed
        expr: max without (instance, pod) (edgecache_gossip_members{state="failed"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} of the cluster's members do not answer, and still count towards the majority"
      - alert: EdgecacheGossipLag
        expr: edgecache_gossip_lag_records > 1000
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A member is {{ $value }} invalidations behind {{ $labels.instance }}"
      - alert: EdgecacheFeedDown
        expr: edgecache_feed_down == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot follow the feed {{ $labels.feed }}"
      - alert: EdgecacheFeedLate
        expr: edgecache_feed_delay_seconds > 30 and increase(edgecache_feed_changes_total[2m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Changes of the feed {{ $labels.feed }} are applied {{ $value | humanizeDuration }} after they were made"
      - alert: EdgecacheDiskFailing
        expr: edgecache_store_state{state="ok"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow, full or dead"
      - alert: EdgecacheDiskReplaced
        expr: increase(edgecache_store_deaths_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The data directory of {{ $labels.instance }} broke and was replaced"
      - alert: EdgecacheAuditLost
        expr: increase(edgecache_audit_lost_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "Lines are missing in the audit log of {{ $labels.instance }}"
      - alert: EdgecachePluginFailing
        expr: edgecache_plugins_breaker_open == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not call the plugin {{ $labels.plugin }}, because it fails"
      - alert: EdgecachePluginRefused
        expr: edgecache_plugins_refused == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses the new module of the plugin {{ $labels.plugin }}, and runs the old one"
      - alert: EdgecacheRolloutUndone
        # Each member counts a rollout, and this makes one alert of them.
        expr: max without (instance, pod, result) (increase(edgecache_plugins_rollouts_total{result="undone"}[30m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A rollout of {{ $labels.plugin }} was undone; the audit log of the member that got the command says why"
      - alert: EdgecacheCertificateEnds
        expr: (edgecache_node_certificates_ending > 0) * ignoring (node, version, flags) group_left (flags) edgecache_node_info
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires soon, or has expired; `edgecache status{{ $labels.flags }}` there names it"
      - alert: EdgecacheTokenIssuerDown
        expr: edgecache_node_oidc_failing == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot renew the keys of the issuer of tokens, and uses the last ones"
      - alert: EdgecacheReloadRefused
        expr: edgecache_node_fault{kind="reload_refused"}
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refused a new configuration, and runs with the old one"
      - alert: EdgecacheFault
        # This leaves out the kinds that have a rule above, and the other faults of a registry that is down.
        expr: >-
          edgecache_node_fault{kind!~"(registry|feed)_(down|refuses)|left_out|registry_collapsed|frozen|freeze_ends|store_(down|slow|full)",
          kind!~"unsynced|no_parent|member_down|filter_failing|certificate_ends|oidc_failing|reload_refused"}
          * ignoring (kind, subject, node, version, flags) group_left (flags) edgecache_node_info
          unless ignoring (kind, flags) edgecache_node_fault{kind="registry_down"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has the fault {{ $labels.kind }}; `edgecache status{{ $labels.flags }}` there says more"
      - alert: EdgecacheDefect
        expr: increase(edgecache_http_panics_total[1h]) > 0 or increase(edgecache_cache_samples_total{result="violated"}[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} hit a defect of edgecache"
      - alert: EdgecacheCoverageLow
        expr: edgecache_registry_coverage_ratio < 0.9
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "If {{ $labels.registry }} failed, {{ $labels.instance }} would answer only {{ $value | humanizePercentage }} of its reads"
