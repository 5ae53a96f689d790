<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="19" num_updates="35" admin_epoch="1" cib-last-written="Thu Dec 31 18:54:15 2026" update-origin="ip-10-0-0-13" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="600s"/>
        <nvpair id="cib-bootstrap-options-stonith-max-attempts" name="stonith-max-attempts" value="1000000"/>
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="data"/>
      </cluster_property_set>
      <cluster_property_set id="muster-replication-.directories">
        <nvpair id="muster-replication-.directories-1b71b9889c08dd70" name="muster-replication-.directories-1b71b9889c08dd70" value="{&quot;directory&quot;:&quot;/var/lib/mysql&quot;,&quot;store&quot;:&quot;/mnt/muster/data&quot;,&quot;place&quot;:&quot;/var/lib/mysql&quot;,&quot;users&quot;:[&quot;db&quot;],&quot;units&quot;:[&quot;mariadb.service&quot;],&quot;names&quot;:[&quot;17a8ad56&quot;,&quot;2b5f42ae&quot;,&quot;5796a3a2&quot;,&quot;59a772f9&quot;,&quot;7308c891&quot;,&quot;9520183a&quot;,&quot;9e07ed22&quot;,&quot;b972d5fa&quot;,&quot;c96e70cf&quot;,&quot;d4d82f81&quot;,&quot;d8666f30&quot;,&quot;f86e52cf&quot;],&quot;has_data&quot;:true,&quot;requests&quot;:[],&quot;is_given_up&quot;:false}"/>
      </cluster_property_set>
      <cluster_property_set id="muster-replication-.volumes">
        <nvpair id="muster-replication-.volumes-f685ba0340925461" name="muster-replication-.volumes-f685ba0340925461" value="{&quot;id&quot;:&quot;f685ba0340925461&quot;,&quot;disk&quot;:&quot;data&quot;,&quot;old&quot;:&quot;vol-edd35ce7e1a458080&quot;,&quot;source&quot;:&quot;snap-bb986470523d28b83&quot;,&quot;new&quot;:&quot;vol-203f9cb67cf6bfd5b&quot;,&quot;at&quot;:1798742930.3090787}"/>
        <nvpair id="muster-replication-.volumes-1bec6e81f83e8b75" name="muster-replication-.volumes-1bec6e81f83e8b75" value="{&quot;id&quot;:&quot;1bec6e81f83e8b75&quot;,&quot;disk&quot;:&quot;data&quot;,&quot;old&quot;:&quot;vol-203f9cb67cf6bfd5b&quot;,&quot;source&quot;:&quot;vol-edd35ce7e1a458080&quot;,&quot;new&quot;:&quot;vol-edd35ce7e1a458080&quot;,&quot;at&quot;:1798743254.9536269}"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ip-10-0-0-11">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
      <node id="2" uname="ip-10-0-0-12">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-zone" name="zone" value="eu-west-1a"/>
          <nvpair id="nodes-2-muster-formatted-voledd35ce7e1a458080" name="muster-formatted-voledd35ce7e1a458080" value="xfs"/>
        </instance_attributes>
      </node>
      <node id="3" uname="ip-10-0-0-13">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
      <node id="4" uname="ip-10-0-0-14">
        <instance_attributes id="nodes-4">
          <nvpair id="nodes-4-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence-data" class="stonith" type="fence_muster">
        <instance_attributes id="fence-data-instance_attributes">
          <nvpair id="fence-data-instance_attributes-filter" name="filter" value="tag:muster:cluster=data"/>
          <nvpair id="fence-data-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1"/>
          <nvpair id="fence-data-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-11:i-4f6ed2542a866fa28;ip-10-0-0-12:i-8e490240b8d0d1ee7;ip-10-0-0-13:i-ca6629584258698f1;ip-10-0-0-14:i-fb5ee4a781c25c60c"/>
          <nvpair id="fence-data-instance_attributes-pcmk_monitor_retries" name="pcmk_monitor_retries" value="1"/>
          <nvpair id="fence-data-instance_attributes-pcmk_off_retries" name="pcmk_off_retries" value="1"/>
          <nvpair id="fence-data-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="75"/>
          <nvpair id="fence-data-instance_attributes-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="fence-data-instance_attributes-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
          <nvpair id="fence-data-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="75"/>
          <nvpair id="fence-data-instance_attributes-region" name="region" value="eu-west-1"/>
        </instance_attributes>
        <meta_attributes id="fence-data-meta_attributes">
          <nvpair id="fence-data-meta_attributes-failure-timeout" name="failure-timeout" value="150s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="300s" timeout="60s" id="fence-data-monitor-interval-300s"/>
          <op name="start" timeout="60s" interval="0s" id="fence-data-start-interval-0s"/>
        </operations>
      </primitive>
      <group id="front">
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
      </group>
      <group id="data-store">
        <primitive id="data-disk" class="ocf" type="data" provider="muster">
          <instance_attributes id="data-disk-instance_attributes">
            <nvpair id="data-disk-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_voledd35ce7e1a458080"/>
          </instance_attributes>
          <operations>
            <op name="start" timeout="1200s" interval="0s" id="data-disk-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="data-disk-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-mount" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="data-mount-instance_attributes">
            <nvpair id="data-mount-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_voledd35ce7e1a458080"/>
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
            <nvpair id="data-var-lib-mysql-copy-instance_attributes-users" name="users" value="db"/>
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
      <primitive id="db" class="ocf" type="service" provider="muster">
        <instance_attributes id="db-instance_attributes">
          <nvpair id="db-instance_attributes-health" name="health" value="mariadb-admin ping"/>
          <nvpair id="db-instance_attributes-unit" name="unit" value="mariadb"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="2s" timeout="100s" id="db-monitor-interval-2s"/>
          <op name="reload-agent" interval="0s" timeout="20s" id="db-reload-agent-interval-0s"/>
          <op name="start" timeout="990s" interval="0s" id="db-start-interval-0s"/>
          <op name="stop" timeout="990s" interval="0s" id="db-stop-interval-0s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_colocation rsc="front" with-rsc="db" score="INFINITY" id="colocation-front-db"/>
      <rsc_order first="db" then="front" id="order-db-front" first-action="start" then-action="start"/>
      <rsc_colocation rsc="db" with-rsc="data-disk" score="INFINITY" id="colocation-db-data-disk"/>
      <rsc_order first="data-var-lib-mysql" then="db" id="order-data-var-lib-mysql-db" first-action="start" then-action="start"/>
      <rsc_order first="db" then="data-var-lib-mysql-copy" id="order-db-data-var-lib-mysql-copy-stop-start" kind="Optional" first-action="stop" then-action="start" symmetrical="false"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc_defaults-meta_attributes-muster-edition" name="muster-edition" value="5"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="ip-10-0-0-11" in_ccm="true" crmd="online" crm-debug-origin="do_state_transition" join="member" expected="member">
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-muster-units" name="muster-units" value="guarded,mariadb.service,mariadb.service"/>
          <nvpair id="status-1-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="vip-10-0-0-100" type="awsaddress" class="ocf" provider="muster">
            <lrm_rsc_op id="vip-10-0-0-100_last_0" operation_key="vip-10-0-0-100_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="2:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;2:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="8" rc-code="7" op-status="0" interval="0" last-rc-change="1798742992" exec-time="328" queue-time="0" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
          </lrm_resource>
          <lrm_resource id="fence-data" type="fence_muster" class="stonith">
            <lrm_rsc_op id="fence-data_last_0" operation_key="fence-data_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:1:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;6:1:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="34" rc-code="0" op-status="0" interval="0" last-rc-change="1798743058" exec-time="1282" queue-time="0" op-digest="097f78a91766d3e56ed58424e83cdb2e"/>
            <lrm_rsc_op id="fence-data_monitor_300000" operation_key="fence-data_monitor_300000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="1:1:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;1:1:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="35" rc-code="0" op-status="0" interval="300000" last-rc-change="1798743060" exec-time="870" queue-time="0" op-digest="c3a593ef0ee82bb9ec8511ccfa066df6"/>
          </lrm_resource>
          <lrm_resource id="data-disk" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-disk_last_0" operation_key="data-disk_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="3:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;3:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="13" rc-code="7" op-status="0" interval="0" last-rc-change="1798742993" exec-time="329" queue-time="0" op-digest="2161c02fbdc30175c5a6d570838c514b" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="2161c02fbdc30175c5a6d570838c514b"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql-copy" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_0" operation_key="data-var-lib-mysql-copy_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="5:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;5:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="20" rc-code="7" op-status="0" interval="0" last-rc-change="1798742994" exec-time="757" queue-time="0" op-digest="4442389e2df101cbe00cce6f6c7179a9" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="47b792744bc3f148ca00014227e95c83"/>
          </lrm_resource>
          <lrm_resource id="data-mount" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-mount_last_0" operation_key="data-mount_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="4:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;4:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="21" rc-code="7" op-status="0" interval="0" last-rc-change="1798742994" exec-time="994" queue-time="5" op-digest="a88103b6509a0f0de553fe4fc24fea24"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-var-lib-mysql_last_0" operation_key="data-var-lib-mysql_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;6:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="25" rc-code="7" op-status="0" interval="0" last-rc-change="1798742995" exec-time="572" queue-time="0" op-digest="784612eb018120ab5507926e2c1ca15c"/>
          </lrm_resource>
          <lrm_resource id="db" type="service" class="ocf" provider="muster">
            <lrm_rsc_op id="db_last_0" operation_key="db_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="7:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;7:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-11" call-id="30" rc-code="7" op-status="0" interval="0" last-rc-change="1798742995" exec-time="591" queue-time="0" op-digest="b1df921cbbd89a7ea2a6c401acff223b" op-force-restart="  unit  " op-restart-digest="a9fc157a5c37e8683c98fd948dd0fd65"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="2" uname="ip-10-0-0-12" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-muster-units" name="muster-units" value="guarded,mariadb.service,mariadb.service"/>
          <nvpair id="status-2-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="vip-10-0-0-100" type="awsaddress" class="ocf" provider="muster">
            <lrm_rsc_op id="vip-10-0-0-100_last_0" operation_key="vip-10-0-0-100_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:5:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;8:5:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="41" rc-code="0" op-status="0" interval="0" last-rc-change="1798743163" exec-time="1628" queue-time="0" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
            <lrm_rsc_op id="vip-10-0-0-100_monitor_10000" operation_key="vip-10-0-0-100_monitor_10000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="25:0:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;25:0:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="39" rc-code="0" op-status="0" interval="10000" last-rc-change="1798743001" exec-time="187" queue-time="0" op-digest="5d63e57a891d0224aef0bdaf17ac1c6b"/>
          </lrm_resource>
          <lrm_resource id="data-disk" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-disk_last_0" operation_key="data-disk_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="15:5:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;15:5:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="49" rc-code="0" op-status="0" interval="0" last-rc-change="1798743172" exec-time="651" queue-time="0" op-digest="2161c02fbdc30175c5a6d570838c514b" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="2161c02fbdc30175c5a6d570838c514b"/>
          </lrm_resource>
          <lrm_resource id="fence-data" type="fence_muster" class="stonith">
            <lrm_rsc_op id="fence-data_last_0" operation_key="fence-data_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;8:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="13" rc-code="7" op-status="0" interval="0" last-rc-change="1798742994" exec-time="63" queue-time="0" op-digest="3ed5cc92b1110548b050ca702e03296b"/>
          </lrm_resource>
          <lrm_resource id="data-mount" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-mount_last_0" operation_key="data-mount_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="17:5:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;17:5:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="48" rc-code="0" op-status="0" interval="0" last-rc-change="1798743171" exec-time="1334" queue-time="1" op-digest="a88103b6509a0f0de553fe4fc24fea24"/>
            <lrm_rsc_op id="data-mount_monitor_20000" operation_key="data-mount_monitor_20000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="32:0:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;32:0:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="32" rc-code="0" op-status="0" interval="20000" last-rc-change="1798742997" exec-time="204" queue-time="0" op-digest="70299d148d008682e1902c79d3eb27af"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql-copy" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_0" operation_key="data-var-lib-mysql-copy_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="20:5:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;20:5:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="46" rc-code="0" op-status="0" interval="0" last-rc-change="1798743170" exec-time="730" queue-time="1" op-digest="4442389e2df101cbe00cce6f6c7179a9" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="47b792744bc3f148ca00014227e95c83"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-var-lib-mysql_last_0" operation_key="data-var-lib-mysql_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="22:5:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;22:5:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="45" rc-code="0" op-status="0" interval="0" last-rc-change="1798743169" exec-time="1160" queue-time="3" op-digest="784612eb018120ab5507926e2c1ca15c"/>
            <lrm_rsc_op id="data-var-lib-mysql_monitor_20000" operation_key="data-var-lib-mysql_monitor_20000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="35:0:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;35:0:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="35" rc-code="0" op-status="0" interval="20000" last-rc-change="1798742998" exec-time="228" queue-time="1" op-digest="58b148eeb5bb7f625b9bbe161a3cf6a3"/>
          </lrm_resource>
          <lrm_resource id="db" type="service" class="ocf" provider="muster">
            <lrm_rsc_op id="db_last_0" operation_key="db_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="29:5:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;29:5:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="43" rc-code="0" op-status="0" interval="0" last-rc-change="1798743165" exec-time="3946" queue-time="5" op-digest="b1df921cbbd89a7ea2a6c401acff223b" op-force-restart="  unit  " op-restart-digest="a9fc157a5c37e8683c98fd948dd0fd65"/>
            <lrm_rsc_op id="db_monitor_2000" operation_key="db_monitor_2000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="41:0:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;41:0:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-12" call-id="37" rc-code="0" op-status="0" interval="2000" last-rc-change="1798743000" exec-time="220" queue-time="0" op-digest="3237f6aa9edf67ff8651a4005ff7a4cf"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="3" uname="ip-10-0-0-13" in_ccm="true" crmd="online" crm-debug-origin="do_state_transition" join="member" expected="member">
      <transient_attributes id="3">
        <instance_attributes id="status-3">
          <nvpair id="status-3-muster-units" name="muster-units" value="guarded,mariadb.service,mariadb.service"/>
          <nvpair id="status-3-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="data-var-lib-mysql" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-var-lib-mysql_last_0" operation_key="data-var-lib-mysql_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="20:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;20:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-13" call-id="25" rc-code="7" op-status="0" interval="0" last-rc-change="1798742994" exec-time="777" queue-time="0" op-digest="784612eb018120ab5507926e2c1ca15c"/>
          </lrm_resource>
          <lrm_resource id="vip-10-0-0-100" type="awsaddress" class="ocf" provider="muster">
            <lrm_rsc_op id="vip-10-0-0-100_last_0" operation_key="vip-10-0-0-100_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="16:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;16:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-13" call-id="8" rc-code="7" op-status="0" interval="0" last-rc-change="1798742992" exec-time="401" queue-time="0" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql-copy" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_0" operation_key="data-var-lib-mysql-copy_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="19:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;19:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-13" call-id="21" rc-code="7" op-status="0" interval="0" last-rc-change="1798742994" exec-time="346" queue-time="0" op-digest="4442389e2df101cbe00cce6f6c7179a9" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="47b792744bc3f148ca00014227e95c83"/>
          </lrm_resource>
          <lrm_resource id="fence-data" type="fence_muster" class="stonith">
            <lrm_rsc_op id="fence-data_last_0" operation_key="fence-data_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="15:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;15:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-13" call-id="12" rc-code="7" op-status="0" interval="0" last-rc-change="1798742993" exec-time="15" queue-time="0" op-digest="3ed5cc92b1110548b050ca702e03296b"/>
          </lrm_resource>
          <lrm_resource id="db" type="service" class="ocf" provider="muster">
            <lrm_rsc_op id="db_last_0" operation_key="db_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="21:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;21:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-13" call-id="29" rc-code="7" op-status="0" interval="0" last-rc-change="1798742995" exec-time="884" queue-time="26" op-digest="b1df921cbbd89a7ea2a6c401acff223b" op-force-restart="  unit  " op-restart-digest="a9fc157a5c37e8683c98fd948dd0fd65"/>
          </lrm_resource>
          <lrm_resource id="data-disk" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-disk_last_0" operation_key="data-disk_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="17:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;17:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-13" call-id="16" rc-code="7" op-status="0" interval="0" last-rc-change="1798742993" exec-time="370" queue-time="0" op-digest="2161c02fbdc30175c5a6d570838c514b" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="2161c02fbdc30175c5a6d570838c514b"/>
          </lrm_resource>
          <lrm_resource id="data-mount" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-mount_last_0" operation_key="data-mount_monitor_0" operation="monitor" crm-debug-origin="build_active_RAs" crm_feature_set="3.16.1" transition-key="18:0:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;18:0:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-13" call-id="17" rc-code="7" op-status="0" interval="0" last-rc-change="1798742994" exec-time="1138" queue-time="0" op-digest="a88103b6509a0f0de553fe4fc24fea24"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="4" uname="ip-10-0-0-14" crmd="online" crm-debug-origin="do_update_resource" in_ccm="true" join="member" expected="member">
      <lrm id="4">
        <lrm_resources>
          <lrm_resource id="vip-10-0-0-100" type="awsaddress" class="ocf" provider="muster">
            <lrm_rsc_op id="vip-10-0-0-100_last_0" operation_key="vip-10-0-0-100_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="11:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;11:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="58" rc-code="0" op-status="0" interval="0" last-rc-change="1798743268" exec-time="1167" queue-time="0" op-digest="18db34e2d86eb5eaee6c6b43baa2c693"/>
            <lrm_rsc_op id="vip-10-0-0-100_monitor_10000" operation_key="vip-10-0-0-100_monitor_10000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="2:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;2:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="59" rc-code="0" op-status="0" interval="10000" last-rc-change="1798743270" exec-time="313" queue-time="0" op-digest="5d63e57a891d0224aef0bdaf17ac1c6b"/>
          </lrm_resource>
          <lrm_resource id="fence-data" type="fence_muster" class="stonith">
            <lrm_rsc_op id="fence-data_last_0" operation_key="fence-data_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:2:7:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:7;6:2:7:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="12" rc-code="7" op-status="0" interval="0" last-rc-change="1798743137" exec-time="60" queue-time="0" op-digest="097f78a91766d3e56ed58424e83cdb2e"/>
          </lrm_resource>
          <lrm_resource id="data-mount" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-mount_last_0" operation_key="data-mount_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;6:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="51" rc-code="0" op-status="0" interval="0" last-rc-change="1798743263" exec-time="874" queue-time="4" op-digest="b3b871b66d033cec89c55ccb351a3a6c"/>
            <lrm_rsc_op id="data-mount_monitor_20000" operation_key="data-mount_monitor_20000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="3:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;3:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="52" rc-code="0" op-status="0" interval="20000" last-rc-change="1798743263" exec-time="279" queue-time="0" op-digest="7842741582ff9e728a2a3503d39e6518"/>
          </lrm_resource>
          <lrm_resource id="data-disk" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-disk_last_0" operation_key="data-disk_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="7:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;7:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="50" rc-code="0" op-status="0" interval="0" last-rc-change="1798743262" exec-time="261" queue-time="0" op-digest="ef7c58bdd6de02f654ff818e675019df" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="ef7c58bdd6de02f654ff818e675019df"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql-copy" type="data" class="ocf" provider="muster">
            <lrm_rsc_op id="data-var-lib-mysql-copy_last_0" operation_key="data-var-lib-mysql-copy_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="19:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;19:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="53" rc-code="0" op-status="0" interval="0" last-rc-change="1798743264" exec-time="570" queue-time="1" op-digest="4442389e2df101cbe00cce6f6c7179a9" op-force-restart="  fresh_start cluster path directory store device  " op-restart-digest="47b792744bc3f148ca00014227e95c83"/>
          </lrm_resource>
          <lrm_resource id="data-var-lib-mysql" type="Filesystem" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="data-var-lib-mysql_last_0" operation_key="data-var-lib-mysql_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="21:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;21:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="54" rc-code="0" op-status="0" interval="0" last-rc-change="1798743264" exec-time="205" queue-time="0" op-digest="784612eb018120ab5507926e2c1ca15c"/>
            <lrm_rsc_op id="data-var-lib-mysql_monitor_20000" operation_key="data-var-lib-mysql_monitor_20000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="4:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;4:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="55" rc-code="0" op-status="0" interval="20000" last-rc-change="1798743265" exec-time="240" queue-time="0" op-digest="58b148eeb5bb7f625b9bbe161a3cf6a3"/>
          </lrm_resource>
          <lrm_resource id="db" type="service" class="ocf" provider="muster">
            <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="27:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;27:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="56" rc-code="0" op-status="0" interval="0" last-rc-change="1798743265" exec-time="3197" queue-time="0" op-digest="b1df921cbbd89a7ea2a6c401acff223b" op-force-restart="  unit  " op-restart-digest="a9fc157a5c37e8683c98fd948dd0fd65"/>
            <lrm_rsc_op id="db_monitor_2000" operation_key="db_monitor_2000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="5:13:0:1062b247-f226-4d13-a70d-e68526daa777" transition-magic="0:0;5:13:0:1062b247-f226-4d13-a70d-e68526daa777" exit-reason="" on_node="ip-10-0-0-14" call-id="57" rc-code="0" op-status="0" interval="2000" last-rc-change="1798743268" exec-time="521" queue-time="0" op-digest="3237f6aa9edf67ff8651a4005ff7a4cf"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="4">
        <instance_attributes id="status-4">
          <nvpair id="status-4-.feature-set" name="#feature-set" value="3.16.1"/>
          <nvpair id="status-4-muster-units" name="muster-units" value="guarded,mariadb.service,mariadb.service"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
