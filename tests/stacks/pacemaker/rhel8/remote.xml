<pacemaker-result api-version="2.32" request="crm_mon --output-as=xml --fence-history=3">
  <summary>
    <stack type="corosync" pacemakerd-state="running"/>
    <current_dc present="true" version="2.1.7-pacemaker" name="ip-10-0-0-12" id="2" with_quorum="true" mixed_version="false"/>
    <last_update time="Tue Dec 29 08:14:18 2026" origin="ip-10-0-0-11"/>
    <last_change time="Tue Dec 29 08:13:32 2026" user="root" client="root" origin="ip-10-0-0-12"/>
    <nodes_configured number="3"/>
    <resources_configured number="4" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="10000"/>
  </summary>
  <nodes>
    <node name="ip-10-0-0-11" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.19.0" shutdown="false" expected_up="true" is_dc="false" resources_running="2" type="member"/>
    <node name="ip-10-0-0-12" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.19.0" shutdown="false" expected_up="true" is_dc="true" resources_running="2" type="member"/>
    <node name="ip-10-0-0-13" id="ip-10-0-0-13" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" shutdown="false" expected_up="false" is_dc="false" resources_running="0" type="remote"/>
  </nodes>
  <resources>
    <resource id="fence-demo" resource_agent="stonith:fence_muster" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="ip-10-0-0-11" id="1" cached="true"/>
    </resource>
    <group id="networking-group" number_resources="2" maintenance="false" managed="true" disabled="false">
      <resource id="vip-10-0-0-100" resource_agent="ocf::muster:awsaddress" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="ip-10-0-0-12" id="2" cached="true"/>
      </resource>
      <resource id="who" resource_agent="ocf::muster:service" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="ip-10-0-0-12" id="2" cached="true"/>
      </resource>
    </group>
    <resource id="ip-10-0-0-13" resource_agent="ocf::pacemaker:remote" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="ip-10-0-0-11" id="1" cached="true"/>
    </resource>
  </resources>
  <node_attributes>
    <node name="ip-10-0-0-11">
      <attribute name="zone" value="eu-west-1a"/>
    </node>
    <node name="ip-10-0-0-12">
      <attribute name="zone" value="eu-west-1a"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="ip-10-0-0-12">
      <resource_history id="vip-10-0-0-100" orphan="false" migration-threshold="3">
        <operation_history call="14" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 08:12:14 2026" exec-time="968ms" queue-time="0ms"/>
        <operation_history call="15" task="monitor" rc="0" rc_text="ok" interval="10000ms" last-rc-change="Tue Dec 29 08:12:15 2026" exec-time="275ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="who" orphan="false" migration-threshold="3">
        <operation_history call="16" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 08:12:15 2026" exec-time="956ms" queue-time="0ms"/>
        <operation_history call="17" task="monitor" rc="0" rc_text="ok" interval="2000ms" last-rc-change="Tue Dec 29 08:12:16 2026" exec-time="108ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="ip-10-0-0-11">
      <resource_history id="fence-demo" orphan="false" migration-threshold="3">
        <operation_history call="18" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 08:12:47 2026" exec-time="704ms" queue-time="0ms"/>
        <operation_history call="19" task="monitor" rc="0" rc_text="ok" interval="300000ms" last-rc-change="Tue Dec 29 08:12:47 2026" exec-time="1074ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="ip-10-0-0-13" orphan="false" migration-threshold="3">
        <operation_history call="2" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 08:13:32 2026" exec-time="0ms" queue-time="0ms"/>
        <operation_history call="3" task="monitor" rc="0" rc_text="ok" interval="10000ms" last-rc-change="Tue Dec 29 08:13:34 2026" exec-time="0ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <status code="0" message="OK"/>
</pacemaker-result>
