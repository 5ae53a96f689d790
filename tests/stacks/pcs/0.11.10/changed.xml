<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="50" num_updates="0" admin_epoch="0">
 <configuration>
  <crm_config>
   <cluster_property_set id="cib-bootstrap-options">
    <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true" />
    <nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="600s" />
    <nvpair id="cib-bootstrap-options-stonith-max-attempts" name="stonith-max-attempts" value="1000000" />
    <nvpair id="cib-bootstrap-options-concurrent-fencing" name="concurrent-fencing" value="true" />
    <nvpair id="cib-bootstrap-options-enable-acl" name="enable-acl" value="true" />
    <nvpair id="cib-bootstrap-options-placement-strategy" name="placement-strategy" value="minimal" />
    <nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="freeze" />
   </cluster_property_set>
  </crm_config>
  <nodes />
  <resources>
   <primitive id="fence-web" class="stonith" type="fence_aws">
    <instance_attributes id="fence-web-instance_attributes">
     <nvpair id="fence-web-instance_attributes-disable_timeout" name="disable_timeout" value="false" />
     <nvpair id="fence-web-instance_attributes-filter" name="filter" value="tag:muster:cluster=web" />
     <nvpair id="fence-web-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1" />
     <nvpair id="fence-web-instance_attributes-pcmk_delay_max" name="pcmk_delay_max" value="7s" />
     <nvpair id="fence-web-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-11:i-00000000000000001;ip-10-0-0-12:i-00000000000000002;ip-10-0-0-13:i-00000000000000003" />
     <nvpair id="fence-web-instance_attributes-pcmk_monitor_retries" name="pcmk_monitor_retries" value="1" />
     <nvpair id="fence-web-instance_attributes-pcmk_off_retries" name="pcmk_off_retries" value="1" />
     <nvpair id="fence-web-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="150" />
     <nvpair id="fence-web-instance_attributes-pcmk_reboot_action" name="pcmk_reboot_action" value="off" />
     <nvpair id="fence-web-instance_attributes-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1" />
     <nvpair id="fence-web-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="150" />
     <nvpair id="fence-web-instance_attributes-power_timeout" name="power_timeout" value="200" />
     <nvpair id="fence-web-instance_attributes-region" name="region" value="eu-west-1" />
    </instance_attributes>
    <meta_attributes id="fence-web-meta_attributes">
     <nvpair id="fence-web-meta_attributes-failure-timeout" name="failure-timeout" value="150s" />
    </meta_attributes>
    <operations>
     <op name="monitor" interval="300s" timeout="60s" id="fence-web-monitor-interval-300s" />
     <op name="start" timeout="60s" interval="0s" id="fence-web-start-interval-0s" />
    </operations>
   </primitive>
   <primitive id="isolate" class="stonith" type="fence_aws">
    <instance_attributes id="isolate-instance_attributes">
     <nvpair id="isolate-instance_attributes-disable_timeout" name="disable_timeout" value="false" />
     <nvpair id="isolate-instance_attributes-filter" name="filter" value="tag:muster:cluster=web" />
     <nvpair id="isolate-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1" />
     <nvpair id="isolate-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-11:i-00000000000000001;ip-10-0-0-12:i-00000000000000002;ip-10-0-0-13:i-00000000000000003" />
     <nvpair id="isolate-instance_attributes-pcmk_monitor_retries" name="pcmk_monitor_retries" value="1" />
     <nvpair id="isolate-instance_attributes-pcmk_off_retries" name="pcmk_off_retries" value="1" />
     <nvpair id="isolate-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="150" />
     <nvpair id="isolate-instance_attributes-pcmk_reboot_action" name="pcmk_reboot_action" value="off" />
     <nvpair id="isolate-instance_attributes-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1" />
     <nvpair id="isolate-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="150" />
     <nvpair id="isolate-instance_attributes-power_timeout" name="power_timeout" value="60" />
     <nvpair id="isolate-instance_attributes-region" name="region" value="eu-west-1" />
    </instance_attributes>
    <meta_attributes id="isolate-meta_attributes">
     <nvpair id="isolate-meta_attributes-priority" name="priority" value="2" />
    </meta_attributes>
    <operations>
     <op name="monitor" interval="300s" timeout="60s" id="isolate-monitor-interval-300s" />
     <op name="start" timeout="60s" interval="0s" id="isolate-start-interval-0s" />
    </operations>
   </primitive>
   <bundle id="httpd">
    <podman image="httpd:3" replicas="2" options="--log-level=info" />
    <network control-port="3121" host-interface="eth0">
     <port-mapping port="80" internal-port="8080" id="httpd-port-map-80" />
     <port-mapping range="8000-8010" id="httpd-port-map-8000-8010" />
    </network>
    <storage>
     <storage-mapping source-dir="/srv" target-dir="/www" options="ro" id="httpd-storage-map" />
     <storage-mapping source-dir-root="/var/log/containers" target-dir="/var/log" id="httpd-storage-map-1" />
    </storage>
    <meta_attributes id="httpd-meta_attributes">
     <nvpair id="httpd-meta_attributes-priority" name="priority" value="1" />
    </meta_attributes>
    <primitive id="page" class="ocf" type="Dummy" provider="pacemaker">
     <operations>
      <op name="migrate_from" interval="0s" timeout="20s" id="page-migrate_from-interval-0s" />
      <op name="migrate_to" interval="0s" timeout="20s" id="page-migrate_to-interval-0s" />
      <op name="monitor" interval="10s" timeout="20s" id="page-monitor-interval-10s" />
      <op name="reload" interval="0s" timeout="20s" id="page-reload-interval-0s" />
      <op name="reload-agent" interval="0s" timeout="20s" id="page-reload-agent-interval-0s" />
      <op name="start" interval="0s" timeout="20s" id="page-start-interval-0s" />
      <op name="stop" interval="0s" timeout="20s" id="page-stop-interval-0s" />
     </operations>
    </primitive>
   </bundle>
   <bundle id="queue">
    <docker image="queue:1" promoted-max="1" replicas="2" replicas-per-host="2" run-command="/usr/sbin/pacemaker_remoted" />
    <network ip-range-start="10.0.0.128" host-netmask="24" />
    <primitive id="broker" class="ocf" type="Stateful" provider="pacemaker">
     <operations>
      <op name="demote" interval="0s" timeout="10s" id="broker-demote-interval-0s" />
      <op name="monitor" interval="10s" timeout="20s" role="Promoted" id="broker-monitor-interval-10s" />
      <op name="monitor" interval="11s" timeout="20s" role="Unpromoted" id="broker-monitor-interval-11s" />
      <op name="notify" interval="0s" timeout="5s" id="broker-notify-interval-0s" />
      <op name="promote" interval="0s" timeout="10s" id="broker-promote-interval-0s" />
      <op name="reload-agent" interval="0s" timeout="10s" id="broker-reload-agent-interval-0s" />
      <op name="start" interval="0s" timeout="20s" id="broker-start-interval-0s" />
      <op name="stop" interval="0s" timeout="20s" id="broker-stop-interval-0s" />
     </operations>
    </primitive>
   </bundle>
   <group id="networking-group">
    <primitive id="privip-10-0-0-68" class="ocf" type="awsvip" provider="heartbeat">
     <instance_attributes id="privip-10-0-0-68-instance_attributes">
      <nvpair id="privip-10-0-0-68-instance_attributes-awscli" name="awscli" value="/usr/libexec/muster/muster-aws" />
      <nvpair id="privip-10-0-0-68-instance_attributes-secondary_private_ip" name="secondary_private_ip" value="10.0.0.68" />
     </instance_attributes>
     <operations>
      <op name="migrate_from" interval="0s" timeout="30s" id="privip-10-0-0-68-migrate_from-interval-0s" />
      <op name="migrate_to" interval="0s" timeout="30s" id="privip-10-0-0-68-migrate_to-interval-0s" />
      <op name="monitor" interval="60s" timeout="60s" on-fail="ignore" id="privip-10-0-0-68-monitor-interval-60s" />
      <op name="monitor" interval="0s" timeout="30s" on-fail="ignore" id="privip-10-0-0-68-monitor-interval-0s" />
      <op name="start" timeout="90s" interval="0s" id="privip-10-0-0-68-start-interval-0s" />
      <op name="stop" timeout="60s" on-fail="ignore" interval="0s" id="privip-10-0-0-68-stop-interval-0s" />
      <op name="validate" interval="0s" timeout="10s" id="privip-10-0-0-68-validate-interval-0s" />
     </operations>
    </primitive>
    <primitive id="vip-10-0-0-68" class="ocf" type="IPaddr2" provider="heartbeat">
     <instance_attributes id="vip-10-0-0-68-instance_attributes">
      <nvpair id="vip-10-0-0-68-instance_attributes-cidr_netmask" name="cidr_netmask" value="24" />
      <nvpair id="vip-10-0-0-68-instance_attributes-ip" name="ip" value="10.0.0.68" />
     </instance_attributes>
     <operations>
      <op name="monitor" interval="60s" timeout="30s" id="vip-10-0-0-68-monitor-interval-60s" />
      <op name="start" interval="0s" timeout="20s" id="vip-10-0-0-68-start-interval-0s" />
      <op name="stop" interval="0s" timeout="20s" id="vip-10-0-0-68-stop-interval-0s" />
     </operations>
    </primitive>
    <primitive id="elastic-10-0-0-68" class="ocf" type="awseip" provider="heartbeat">
     <instance_attributes id="elastic-10-0-0-68-instance_attributes">
      <nvpair id="elastic-10-0-0-68-instance_attributes-allocation_id" name="allocation_id" value="eipalloc-0123456789abcdef0" />
      <nvpair id="elastic-10-0-0-68-instance_attributes-api_delay" name="api_delay" value="1" />
      <nvpair id="elastic-10-0-0-68-instance_attributes-awscli" name="awscli" value="/usr/libexec/muster/muster-aws" />
      <nvpair id="elastic-10-0-0-68-instance_attributes-elastic_ip" name="elastic_ip" value="192.0.2.10" />
      <nvpair id="elastic-10-0-0-68-instance_attributes-private_ip_address" name="private_ip_address" value="10.0.0.68" />
     </instance_attributes>
     <operations>
      <op name="migrate_from" interval="0s" timeout="30s" id="elastic-10-0-0-68-migrate_from-interval-0s" />
      <op name="migrate_to" interval="0s" timeout="30s" id="elastic-10-0-0-68-migrate_to-interval-0s" />
      <op name="monitor" interval="60s" timeout="60s" on-fail="ignore" id="elastic-10-0-0-68-monitor-interval-60s" />
      <op name="monitor" interval="0s" timeout="30s" on-fail="ignore" id="elastic-10-0-0-68-monitor-interval-0s" />
      <op name="start" timeout="90s" interval="0s" id="elastic-10-0-0-68-start-interval-0s" />
      <op name="stop" timeout="60s" on-fail="ignore" interval="0s" id="elastic-10-0-0-68-stop-interval-0s" />
      <op name="validate" interval="0s" timeout="10s" id="elastic-10-0-0-68-validate-interval-0s" />
     </operations>
    </primitive>
    <primitive id="app" class="ocf" type="Dummy" provider="pacemaker">
     <instance_attributes id="app-instance_attributes">
      <nvpair id="app-instance_attributes-fake" name="fake" value="yes" />
     </instance_attributes>
     <meta_attributes id="app-meta_attributes">
      <nvpair id="app-meta_attributes-priority" name="priority" value="2" />
     </meta_attributes>
     <operations>
      <op name="migrate_from" interval="0s" timeout="20s" id="app-migrate_from-interval-0s" />
      <op name="migrate_to" interval="0s" timeout="20s" id="app-migrate_to-interval-0s" />
      <op name="monitor" interval="20s" timeout="40s" id="app-monitor-interval-20s" />
      <op name="reload" interval="0s" timeout="20s" id="app-reload-interval-0s" />
      <op name="reload-agent" interval="0s" timeout="20s" id="app-reload-agent-interval-0s" />
      <op name="start" interval="0s" timeout="20s" id="app-start-interval-0s" />
      <op name="stop" interval="0s" timeout="20s" id="app-stop-interval-0s" />
     </operations>
     <utilization id="app-utilization">
      <nvpair id="app-utilization-memory" name="memory" value="8" />
     </utilization>
    </primitive>
   </group>
   <group id="overlay">
    <primitive id="overlay-192-168-50-5" class="ocf" type="aws-vpc-move-ip" provider="heartbeat">
     <instance_attributes id="overlay-192-168-50-5-instance_attributes">
      <nvpair id="overlay-192-168-50-5-instance_attributes-awscli" name="awscli" value="/usr/libexec/muster/muster-aws" />
      <nvpair id="overlay-192-168-50-5-instance_attributes-interface" name="interface" value="ens5" />
      <nvpair id="overlay-192-168-50-5-instance_attributes-ip" name="ip" value="192.168.50.5" />
      <nvpair id="overlay-192-168-50-5-instance_attributes-monapi" name="monapi" value="true" />
      <nvpair id="overlay-192-168-50-5-instance_attributes-routing_table" name="routing_table" value="rtb-0123456789abcdef0" />
     </instance_attributes>
     <operations>
      <op name="monitor" interval="60s" timeout="60s" on-fail="ignore" id="overlay-192-168-50-5-monitor-interval-60s" />
      <op name="monitor" interval="0s" timeout="30s" on-fail="ignore" id="overlay-192-168-50-5-monitor-interval-0s" />
      <op name="start" timeout="90s" interval="0s" id="overlay-192-168-50-5-start-interval-0s" />
      <op name="stop" timeout="60s" on-fail="ignore" interval="0s" id="overlay-192-168-50-5-stop-interval-0s" />
     </operations>
    </primitive>
   </group>
   <group id="own">
    <primitive id="vip-10-0-0-70" class="ocf" type="awsaddress" provider="muster">
     <instance_attributes id="vip-10-0-0-70-instance_attributes">
      <nvpair id="vip-10-0-0-70-instance_attributes-ip" name="ip" value="10.0.0.70" />
     </instance_attributes>
     <operations>
      <op name="monitor" interval="10s" timeout="30s" id="vip-10-0-0-70-monitor-interval-10s" />
      <op name="start" timeout="120s" interval="0s" id="vip-10-0-0-70-start-interval-0s" />
      <op name="stop" timeout="60s" interval="0s" id="vip-10-0-0-70-stop-interval-0s" />
     </operations>
    </primitive>
   </group>
   <primitive id="spare" class="ocf" type="Dummy" provider="pacemaker">
    <operations>
     <op name="migrate_from" interval="0s" timeout="20s" id="spare-migrate_from-interval-0s" />
     <op name="migrate_to" interval="0s" timeout="20s" id="spare-migrate_to-interval-0s" />
     <op name="monitor" interval="10s" timeout="20s" id="spare-monitor-interval-10s" />
     <op name="reload" interval="0s" timeout="20s" id="spare-reload-interval-0s" />
     <op name="reload-agent" interval="0s" timeout="20s" id="spare-reload-agent-interval-0s" />
     <op name="start" interval="0s" timeout="20s" id="spare-start-interval-0s" />
     <op name="stop" interval="0s" timeout="20s" id="spare-stop-interval-0s" />
    </operations>
   </primitive>
   <primitive id="last" class="ocf" type="Dummy" provider="pacemaker">
    <operations>
     <op name="migrate_from" interval="0s" timeout="20s" id="last-migrate_from-interval-0s" />
     <op name="migrate_to" interval="0s" timeout="20s" id="last-migrate_to-interval-0s" />
     <op name="monitor" interval="10s" timeout="20s" id="last-monitor-interval-10s" />
     <op name="reload" interval="0s" timeout="20s" id="last-reload-interval-0s" />
     <op name="reload-agent" interval="0s" timeout="20s" id="last-reload-agent-interval-0s" />
     <op name="start" interval="0s" timeout="20s" id="last-start-interval-0s" />
     <op name="stop" interval="0s" timeout="20s" id="last-stop-interval-0s" />
    </operations>
   </primitive>
   <clone id="dbs">
    <primitive id="db" class="ocf" type="Stateful" provider="pacemaker">
     <operations>
      <op name="demote" interval="0s" timeout="10s" id="db-demote-interval-0s" />
      <op name="monitor" interval="10s" role="Promoted" id="db-monitor-interval-10s" />
      <op name="monitor" interval="12s" role="Unpromoted" id="db-monitor-interval-12s" />
      <op name="notify" interval="0s" timeout="5s" id="db-notify-interval-0s" />
      <op name="promote" interval="0s" timeout="10s" id="db-promote-interval-0s" />
      <op name="reload-agent" interval="0s" timeout="10s" id="db-reload-agent-interval-0s" />
      <op name="start" interval="0s" timeout="20s" id="db-start-interval-0s" />
      <op name="stop" interval="0s" timeout="20s" id="db-stop-interval-0s" />
     </operations>
    </primitive>
    <meta_attributes id="dbs-meta_attributes">
     <nvpair id="dbs-meta_attributes-promotable" name="promotable" value="true" />
    </meta_attributes>
   </clone>
   <clone id="new-clone">
    <primitive id="new" class="ocf" type="Dummy" provider="pacemaker">
     <operations>
      <op name="migrate_from" interval="0s" timeout="20s" id="new-migrate_from-interval-0s" />
      <op name="migrate_to" interval="0s" timeout="20s" id="new-migrate_to-interval-0s" />
      <op name="monitor" interval="10s" timeout="20s" id="new-monitor-interval-10s" />
      <op name="reload" interval="0s" timeout="20s" id="new-reload-interval-0s" />
      <op name="reload-agent" interval="0s" timeout="20s" id="new-reload-agent-interval-0s" />
      <op name="start" interval="0s" timeout="20s" id="new-start-interval-0s" />
      <op name="stop" interval="0s" timeout="20s" id="new-stop-interval-0s" />
     </operations>
    </primitive>
   </clone>
   <clone id="everywhere-clone">
    <group id="everywhere">
     <primitive id="cache" class="ocf" type="Dummy" provider="pacemaker">
      <operations>
       <op name="migrate_from" interval="0s" timeout="20s" id="cache-migrate_from-interval-0s" />
       <op name="migrate_to" interval="0s" timeout="20s" id="cache-migrate_to-interval-0s" />
       <op name="monitor" interval="10s" timeout="20s" id="cache-monitor-interval-10s" />
       <op name="reload" interval="0s" timeout="20s" id="cache-reload-interval-0s" />
       <op name="reload-agent" interval="0s" timeout="20s" id="cache-reload-agent-interval-0s" />
       <op name="start" interval="0s" timeout="20s" id="cache-start-interval-0s" />
       <op name="stop" interval="0s" timeout="20s" id="cache-stop-interval-0s" />
      </operations>
     </primitive>
     <meta_attributes id="everywhere-meta_attributes">
      <nvpair id="everywhere-meta_attributes-priority" name="priority" value="6" />
     </meta_attributes>
    </group>
    <meta_attributes id="everywhere-clone-meta_attributes">
     <nvpair id="everywhere-clone-meta_attributes-interleave" name="interleave" value="true" />
    </meta_attributes>
   </clone>
  </resources>
  <constraints>
   <rsc_colocation rsc="own" with-rsc="dbs" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted" id="colocation-own-db-Promoted" />
   <rsc_order first="dbs" then="own" id="order-db-own-promote-start" first-action="promote" then-action="start" />
   <rsc_colocation rsc="app" with-rsc="dbs" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted" id="colocation-app-db-Promoted" />
   <rsc_colocation id="colocation-set-spare-last" score="-50">
    <resource_set sequential="false" id="colocation-set-spare-last_set">
     <resource_ref id="spare" />
     <resource_ref id="last" />
    </resource_set>
   </rsc_colocation>
   <rsc_order first="dbs" then="app" id="order-db-app-promote-start" first-action="promote" then-action="start" />
   <rsc_order id="order-set-spare-last" kind="Optional">
    <resource_set id="order-set-spare-last_set">
     <resource_ref id="spare" />
    </resource_set>
    <resource_set require-all="false" id="order-set-spare-last_set-1">
     <resource_ref id="last" />
    </resource_set>
   </rsc_order>
   <rsc_location id="location-spare-ip-10-0-0-11" rsc="spare" node="ip-10-0-0-11" score="-9" />
   <rsc_location id="location-last-rule" rsc="last">
    <rule id="location-last-rule-rule" boolean-op="or" score="50">
     <expression id="location-last-rule-rule-expr" operation="eq" attribute="zone" value="eu-west-1a" />
     <expression id="location-last-rule-rule-expr-1" operation="not_defined" attribute="zone" />
    </rule>
   </rsc_location>
   <rsc_location id="location-db-rule" rsc="dbs">
    <rule id="location-db-rule-rule" role="Promoted" score="INFINITY">
     <expression id="location-db-rule-rule-expr" operation="eq" attribute="zone" value="eu-west-1a" />
    </rule>
   </rsc_location>
   <rsc_ticket id="ticket-site-spare" loss-policy="stop" ticket="site" rsc="spare" />
   <rsc_order first="queue" then="httpd" id="order-broker-page-promote-start" first-action="promote" then-action="start" />
   <rsc_location id="privip-10-0-0-68-start-failed" rsc="privip-10-0-0-68">
    <rule id="privip-10-0-0-68-start-failed-rule" score="-INFINITY">
     <expression id="privip-10-0-0-68-start-failed-rule-expr" operation="defined" attribute="fail-count-privip-10-0-0-68#start_0" />
    </rule>
   </rsc_location>
   <rsc_location id="elastic-10-0-0-68-start-failed" rsc="elastic-10-0-0-68">
    <rule id="elastic-10-0-0-68-start-failed-rule" score="-INFINITY">
     <expression id="elastic-10-0-0-68-start-failed-rule-expr" operation="defined" attribute="fail-count-elastic-10-0-0-68#start_0" />
    </rule>
   </rsc_location>
   <rsc_location id="overlay-192-168-50-5-start-failed" rsc="overlay-192-168-50-5">
    <rule id="overlay-192-168-50-5-start-failed-rule" score="-INFINITY">
     <expression id="overlay-192-168-50-5-start-failed-rule-expr" operation="defined" attribute="fail-count-overlay-192-168-50-5#start_0" />
    </rule>
   </rsc_location>
  </constraints>
  <rsc_defaults>
   <meta_attributes id="rsc_defaults-meta_attributes">
    <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3" />
    <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="300" />
   </meta_attributes>
  </rsc_defaults>
  <op_defaults>
   <meta_attributes id="op_defaults-meta_attributes">
    <nvpair id="op_defaults-meta_attributes-timeout" name="timeout" value="50s" />
   </meta_attributes>
  </op_defaults>
  <fencing-topology>
   <fencing-level index="1" devices="isolate" id="fl-.-1" target-pattern=".*" />
   <fencing-level index="2" devices="fence-web" id="fl-.-2" target-pattern=".*" />
  </fencing-topology>
  <alerts>
   <alert id="mail" path="/usr/local/lib/alerts/mail.sh">
    <meta_attributes id="mail-meta_attributes">
     <nvpair id="mail-meta_attributes-timeout" name="timeout" value="15s" />
    </meta_attributes>
    <instance_attributes id="mail-instance_attributes">
     <nvpair id="mail-instance_attributes-email_sender" name="email_sender" value="cluster@example.com" />
    </instance_attributes>
    <recipient id="mail-recipient" value="on-call@example.com" />
   </alert>
  </alerts>
  <acls>
   <acl_role id="operator" description="People who watch">
    <acl_permission id="operator-read" kind="read" xpath="/cib" />
    <acl_permission id="operator-write" kind="write" reference="app" />
   </acl_role>
   <acl_target id="alice">
    <role id="operator" />
   </acl_target>
   <acl_group id="watchers">
    <role id="operator" />
   </acl_group>
  </acls>
  <tags>
   <tag id="shop">
    <obj_ref id="app" />
    <obj_ref id="dbs" />
   </tag>
  </tags>
 </configuration>
 <status />
</cib>
