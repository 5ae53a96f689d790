<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="13" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="600s"/>
        <nvpair id="cib-bootstrap-options-stonith-max-attempts" name="stonith-max-attempts" value="1000000"/>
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
        </instance_attributes>
      </node>
      <node id="3" uname="ip-10-0-0-13">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence-postgres" class="stonith" type="fence_muster">
        <instance_attributes id="fence-postgres-instance_attributes">
          <nvpair id="fence-postgres-instance_attributes-filter" name="filter" value="tag:muster:cluster=postgres"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-11:i-0000000000000000b;ip-10-0-0-12:i-0000000000000000c;ip-10-0-0-13:i-0000000000000000d"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_monitor_retries" name="pcmk_monitor_retries" value="1"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_off_retries" name="pcmk_off_retries" value="1"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="75"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
          <nvpair id="fence-postgres-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="75"/>
          <nvpair id="fence-postgres-instance_attributes-region" name="region" value="eu-west-1"/>
        </instance_attributes>
        <meta_attributes id="fence-postgres-meta_attributes">
          <nvpair id="fence-postgres-meta_attributes-failure-timeout" name="failure-timeout" value="150s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="300s" timeout="60s" id="fence-postgres-monitor-interval-300s"/>
          <op name="start" timeout="60s" interval="0s" id="fence-postgres-start-interval-0s"/>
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
      </group>
      <clone id="db-clone">
        <primitive id="db" class="ocf" type="postgresql" provider="muster">
          <operations>
            <op name="demote" interval="0s" timeout="120s" id="db-demote-interval-0s"/>
            <op name="monitor" interval="3s" timeout="30s" role="Promoted" id="db-monitor-interval-3s"/>
            <op name="monitor" interval="5s" timeout="30s" role="Unpromoted" id="db-monitor-interval-5s"/>
            <op name="notify" interval="0s" timeout="20s" id="db-notify-interval-0s"/>
            <op name="promote" interval="0s" timeout="300s" id="db-promote-interval-0s"/>
            <op name="reload-agent" interval="0s" timeout="20s" id="db-reload-agent-interval-0s"/>
            <op name="start" interval="0s" timeout="60s" id="db-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="120s" id="db-stop-interval-0s"/>
          </operations>
        </primitive>
        <meta_attributes id="db-clone-meta_attributes">
          <nvpair id="db-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="db-clone-meta_attributes-notify" name="notify" value="true"/>
        </meta_attributes>
      </clone>
    </resources>
    <constraints>
      <rsc_colocation rsc="networking-group" with-rsc="db-clone" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted" id="colocation-networking-group-db-Promoted"/>
      <rsc_order first="db-clone" then="networking-group" id="order-db-networking-group-promote-start" first-action="promote" then-action="start"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc_defaults-meta_attributes-failure-timeout" name="failure-timeout" value="150s"/>
        <nvpair id="rsc_defaults-meta_attributes-muster-edition" name="muster-edition" value="2"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
