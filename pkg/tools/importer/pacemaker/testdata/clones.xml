<!-- An address follows a clone and a ping. The clones start in turn, and one of them avoids a node. -->
<cib validate-with="pacemaker-3.7" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="birch"/>
      <node id="3" uname="cedar"/>
    </nodes>
    <resources>
      <clone id="share_all">
        <meta_attributes id="share_all-meta">
          <nvpair id="share_all-interleave" name="interleave" value="true"/>
        </meta_attributes>
        <primitive id="share" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="share-inst">
            <nvpair id="share-device" name="device" value="nas:/www"/>
            <nvpair id="share-directory" name="directory" value="/www"/>
            <nvpair id="share-fstype" name="fstype" value="nfs"/>
          </instance_attributes>
        </primitive>
      </clone>
      <clone id="proxy_all">
        <meta_attributes id="proxy_all-meta">
          <nvpair id="proxy_all-interleave" name="interleave" value="true"/>
        </meta_attributes>
        <primitive id="proxy" class="systemd" type="haproxy"/>
      </clone>
      <clone id="router_all">
        <primitive id="router" class="ocf" provider="pacemaker" type="ping">
          <instance_attributes id="router-inst">
            <nvpair id="router-host_list" name="host_list" value="10.1.1.254"/>
            <nvpair id="router-multiplier" name="multiplier" value="100"/>
          </instance_attributes>
        </primitive>
      </clone>
      <primitive id="front_ip" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="front_ip-inst">
          <nvpair id="front_ip-ip" name="ip" value="10.1.1.10"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="share-not-there" rsc="share_all" node="ash" score="-INFINITY"/>
      <rsc_colocation id="proxy-with-share" rsc="proxy_all" with-rsc="share_all" score="INFINITY"/>
      <rsc_order id="proxy-after-share" first="share_all" then="proxy_all"/>
      <rsc_colocation id="ip-with-proxy" rsc="front_ip" with-rsc="proxy_all" score="INFINITY"/>
      <rsc_order id="ip-after-proxy" first="proxy_all" then="front_ip"/>
      <rsc_location id="ip-connected" rsc="front_ip">
        <rule id="cut-off" score="-INFINITY" boolean-op="or">
          <expression id="no-result" attribute="pingd" operation="not_defined"/>
          <expression id="no-answer" attribute="pingd" operation="lt" value="1"/>
        </rule>
      </rsc_location>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="defaults-meta">
        <nvpair id="defaults-resource-stickiness" name="resource-stickiness" value="1"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
