<views>
 <!-- crm_mon 2.1.5 on the lab: pcs cluster stop on MariaDB's node in maintenance mode, and its start. -->
 <pacemaker-result at="1798675033.21">
  <summary>
   <current_dc present="true" name="ip-10-0-0-11" id="3" with_quorum="true" />
   <last_update time="Wed Dec 30 23:57:13 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="true" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="6" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="false" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
   </group>
   <group id="data-store" number_resources="4" managed="false" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-13" id="2" />
   </resource>
  </resources>
  <node_history>
   <node name="ip-10-0-0-11">
      </node>
   <node name="ip-10-0-0-13">
    <resource_history id="db">
     <operation_history call="36" task="start" rc="0" last-rc-change="Wed Dec 30 23:56:07 2026" exec-time="48421ms" />
    </resource_history>
    <resource_history id="vip-10-0-0-100">
     <operation_history call="38" task="start" rc="0" last-rc-change="Wed Dec 30 23:56:57 2026" exec-time="899ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="30" task="start" rc="0" last-rc-change="Wed Dec 30 23:56:05 2026" exec-time="215ms" />
    </resource_history>
   </node>
  </node_history>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-12" client="pacemaker-controld.371" origin="ip-10-0-0-11" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:56:05Z" />
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
 </pacemaker-result>
 <pacemaker-result at="1798675036.64">
  <summary>
   <current_dc present="true" name="ip-10-0-0-11" id="3" with_quorum="true" />
   <last_update time="Wed Dec 30 23:57:16 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="true" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="false" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="6" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <resource id="db" resource_agent="ocf:muster:service" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-13" id="2" />
   </resource>
  </resources>
  <node_history>
   <node name="ip-10-0-0-11">
      </node>
  </node_history>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-12" client="pacemaker-controld.371" origin="ip-10-0-0-11" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:56:05Z" />
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
 </pacemaker-result>
 <pacemaker-result at="1798675048.54">
  <summary>
   <current_dc present="true" name="ip-10-0-0-11" id="3" with_quorum="true" />
   <last_update time="Wed Dec 30 23:57:28 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="true" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="false" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="false" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="false" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Stopped" active="false" blocked="false" managed="false" failed="false" nodes_running_on="0" />
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="false" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Stopped" active="false" blocked="false" managed="false" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="false" failed="false" nodes_running_on="0" />
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Stopped" active="false" blocked="false" managed="false" failed="false" nodes_running_on="0" />
  </resources>
  <node_history>
   <node name="ip-10-0-0-11">
      </node>
   <node name="ip-10-0-0-13">
      </node>
  </node_history>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-12" client="pacemaker-controld.371" origin="ip-10-0-0-11" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:56:05Z" />
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
 </pacemaker-result>
 <pacemaker-result at="1798675052.03">
  <summary>
   <current_dc present="true" name="ip-10-0-0-11" id="3" with_quorum="true" />
   <last_update time="Wed Dec 30 23:57:31 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="true" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="6" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="false" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
   </group>
   <group id="data-store" number_resources="4" managed="false" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Started" active="true" blocked="false" managed="false" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-13" id="2" />
   </resource>
  </resources>
  <node_history>
   <node name="ip-10-0-0-11">
      </node>
   <node name="ip-10-0-0-13">
      </node>
  </node_history>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-12" client="pacemaker-controld.371" origin="ip-10-0-0-11" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:56:05Z" />
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
 </pacemaker-result>
</views>
