<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="58" num_updates="0" admin_epoch="0" cib-last-written="Thu Dec 31 18:26:44 2026" update-origin="ip-10-0-0-12" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="3">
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
        <nvpair id="muster-replication-.directories-1b71b9889c08dd70" name="muster-replication-.directories-1b71b9889c08dd70" value="{&quot;directory&quot;:&quot;/var/lib/mysql&quot;,&quot;store&quot;:&quot;/mnt/muster/data&quot;,&quot;place&quot;:&quot;/var/lib/mysql&quot;,&quot;users&quot;:[&quot;db&quot;],&quot;units&quot;:[&quot;mariadb.service&quot;],&quot;names&quot;:[&quot;17a8ad56&quot;,&quot;2b5f42ae&quot;,&quot;5796a3a2&quot;,&quot;59a772f9&quot;,&quot;7308c891&quot;,&quot;9520183a&quot;,&quot;9e07ed22&quot;,&quot;b972d5fa&quot;,&quot;c96e70cf&quot;,&quot;d4d82f81&quot;,&quot;d755f020&quot;,&quot;d8666f30&quot;,&quot;f86e52cf&quot;],&quot;has_data&quot;:true,&quot;requests&quot;:[[&quot;1798741480&quot;,1798741538,&quot;/new on data&quot;]],&quot;is_given_up&quot;:false}"/>
        <nvpair id="muster-replication-.directories-b9c5ef133aecc073" name="muster-replication-.directories-b9c5ef133aecc073" value="{&quot;directory&quot;:&quot;/srv/notes&quot;,&quot;store&quot;:&quot;/mnt/muster/data&quot;,&quot;place&quot;:&quot;/srv/notes&quot;,&quot;users&quot;:[&quot;notes&quot;],&quot;units&quot;:[&quot;notes.service&quot;],&quot;names&quot;:[&quot;8f3f68c5&quot;],&quot;has_data&quot;:true,&quot;requests&quot;:[],&quot;is_given_up&quot;:false}"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ip-10-0-0-13">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
      <node id="2" uname="ip-10-0-0-11">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
      <node id="3" uname="ip-10-0-0-12">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-zone" name="zone" value="eu-west-1a"/>
          <nvpair id="nodes-3-muster-formatted-volf982dd41002c88d0f" name="muster-formatted-volf982dd41002c88d0f" value="xfs"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence-data" class="stonith" type="fence_muster">
        <instance_attributes id="fence-data-instance_attributes">
          <nvpair id="fence-data-instance_attributes-filter" name="filter" value="tag:muster:cluster=data"/>
          <nvpair id="fence-data-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1"/>
          <nvpair id="fence-data-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-13:i-0c87116edeec5fac5;ip-10-0-0-11:i-55246b85db7de9ba4;ip-10-0-0-12:i-a98815bc4cc37cf03"/>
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
            <nvpair id="data-disk-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_volf982dd41002c88d0f"/>
          </instance_attributes>
          <operations>
            <op name="start" timeout="1200s" interval="0s" id="data-disk-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="data-disk-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="data-mount" class="ocf" type="Filesystem" provider="heartbeat">
          <instance_attributes id="data-mount-instance_attributes">
            <nvpair id="data-mount-instance_attributes-device" name="device" value="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_volf982dd41002c88d0f"/>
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
        <meta_attributes id="db-meta_attributes"/>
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
</cib>
