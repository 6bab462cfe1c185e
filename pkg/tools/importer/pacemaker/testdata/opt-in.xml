<!-- Nodes are opened by a pattern and by attributes, and have room for only some machines. -->
<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options-clus">
        <nvpair id="options-symmetric-cluster" name="symmetric-cluster" value="false"/>
        <nvpair id="options-placement-strategy" name="placement-strategy" value="utilization"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash">
        <instance_attributes id="ash-inst">
          <nvpair id="ash-room" name="room" value="north"/>
          <nvpair id="ash-rank" name="rank" value="30"/>
        </instance_attributes>
        <utilization id="ash-util">
          <nvpair id="ash-memory" name="memory" value="8"/>
        </utilization>
      </node>
      <node id="2" uname="birch">
        <instance_attributes id="birch-inst">
          <nvpair id="birch-room" name="room" value="north"/>
          <nvpair id="birch-rank" name="rank" value="20"/>
        </instance_attributes>
        <utilization id="birch-util">
          <nvpair id="birch-memory" name="memory" value="12"/>
        </utilization>
      </node>
      <node id="3" uname="cedar">
        <instance_attributes id="cedar-inst">
          <nvpair id="cedar-room" name="room" value="south"/>
          <nvpair id="cedar-rank" name="rank" value="10"/>
        </instance_attributes>
        <utilization id="cedar-util">
          <nvpair id="cedar-memory" name="memory" value="4"/>
        </utilization>
      </node>
    </nodes>
    <resources>
      <primitive id="vm_big" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="vm_big-inst">
          <nvpair id="vm_big-config" name="config" value="/vm/big.xml"/>
        </instance_attributes>
        <meta_attributes id="vm_big-meta">
          <nvpair id="vm_big-priority" name="priority" value="10"/>
        </meta_attributes>
        <utilization id="vm_big-util">
          <nvpair id="vm_big-memory" name="memory" value="8"/>
        </utilization>
      </primitive>
      <primitive id="vm_small" class="ocf" provider="heartbeat" type="VirtualDomain">
        <instance_attributes id="vm_small-inst">
          <nvpair id="vm_small-config" name="config" value="/vm/small.xml"/>
        </instance_attributes>
        <utilization id="vm_small-util">
          <nvpair id="vm_small-memory" name="memory" value="4"/>
        </utilization>
      </primitive>
      <group id="dns">
        <primitive id="named" class="systemd" type="named"/>
        <primitive id="dns_ip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="dns_ip-inst">
            <nvpair id="dns_ip-ip" name="ip" value="10.1.1.53"/>
          </instance_attributes>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_location id="machines" rsc-pattern="^vm_">
        <rule id="by-rank" score-attribute="rank"><expression id="ranked" attribute="rank" operation="defined"/></rule>
      </rsc_location>
      <rsc_location id="dns-north" rsc="dns">
        <rule id="north" score="5"><expression id="in-north" attribute="room" operation="eq" value="north"/></rule>
      </rsc_location>
      <rsc_location id="dns-home" rsc="dns" node="birch" score="5"/>
    </constraints>
  </configuration>
  <status/>
</cib>
