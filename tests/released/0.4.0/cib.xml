<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="23" num_updates="78" admin_epoch="0" cib-last-written="Tue Dec 29 08:07:30 2026" update-origin="ip-10-0-0-12" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="600s"/>
        <nvpair id="cib-bootstrap-options-stonith-max-attempts" name="stonith-max-attempts" value="1000000"/>
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="mariadb"/>
        <nvpair id="cib-bootstrap-options-last-lrm-refresh" name="last-lrm-refresh" value="1798531213"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ip-10-0-0-12">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-zone" name="zone" value="eu-west-1a"/>
          <nvpair id="nodes-1-muster-formatted-vole8871ce6cca63d847" name="muster-formatted-vole8871ce6cca63d847" value="xfs"/>
        </instance_attributes>
      </node>
      <node id="2" uname="ip-10-0-0-11">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-zone" name="zone" value="eu-west-1a"/>
          <nvpair id="nodes-2-standby" name="standby" value="on"/>
        </instance_attributes>
      </node>
      <node id="3" uname="ip-10-0-0-13">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence-mariadb" class="stonith" type="fence_muster">
        <instance_attributes id="fence-mariadb-instance_attributes">
          <nvpair id="fence-mariadb-instance_attributes-filter" name="filter" value="tag:muster:cluster=mariadb"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-12:i-73ebe936aa9d58c00;ip-10-0-0-11:i-c2706f2cebe2d75d8;ip-10-0-0-13:i-ed2a1847e0c4f0e57"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_monitor_retries" name="pcmk_monitor_retries" value="1"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_off_retries" name="pcmk_off_retries" value="1"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="75"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
          <nvpair id="fence-mariadb-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="75"/>
          <nvpair id="fence-mariadb-instance_attributes-region" name="region" value="eu-west-1"/>
        </instance_attributes>
        <meta_attributes id="fence-mariadb-meta_attributes">
          <nvpair id="fence-mariadb-meta_attributes-failure-timeout" name="failure-timeout" value="150s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="300s" timeout="60s" id="fence-mariadb-monitor-interval-300s"/>
          <op name="start" timeout="60s" interval="0s" id="fence-mariadb-start-interval-0s"/>
        </operations>
      </primitive>
      <group id="networking-group">
        <primitive id="vip-10-0-0-100" class="ocf" type="awsaddress" provider="muster">
          <instance_attributes id="vip-10-0-0-100-instance_attributes">
            <nvpair id="vip-10-0-0-100-instance_attributes-ip" name="ip" value="10.0.0.100"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="30s" id="vip-10-0-0-100-monitor-interval-10s"/>
            <op name="start" timeout="120s" interval="0s" id="vip-10-0-0-100-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="vip-10-0-0-100-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="mariadb" class="ocf" type="service" provider="muster">
          <instance_attributes id="mariadb-instance_attributes">
            <nvpair id="mariadb-instance_attributes-health" name="health" value="mariadb-admin ping"/>
            <nvpair id="mariadb-instance_attributes-unit" name="unit" value="mariadb"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="2s" timeout="100s" id="mariadb-monitor-interval-2s"/>
            <op name="reload-agent" interval="0s" timeout="20s" id="mariadb-reload-agent-interval-0s"/>
            <op name="start" timeout="990s" interval="0s" id="mariadb-start-interval-0s"/>
            <op name="stop" timeout="990s" interval="0s" id="mariadb-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <group id="data-store">
        <primitive id="data-disk" class="ocf" type="data" provider="muster">
          <instance_attributes id="data-disk-instance_attributes">
            <nvpair id="data-disk-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vole8871ce6cca63d847"/>
          </instance_attributes>
          <operations>
            <op name="start" timeout="1200s" interval="0s" id="data-disk-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="data-disk-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-mount" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="data-mount-instance_attributes">
            <nvpair id="data-mount-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vole8871ce6cca63d847"/>
            <nvpair id="data-mount-instance_attributes-directory" name="directory" value="/mnt/muster/data"/>
            <nvpair id="data-mount-instance_attributes-fstype" name="fstype" value="none"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="data-mount-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="data-mount-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="data-mount-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-var-lib-mysql-copy" class="ocf" type="data" provider="muster">
          <instance_attributes id="data-var-lib-mysql-copy-instance_attributes">
            <nvpair id="data-var-lib-mysql-copy-instance_attributes-directory" name="directory" value="/var/lib/mysql"/>
            <nvpair id="data-var-lib-mysql-copy-instance_attributes-store" name="store" value="/mnt/muster/data"/>
            <nvpair id="data-var-lib-mysql-copy-instance_attributes-users" name="users" value="mariadb"/>
          </instance_attributes>
          <operations>
            <op name="start" timeout="21600s" interval="0s" id="data-var-lib-mysql-copy-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="data-var-lib-mysql-copy-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-var-lib-mysql" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="data-var-lib-mysql-instance_attributes">
            <nvpair id="data-var-lib-mysql-instance_attributes-device" name="device" value="/mnt/muster/data/var/lib/mysql"/>
            <nvpair id="data-var-lib-mysql-instance_attributes-directory" name="directory" value="/var/lib/mysql"/>
            <nvpair id="data-var-lib-mysql-instance_attributes-fast_stop" name="fast_stop" value="no"/>
            <nvpair id="data-var-lib-mysql-instance_attributes-force_unmount" name="force_unmount" value="safe"/>
            <nvpair id="data-var-lib-mysql-instance_attributes-fstype" name="fstype" value="none"/>
            <nvpair id="data-var-lib-mysql-instance_attributes-options" name="options" value="bind"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="data-var-lib-mysql-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="data-var-lib-mysql-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="data-var-lib-mysql-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_colocation rsc="networking-group" with-rsc="data-disk" score="INFINITY" id="colocation-networking-group-data-disk"/>
      <rsc_order first="data-var-lib-mysql" then="mariadb" id="order-data-var-lib-mysql-mariadb" first-action="start" then-action="start"/>
      <rsc_order first="mariadb" then="data-var-lib-mysql-copy" id="order-mariadb-data-var-lib-mysql-copy-stop-start" kind="Optional" first-action="stop" then-action="start" symmetrical="false"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc_defaults-meta_attributes-muster-edition" name="muster-edition" value="4"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="3" uname="ip-10-0-0-13" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <transient_attributes id="3">
        <instance_attributes id="status-3">
          <nvpair id="status-3-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="fence-mariadb" type="fence_muster" class="stonith">
            <lrm_rsc_op id="fence-mariadb_last_0" operation_key="fence-mariadb_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="15:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;15:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="54" rc-code="7" op-status="0" interval="0" last-rc-change="1798531665" exec-time="0" queue-time="4" op-digest="36e989576794cd3841cb24a1cc0608da"/>
          </lrm_resource>
          <lrm_resource id="vip-10-0-0-100" type="awsaddress" class="ocf" provider="muster">
            <lrm_rsc_op id="vip-10-0-0-100_last_0" operation_key="vip-10-0-0-100_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="16:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;16:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="58" rc-code="0" op-status="0" interval="0" last-rc-change="1798531665" exec-time="3090" queue-time="27" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
            <lrm_rsc_op id="vip-10-0-0-100_last_failure_0" operation_key="vip-10-0-0-100_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="16:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;16:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="58" rc-code="0" op-status="0" interval="0" last-rc-change="1798531665" exec-time="3090" queue-time="27" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
            <lrm_rsc_op id="vip-10-0-0-100_monitor_10000" operation_key="vip-10-0-0-100_monitor_10000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="11:6:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;11:6:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="71" rc-code="0" op-status="0" interval="10000" last-rc-change="1798531673" exec-time="2126" queue-time="0" op-digest="5d63e57a891d0224aef0bdaf17ac1c6b"/>
          </lrm_resource>
          <lrm_resource id="mariadb" type="service" class="ocf" provider="muster">
            <lrm_rsc_op id="mariadb_last_0" operation_key="mariadb_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="17:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;17:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="62" rc-code="0" op-status="0" interval="0" last-rc-change="1798531665" exec-time="5397" queue-time="0" op-digest="b1df921cbbd89a7ea2a6c401acff223b" op-force-restart="  unit  " op-restart-digest="a9fc157a5c37e8683c98fd948dd0fd65"/>
            <lrm_rsc_op id="mariadb_last_failure_0" operation_key="mariadb_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="17:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;17:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="62" rc-code="0" op-status="0" interval="0" last-rc-change="1798531665" exec-time="5397" queue-time="0" op-digest="b1df921cbbd89a7ea2a6c401acff223b"/>
            <lrm_rsc_op id="mariadb_monitor_2000" operation_key="mariadb_monitor_2000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="10:7:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;10:7:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="81" rc-code="0" op-status="0" interval="2000" last-rc-change="1798531676" exec-time="993" queue-time="0" op-digest="3237f6aa9edf67ff8651a4005ff7a4cf"/>
          </lrm_resource>
          <lrm_resource id="data-disk" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-disk_last_0" operation_key="data-disk_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="18:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;18:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="66" rc-code="0" op-status="0" interval="0" last-rc-change="1798531666" exec-time="3221" queue-time="0" op-digest="bf552cd1c160ce5b2acdc53419718b5a" op-force-restart="  cluster path directory store device  " op-restart-digest="bf552cd1c160ce5b2acdc53419718b5a"/>
            <lrm_rsc_op id="data-disk_last_failure_0" operation_key="data-disk_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="18:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;18:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="66" rc-code="0" op-status="0" interval="0" last-rc-change="1798531666" exec-time="3221" queue-time="0" op-digest="bf552cd1c160ce5b2acdc53419718b5a"/>
          </lrm_resource>
          <lrm_resource id="data-mount" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-mount_last_0" operation_key="data-mount_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="19:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;19:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="70" rc-code="0" op-status="0" interval="0" last-rc-change="1798531666" exec-time="3973" queue-time="0" op-digest="fa3b0faf0c2321b9f2603aa23bb789d7"/>
            <lrm_rsc_op id="data-mount_last_failure_0" operation_key="data-mount_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="19:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;19:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="70" rc-code="0" op-status="0" interval="0" last-rc-change="1798531666" exec-time="3973" queue-time="0" op-digest="fa3b0faf0c2321b9f2603aa23bb789d7"/>
            <lrm_rsc_op id="data-mount_monitor_20000" operation_key="data-mount_monitor_20000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="23:6:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;23:6:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="72" rc-code="0" op-status="0" interval="20000" last-rc-change="1798531673" exec-time="2732" queue-time="2" op-digest="2e5b4ef9cc172fb8217b98d4797e9eb3"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql-copy" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_0" operation_key="data-var-lib-mysql-copy_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="4:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;4:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="76" rc-code="0" op-status="0" interval="0" last-rc-change="1798531673" exec-time="2163" queue-time="0" op-digest="7f2049bbc4d5b4bcdfef119c7bf76ab6" op-force-restart="  cluster path directory store device  " op-restart-digest="47b792744bc3f148ca00014227e95c83"/>
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_failure_0" operation_key="data-var-lib-mysql-copy_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="4:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;4:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="76" rc-code="0" op-status="0" interval="0" last-rc-change="1798531673" exec-time="2163" queue-time="0" op-digest="7f2049bbc4d5b4bcdfef119c7bf76ab6"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-var-lib-mysql_last_0" operation_key="data-var-lib-mysql_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="5:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;5:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="80" rc-code="0" op-status="0" interval="0" last-rc-change="1798531673" exec-time="2268" queue-time="1" op-digest="784612eb018120ab5507926e2c1ca15c"/>
            <lrm_rsc_op id="data-var-lib-mysql_last_failure_0" operation_key="data-var-lib-mysql_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="5:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;5:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="80" rc-code="0" op-status="0" interval="0" last-rc-change="1798531673" exec-time="2268" queue-time="1" op-digest="784612eb018120ab5507926e2c1ca15c"/>
            <lrm_rsc_op id="data-var-lib-mysql_monitor_20000" operation_key="data-var-lib-mysql_monitor_20000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="23:7:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;23:7:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-13" call-id="82" rc-code="0" op-status="0" interval="20000" last-rc-change="1798531676" exec-time="1168" queue-time="0" op-digest="58b148eeb5bb7f625b9bbe161a3cf6a3"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="ip-10-0-0-12" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="fence-mariadb" type="fence_muster" class="stonith">
            <lrm_rsc_op id="fence-mariadb_last_0" operation_key="fence-mariadb_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="22:5:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;22:5:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="60" rc-code="0" op-status="0" interval="0" last-rc-change="1798531669" exec-time="3564" queue-time="0" op-digest="36e989576794cd3841cb24a1cc0608da"/>
            <lrm_rsc_op id="fence-mariadb_monitor_300000" operation_key="fence-mariadb_monitor_300000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:6:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:0;8:6:0:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="61" rc-code="0" op-status="0" interval="300000" last-rc-change="1798531673" exec-time="3258" queue-time="0" op-digest="34fe31d5d2174ddbf4622e1e248aee8e"/>
          </lrm_resource>
          <lrm_resource id="vip-10-0-0-100" type="awsaddress" class="ocf" provider="muster">
            <lrm_rsc_op id="vip-10-0-0-100_last_0" operation_key="vip-10-0-0-100_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="9:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;9:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="47" rc-code="7" op-status="0" interval="0" last-rc-change="1798531665" exec-time="2687" queue-time="0" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
          </lrm_resource>
          <lrm_resource id="mariadb" type="service" class="ocf" provider="muster">
            <lrm_rsc_op id="mariadb_last_0" operation_key="mariadb_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="10:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;10:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="51" rc-code="7" op-status="0" interval="0" last-rc-change="1798531665" exec-time="5455" queue-time="0" op-digest="b1df921cbbd89a7ea2a6c401acff223b" op-force-restart="  unit  " op-restart-digest="a9fc157a5c37e8683c98fd948dd0fd65"/>
          </lrm_resource>
          <lrm_resource id="data-disk" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-disk_last_0" operation_key="data-disk_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="11:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;11:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="55" rc-code="7" op-status="0" interval="0" last-rc-change="1798531665" exec-time="2920" queue-time="0" op-digest="bf552cd1c160ce5b2acdc53419718b5a" op-force-restart="  cluster path directory store device  " op-restart-digest="bf552cd1c160ce5b2acdc53419718b5a"/>
          </lrm_resource>
          <lrm_resource id="data-mount" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-mount_last_0" operation_key="data-mount_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="12:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;12:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="59" rc-code="7" op-status="0" interval="0" last-rc-change="1798531668" exec-time="2162" queue-time="0" op-digest="fa3b0faf0c2321b9f2603aa23bb789d7"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql-copy" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_0" operation_key="data-var-lib-mysql-copy_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="2:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;2:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="65" rc-code="7" op-status="0" interval="0" last-rc-change="1798531673" exec-time="1582" queue-time="0" op-digest="7f2049bbc4d5b4bcdfef119c7bf76ab6" op-force-restart="  cluster path directory store device  " op-restart-digest="47b792744bc3f148ca00014227e95c83"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-var-lib-mysql_last_0" operation_key="data-var-lib-mysql_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="3:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;3:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-12" call-id="69" rc-code="7" op-status="0" interval="0" last-rc-change="1798531673" exec-time="1588" queue-time="0" op-digest="784612eb018120ab5507926e2c1ca15c"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="ip-10-0-0-11" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="fence-mariadb" type="fence_muster" class="stonith">
            <lrm_rsc_op id="fence-mariadb_last_0" operation_key="fence-mariadb_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="1:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;1:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-11" call-id="40" rc-code="7" op-status="0" interval="0" last-rc-change="1798531665" exec-time="0" queue-time="0" op-digest="36e989576794cd3841cb24a1cc0608da"/>
          </lrm_resource>
          <lrm_resource id="vip-10-0-0-100" type="awsaddress" class="ocf" provider="muster">
            <lrm_rsc_op id="vip-10-0-0-100_last_0" operation_key="vip-10-0-0-100_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="2:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;2:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-11" call-id="44" rc-code="7" op-status="0" interval="0" last-rc-change="1798531665" exec-time="2687" queue-time="0" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
          </lrm_resource>
          <lrm_resource id="mariadb" type="service" class="ocf" provider="muster">
            <lrm_rsc_op id="mariadb_last_0" operation_key="mariadb_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="3:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;3:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-11" call-id="48" rc-code="7" op-status="0" interval="0" last-rc-change="1798531665" exec-time="5929" queue-time="0" op-digest="b1df921cbbd89a7ea2a6c401acff223b" op-force-restart="  unit  " op-restart-digest="a9fc157a5c37e8683c98fd948dd0fd65"/>
          </lrm_resource>
          <lrm_resource id="data-disk" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-disk_last_0" operation_key="data-disk_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="4:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;4:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-11" call-id="52" rc-code="7" op-status="0" interval="0" last-rc-change="1798531666" exec-time="3672" queue-time="0" op-digest="bf552cd1c160ce5b2acdc53419718b5a" op-force-restart="  cluster path directory store device  " op-restart-digest="bf552cd1c160ce5b2acdc53419718b5a"/>
          </lrm_resource>
          <lrm_resource id="data-mount" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-mount_last_0" operation_key="data-mount_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="5:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;5:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-11" call-id="56" rc-code="7" op-status="0" interval="0" last-rc-change="1798531666" exec-time="4541" queue-time="0" op-digest="fa3b0faf0c2321b9f2603aa23bb789d7"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql-copy" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_0" operation_key="data-var-lib-mysql-copy_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;6:5:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-11" call-id="60" rc-code="7" op-status="0" interval="0" last-rc-change="1798531668" exec-time="2299" queue-time="0" op-digest="7f2049bbc4d5b4bcdfef119c7bf76ab6" op-force-restart="  cluster path directory store device  " op-restart-digest="47b792744bc3f148ca00014227e95c83"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-var-lib-mysql_last_0" operation_key="data-var-lib-mysql_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="1:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" transition-magic="0:7;1:6:7:b6eafad9-fa58-4789-ab22-853b3608f3d9" exit-reason="" on_node="ip-10-0-0-11" call-id="64" rc-code="7" op-status="0" interval="0" last-rc-change="1798531673" exec-time="1105" queue-time="0" op-digest="784612eb018120ab5507926e2c1ca15c"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
  </status>
</cib>
