<views>
 <!-- crm_mon 2.1.5 on the lab: the DC cannot release MariaDB's volume. Its client committed nothing for 74.6 s. -->
 <pacemaker-result at="1798674861.81">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:21 2026" />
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
 <pacemaker-result at="1798674863.44">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:23 2026" />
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
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:22 2026" exec-time="309ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="30" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:10 2026" exec-time="279ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="36" task="start" rc="0" last-rc-change="Wed Dec 30 23:54:13 2026" exec-time="2186ms" />
    </resource_history>
   </node>
  </node_history>
  <bans>
   <ban id="cli-ban-db-on-ip-10-0-0-13-rule" resource="db" node="ip-10-0-0-13" weight="-1000000" promoted-only="false" master_only="false" />
  </bans>
 </pacemaker-result>
 <pacemaker-result at="1798674870.77">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:54:30 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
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
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Stopping" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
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
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:22 2026" exec-time="309ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="-1" task="stop" rc="193" last-rc-change="Wed Dec 30 23:54:28 2026" exec-time="0ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:23 2026" exec-time="2172ms" />
    </resource_history>
   </node>
  </node_history>
  <bans>
   <ban id="cli-ban-db-on-ip-10-0-0-13-rule" resource="db" node="ip-10-0-0-13" weight="-1000000" promoted-only="false" master_only="false" />
  </bans>
 </pacemaker-result>
 <pacemaker-result at="1798674924.10">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:55:24 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="true" shutdown="false" is_dc="true" resources_running="1" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="true" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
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
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:22 2026" exec-time="309ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="49" task="stop" rc="1" last-rc-change="Wed Dec 30 23:54:28 2026" exec-time="55395ms" />
     <operation_history call="49" task="stop" rc="1" last-rc-change="Wed Dec 30 23:54:28 2026" exec-time="55395ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:23 2026" exec-time="2172ms" />
    </resource_history>
   </node>
  </node_history>
  <failures>
   <failure op_key="data-disk_stop_0" node="ip-10-0-0-13" exitstatus="error" exitreason="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol9a99d57fcfff52ab3 is still in use after its unmount: a container or another m" exitcode="1" call="49" status="complete" last-rc-change="2026-12-30 23:54:28Z" queued="0" exec="55395" interval="0" task="stop" />
  </failures>
  <bans>
   <ban id="cli-ban-db-on-ip-10-0-0-13-rule" resource="db" node="ip-10-0-0-13" weight="-1000000" promoted-only="false" master_only="false" />
  </bans>
 </pacemaker-result>
 <pacemaker-result at="1798674926.30">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:55:26 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="true" shutdown="false" is_dc="true" resources_running="1" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="true" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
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
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:22 2026" exec-time="309ms" />
    </resource_history>
    <resource_history id="data-disk" fail-count="1000000" last-failure="Wed Dec 30 23:55:24 2026">
     <operation_history call="49" task="stop" rc="1" last-rc-change="Wed Dec 30 23:54:28 2026" exec-time="55395ms" />
     <operation_history call="49" task="stop" rc="1" last-rc-change="Wed Dec 30 23:54:28 2026" exec-time="55395ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:23 2026" exec-time="2172ms" />
    </resource_history>
   </node>
  </node_history>
  <failures>
   <failure op_key="data-disk_stop_0" node="ip-10-0-0-13" exitstatus="error" exitreason="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol9a99d57fcfff52ab3 is still in use after its unmount: a container or another m" exitcode="1" call="49" status="complete" last-rc-change="2026-12-30 23:54:28Z" queued="0" exec="55395" interval="0" task="stop" />
  </failures>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="pending" extended-status="0" />
  </fence_history>
  <bans>
   <ban id="cli-ban-db-on-ip-10-0-0-13-rule" resource="db" node="ip-10-0-0-13" weight="-1000000" promoted-only="false" master_only="false" />
  </bans>
 </pacemaker-result>
 <pacemaker-result at="1798674932.16">
  <summary>
   <current_dc present="true" name="ip-10-0-0-13" id="2" with_quorum="true" />
   <last_update time="Wed Dec 30 23:55:31 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
   <node name="ip-10-0-0-13" id="2" online="true" standby="false" maintenance="false" pending="false" unclean="true" shutdown="false" is_dc="true" resources_running="1" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Started" active="true" blocked="false" managed="true" failed="true" nodes_running_on="1">
     <node name="ip-10-0-0-13" id="2" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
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
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:22 2026" exec-time="309ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="49" task="stop" rc="1" last-rc-change="Wed Dec 30 23:54:28 2026" exec-time="55395ms" />
     <operation_history call="49" task="stop" rc="1" last-rc-change="Wed Dec 30 23:54:28 2026" exec-time="55395ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:23 2026" exec-time="2172ms" />
    </resource_history>
   </node>
  </node_history>
  <failures>
   <failure op_key="data-disk_stop_0" node="ip-10-0-0-13" exitstatus="error" exitreason="/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_vol9a99d57fcfff52ab3 is still in use after its unmount: a container or another m" exitcode="1" call="49" status="complete" last-rc-change="2026-12-30 23:54:28Z" queued="0" exec="55395" interval="0" task="stop" />
  </failures>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
  <bans>
   <ban id="cli-ban-db-on-ip-10-0-0-13-rule" resource="db" node="ip-10-0-0-13" weight="-1000000" promoted-only="false" master_only="false" />
  </bans>
 </pacemaker-result>
 <pacemaker-result at="1798674933.57">
  <summary>
   <current_dc present="true" name="ip-10-0-0-12" id="1" with_quorum="true" />
   <last_update time="Wed Dec 30 23:55:33 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="1" type="member" />
   <node name="ip-10-0-0-13" id="2" online="false" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
  </nodes>
  <resources>
   <resource id="fence-data" resource_agent="stonith:fence_muster" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
    <node name="ip-10-0-0-11" id="3" />
   </resource>
   <group id="front" number_resources="1" managed="true" disabled="false">
    <resource id="vip-10-0-0-100" resource_agent="ocf:muster:awsaddress" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <group id="data-store" number_resources="4" managed="true" disabled="false">
    <resource id="data-disk" resource_agent="ocf:muster:data" role="Starting" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1">
     <node name="ip-10-0-0-12" id="1" />
    </resource>
    <resource id="data-mount" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql-copy" resource_agent="ocf:muster:data" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
    <resource id="data-var-lib-mysql" resource_agent="ocf:heartbeat:Filesystem" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
   </group>
   <resource id="db" resource_agent="ocf:muster:service" role="Stopped" active="false" blocked="false" managed="true" failed="false" nodes_running_on="0" />
  </resources>
  <node_history>
   <node name="ip-10-0-0-12">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:06 2026" exec-time="841ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="43" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:07 2026" exec-time="1158ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="-1" task="start" rc="193" last-rc-change="Wed Dec 30 23:55:33 2026" exec-time="0ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
  </node_history>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
  <bans>
   <ban id="cli-ban-db-on-ip-10-0-0-13-rule" resource="db" node="ip-10-0-0-13" weight="-1000000" promoted-only="false" master_only="false" />
  </bans>
 </pacemaker-result>
 <pacemaker-result at="1798674937.20">
  <summary>
   <current_dc present="true" name="ip-10-0-0-12" id="1" with_quorum="true" />
   <last_update time="Wed Dec 30 23:55:37 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="5" type="member" />
   <node name="ip-10-0-0-13" id="2" online="false" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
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
   <resource id="db" resource_agent="ocf:muster:service" role="Started" active="true" blocked="false" managed="true" failed="false" nodes_running_on="1" pending="Monitoring">
    <node name="ip-10-0-0-12" id="1" />
   </resource>
  </resources>
  <node_history>
   <node name="ip-10-0-0-12">
    <resource_history id="vip-10-0-0-100">
     <operation_history call="41" task="stop" rc="0" last-rc-change="Wed Dec 30 23:54:06 2026" exec-time="841ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="56" task="start" rc="0" last-rc-change="Wed Dec 30 23:55:35 2026" exec-time="1593ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="50" task="start" rc="0" last-rc-change="Wed Dec 30 23:55:33 2026" exec-time="229ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
  </node_history>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
  <bans>
   <ban id="cli-ban-db-on-ip-10-0-0-13-rule" resource="db" node="ip-10-0-0-13" weight="-1000000" promoted-only="false" master_only="false" />
  </bans>
 </pacemaker-result>
 <pacemaker-result at="1798674940.46">
  <summary>
   <current_dc present="true" name="ip-10-0-0-12" id="1" with_quorum="true" />
   <last_update time="Wed Dec 30 23:55:40 2026" />
   <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="600000" priority-fencing-delay-ms="0" />
  </summary>
  <nodes>
   <node name="ip-10-0-0-11" id="3" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="1" type="member" />
   <node name="ip-10-0-0-12" id="1" online="true" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="true" resources_running="6" type="member" />
   <node name="ip-10-0-0-13" id="2" online="false" standby="false" maintenance="false" pending="false" unclean="false" shutdown="false" is_dc="false" resources_running="0" type="member" />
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
     <operation_history call="58" task="start" rc="0" last-rc-change="Wed Dec 30 23:55:37 2026" exec-time="683ms" />
    </resource_history>
    <resource_history id="db">
     <operation_history call="56" task="start" rc="0" last-rc-change="Wed Dec 30 23:55:35 2026" exec-time="1593ms" />
    </resource_history>
    <resource_history id="data-disk">
     <operation_history call="50" task="start" rc="0" last-rc-change="Wed Dec 30 23:55:33 2026" exec-time="229ms" />
    </resource_history>
   </node>
   <node name="ip-10-0-0-11">
      </node>
  </node_history>
  <fence_history>
   <fence_event action="reboot" target="ip-10-0-0-13" client="pacemaker-fenced.456" origin="ip-10-0-0-12" status="success" delegate="ip-10-0-0-11" completed="2026-12-30 23:55:31Z" />
  </fence_history>
 </pacemaker-result>
</views>
