<!-- Resource sets, a template and a tag; groups that share a node, avoid each other, and wait for each other. -->
<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="birch"/>
      <node id="3" uname="cedar"/>
    </nodes>
    <resources>
      <template id="job" class="ocf" provider="heartbeat" type="Dummy"/>
      <primitive id="db_fs" class="ocf" provider="heartbeat" type="Filesystem">
        <instance_attributes id="db_fs-inst">
          <nvpair id="db_fs-device" name="device" value="/dev/sdb1"/>
          <nvpair id="db_fs-directory" name="directory" value="/db"/>
          <nvpair id="db_fs-fstype" name="fstype" value="xfs"/>
        </instance_attributes>
      </primitive>
      <primitive id="db" template="job"/>
      <primitive id="db_ip" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="db_ip-inst">
          <nvpair id="db_ip-ip" name="ip" value="10.1.1.10"/>
        </instance_attributes>
      </primitive>
      <primitive id="web" class="ocf" provider="heartbeat" type="apache"/>
      <primitive id="report" template="job"/>
      <primitive id="test" class="systemd" type="test"/>
    </resources>
    <constraints>
      <rsc_colocation id="db-together" score="INFINITY">
        <resource_set id="db-users" sequential="false"><resource_ref id="db"/><resource_ref id="db_ip"/></resource_set>
        <resource_set id="db-base"><resource_ref id="db_fs"/></resource_set>
      </rsc_colocation>
      <rsc_order id="in-turn">
        <resource_set id="db-steps"><resource_ref id="db_fs"/><resource_ref id="db"/><resource_ref id="db_ip"/></resource_set>
        <resource_set id="clients" sequential="false"><resource_ref id="front"/></resource_set>
      </rsc_order>
      <rsc_order id="report-last" first="web" then="report" kind="Optional"/>
      <rsc_colocation id="test-away" rsc="test" with-rsc="db" score="-INFINITY"/>
      <rsc_location id="db-home" rsc="db_fs" node="cedar" score="200"/>
      <rsc_location id="db-next" rsc="db_ip" node="ash" score="100"/>
      <rsc_location id="test-home" rsc="test" node="birch" score="50"/>
      <rsc_location id="test-not-there" rsc="test" node="cedar" score="-1"/>
    </constraints>
    <tags>
      <tag id="front"><obj_ref id="web"/><obj_ref id="report"/></tag>
    </tags>
  </configuration>
  <status/>
</cib>
