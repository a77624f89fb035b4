# Tests of rules.yaml for promtool: what each alert is for, and beside it what looks similar and must stay quiet.
rule_files: [rules.yaml]
evaluation_interval: 30s
tests:
  - name: one call in twenty fails, or one session; one in two thousand is no reason to wake anybody
    interval: 1m
    input_series:
      - {series: 'hanse_pair_requests_total{service="shop/cart", serving_cluster="eu", class="ok"}', values: '0+950x120'}
      - {series: 'hanse_pair_requests_total{service="shop/cart", serving_cluster="eu", class="server_error"}', values: '0+50x120'}
      - {series: 'hanse_pair_requests_total{service="shop/fx", serving_cluster="eu", class="ok"}', values: '0+1999x120'}
      - {series: 'hanse_pair_requests_total{service="shop/fx", serving_cluster="eu", class="server_error"}', values: '0+1x120'}
      - {series: 'hanse_pair_requests_total{service="shop/web", serving_cluster="eu", class="client_error"}', values: '0+10x120'}
      - {series: 'hanse_pair_sessions_total{service="shop/db", serving_cluster="eu", class="connected"}', values: '0+95x120'}
      - {series: 'hanse_pair_sessions_total{service="shop/db", class="refused"}', values: '0+5x120'}
    promql_expr_test:
      - expr: round(hanse:service_failing:ratio_rate5m{service=~"shop/(cart|db)"}, 0.001)
        eval_time: 90m
        exp_samples:
          - {labels: '{service="shop/cart"}', value: 0.05}
          - {labels: '{service="shop/db"}', value: 0.05}
    alert_rule_test:
      - alertname: HanseServiceFailing
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: critical, service: shop/cart}
            exp_annotations:
              summary: "5% of requests to shop/cart fail."
              description: "At a 99.9 % SLO, this burns the monthly error budget in two to five days. See: hanse top shop/cart"
          - exp_labels: {severity: critical, service: shop/db}
            exp_annotations:
              summary: "5% of requests to shop/db fail."
              description: "At a 99.9 % SLO, this burns the monthly error budget in two to five days. See: hanse top shop/db"

  - name: a service hangs, so that its callers give up; of another one, some people close the page
    interval: 1m
    input_series:
      - {series: 'hanse_pair_requests_total{service="shop/cart", serving_cluster="eu", class="ok"}', values: '0+0x30'}
      - {series: 'hanse_pair_requests_cancelled_total{service="shop/cart", serving_cluster="eu"}', values: '0+60x30'}
      - {series: 'hanse_pair_requests_total{service="shop/web", serving_cluster="eu", class="ok"}', values: '0+950x30'}
      - {series: 'hanse_pair_requests_cancelled_total{service="shop/web", serving_cluster="eu"}', values: '0+50x30'}
    alert_rule_test:
      - alertname: HanseCallsCancelled
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, service: shop/cart}
            exp_annotations:
              summary: "Clients of shop/cart cancel 100% of their requests."
              description: "The service does not respond within their timeouts. See: hanse top shop/cart"
      - {alertname: HanseServiceFailing, eval_time: 20m, exp_alerts: []}

  - name: a node writes no backups any more; another one writes them daily
    interval: 1m
    input_series:
      - {series: 'hanse_backup_age_seconds{job="hanse", instance="n1"}', values: '0+60x200'}
      - {series: 'hanse_backup_interval_seconds{job="hanse", instance="n1"}', values: '3600x200'}
      - {series: 'hanse_backup_age_seconds{job="hanse", instance="n2"}', values: '0+60x200'}
      - {series: 'hanse_backup_interval_seconds{job="hanse", instance="n2"}', values: '86400x200'}
    alert_rule_test:
      - {alertname: HanseBackupOld, eval_time: 2h, exp_alerts: []}
      - alertname: HanseBackupOld
        eval_time: 3h
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse, instance: n1}
            exp_annotations:
              summary: "The newest backup of n1 is 3h 0m 0s old."
              description: "The node log shows why backups cannot be written to --backup-dir: most likely the disk is full."

  - name: a node's folder for backups takes no files; another one's did not for a moment
    interval: 1m
    input_series:
      - {series: 'hanse_backup_failing{job="hanse", instance="n1"}', values: '1x30'}
      - {series: 'hanse_backup_failing{job="hanse", instance="n2"}', values: '1x5 0x25'}
    alert_rule_test:
      - {alertname: HanseBackupFailing, eval_time: 9m, exp_alerts: []}
      - alertname: HanseBackupFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse, instance: n1}
            exp_annotations:
              summary: "n1 cannot write backups."
              description: "Its --backup-dir is not writable. See: hanse check --only node-trouble"

  - name: no node hears a leader; before, only one follower did not
    interval: 10s
    input_series:
      - {series: 'hanse_raft_leader_silent_seconds{job="hanse", instance="n1"}', values: '0x29 10+10x30'}
      - {series: 'hanse_raft_leader_silent_seconds{job="hanse", instance="n2"}', values: '0+10x60'}
    alert_rule_test:
      - {alertname: HanseNoLeader, eval_time: 5m, exp_alerts: []}
      - alertname: HanseNoLeader
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: hanse}
            exp_annotations:
              summary: The federation has no leader.
              description: "Policies and members cannot change; traffic continues. See: hanse status"

  - name: a cluster that one node still hears is not silent
    interval: 10s
    input_series:
      - {series: 'hanse_feed_age_seconds{job="hanse", instance="n1", cluster="eu"}', values: '1x60'}
      - {series: 'hanse_feed_age_seconds{job="hanse", instance="n2", cluster="eu"}', values: '400x60'}
      - {series: 'hanse_feed_age_seconds{job="hanse", instance="n1", cluster="us"}', values: '40x60'}
      - {series: 'hanse_feed_age_seconds{job="hanse", instance="n2", cluster="us"}', values: '45x60'}
    alert_rule_test:
      - alertname: HanseFeedSilent
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse, cluster: us}
            exp_annotations:
              summary: The agent of cluster us has been silent for 40s.
              description: After 300 s its services are used last.

  - name: errors of hanse status wake somebody, warnings do not
    interval: 30s
    input_series:
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="error", code="feed-stale"}', values: '1x20'}
      - {series: 'hanse_problems{job="hanse", instance="n2", severity="error", code="feed-stale"}', values: '1x20'}
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="warning", code="version-differs"}', values: '1x20'}
    alert_rule_test:
      - alertname: HanseProblem
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: critical, job: hanse, code: feed-stale}
            exp_annotations:
              summary: "hanse status shows an error: feed-stale."
              description: Run hanse status for its start time, effect on clients and remedy.

  - name: a warning about traffic alerts if it lasts
    interval: 30s
    input_series:
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="warning", code="service-slow"}', values: '1x6 stale 1x13'}
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="warning", code="requests-rejected"}', values: '1x4 stale'}
    alert_rule_test:
      - alertname: HanseTrafficProblem
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse, code: service-slow}
            exp_annotations:
              summary: "hanse status shows a warning about traffic: service-slow."
              description: "For the service and the reason, see: hanse check --only service-slow"

  - name: roots are told of half a year before they end
    interval: 1m
    input_series:
      - {series: 'hanse_root_expiry_seconds{job="hanse", instance="n1", trust_domain="acme"}', values: '31536000x120'}
      - {series: 'hanse_root_expiry_seconds{job="hanse", instance="n1", trust_domain="eu.acme"}', values: '8640000x120'}
      - {series: 'hanse_root_expiry_seconds{job="hanse", instance="n2", trust_domain="eu.acme"}', values: '8640000x120'}
    alert_rule_test:
      - alertname: HanseRootEnds
        eval_time: 2h
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse, trust_domain: eu.acme}
            exp_annotations:
              summary: The root certificate of eu.acme expires in 100d 0h 0m 0s.
              description: "All certificates that it signed become invalid then. See: hanse check --only certificate-expiring"

  - name: half of all changes take a second to be written
    interval: 30s
    input_series:
      - {series: 'hanse_raft_commit_duration_seconds_bucket{job="hanse", instance="n1", le="0.5"}', values: '0+50x40'}
      - {series: 'hanse_raft_commit_duration_seconds_bucket{job="hanse", instance="n1", le="1"}', values: '0+100x40'}
      - {series: 'hanse_raft_commit_duration_seconds_bucket{job="hanse", instance="n1", le="+Inf"}', values: '0+100x40'}
      - {series: 'hanse_raft_commit_duration_seconds_bucket{job="fast", instance="n1", le="0.01"}', values: '0+100x40'}
      - {series: 'hanse_raft_commit_duration_seconds_bucket{job="fast", instance="n1", le="+Inf"}', values: '0+100x40'}
    alert_rule_test:
      - alertname: HanseSlowCommits
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse}
            exp_annotations:
              summary: Raft commits take 990ms.
              description: A voter's disk, or the network between voters, is slow.

  - name: disks, paths to the root, elections and the export of the audit log
    interval: 1m
    input_series:
      # 500 MiB of a disk of 100 GiB are left, of another one 50 GiB, and half of a small one.
      - {series: 'hanse_raft_disk_free_bytes{instance="full"}', values: '524288000x60'}
      - {series: 'hanse_raft_disk_size_bytes{instance="full"}', values: '107374182400x60'}
      - {series: 'hanse_raft_disk_free_bytes{instance="well"}', values: '53687091200x60'}
      - {series: 'hanse_raft_disk_size_bytes{instance="well"}', values: '107374182400x60'}
      - {series: 'hanse_raft_disk_free_bytes{instance="small"}', values: '524288000x60'}
      - {series: 'hanse_raft_disk_size_bytes{instance="small"}', values: '1048576000x60'}
      - {series: 'hanse_root_path_expiry_seconds{instance="n1"}', values: '864000x120'}
      - {series: 'hanse_root_path_expiry_seconds{instance="n2"}', values: '86400000x120'}
      # An election each minute; and an upgrade of three nodes.
      - {series: 'hanse_raft_leader_changes_total{job="shaky", instance="n1"}', values: '0+1x60'}
      - {series: 'hanse_raft_leader_changes_total{job="upgraded", instance="n1"}', values: '1x30 2 3 4x60'}
      - {series: 'hanse_audit_export_pending{instance="n1"}', values: '0x10 7x50'}
      - {series: 'hanse_audit_export_pending{instance="n2"}', values: '0 3 0 0 2 0 0 0 1 0 0 9 0 0 3 0x50'}
      - {series: 'hanse_audit_export_lost_total{instance="n1"}', values: '0x20 5x50'}
      - {series: 'hanse_audit_export_lost_total{instance="n2"}', values: '0x70'}
    alert_rule_test:
      - alertname: HanseDiskFull
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, instance: full}
            exp_annotations: {summary: The disk of full has 500MiB left., description: "When it is full, the node stops."}
      - alertname: HanseRootPathEnds
        eval_time: 90m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1, within: 30d}
            exp_annotations:
              summary: The certificate chain from n1 to the federation root expires in 10d 0h 0m 0s.
              description: "Clients with a token trust only the federation's root, and renewal needs the root key. See: hanse check --only node-trouble"
      - alertname: HanseLeaderUnsteady
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: shaky}
            exp_annotations:
              summary: The federation has had 15 leaders within 15 minutes.
              description: "Writes wait during each election. A voter's disk, or the network between voters, is slow or unreliable."
      - alertname: HanseAuditLogLate
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, instance: n1}
            exp_annotations:
              summary: 7 audit log entries have not been exported by n1.
              description: "The federation keeps only the newest 10,000. For the cause, see the node's log or: hanse check --only node-trouble"
      - alertname: HanseAuditLogLost
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: critical, instance: n1}
            exp_annotations:
              summary: n1 could not export audit log entries before they were dropped.
              description: Another node with --audit-log may have exported them.

  - name: what an agent and its proxies say of themselves
    interval: 1m
    input_series:
      - {series: 'hanse_services{job="hanse", instance="n1", state="unready"}', values: '2x60'}
      - {series: 'hanse_pairs_folded_total{instance="a1"}', values: '0+10x60'}
      - {series: 'hanse_pairs_folded_total{instance="a2"}', values: '500x60'}
      - {series: 'hanse_policy_unanswered_total{job="hanse", instance="a1", service="shop/cart", policy="refunds"}', values: '0+5x60'}
      - {series: 'hanse_policy_unanswered_total{job="hanse", instance="a1", service="shop/cart", policy="mended"}', values: '90x60'}
      - {series: 'hanse_gateways_unreachable{instance="a1"}', values: '1x60'}
      - {series: 'hanse_gateways_unreachable{instance="a2"}', values: '0x60'}
      - {series: 'hanse_nacks{instance="p1"}', values: '1x60'}
      - {series: 'hanse_configuration_lag_seconds{instance="a1"}', values: '0+60x60'}
      - {series: 'hanse_configuration_lag_seconds{instance="a2"}', values: '5x60'}
      - {series: 'hanse_imports_held{instance="a1"}', values: '12x60'}
      # Two certificates for a day, of which the second was not renewed; one for ten minutes, renewed in time; and two of an older release.
      - {series: 'hanse_certificate_expiry_seconds{instance="p1"}', values: '57600-60x60'}
      - {series: 'hanse_certificate_life_seconds{instance="p1"}', values: '86400x60'}
      - {series: 'hanse_certificate_expiry_seconds{instance="p2"}', values: '7200x60'}
      - {series: 'hanse_certificate_life_seconds{instance="p2"}', values: '86400x60'}
      - {series: 'hanse_certificate_expiry_seconds{instance="short"}', values: '400x60'}
      - {series: 'hanse_certificate_life_seconds{instance="short"}', values: '600x60'}
      - {series: 'hanse_certificate_expiry_seconds{instance="old"}', values: '3600x60'}
      - {series: 'hanse_certificate_expiry_seconds{instance="old-well"}', values: '57600x60'}
      - {series: 'envoy_cluster_ssl_fail_verify_error{job="hanse", instance="p1"}', values: '0x60'}
      - {series: 'envoy_cluster_ssl_fail_verify_san{job="hanse", instance="p1"}', values: '0+6x60'}
      - {series: 'envoy_listener_ssl_fail_verify_error{job="hanse", instance="p1"}', values: '0x60'}
    alert_rule_test:
      - alertname: HanseServiceUnready
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse}
            exp_annotations: {summary: 2 services have no ready workload in any cluster., description: "See: hanse check"}
      - alertname: HanseAuthorizerSilent
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: critical, job: hanse, policy: refunds}
            exp_annotations:
              summary: The external authorizer of policy refunds does not respond.
              description: "Requests fail with 503, unless the authorizer has failOpen. See: hanse check --only authorizer-silent"
      - alertname: HansePairsFolded
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a1}
            exp_annotations:
              summary: An agent has reached its limit of request metric series.
              description: Some requests are counted under the service _other. Its serving_cluster label shows the cluster with too many services.
      - alertname: HanseGatewayUnreachable
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a1}
            exp_annotations:
              summary: 1 gateway addresses of other clusters are unreachable from a1.
              description: "Requests avoid them. See: hanse check --only gateway-unreachable"
      - alertname: HanseConfigurationRefused
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: critical, instance: p1}
            exp_annotations:
              summary: An Envoy rejected part of its configuration.
              description: "It keeps the last valid configuration. See: hanse check --only nack"
      - alertname: HanseConfigurationLate
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a1}
            exp_annotations: {summary: An Envoy has not applied a configuration change for 40m 0s., description: "See: hanse wait"}
      - alertname: HanseImportsHeld
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a1}
            exp_annotations:
              summary: 12 services of another cluster were removed at once.
              description: They are kept for a while, in case the removal was a mistake.
      - alertname: HanseCertificateEnds
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: critical, instance: p2}
            exp_annotations:
              summary: A certificate of p2 expires in 2h 0m 0s.
              description: "Renewal is overdue. When it expires, requests fail. See: hanse check"
          - exp_labels: {severity: critical, instance: old}
            exp_annotations:
              summary: A certificate of old expires in 1h 0m 0s.
              description: "Renewal is overdue. When it expires, requests fail. See: hanse check"
      - alertname: HanseIdentityRefused
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse, instance: p1}
            exp_annotations:
              summary: Envoys of p1 reject peer certificates.
              description: "A peer has an unexpected identity, or a trust bundle is missing. See: hanse check"
  - name: a ten-minute certificate is reported before it expires; a proxy that has none yet is not
    interval: 30s
    input_series:
      - {series: 'hanse_certificate_expiry_seconds{instance="p1"}', values: '600-30x20'}
      - {series: 'hanse_certificate_life_seconds{instance="p1"}', values: '600x20'}
      - {series: 'hanse_certificate_expiry_seconds{instance="new"}', values: '-9223372036x20'}
      - {series: 'hanse_certificate_life_seconds{instance="new"}', values: '0x20'}
    alert_rule_test:
      - {alertname: HanseCertificateEnds, eval_time: 7m}
      - alertname: HanseCertificateEnds
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: critical, instance: p1}
            exp_annotations:
              summary: A certificate of p1 expires in 1m 0s.
              description: "Renewal is overdue. When it expires, requests fail. See: hanse check"
  - name: one application missed a renewal, the other did not
    interval: 1m
    input_series:
      - {series: 'hanse_certificate_expiry_seconds{instance="p1"}', values: '86400-60x20'}
      - {series: 'hanse_svid_expiry_seconds{instance="p1"}', values: '57600-60x20'}
      - {series: 'hanse_certificate_expiry_seconds{instance="p2"}', values: '86400-60x20'}
      - {series: 'hanse_svid_expiry_seconds{instance="p2"}', values: '86399-60x20'}
    alert_rule_test:
      - alertname: HanseSVIDEnds
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, instance: p1}
            exp_annotations:
              summary: The application of p1 has no current certificate.
              description: "It was not issued or renewed with that of the proxy. See: hanse check"
  - name: one node dies, then the last one; their pods are deleted, so that no target is left
    interval: 1m
    input_series:
      - {series: 'hanse_raft_is_leader{job="pods", instance="n1"}', values: '1x4 stale'}
      - {series: 'hanse_raft_is_leader{job="pods", instance="n2"}', values: '0x14 stale'}
    alert_rule_test:
      - {alertname: HanseNodesDown, eval_time: 14m}
      - alertname: HanseNodesDown
        eval_time: 17m
        exp_alerts: &nodes-down
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No federation node is reachable.
              description: Traffic continues, but changes do not reach other clusters, and the alerts that nodes provide cannot fire. Start the nodes, or check the network to them.
  - name: the nodes were already dead when Prometheus started
    interval: 1m
    input_series:
      - {series: 'up{job="hanse-nodes", instance="n1"}', values: '0x5'}
    alert_rule_test:
      - {alertname: HanseNodesDown, eval_time: 2m, exp_alerts: *nodes-down}
  - name: only agents are scraped; one loses its connection, then the last one
    interval: 1m
    input_series:
      - {series: 'hanse_uplink_connected{job="pods", instance="a1"}', values: '0x20'}
      - {series: 'hanse_uplink_connected{job="pods", instance="a2"}', values: '1x9 0x10'}
    alert_rule_test:
      - {alertname: HanseNodesDown, eval_time: 9m}
      - {alertname: HanseNodesDown, eval_time: 12m, exp_alerts: *nodes-down}
  - name: the only scraped node dies, but the agent is connected to another
    interval: 1m
    input_series:
      - {series: 'hanse_raft_is_leader{job="pods", instance="n1"}', values: '0x4 stale'}
      - {series: 'hanse_uplink_connected{job="pods", instance="a1"}', values: '1x20'}
    alert_rule_test:
      - {alertname: HanseNodesDown, eval_time: 20m}
  - name: targets of Hanse are down, with and without its labels; a restart and another program's target are ignored
    interval: 1m
    input_series:
      - {series: 'up{job="sites", instance="a1", hanse_region="eu"}', values: '0x10'}
      - {series: 'up{job="mesh", instance="n1"}', values: '1x4 0x5'}
      - {series: 'hanse_build_info{job="mesh", instance="n1", version="1"}', values: '1x4 stale'}
      - {series: 'up{job="sites", instance="restarts", hanse_region="eu"}', values: '1x8 0 0'}
      - {series: 'up{job="postgres", instance="db"}', values: '0x10'}
    alert_rule_test:
      - {alertname: HanseNodesDown, eval_time: 10m}
      - alertname: HanseTargetDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: sites, instance: a1, hanse_region: eu}
            exp_annotations: {summary: Prometheus cannot scrape a1., description: "The process is down, or its health port is unreachable. See: hanse check"}
          - exp_labels: {severity: warning, job: mesh, instance: n1}
            exp_annotations: {summary: Prometheus cannot scrape n1., description: "The process is down, or its health port is unreachable. See: hanse check"}
  - name: a foreign bundle is not refreshed, and then its root runs out
    interval: 1m
    input_series:
      - {series: 'hanse_foreign_bundle_age_seconds{instance="a1", trust_domain="p"}', values: '0+60x40'}
      - {series: 'hanse_foreign_bundle_expiry_seconds{instance="a1", trust_domain="p"}', values: '16000-60x40'}
    alert_rule_test:
      - {alertname: HanseForeignBundleOld, eval_time: 10m}
      - {alertname: HanseForeignRootEnds, eval_time: 20m}
      - alertname: HanseForeignBundleOld
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a1, trust_domain: p}
            exp_annotations: {summary: a1 cannot refresh the bundle of p., description: "Requests will fail when that CA rotates. See: hanse keys status"}
      - alertname: HanseForeignRootEnds
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: critical, instance: a1, trust_domain: p}
            exp_annotations: {summary: a1 has no root of p that lasts 4 more hours., description: "Without one, requests to and from that domain fail. See: hanse keys status"}
  - name: only a lasting refusal of machines alerts
    interval: 1m
    input_series:
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="warning", code="enrolment-refused"}', values: '1x10'}
    alert_rule_test:
      - {alertname: HanseEnrolmentRefused, eval_time: 2m}
      - alertname: HanseEnrolmentRefused
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse}
            exp_annotations: {summary: Machines cannot enroll or renew by an EnrolmentRule., description: "See: hanse check --only enrolment-refused"}
  - name: a dead proxy is first away and then lost, and is counted once although every node reports it
    interval: 1m
    input_series:
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="warning", code="proxy-away"}', values: '_x5 1 stale'}
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="warning", code="workload-lost"}', values: '_x6 1x5'}
      - {series: 'hanse_problems{job="hanse", instance="n2", severity="warning", code="workload-lost"}', values: '_x6 1x5'}
      - {series: 'hanse_problems{job="hanse", instance="n1", severity="info", code="proxy-draining"}', values: '1x10'}
    alert_rule_test:
      - {alertname: HanseProxyDown, eval_time: 4m}
      - alertname: HanseProxyDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: hanse}
            exp_annotations: {summary: 1 proxies are down or cannot reach their agent., description: "See: hanse check --only proxy-away,workload-lost"}
  - name: proxies that renew after a rotation are no alert, but one that does not is
    interval: 1m
    input_series:
      - {series: 'hanse_ca_problem{instance="a1"}', values: '0x30'}
      - {series: 'hanse_ca_unrenewed_proxies{instance="a1"}', values: '9 1x30'}
      - {series: 'hanse_ca_unrenewed_proxies{instance="a2"}', values: '9 0x30'}
    alert_rule_test:
      - alertname: HanseCAProblem
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a1}
            exp_annotations: {summary: The rotation or renewal of the CA at a1 is held up., description: "See: hanse keys status"}
