<!-- DRBD under a file server, and PostgreSQL with a standby. -->
<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="birch"/>
    </nodes>
    <resources>
      <clone id="disk_all">
        <meta_attributes id="disk_all-meta">
          <nvpair id="disk_all-promotable" name="promotable" value="true"/>
          <nvpair id="disk_all-notify" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="disk" class="ocf" provider="linbit" type="drbd">
          <instance_attributes id="disk-inst">
            <nvpair id="disk-drbd_resource" name="drbd_resource" value="files"/>
          </instance_attributes>
        </primitive>
      </clone>
      <group id="files">
        <primitive id="files_fs" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="files_fs-inst">
            <nvpair id="files_fs-device" name="device" value="/dev/drbd0"/>
            <nvpair id="files_fs-directory" name="directory" value="/files"/>
            <nvpair id="files_fs-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
        </primitive>
        <primitive id="smb" class="systemd" type="smbd"/>
        <primitive id="files_ip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="files_ip-inst">
            <nvpair id="files_ip-ip" name="ip" value="10.1.1.10"/>
          </instance_attributes>
        </primitive>
      </group>
      <master id="pg_all">
        <meta_attributes id="pg_all-meta">
          <nvpair id="pg_all-notify" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="pg" class="ocf" provider="heartbeat" type="pgsql">
          <instance_attributes id="pg-inst">
            <nvpair id="pg-rep_mode" name="rep_mode" value="sync"/>
            <nvpair id="pg-node_list" name="node_list" value="ash birch"/>
          </instance_attributes>
        </primitive>
      </master>
      <primitive id="pooler" class="systemd" type="pgbouncer"/>
    </resources>
    <constraints>
      <rsc_colocation id="files-on-disk" rsc="files" with-rsc="disk_all" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="files-after-disk" first="disk_all" first-action="promote" then="files" then-action="start"/>
      <rsc_location id="disk-home" rsc="disk_all" role="Promoted" node="birch" score="100"/>
      <rsc_colocation id="pooler-with-pg" rsc="pooler" with-rsc="pg_all" with-rsc-role="Master" score="INFINITY"/>
      <rsc_order id="pooler-after-pg" first="pg_all" first-action="promote" then="pooler" then-action="start"/>
      <rsc_location id="pg-home" rsc="pg_all" role="Master" node="ash" score="100"/>
    </constraints>
  </configuration>
  <status/>
</cib>
