<pacemaker-result api-version="2.32" request="crm_mon --output-as=xml --fence-history=3">
  <summary>
    <stack type="corosync" pacemakerd-state="running"/>
    <current_dc present="true" version="2.1.7-pacemaker" name="ip-10-0-0-11" id="1" with_quorum="true" mixed_version="false"/>
    <last_update time="Tue Dec 29 08:04:46 2026" origin="ip-10-0-0-11"/>
    <last_change time="Tue Dec 29 08:03:28 2026" user="root" client="root" origin="ip-10-0-0-11"/>
    <nodes_configured number="3"/>
    <resources_configured number="6" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="ip-10-0-0-11" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.19.0" shutdown="false" expected_up="true" is_dc="true" resources_running="4" type="member"/>
    <node name="ip-10-0-0-13" id="3" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.19.0" shutdown="false" expected_up="true" is_dc="false" resources_running="1" type="member"/>
    <node name="ip-10-0-0-14" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.19.0" shutdown="false" expected_up="true" is_dc="false" resources_running="1" type="member"/>
  </nodes>
  <resources>
    <resource id="fence-web" resource_agent="stonith:fence_muster" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="ip-10-0-0-11" id="1" cached="true"/>
    </resource>
    <group id="networking-group" number_resources="2" maintenance="false" managed="true" disabled="false">
      <resource id="vip-10-0-0-100" resource_agent="ocf::muster:awsaddress" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="ip-10-0-0-11" id="1" cached="true"/>
      </resource>
      <resource id="site" resource_agent="ocf::muster:service" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="ip-10-0-0-11" id="1" cached="true"/>
      </resource>
    </group>
    <clone id="db-clone" multi_state="true" unique="false" maintenance="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="db" resource_agent="ocf::pacemaker:Stateful" role="Master" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="ip-10-0-0-11" id="1" cached="true"/>
      </resource>
      <resource id="db" resource_agent="ocf::pacemaker:Stateful" role="Slave" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="ip-10-0-0-13" id="3" cached="true"/>
      </resource>
      <resource id="db" resource_agent="ocf::pacemaker:Stateful" role="Slave" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="ip-10-0-0-14" id="2" cached="true"/>
      </resource>
    </clone>
  </resources>
  <node_attributes>
    <node name="ip-10-0-0-11">
      <attribute name="master-db" value="10"/>
      <attribute name="muster-spec-held" value="b3a52515f2f9209b145ca0a47d3b568b8572f043f77b39222b35c9b66c0478bd"/>
      <attribute name="zone" value="eu-west-1a"/>
    </node>
    <node name="ip-10-0-0-13">
      <attribute name="master-db" value="5"/>
      <attribute name="muster-spec-held" value="b3a52515f2f9209b145ca0a47d3b568b8572f043f77b39222b35c9b66c0478bd"/>
      <attribute name="zone" value="eu-west-1a"/>
    </node>
    <node name="ip-10-0-0-14">
      <attribute name="master-db" value="5"/>
      <attribute name="muster-spec-held" value="b3a52515f2f9209b145ca0a47d3b568b8572f043f77b39222b35c9b66c0478bd"/>
      <attribute name="zone" value="eu-west-1a"/>
    </node>
  </node_attributes>
  <node_history>
    <node name="ip-10-0-0-11">
      <resource_history id="vip-10-0-0-100" orphan="false" migration-threshold="3">
        <operation_history call="26" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 07:53:11 2026" exec-time="1509ms" queue-time="0ms"/>
        <operation_history call="27" task="monitor" rc="0" rc_text="ok" interval="10000ms" last-rc-change="Tue Dec 29 07:53:12 2026" exec-time="199ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="fence-web" orphan="false" migration-threshold="3">
        <operation_history call="52" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 07:58:55 2026" exec-time="470ms" queue-time="0ms"/>
        <operation_history call="53" task="monitor" rc="0" rc_text="ok" interval="300000ms" last-rc-change="Tue Dec 29 07:58:55 2026" exec-time="679ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="db" orphan="false" migration-threshold="3">
        <operation_history call="59" task="promote" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 08:03:30 2026" exec-time="461ms" queue-time="0ms"/>
        <operation_history call="60" task="monitor" rc="8" rc_text="promoted" interval="10000ms" last-rc-change="Tue Dec 29 08:03:31 2026" exec-time="162ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="site" orphan="false" migration-threshold="3">
        <operation_history call="28" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 07:53:12 2026" exec-time="891ms" queue-time="0ms"/>
        <operation_history call="29" task="monitor" rc="0" rc_text="ok" interval="2000ms" last-rc-change="Tue Dec 29 07:53:13 2026" exec-time="50ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="ip-10-0-0-13">
      <resource_history id="db" orphan="false" migration-threshold="3">
        <operation_history call="18" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 08:03:13 2026" exec-time="393ms" queue-time="0ms"/>
        <operation_history call="19" task="monitor" rc="0" rc_text="ok" interval="11000ms" last-rc-change="Tue Dec 29 08:03:30 2026" exec-time="254ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="ip-10-0-0-14">
      <resource_history id="db" orphan="false" migration-threshold="3">
        <operation_history call="18" task="start" rc="0" rc_text="ok" last-rc-change="Tue Dec 29 08:03:23 2026" exec-time="170ms" queue-time="0ms"/>
        <operation_history call="19" task="monitor" rc="0" rc_text="ok" interval="11000ms" last-rc-change="Tue Dec 29 08:03:30 2026" exec-time="210ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <fence_history>
    <fence_event action="reboot" target="ip-10-0-0-12" client="pacemaker-controld.360" origin="ip-10-0-0-11" status="success" delegate="ip-10-0-0-11" completed="2026-12-29 07:57:21.916535Z"/>
    <fence_event action="reboot" target="ip-10-0-0-12" client="pacemaker-controld.360" origin="ip-10-0-0-11" status="success" delegate="ip-10-0-0-11" completed="2026-12-29 07:53:10.900546Z"/>
  </fence_history>
  <status code="0" message="OK"/>
</pacemaker-result>
