<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="15" num_updates="0" admin_epoch="0" cib-last-written="Thu Dec 31 18:58:55 2026" update-origin="ip-10-0-0-13" update-client="crm_attribute" update-user="root" have-quorum="1" dc-uuid="1">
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
      </cluster_property_set>
      <cluster_property_set id="muster-replication-.directories">
        <nvpair id="muster-replication-.directories-8a68a1ac98a5786f" name="muster-replication-.directories-8a68a1ac98a5786f" value="{&quot;directory&quot;:&quot;/var/lib/mariadb&quot;,&quot;store&quot;:&quot;/mnt/muster/data&quot;,&quot;place&quot;:&quot;/var/lib/mariadb&quot;,&quot;users&quot;:[&quot;mariadb&quot;],&quot;units&quot;:[&quot;mariadb.service&quot;],&quot;names&quot;:[],&quot;has_data&quot;:true,&quot;requests&quot;:[],&quot;is_given_up&quot;:false}"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ip-10-0-0-13">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
      <node id="2" uname="ip-10-0-0-12">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-zone" name="zone" value="eu-west-1a"/>
          <nvpair id="nodes-2-muster-formatted-volfd052370830a05632" name="muster-formatted-volfd052370830a05632" value="xfs"/>
          <nvpair id="nodes-2-muster-local-data-2f9ddf2f06a0" name="muster-local-data-2f9ddf2f06a0" value="database:mariadb:/var/lib/mysql:/var/lib/mysql/ibtmp1:1798743432:node"/>
        </instance_attributes>
      </node>
      <node id="3" uname="ip-10-0-0-11">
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
          <nvpair id="fence-mariadb-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-13:i-aa4f1a79d46acaced;ip-10-0-0-12:i-bbd77ecebfe975893;ip-10-0-0-11:i-bf1542d4358b5382b"/>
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
            <nvpair id="mariadb-instance_attributes-health" name="health" value="tcp://localhost:3306"/>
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
            <nvpair id="data-disk-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_volfd052370830a05632"/>
          </instance_attributes>
          <operations>
            <op name="start" timeout="1200s" interval="0s" id="data-disk-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="data-disk-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-mount" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="data-mount-instance_attributes">
            <nvpair id="data-mount-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_volfd052370830a05632"/>
            <nvpair id="data-mount-instance_attributes-directory" name="directory" value="/mnt/muster/data"/>
            <nvpair id="data-mount-instance_attributes-fstype" name="fstype" value="none"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="data-mount-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="data-mount-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="data-mount-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-var-lib-mariadb-copy" class="ocf" type="data" provider="muster">
          <instance_attributes id="data-var-lib-mariadb-copy-instance_attributes">
            <nvpair id="data-var-lib-mariadb-copy-instance_attributes-directory" name="directory" value="/var/lib/mariadb"/>
            <nvpair id="data-var-lib-mariadb-copy-instance_attributes-store" name="store" value="/mnt/muster/data"/>
            <nvpair id="data-var-lib-mariadb-copy-instance_attributes-users" name="users" value="mariadb"/>
          </instance_attributes>
          <operations>
            <op name="start" timeout="21600s" interval="0s" id="data-var-lib-mariadb-copy-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="data-var-lib-mariadb-copy-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-var-lib-mariadb" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="data-var-lib-mariadb-instance_attributes">
            <nvpair id="data-var-lib-mariadb-instance_attributes-device" name="device" value="/mnt/muster/data/var/lib/mariadb"/>
            <nvpair id="data-var-lib-mariadb-instance_attributes-directory" name="directory" value="/var/lib/mariadb"/>
            <nvpair id="data-var-lib-mariadb-instance_attributes-fast_stop" name="fast_stop" value="no"/>
            <nvpair id="data-var-lib-mariadb-instance_attributes-force_unmount" name="force_unmount" value="safe"/>
            <nvpair id="data-var-lib-mariadb-instance_attributes-fstype" name="fstype" value="none"/>
            <nvpair id="data-var-lib-mariadb-instance_attributes-options" name="options" value="bind"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="20s" timeout="40s" id="data-var-lib-mariadb-monitor-interval-20s"/>
            <op name="start" interval="0s" timeout="60s" id="data-var-lib-mariadb-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="60s" id="data-var-lib-mariadb-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_colocation rsc="networking-group" with-rsc="data-disk" score="INFINITY" id="colocation-networking-group-data-disk"/>
      <rsc_order first="data-var-lib-mariadb" then="mariadb" id="order-data-var-lib-mariadb-mariadb" first-action="start" then-action="start"/>
      <rsc_order first="mariadb" then="data-var-lib-mariadb-copy" id="order-mariadb-data-var-lib-mariadb-copy-stop-start" kind="Optional" first-action="stop" then-action="start" symmetrical="false"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc_defaults-meta_attributes-muster-edition" name="muster-edition" value="5"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
</cib>
