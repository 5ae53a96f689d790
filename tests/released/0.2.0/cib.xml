<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="21" num_updates="0" admin_epoch="0" cib-last-written="Sat Dec 26 09:24:01 2026" update-origin="ip-10-0-0-12" update-client="crm_attribute" update-user="root" have-quorum="1" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="600s"/>
        <nvpair id="cib-bootstrap-options-stonith-max-attempts" name="stonith-max-attempts" value="1000000"/>
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="demo"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="ip-10-0-0-13">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
      <node id="3" uname="ip-10-0-0-11">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
      <node id="1" uname="ip-10-0-0-12">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-zone" name="zone" value="eu-west-1a"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence-demo" class="stonith" type="fence_muster">
        <instance_attributes id="fence-demo-instance_attributes">
          <nvpair id="fence-demo-instance_attributes-filter" name="filter" value="tag:muster:cluster=demo"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-13:i-62dad624a0aa7794d;ip-10-0-0-11:i-fb8b5b43062fa4b07;ip-10-0-0-12:i-7641bd86fe81e6c86"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_monitor_retries" name="pcmk_monitor_retries" value="1"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_off_retries" name="pcmk_off_retries" value="1"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="75"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
          <nvpair id="fence-demo-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="75"/>
          <nvpair id="fence-demo-instance_attributes-region" name="region" value="eu-west-1"/>
        </instance_attributes>
        <meta_attributes id="fence-demo-meta_attributes">
          <nvpair id="fence-demo-meta_attributes-failure-timeout" name="failure-timeout" value="150s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="300s" timeout="60s" id="fence-demo-monitor-interval-300s"/>
          <op name="start" timeout="60s" interval="0s" id="fence-demo-start-interval-0s"/>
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
        <primitive id="who" class="systemd" type="who">
          <operations>
            <op name="monitor" interval="2s" timeout="100s" id="who-monitor-interval-2s"/>
            <op name="start" interval="0s" timeout="100" id="who-start-interval-0s"/>
            <op name="stop" interval="0s" timeout="100" id="who-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="report" class="ocf" type="Dummy" provider="pacemaker">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="report-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="report-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="20s" id="report-monitor-interval-10s"/>
          <op name="reload" interval="0s" timeout="20s" id="report-reload-interval-0s"/>
          <op name="reload-agent" interval="0s" timeout="20s" id="report-reload-agent-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="report-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="report-stop-interval-0s"/>
        </operations>
      </primitive>
    </resources>
    <constraints/>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc_defaults-meta_attributes-failure-timeout" name="failure-timeout" value="150s"/>
        <nvpair id="rsc_defaults-meta_attributes-muster-edition" name="muster-edition" value="2"/>
      </meta_attributes>
    </rsc_defaults>
    <alerts>
      <alert id="ops" path="/usr/libexec/muster/muster-alert-webhook">
        <recipient id="ops-recipient" value="/etc/muster-hook-url"/>
      </alert>
    </alerts>
  </configuration>
</cib>
