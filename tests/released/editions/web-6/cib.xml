<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="15" num_updates="0" admin_epoch="0">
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
      <primitive id="fence-web" class="stonith" type="fence_muster">
        <instance_attributes id="fence-web-instance_attributes">
          <nvpair id="fence-web-instance_attributes-filter" name="filter" value="tag:muster:cluster=web"/>
          <nvpair id="fence-web-instance_attributes-pcmk_action_limit" name="pcmk_action_limit" value="-1"/>
          <nvpair id="fence-web-instance_attributes-pcmk_host_map" name="pcmk_host_map" value="ip-10-0-0-11:i-0000000000000000b;ip-10-0-0-12:i-0000000000000000c;ip-10-0-0-13:i-0000000000000000d"/>
          <nvpair id="fence-web-instance_attributes-pcmk_monitor_retries" name="pcmk_monitor_retries" value="1"/>
          <nvpair id="fence-web-instance_attributes-pcmk_off_retries" name="pcmk_off_retries" value="1"/>
          <nvpair id="fence-web-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="75"/>
          <nvpair id="fence-web-instance_attributes-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="fence-web-instance_attributes-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
          <nvpair id="fence-web-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="75"/>
          <nvpair id="fence-web-instance_attributes-region" name="region" value="eu-west-1"/>
        </instance_attributes>
        <meta_attributes id="fence-web-meta_attributes">
          <nvpair id="fence-web-meta_attributes-failure-timeout" name="failure-timeout" value="150s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="300s" timeout="60s" id="fence-web-monitor-interval-300s"/>
          <op name="start" timeout="60s" interval="0s" id="fence-web-start-interval-0s"/>
        </operations>
      </primitive>
      <group id="front">
        <primitive id="vip-10-0-0-100" class="ocf" type="awsaddress" provider="muster">
          <instance_attributes id="vip-10-0-0-100-instance_attributes">
            <nvpair id="vip-10-0-0-100-instance_attributes-allocation_id" name="allocation_id" value="eipalloc-0123456789abcdef0"/>
            <nvpair id="vip-10-0-0-100-instance_attributes-elastic_ip" name="elastic_ip" value="35.169.153.122"/>
            <nvpair id="vip-10-0-0-100-instance_attributes-ip" name="ip" value="10.0.0.100"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="30s" id="vip-10-0-0-100-monitor-interval-10s"/>
            <op name="start" timeout="120s" interval="0s" id="vip-10-0-0-100-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="vip-10-0-0-100-stop-interval-0s"/>
          </operations>
        </primitive>
        <primitive id="nginx" class="ocf" type="service" provider="muster">
          <instance_attributes id="nginx-instance_attributes">
            <nvpair id="nginx-instance_attributes-unit" name="unit" value="nginx"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="2s" timeout="100s" id="nginx-monitor-interval-2s"/>
            <op name="reload-agent" interval="0s" timeout="20s" id="nginx-reload-agent-interval-0s"/>
            <op name="start" timeout="990s" interval="0s" id="nginx-start-interval-0s"/>
            <op name="stop" timeout="990s" interval="0s" id="nginx-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <group id="overlay">
        <primitive id="overlay-192-168-10-10" class="ocf" type="awsaddress" provider="muster">
          <instance_attributes id="overlay-192-168-10-10-instance_attributes">
            <nvpair id="overlay-192-168-10-10-instance_attributes-ip" name="ip" value="192.168.10.10"/>
            <nvpair id="overlay-192-168-10-10-instance_attributes-route_tables" name="route_tables" value="rtb-0123456789abcdef0"/>
          </instance_attributes>
          <operations>
            <op name="monitor" interval="10s" timeout="30s" id="overlay-192-168-10-10-monitor-interval-10s"/>
            <op name="start" timeout="120s" interval="0s" id="overlay-192-168-10-10-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="overlay-192-168-10-10-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
      <primitive id="worker" class="ocf" type="service" provider="muster">
        <instance_attributes id="worker-instance_attributes">
          <nvpair id="worker-instance_attributes-unit" name="unit" value="worker"/>
        </instance_attributes>
        <operations>
          <op name="monitor" interval="2s" timeout="100s" id="worker-monitor-interval-2s"/>
          <op name="reload-agent" interval="0s" timeout="20s" id="worker-reload-agent-interval-0s"/>
          <op name="start" timeout="100s" interval="0s" id="worker-start-interval-0s"/>
          <op name="stop" timeout="990s" interval="0s" id="worker-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="slow" class="ocf" type="Dummy" provider="heartbeat">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="slow-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="slow-migrate_to-interval-0s"/>
          <op name="monitor" interval="10min" timeout="20s" id="slow-monitor-interval-10min"/>
          <op name="reload" interval="0s" timeout="20s" id="slow-reload-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="slow-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="slow-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="blocking" class="ocf" type="Dummy" provider="heartbeat">
        <operations>
          <op name="migrate_from" interval="0s" timeout="20s" id="blocking-migrate_from-interval-0s"/>
          <op name="migrate_to" interval="0s" timeout="20s" id="blocking-migrate_to-interval-0s"/>
          <op name="monitor" interval="10s" timeout="20s" on-fail="block" id="blocking-monitor-interval-10s"/>
          <op name="reload" interval="0s" timeout="20s" id="blocking-reload-interval-0s"/>
          <op name="start" interval="0s" timeout="20s" id="blocking-start-interval-0s"/>
          <op name="stop" interval="0s" timeout="20s" id="blocking-stop-interval-0s"/>
        </operations>
      </primitive>
      <group id="name">
        <primitive id="dns-www.example.com" class="ocf" type="aws-vpc-route53" provider="heartbeat">
          <instance_attributes id="dns-www.example.com-instance_attributes">
            <nvpair id="dns-www.example.com-instance_attributes-awscli" name="awscli" value="/usr/libexec/muster/muster-aws-text"/>
            <nvpair id="dns-www.example.com-instance_attributes-fullname" name="fullname" value="www.example.com."/>
            <nvpair id="dns-www.example.com-instance_attributes-hostedzoneid" name="hostedzoneid" value="Z123"/>
            <nvpair id="dns-www.example.com-instance_attributes-ttl" name="ttl" value="10"/>
          </instance_attributes>
          <meta_attributes id="dns-www.example.com-meta_attributes">
            <nvpair id="dns-www.example.com-meta_attributes-critical" name="critical" value="false"/>
          </meta_attributes>
          <operations>
            <op name="monitor" interval="60s" timeout="120s" on-fail="ignore" id="dns-www.example.com-monitor-interval-60s"/>
            <op name="monitor" interval="0s" timeout="30s" on-fail="ignore" id="dns-www.example.com-monitor-interval-0s"/>
            <op name="start" timeout="120s" interval="0s" id="dns-www.example.com-start-interval-0s"/>
            <op name="stop" timeout="60s" interval="0s" id="dns-www.example.com-stop-interval-0s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_location id="dns-www.example.com-start-failed" rsc="dns-www.example.com">
        <rule id="dns-www.example.com-start-failed-rule" score="-INFINITY">
          <expression id="dns-www.example.com-start-failed-rule-expr" operation="defined" attribute="fail-count-dns-www.example.com#start_0"/>
        </rule>
      </rsc_location>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
        <nvpair id="rsc_defaults-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc_defaults-meta_attributes-muster-edition" name="muster-edition" value="6"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
