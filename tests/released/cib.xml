<cib>
  <configuration>
    <nodes>
      <node id="1" uname="a">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-muster-leaves" name="muster-leaves" value="true"/>
          <nvpair id="nodes-1-muster-reboots" name="muster-reboots" value="asked 1767225600 root - /usr/local/sbin/patch"/>
          <nvpair id="nodes-1-muster-spec" name="muster-spec" value="- 382b94448a544b61b3926541ffc12097b4ff6ea3ccaf7a4fd6ddb30f4f3e3d1e eJwdjFEKgCAQBf/3FOIJhL47SYiYbCHlrriW1OnTPt8M85ZwXlKxWCCfUM1KN1w1SHzHmACWwIXloWCh8oHkkgxhjOluQwqRdgt+R6qjHgSdb6IhF77/x4wlRZHI1OkHH+okqA=="/>
        </instance_attributes>
      </node>
    </nodes>
  </configuration>
</cib>
