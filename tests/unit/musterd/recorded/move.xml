<views>
 <!-- crm_mon 2.1.5 on the lab: MariaDB moves. Its client committed nothing for 9.4 s. -->
 <pacemaker-result at="1798674846.62">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:06 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="6" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="0" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-12" id="1" />
   </resource>
  </resources>
  <node_history>
   <node name="ip-10-0-0-12">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="38" task="start" rc="0" last-rc-change="Wed Dec 30 23:53:53 2026" exec-time="588ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="22" task="start" rc="0" last-rc-change="Wed Dec 30 23:53:43 2026" exec-time="3802ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="36" task="start" rc="0" last-rc-change="Wed Dec 30 23:53:51 2026" exec-time="1961ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
  </node_history>
 </pacemaker-result>
 <pacemaker-result at="1798674848.85">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:08 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="4" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="0" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
  </resources>
  <node_history>
   <node name="ip-10-0-0-12">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:06 2026" exec-time="841ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="22" task="start" rc="0" last-rc-change="Wed Dec 30 23:53:43 2026" exec-time="3802ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:07 2026" exec-time="1158ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
  </node_history>
 </pacemaker-result>
 <pacemaker-result at="1798674852.07">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:12 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="3" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1" pending="Monitoring">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Starting" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
  </resources>
  <node_history>
   <node name="ip-10-0-0-12">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:06 2026" exec-time="841ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="49" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:10 2026" exec-time="216ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:07 2026" exec-time="1158ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
   <node name="ip-10-0-0-13">
    <resource_history id="data-disk">
     <operation_history call="30" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:10 2026" exec-time="279ms" />
    </resource_history>
   </node>
  </node_history>
 </pacemaker-result>
 <pacemaker-result at="1798674855.92">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:15 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="5" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-13" id="2" />
   </resource>
  </resources>
  <node_history>
   <node name="ip-10-0-0-12">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:06 2026" exec-time="841ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="49" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:10 2026" exec-time="216ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:07 2026" exec-time="1158ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
   <node name="ip-10-0-0-13">
    <resource_history id="data-disk">
     <operation_history call="30" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:10 2026" exec-time="279ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="36" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:13 2026" exec-time="2186ms" />
    </resource_history>
   </node>
  </node_history>
 </pacemaker-result>
 <pacemaker-result at="1798674858.94">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:18 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="6" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-13" id="2" />
   </resource>
  </resources>
  <node_history>
   <node name="ip-10-0-0-12">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:06 2026" exec-time="841ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="49" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:10 2026" exec-time="216ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:07 2026" exec-time="1158ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
   <node name="ip-10-0-0-13">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="38" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:15 2026" exec-time="748ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="30" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:10 2026" exec-time="279ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="36" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:13 2026" exec-time="2186ms" />
    </resource_history>
   </node>
  </node_history>
 </pacemaker-result>
</views>
