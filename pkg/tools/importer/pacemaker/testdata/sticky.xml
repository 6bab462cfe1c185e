<!-- The members' stickiness adds up: it holds shop on its node, but not mail. Storage starts out of the usual order. -->
<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="birch"/>
    </nodes>
    <resources>
      <group id="shop">
        <primitive id="shop_vg" class="ocf" provider="heartbeat" type="LVM-activate">
          <instance_attributes id="shop_vg-inst">
            <nvpair id="shop_vg-vgname" name="vgname" value="shop"/>
            <nvpair id="shop_vg-vg_access_mode" name="vg_access_mode" value="system_id"/>
          </instance_attributes>
        </primitive>
        <primitive id="shop_fs" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="shop_fs-inst">
            <nvpair id="shop_fs-device" name="device" value="/dev/shop/data"/>
            <nvpair id="shop_fs-directory" name="directory" value="/shop"/>
            <nvpair id="shop_fs-fstype" name="fstype" value="xfs"/>
          </instance_attributes>
        </primitive>
        <primitive id="log_vg" class="ocf" provider="heartbeat" type="LVM-activate">
          <instance_attributes id="log_vg-inst">
            <nvpair id="log_vg-vgname" name="vgname" value="log"/>
            <nvpair id="log_vg-vg_access_mode" name="vg_access_mode" value="system_id"/>
          </instance_attributes>
        </primitive>
        <primitive id="shop_app" class="systemd" type="shop"/>
        <primitive id="shop_ip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="shop_ip-inst">
            <nvpair id="shop_ip-ip" name="ip" value="10.1.1.10"/>
          </instance_attributes>
        </primitive>
      </group>
      <group id="mail">
        <primitive id="mail_ip" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="mail_ip-inst">
            <nvpair id="mail_ip-ip" name="ip" value="10.1.1.11"/>
          </instance_attributes>
        </primitive>
        <primitive id="mail_app" class="lsb" type="postfix"/>
      </group>
    </resources>
    <constraints>
      <rsc_location id="shop-home" rsc="shop" node="birch" score="100"/>
      <rsc_location id="mail-home" rsc="mail" node="ash" score="100"/>
      <rsc_location id="cli-prefer-mail" rsc="mail" node="birch" score="INFINITY"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults-meta">
        <nvpair id="defaults-resource-stickiness" name="resource-stickiness" value="30"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
