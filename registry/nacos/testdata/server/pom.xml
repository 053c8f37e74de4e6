<project>
  <!-- What a Nacos server is made of, for scripts/install/nacos. The Nacos project
       publishes no server as artifacts; these are republished by the pig project. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>edgecache</groupId>
  <artifactId>nacos</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>io.github.pig-mesh.nacos</groupId>
      <artifactId>nacos-server</artifactId>
      <version>3.1.0-bugfix</version>
    </dependency>
    <dependency><!-- brings the registries of MCP servers and agents -->
      <groupId>io.github.pig-mesh.nacos</groupId>
      <artifactId>nacos-console</artifactId>
      <version>3.1.0-bugfix</version>
    </dependency>
  </dependencies>
</project>
